//! Whether two datasets mean the same people by the ids that they share.

use serde::Serialize;

use crate::demographics::{Demographics, Likeness};

/// The ids that two datasets share, by what their records say.
#[derive(Default)]
pub struct Overlap {
    pub same: usize,
    /// Some facts agree, and others do not.
    pub partly: Vec<String>,
    /// No fact agrees.
    pub strangers: Vec<String>,
    /// No name, birth date or identity number can be compared.
    pub unknown: Vec<String>,
    /// Of the latter, the men and the women on whom both agree.
    same_sex: [usize; 2],
    /// Those whom the first has as men and as women, and the second does not.
    other_sex: [usize; 2],
}

/// What the shared ids of two datasets show.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Numbering {
    /// Most records agree.
    Same,
    /// Nothing can be compared, but the steward has given both one issuer.
    Stated,
    /// Nothing can be compared, and the ids may coincide by chance.
    Unverified,
    /// Most records disagree.
    Contradicted,
}

impl Overlap {
    /// Adds the records under one `id`.
    pub fn add(&mut self, id: &str, one: &Demographics, other: &Demographics) {
        match one.compare(other) {
            Likeness::Same => self.same += 1,
            Likeness::Partly => self.partly.push(id.to_owned()),
            Likeness::Strangers { .. } => self.strangers.push(id.to_owned()),
            Likeness::Unknown => {
                self.unknown.push(id.to_owned());
                match one.sex.zip(other.sex) {
                    Some((one, other)) if one == other => self.same_sex[one as usize] += 1,
                    Some((one, _)) => self.other_sex[one as usize] += 1,
                    None => {}
                }
            }
        }
    }

    pub fn count(&self) -> usize {
        self.same + self.partly.len() + self.strangers.len() + self.unknown.len()
    }

    /// `is_stated` tells whether the steward has vouched for the ids.
    pub fn numbering(&self, is_stated: bool) -> Numbering {
        let differing = self.partly.len() + self.strangers.len();
        let same_sex: usize = self.same_sex.iter().sum();
        let other_sex: usize = self.other_sex.iter().sum();
        // Half of all strangers differ in sex, in both directions. A constant column shows nothing.
        let has_mixed_sexes = self.other_sex.iter().all(|count| 2 * count >= FEW);
        if self.same > differing {
            Numbering::Same
        } else if differing > 0 || has_mixed_sexes && 3 * other_sex > same_sex {
            Numbering::Contradicted
        } else if self.same_sex.iter().all(|count| *count >= FEW) && 10 * other_sex < same_sex {
            Numbering::Same
        } else if is_stated {
            Numbering::Stated
        } else {
            Numbering::Unverified
        }
    }

    /// Whether the ids evidently stand for other people, and not for other spellings of names.
    pub fn is_independent(&self) -> bool {
        self.numbering(false) == Numbering::Contradicted
            && self.strangers.len() >= self.same + self.partly.len()
    }

    /// The number of ids that evidently stand for other people.
    pub fn count_strangers(&self) -> usize {
        self.strangers.len() + self.other_sex.iter().sum::<usize>()
    }

    /// The ids whose records disagree.
    pub fn differing(&self) -> impl Iterator<Item = &String> {
        self.strangers.iter().chain(&self.partly)
    }
}

const FEW: usize = 4;
