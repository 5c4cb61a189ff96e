//! The patients of one dataset by their ids, with what it says about each.

use std::collections::{BTreeMap, HashMap};

use super::demographics::{ByNumber, Demographics, Likeness, Trust};
use super::issuer::Declaration;
use super::overlap::Overlap;
use super::resolve::MAX_SHARERS;
use crate::reason::Reason;

/// It has hashes of names and birth dates, but the ids themselves.
#[derive(Default)]
pub struct Roster {
    pub(super) patients: BTreeMap<String, Demographics>,
    /// The undeclared columns that seem to hold a number of the patient.
    pub(super) candidates: Vec<String>,
}

impl Roster {
    /// Gives the records their ids, and drops the further numbers that connect nobody.
    pub(super) fn new(records: ByNumber<'_>, declaration: &Declaration) -> Self {
        let issuer = declaration.own_issuer();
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
                if declaration.issuer.is_none() || other.trust != Trust::Declared {
                    other.trust = Trust::Ambiguous;
                }
            }
        }
        Self { patients, candidates: Vec::new() }
    }

    /// Notes the `columns` that were seen, and refuses a declaration that names any other.
    pub(super) fn with_columns(
        mut self,
        columns: SeenColumns,
        declaration: &Declaration,
    ) -> Result<Self, Reason> {
        if let Some(name) = declaration.columns.keys().find(|it| !columns.declared.contains(it)) {
            let fault = format!("no table of patients has the declared column `{name}`");
            return Err(Reason::Source { fault });
        }
        self.candidates = columns.candidates;
        self.candidates.sort();
        self.candidates.dedup();
        Ok(self)
    }

    /// The number of ids that stand for other people than in an `earlier` export, as when a
    /// warehouse is loaded anew. A correction changes one fact, and does not count.
    pub(super) fn count_renumbered(&self, earlier: &Self) -> usize {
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

/// The columns of further numbers that the tables of a dataset have.
#[derive(Default)]
pub(super) struct SeenColumns {
    /// By their names in the declaration.
    pub(super) declared: Vec<String>,
    pub(super) candidates: Vec<String>,
}

const MANY: usize = 5;
