//! Decides whether two records that share a number are one person's, while an export has both.
//!
//! The verdict is kept, since a withdrawal may come when the names and birth dates are gone.

use std::collections::{BTreeMap, BTreeSet};

use super::numbers::{Entry, NumberRole, tag};
use super::search::{Export, Record, Wanted};
use super::{PatientKey, Register};
use crate::memory::MemoryDirectory;
use crate::person::MAX_SHARERS;

impl Register {
    /// Judges the records that have come to share a number. Mostly there are none, and the export
    /// is not searched.
    ///
    /// # Errors
    /// Those of the search.
    pub fn judge_duplicates<E: Export>(&mut self, export: &mut E) -> Result<(), E::Error> {
        self.numbers.sort();
        let mut open = BTreeSet::new();
        let shared = self.numbers.by_tag().filter(|all| (2..=2 * MAX_SHARERS).contains(&all.len()));
        for holders in shared {
            let pairs =
                holders.iter().flat_map(|one| holders.iter().map(move |other| (one, other)));
            let pairs = pairs.filter(|(one, other)| one.patient < other.patient);
            let pairs = pairs.filter(|(one, other)| {
                is_same_series(one, other) || [one.role, other.role] == [NumberRole::Filed; 2]
            });
            open.extend(pairs.map(|(one, other)| (one.patient, other.patient)));
        }
        open.retain(|pair| !self.numbers.verdicts.contains_key(pair));
        if open.is_empty() {
            return Ok(());
        }

        let patients = open.iter().flat_map(|(one, other)| [*one, *other]).collect();
        let records = export.search(&Wanted::patients(patients))?;
        // The export may lack one of a pair, and no later one need be searched for it.
        self.numbers.verdicts.extend(open.into_iter().map(|pair| (pair, false)));
        self.add_records(&records);
        self.judge(&records);
        Ok(())
    }

    /// Any shared number counts as an identity number, so that names and birth dates decide as
    /// they do in a node.
    pub(super) fn judge(&mut self, records: &[Record]) {
        let mut directory = MemoryDirectory::default();
        let mut holders = BTreeMap::<_, BTreeSet<PatientKey>>::new();
        for record in records {
            let patient = &record.patient.to_string();
            directory.add_name(patient, &record.name);
            directory.add_birth(patient, &record.birth);
            for (_, _, number) in record.numbers.iter().filter(|(role, ..)| is_further(*role)) {
                directory.add_identity(patient, number);
                holders.entry(tag(number)).or_default().insert(record.patient);
            }
        }

        holders.remove(&None);
        for patients in holders.values().filter(|all| (2..=MAX_SHARERS).contains(&all.len())) {
            for one in patients {
                let person = directory.person(&one.to_string()).numbers;
                for other in patients.iter().filter(|other| one < *other) {
                    let is_same = person.contains(&other.to_string());
                    self.numbers.verdicts.insert((*one, *other), is_same);
                }
            }
        }
    }
}

/// Whether two equal further numbers come from one issuer, and so cannot be equal by chance.
pub(super) fn is_same_series(one: &Entry, other: &Entry) -> bool {
    is_further(one.role)
        && is_further(other.role)
        && (one.source == other.source
            || one.role == NumberRole::Identity && other.role == NumberRole::Identity)
}

fn is_further(role: NumberRole) -> bool {
    matches!(role, NumberRole::Further | NumberRole::Identity)
}
