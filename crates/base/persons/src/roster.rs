//! The patients of one dataset by their ids, with what it says about each.

use std::collections::{BTreeMap, HashMap};

use crate::demographics::{Demographics, Likeness, Trust};
use crate::issuer::Issuer;
use crate::overlap::Overlap;
use crate::person::MAX_SHARERS;

/// It has hashes of names and birth dates, but the ids themselves.
#[derive(Default)]
pub struct Roster {
    pub patients: BTreeMap<String, Demographics>,
    /// The undeclared columns that seem to hold a number of the patient.
    pub candidates: Vec<String>,
}

impl Roster {
    /// Gives the records their ids, and drops the further numbers that connect nobody.
    pub fn new(records: BTreeMap<&str, Demographics>, stated: Option<Issuer>) -> Self {
        let issuer = stated.unwrap_or_default();
        let mut patients: BTreeMap<String, Demographics> =
            records.into_iter().map(|(number, found)| (issuer.id(number).into(), found)).collect();

        // A value that very many patients have is a filler.
        let mut sharers = HashMap::<String, (usize, bool)>::new();
        for other in patients.values().flat_map(|found| &found.others) {
            let is_own_number = patients.contains_key(&other.id);
            sharers.entry(other.id.clone()).or_insert((0, is_own_number)).0 += 1;
        }
        for (id, found) in &mut patients {
            found.others.retain(|other| other.id != *id && sharers[&other.id].0 <= MAX_SHARERS);
            for other in found.others.iter_mut().filter(|other| sharers[&other.id].1) {
                // Only the steward can say that both columns have one issuer.
                if stated.is_none() || other.trust != Trust::Declared {
                    other.trust = Trust::Ambiguous;
                }
            }
        }
        Self { patients, candidates: Vec::new() }
    }

    /// The number of ids that stand for other people than in an `earlier` export, as when a
    /// warehouse is loaded anew. A correction changes one fact, and does not count.
    pub fn count_renumbered(&self, earlier: &Self) -> usize {
        let (mut certain, mut overlap) = (0, Overlap::default());
        for (id, now) in &self.patients {
            let Some(before) = earlier.patients.get(id) else { continue };
            certain += usize::from(match now.compare(before) {
                Likeness::Same | Likeness::Partly => false,
                Likeness::Strangers { facts: 2.. } => true,
                Likeness::Strangers { .. } | Likeness::Unknown => now.contradicts(before),
            });
            overlap.add(id, now, before);
        }

        // One fact alone shows it only if it has changed for most.
        let strangers = if overlap.is_independent() { overlap.count_strangers() } else { 0 };
        if strangers >= MANY { strangers.max(certain) } else { certain }
    }
}

const MANY: usize = 5;
