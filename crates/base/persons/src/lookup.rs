//! Looks consents and refusals up in a dataset that need not be in the directory yet.

use std::collections::{BTreeMap, BTreeSet};

use crate::demographics::Trust;
use crate::directory::Directory;
use crate::number::loose;
use crate::roster::Roster;

/// The ways to a dataset's patients.
#[derive(Default)]
pub struct Lookup<'a> {
    /// The ids under which a consent counts.
    admitting: BTreeSet<&'a str>,
    /// The patients whom a refusal reaches, by its id in the form that all spellings share.
    by_id: BTreeMap<String, Vec<&'a str>>,
    /// The same by the hash of an identity number.
    by_identity: BTreeMap<i64, Vec<&'a str>>,
}

impl<'a> Lookup<'a> {
    pub fn new(roster: &'a Roster) -> Self {
        let mut lookup = Self::default();
        for (id, records) in &roster.patients {
            lookup.admitting.insert(id);
            lookup.by_id.entry(loose(id).into_owned()).or_default().push(id);
            for (hash, _) in &records.identities {
                lookup.by_identity.entry(*hash).or_default().push(id);
            }
            for other in records.others.iter().filter(|other| other.trust != Trust::Ambiguous) {
                lookup.by_id.entry(loose(&other.id).into_owned()).or_default().push(id);
                lookup.admitting.extend((other.trust == Trust::Declared).then_some(&*other.id));
            }
        }
        lookup
    }

    /// Whether a consent under this id counts for a patient.
    pub fn admits(&self, id: &str) -> bool {
        self.admitting.contains(id)
    }

    /// Whether a refusal of the person with these numbers reaches a patient.
    pub fn finds<D: Directory>(
        &self,
        directory: &D,
        numbers: &BTreeSet<String>,
    ) -> Result<bool, D::Error> {
        let (mut reached, mut strangers) = (Vec::<&str>::new(), BTreeSet::new());
        for number in numbers {
            reached.extend(self.by_id.get(&*loose(number)).into_iter().flatten());
            for records in directory.demographics(number)?.values() {
                let known = records.identities.iter();
                reached.extend(known.filter_map(|(hash, _)| self.by_identity.get(hash)).flatten());
            }
            strangers.extend(directory.split_from(number)?);
        }
        Ok(reached.iter().any(|patient| !strangers.contains(*patient)))
    }
}
