//! The reference model: who may be released, and who must delete whom. It knows people and what
//! they have decided, and nothing of numbers, registers or backups.

use std::collections::{BTreeMap, BTreeSet};

pub type Person = u8;

/// What a person has said about research, through any channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision {
    Consent,
    /// An objection or a withdrawal on paper, or a signed denial.
    Refusal,
    /// The end of a consent that is no objection: a signed withdrawal, or a narrower form.
    Lapse,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    OptIn,
    OptOut,
}

#[derive(Default)]
pub struct Reference {
    /// All decisions, oldest first.
    decisions: Vec<(Person, Decision)>,
    /// Files that nothing connected until the steward found them to be one person's.
    merged: BTreeMap<Person, Person>,
}

impl Reference {
    pub fn decide(&mut self, person: Person, decision: Decision) {
        self.decisions.push((person, decision));
    }

    pub fn merge(&mut self, duplicate: Person, person: Person) {
        self.merged.insert(duplicate, person);
    }

    /// The latest decision counts. Under opt-out, only a refusal keeps a person out.
    pub fn may_release(&self, person: Person, mode: Mode) -> bool {
        let mut newest_first = self.history(person).rev();
        match mode {
            Mode::OptIn => newest_first.next() == Some(Decision::Consent),
            Mode::OptOut => {
                newest_first.find(|decision| *decision != Decision::Lapse)
                    != Some(Decision::Refusal)
            }
        }
    }

    /// Refusing everybody is no solution: whoever has never taken anything back is released.
    pub fn must_release(&self, person: Person, mode: Mode) -> bool {
        let has_consented = self.decisions.contains(&(person, Decision::Consent));
        self.history(person).all(|decision| decision == Decision::Consent)
            && (has_consented || mode == Mode::OptOut)
    }

    fn history(&self, person: Person) -> impl DoubleEndedIterator<Item = Decision> {
        let own = self.decisions.iter().filter(move |(other, _)| self.is_same(person, *other));
        own.map(|(_, decision)| *decision)
    }

    pub fn is_same(&self, one: Person, other: Person) -> bool {
        self.merged.get(&one).unwrap_or(&one) == self.merged.get(&other).unwrap_or(&other)
    }
}

/// What a recipient has of one release.
#[derive(Default)]
pub struct Holding {
    /// The people on its disk, by pseudonym.
    pub people: BTreeMap<String, Person>,
    /// Whether a person of the recipient has attested their destruction.
    pub is_attested: bool,
}

/// What a recipient must be told.
#[derive(Debug, PartialEq, Eq)]
pub enum Duty {
    Nothing,
    /// To delete at least these pseudonyms.
    Delete(BTreeSet<String>),
    Destroy,
}

impl Holding {
    pub fn duty(&self, reference: &Reference, mode: Mode, is_granted: bool) -> Duty {
        let forbidden =
            self.people.iter().filter(|(_, person)| !reference.may_release(**person, mode));
        let pseudonyms: BTreeSet<String> = forbidden.map(|(name, _)| name.clone()).collect();
        if !is_granted && !self.people.is_empty() {
            Duty::Destroy
        } else if pseudonyms.is_empty() {
            Duty::Nothing
        } else {
            Duty::Delete(pseudonyms)
        }
    }
}
