//! Answers for each record whether its patient has withdrawn.

use std::collections::BTreeSet;

use borsh::{BorshDeserialize, BorshSerialize};

use super::PatientKey;
use super::numbers::{Tag, tag};

/// The patients who have withdrawn, with digests of all their numbers. It is all that a run needs
/// to leave them out.
#[derive(Clone, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Exclusion {
    pub(super) patients: BTreeSet<PatientKey>,
    /// The number of a dismissed line has no patient.
    pub(super) numbers: BTreeSet<(Tag, Option<PatientKey>)>,
    pub(super) visits: BTreeSet<(Tag, PatientKey)>,
    /// The other people whose records are filed under one of these numbers.
    pub(super) strangers: BTreeSet<PatientKey>,
}

impl Exclusion {
    pub fn is_empty(&self) -> bool {
        self.patients.is_empty() && self.numbers.is_empty()
    }

    /// Whether the records of a patient, filed under this number, must stay behind.
    pub fn has_patient(&self, patient: PatientKey, number: &str) -> bool {
        self.patients.contains(&patient)
            || !self.strangers.contains(&patient) && self.has_number(number)
    }

    /// Whether a record without a known patient must stay behind for having this number.
    pub fn has_number(&self, number: &str) -> bool {
        tag(number).is_some_and(|tag| {
            self.numbers.range((tag, None)..=(tag, Some(PatientKey::MAX))).next().is_some()
        })
    }

    /// The same for a number that may be that of a visit.
    pub fn has_number_or_visit(&self, number: &str) -> bool {
        self.has_number(number) || self.has_visit(number)
    }

    /// Whether this is the number of a visit of a patient who has withdrawn.
    pub fn has_visit(&self, number: &str) -> bool {
        let has_visit = |tag| self.visits.range((tag, 0)..=(tag, PatientKey::MAX)).next().is_some();
        tag(number).is_some_and(has_visit)
    }

    /// The exclusion of these patients, with the numbers that this one has of them.
    pub(super) fn restricted_to(&self, patients: BTreeSet<PatientKey>) -> Exclusion {
        let numbers = self.numbers.iter().copied();
        let visits = self.visits.iter().copied();
        Exclusion {
            numbers: numbers.filter(|it| it.1.is_some_and(|key| patients.contains(&key))).collect(),
            visits: visits.filter(|(_, patient)| patients.contains(patient)).collect(),
            strangers: BTreeSet::new(),
            patients,
        }
    }
}

/// Shows no digests, since a short number is easily found from its digest.
impl std::fmt::Debug for Exclusion {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Exclusion").finish_non_exhaustive()
    }
}
