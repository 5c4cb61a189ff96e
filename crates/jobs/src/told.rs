//! The record of answers to a recipient: the groups of patients behind every cell that was shown.
//!
//! Two answers about groups that differ by one person tell about that person, whichever question
//! they come from. So a new cell is compared with all earlier ones, and with their
//! [sums and differences](crate::span). The record has no patient, only [sketches](crate::sketch)
//! under the hospital's key. It stays at the hospital. Of an answer over several hospitals, each
//! records its own part.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use medveil_deid::study::Prf;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::answer::Answer;
use crate::error::JobError;
use crate::people::People;
use crate::sketch::Sketch;
use crate::span::{self, Span};

/// The version of the files.
const FORMAT: &str = "medveil-told/1";

/// The most different sketches that are compared. Each takes 2 KiB of memory, and a figure has two.
const MOST_GROUPS: usize = 1 << 17;

/// The marks of an earlier group: see [`Nearness`].
const FRAGILE: u8 = 1;
const FOREIGN: u8 = 2;

/// The earlier answers to one recipient.
#[derive(Default)]
pub struct Told {
    folder: PathBuf,
    /// A check value that shows that the sketches were made with the same key.
    key: String,
    /// The hospitals of the next answer; nothing for this one alone.
    hospitals: String,
    /// The number of answers.
    answers: usize,
    /// The privacy loss of those with noise: epsilon in millionths, delta in units of `10^-12`.
    pub(crate) spent: (u64, u64),
    /// The groups: by the column that was measured, nothing for counts, or the name of shares.
    groups: BTreeMap<String, Groups>,
    /// Whether there are more groups than are held. Then nothing may be compared.
    is_full: bool,
}

#[derive(Default)]
struct Groups {
    all: Vec<Earlier>,
    span: OnceLock<Span>,
}

struct Earlier {
    patients: u64,
    sketch: Sketch,
    figure: Option<u64>,
    marks: u8,
}

/// How near a hospital's part of a figure is to what was told. Only earlier groups count that have
/// patients in common with it, and differ from it by too few.
#[derive(Default)]
pub(crate) struct Nearness {
    /// It differs by at least so many patients from all that the same hospitals have told.
    pub(crate) distance: u64,
    /// It differs from such a group at all.
    pub(crate) is_near: bool,
    /// Such a group is part of a figure to which some hospital added too few patients.
    pub(crate) is_fragile: bool,
    /// Such a group is part of a figure over other hospitals.
    pub(crate) is_foreign: bool,
    /// Its patients' shares have not been told so, but nearly so.
    pub(crate) has_other_shares: bool,
}

/// A hospital's part of a figure that is shown.
pub(crate) struct Part<'a> {
    pub(crate) of: &'a str,
    pub(crate) people: &'a People,
    /// A value that stands for the patients of all hospitals behind the figure, and whether one of
    /// them added too few.
    pub(crate) joint: Option<(u64, bool)>,
}

#[derive(Deserialize, Serialize)]
struct File {
    format: String,
    key: String,
    question: String,
    title: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    hospitals: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    spent: Option<(u64, u64)>,
    groups: Vec<Group>,
}

#[derive(Deserialize, Serialize)]
struct Group {
    of: String,
    patients: u64,
    people: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    joint: Option<(u64, bool)>,
}

impl Told {
    /// Reads the record of a recipient. A folder that does not exist is an empty record.
    ///
    /// # Errors
    /// A file that is damaged, or that another version or another key made.
    pub fn read(folder: &Path, key: &Prf) -> Result<Told, JobError> {
        Told::read_for(folder, key, "", "")
    }

    /// Reads the record for an answer over these hospitals, but for the entry with this name.
    pub(crate) fn read_for(
        folder: &Path,
        key: &Prf,
        hospitals: &str,
        own: &str,
    ) -> Result<Told, JobError> {
        Told::read_at_most(folder, key, (hospitals, own), MOST_GROUPS)
    }

    fn read_at_most(
        folder: &Path,
        key: &Prf,
        (hospitals, own): (&str, &str),
        most: usize,
    ) -> Result<Told, JobError> {
        let (key, hospitals) = (hex::encode(key.tag(&[b"told"])), hospitals.to_owned());
        let mut told = Told { folder: folder.to_owned(), key, hospitals, ..Told::default() };
        if !folder.exists() {
            return Ok(told);
        }
        let fail = |path: &Path, problem: &dyn std::fmt::Display| {
            JobError::Told(format!("{}: {problem}", path.display()))
        };
        let entries = std::fs::read_dir(folder).map_err(|error| fail(folder, &error))?;
        let paths = entries.map(|entry| Ok(entry?.path())).collect::<std::io::Result<Vec<_>>>();
        let mut paths = paths.map_err(|error| fail(folder, &error))?;
        paths.sort();
        let mut known = BTreeSet::<[u8; 32]>::new();
        for path in paths {
            if path.extension().is_none_or(|ending| ending != "told")
                || path.file_stem().is_some_and(|name| name == own)
            {
                continue;
            }
            let text = std::fs::read_to_string(&path).map_err(|error| fail(&path, &error))?;
            let file: File = serde_json::from_str(&text).map_err(|error| fail(&path, &error))?;
            if file.format != FORMAT {
                return Err(fail(&path, &"written by another version"));
            }
            if file.key != told.key {
                return Err(fail(&path, &"made with another key, so answers cannot be compared"));
            }
            let foreign = if file.hospitals == told.hospitals { 0 } else { FOREIGN };
            for group in file.groups {
                let sketch = Sketch::of_hex(&group.people)
                    .ok_or_else(|| fail(&path, &"the sketch of a group is damaged"))?;
                // A group that was told many times is held once.
                let whole = (&group.of, group.patients, &*sketch.0, group.joint, foreign);
                let whole = borsh::to_vec(&whole).expect("a group can be written to memory");
                let is_new = !told.is_full && known.insert(Sha256::digest(whole).into());
                told.is_full = known.len() > most;
                if !is_new || told.is_full {
                    continue;
                }
                let (figure, is_fragile) = group.joint.unzip();
                told.groups.entry(group.of).or_default().all.push(Earlier {
                    patients: group.patients,
                    sketch,
                    figure,
                    marks: foreign | if is_fragile == Some(true) { FRAGILE } else { 0 },
                });
            }
            let ((epsilon, delta), more) = (told.spent, file.spent.unwrap_or_default());
            told.spent = (epsilon.saturating_add(more.0), delta.saturating_add(more.1));
            told.answers += 1;
        }
        Ok(told)
    }

    /// The number of earlier answers.
    pub fn answers(&self) -> usize {
        self.answers
    }

    /// Refuses an exact answer if the record is too large to be compared.
    pub(crate) fn check(&self) -> Result<(), JobError> {
        if self.is_full { Err(JobError::ToldTooMuch { most: MOST_GROUPS / 2 }) } else { Ok(()) }
    }

    /// Whether a figure of this hospital alone would tell about fewer than `fewest` patients,
    /// beside earlier ones. `of` is the measured column, or nothing for counts.
    pub(crate) fn tells(&self, of: &str, people: &People, fewest: u64) -> bool {
        let nearness = self.nearness(of, people, fewest);
        nearness.is_near || nearness.is_fragile && nearness.is_foreign
    }

    /// Whether this very figure over several hospitals has been told.
    pub(crate) fn has(&self, of: &str, figure: u64) -> bool {
        self.groups.get(of).is_some_and(|of| of.all.iter().any(|of| of.figure == Some(figure)))
    }

    /// Compares the patients of a figure, and their shares, with the earlier ones.
    pub(crate) fn nearness(&self, of: &str, people: &People, fewest: u64) -> Nearness {
        let near = |name: &str, sketch| {
            let groups = self.groups.get(name);
            groups.map(|groups| groups.near(people.count, sketch, fewest)).unwrap_or_default()
        };
        let shares = people.shares.as_ref().map(|(name, of)| near(name, of)).unwrap_or_default();
        let mut found = Nearness {
            distance: people.count,
            has_other_shares: shares.iter().map(|(distance, _)| *distance).min() > Some(0),
            ..Nearness::default()
        };
        for (distance, marks) in near(of, &people.sketch).into_iter().chain(shares) {
            found.is_near |= distance > 0;
            found.is_fragile |= marks & FRAGILE != 0;
            found.is_foreign |= marks & FOREIGN != 0;
            if marks & FOREIGN == 0 {
                found.distance = found.distance.min(distance);
            }
        }
        found
    }

    /// Adds an answer to the record. Call this before the answer leaves.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn add(&self, answer: &Answer) -> Result<(), JobError> {
        let parts = answer.people.iter().map(|(of, people)| Part { of, people, joint: None });
        // The same answer twice is one file.
        self.write(&answer.digest(), (&answer.question, &answer.title), parts, None)
    }

    /// Writes the entry with this name, whole or not at all.
    pub(crate) fn write<'a>(
        &self,
        name: &str,
        (question, title): (&str, &str),
        parts: impl Iterator<Item = Part<'a>>,
        spent: Option<(u64, u64)>,
    ) -> Result<(), JobError> {
        let mut groups = Vec::new();
        for Part { of, people, joint } in parts {
            let patients = people.count;
            let shares = people.shares.iter().map(|(name, sketch)| (name.as_str(), sketch));
            for (of, sketch) in std::iter::once((of, &people.sketch)).chain(shares) {
                groups.push(Group { of: of.to_owned(), patients, people: sketch.to_hex(), joint });
            }
        }
        let file = File {
            format: FORMAT.to_owned(),
            key: self.key.clone(),
            question: question.to_owned(),
            title: title.to_owned(),
            hospitals: self.hospitals.clone(),
            spent,
            groups,
        };
        let text = serde_json::to_string(&file).expect("the record has string keys only");
        let path = self.folder.join(format!("{name}.told"));
        let write = || {
            std::fs::create_dir_all(&self.folder)?;
            let part = path.with_extension("part");
            let mut file = std::fs::File::create(&part)?;
            file.write_all(text.as_bytes())?;
            file.sync_all()?;
            std::fs::rename(part, &path)
        };
        write().map_err(|error| JobError::Told(format!("{}: {error}", path.display())))
    }
}

impl Groups {
    /// The distance and the marks of each group, and of a sum of groups, that differs from the
    /// sketch of so many patients by too few.
    fn near(&self, patients: u64, sketch: &Sketch, fewest: u64) -> Vec<(u64, u8)> {
        let may_be_near = |earlier: &&Earlier| {
            earlier.patients.abs_diff(patients) < fewest
                && (earlier.patients.min(patients) >= fewest || earlier.sketch.meets(sketch))
        };
        let distance =
            |earlier: &Earlier| (earlier.sketch.difference(sketch) as u64, earlier.marks);
        let mut found: Vec<(u64, u8)> = self.all.iter().filter(may_be_near).map(distance).collect();
        if patients >= fewest && found.iter().all(|(distance, _)| *distance > 0) {
            found.extend(self.span().nearest(sketch));
        }
        found.retain(|(distance, _)| *distance < fewest);
        found
    }

    /// The sums of the largest groups.
    fn span(&self) -> &Span {
        self.span.get_or_init(|| {
            let mut all: Vec<(u64, &Sketch, u8)> =
                self.all.iter().map(|of| (of.patients, &of.sketch, of.marks)).collect();
            all.sort_by(|a, b| (b.0, &b.1.0).cmp(&(a.0, &a.1.0)));
            all.dedup_by(|again, first| {
                let is_same = again.1 == first.1;
                first.2 |= if is_same { again.2 } else { 0 };
                is_same
            });
            Span::new(all.into_iter().take(span::MOST).map(|(_, sketch, marks)| (sketch, marks)))
        })
    }
}

#[cfg(test)]
mod tests {
    use medveil_deid::study::Suite;

    use super::*;

    #[test]
    fn a_record_that_is_too_large_refuses_exact_answers_and_still_counts_epsilon() {
        let (folder, key) =
            (tempfile::tempdir().unwrap(), Prf::new(Suite::International, &[1; 32]));
        let read = || Told::read_at_most(folder.path(), &key, ("", ""), 2).unwrap();
        let tell = |name: &str, patient| {
            let mut people = People::default();
            people.add(patient);
            let part = Part { of: "", people: &people, joint: None };
            read().write(name, ("", ""), std::iter::once(part), Some((1, 0))).unwrap();
        };
        [("a", 1), ("b", 2), ("c", 1), ("d", 2)].into_iter().for_each(|(name, of)| tell(name, of));
        assert!(read().check().is_ok(), "a repeated group counts once");
        [("e", 3), ("f", 4)].into_iter().for_each(|(name, of)| tell(name, of));
        assert!(matches!(read().check(), Err(JobError::ToldTooMuch { .. })));
        assert_eq!((read().groups[""].all.len(), read().spent), (2, (6, 0)));
    }
}
