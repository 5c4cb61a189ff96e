//! What a patient's wallet says about each delivery, against what was delivered.

use std::collections::BTreeMap;

use medveil_custodian::front_desk::inclusions;
use medveil_ledger::AccountId;

use super::hospital::Hospital;
use super::projects::Project;
use super::reference::{Person, Reference};
use super::sources::System;

/// A handle that was issued under a person's number in a system.
#[derive(Clone, Copy)]
pub struct Wallet {
    pub person: Person,
    pub at: System,
    pub handle: AccountId,
}

/// What a wallet says about a project.
#[derive(Debug, PartialEq, Eq)]
enum Statement {
    Included,
    IncludedEarlier,
    NotIncluded,
}

impl Wallet {
    /// Compares each version that the wallet speaks of. Returns their number.
    pub fn check(&self, hospital: &Hospital, projects: &[Project], reference: &Reference) -> usize {
        let (found, mut compared) = (inclusions(&hospital.settings().folder, self.handle), 0);
        let found = found.unwrap();
        for project in projects {
            let own = found.iter().filter(|it| it.release == project.release);
            let mut said = BTreeMap::from_iter(own.map(|it| (it.version, it.included)));
            said.retain(|version, _| project.delivered.contains_key(version));

            let mut truth = BTreeMap::new();
            for (version, people) in &project.delivered {
                let is_in = people.iter().any(|other| reference.is_same(self.person, *other));
                match said.get(version) {
                    // A restore may have lost the handle or the version, and nothing is said then.
                    None if hospital.was_restored => {}
                    // Nothing connects these rows with the patient, unless the steward has.
                    Some(false) if project.system.is_anonymous() => {
                        _ = truth.insert(*version, false)
                    }
                    _ => _ = truth.insert(*version, is_in),
                }
            }
            assert!(
                said == truth,
                "the wallet of {} at {:?} says {:?} {said:?} about {:?}, but it is {:?} {truth:?}",
                self.person,
                self.at,
                Statement::of(&said),
                project.system,
                Statement::of(&truth),
            );
            compared += said.len();
        }
        compared
    }
}

impl Statement {
    fn of(versions: &BTreeMap<u64, bool>) -> Self {
        match versions.values().next_back() {
            Some(true) => Self::Included,
            _ if versions.values().any(|is_in| *is_in) => Self::IncludedEarlier,
            _ => Self::NotIncluded,
        }
    }
}
