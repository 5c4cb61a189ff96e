//! Finds the risk from tables and releases that share patients.

use std::collections::BTreeMap;
use std::io;

use medveil_deid_core::assess::{Earlier, Joined};
use medveil_deid_core::error::TableError;
use medveil_deid_core::loss::Loss;
use medveil_deid_core::persons::{PatientColumns, Persons};
use medveil_deid_core::plan::Knows;
use medveil_report::FileReport;
use medveil_risk::Views;
use medveil_table::{Spread, fingerprint_in};
use serde::{Deserialize, Serialize};

use crate::earlier::{self, ReleaseOutline};

/// What a run asks about its patients. It has no patient data, and is answered where they are.
#[derive(Serialize, Deserialize)]
pub(super) struct PatientComparison {
    /// The tables whose patients were followed.
    pub(super) tables: Vec<(String, PatientColumns)>,
    /// Whether they are joined. Local recoding does that itself.
    pub(super) joins: bool,
    pub(super) earlier: Vec<ReleaseOutline>,
    /// The privacy loss of one record, in each file with noise and in the whole run.
    pub(super) losses: Vec<(String, Loss)>,
    pub(super) record_loss: Loss,
    pub(super) contributions: Option<u32>,
    pub(super) required: Option<u64>,
    pub(super) knows: Option<Knows>,
}

/// The answer to a [`PatientComparison`].
#[derive(Serialize, Deserialize)]
pub(super) struct ComparisonResult {
    pub(super) loss: Option<Loss>,
    pub(super) linked: Vec<Joined>,
    pub(super) earlier: Option<Earlier>,
}

/// A table of a run, reduced to its patients.
pub(super) struct LinkedTable<'a> {
    pub(super) name: &'a str,
    pub(super) columns: &'a PatientColumns,
    pub(super) persons: &'a Persons,
}

impl PatientComparison {
    /// `patients` are those of the tables, then those of the earlier releases' tables.
    pub(super) fn run(
        &self,
        patients: Vec<(String, Persons)>,
        cluster: Option<&Spread>,
    ) -> Result<ComparisonResult, TableError> {
        let Some(cluster) = cluster else {
            let patients: Vec<_> = patients.into_iter().map(|(_, persons)| persons).collect();
            return Ok(self.answer(&patients));
        };
        let question = serde_json::to_vec(self).map_err(io::Error::from)?;
        let answer = cluster.compare_patients(question, patients)?;
        Ok(serde_json::from_slice(&answer).map_err(io::Error::from)?)
    }

    fn answer(&self, patients: &[Persons]) -> ComparisonResult {
        let (own, before) = patients.split_at(self.tables.len());
        let tables = self.tables.iter().zip(own);
        let tables: Vec<_> = tables
            .map(|((name, columns), persons)| LinkedTable { name, columns, persons })
            .collect();
        ComparisonResult {
            loss: loss(&tables, &self.losses, self.contributions),
            linked: if self.joins { join(&tables, self.required, self.knows) } else { Vec::new() },
            earlier: earlier::join(self, &tables, before),
        }
    }
}

/// Answers a run's question about its patients, on an executor.
///
/// # Errors
/// The question is not one of this version.
pub fn compare_patients(question: &[u8], patients: &[Persons]) -> io::Result<Vec<u8>> {
    let comparison: PatientComparison = serde_json::from_slice(question)?;
    Ok(serde_json::to_vec(&comparison.answer(patients))?)
}

/// The figures of each set of tables whose patients are identified in the same identity space. Two
/// kinds of tables are left out: those without released columns that link them to others, and those
/// that have no patient in common with the others.
///
/// For an attacker who knows every visit of a patient, the records of a single table are joined as
/// well.
fn join(tables: &[LinkedTable<'_>], required: Option<u64>, knows: Option<Knows>) -> Vec<Joined> {
    let fewest = if knows == Some(Knows::EveryVisit) { 1 } else { 2 };
    let mut spaces: Vec<&str> = Vec::new();
    for table in tables {
        let space = table.columns.subject.namespace();
        if !spaces.contains(&space) {
            spaces.push(space);
        }
    }
    let mut found = Vec::new();
    for space in spaces {
        let group: Vec<&LinkedTable<'_>> = tables
            .iter()
            .filter(|table| table.columns.linkable && table.columns.subject.namespace() == space)
            .collect();
        let mut tables_by_patient: foldhash::HashMap<u64, u32> = foldhash::HashMap::default();
        if group.len() > 1 {
            for (patient, _) in group.iter().flat_map(|table| table.persons.signatures()) {
                *tables_by_patient.entry(patient).or_default() += 1;
            }
        }
        let shared = |at: usize| {
            group[at]
                .persons
                .signatures()
                .any(|(patient, _)| tables_by_patient.get(&patient) > Some(&1))
        };
        let sharing: Vec<&LinkedTable<'_>> =
            (0..group.len()).filter(|at| fewest == 1 || shared(*at)).map(|at| group[at]).collect();
        if sharing.len() < fewest {
            continue;
        }
        let mut views = Views::of(knows);
        for table in sharing {
            views.add_table(
                table.name,
                &table.columns.quasi_identifiers,
                table.persons,
                |patient| patient,
            );
        }
        found.push(views.finish(required));
    }
    found
}

/// The highest privacy loss of one person from noise, over all records in all tables. At most
/// `contributions` records of a person keep their noised numbers. `None` unless every file with
/// noise identifies its patients.
fn loss(
    tables: &[LinkedTable<'_>],
    losses: &[(String, Loss)],
    contributions: Option<u32>,
) -> Option<Loss> {
    let mut persons: BTreeMap<u64, (u64, u64)> = BTreeMap::new();
    let (mut most, allowed) = ((0, 0), contributions.map_or(u64::MAX, u64::from));
    let tables: BTreeMap<_, _> = tables.iter().map(|table| (table.name, table)).collect();
    for (file, loss) in losses {
        let Some((epsilon, delta)) = loss.exactly() else { continue };
        let table = tables.get(file.as_str())?;
        most = (epsilon.max(most.0), delta.max(most.1));
        for (patient, records) in table.persons.counts() {
            let patient = fingerprint_in(patient, table.columns.subject.namespace());
            let lost = persons.entry(patient).or_default();
            lost.0 = lost.0.saturating_add(epsilon.saturating_mul(records));
            lost.1 = lost.1.saturating_add(delta.saturating_mul(records));
        }
    }
    let capped = |(epsilon, delta): (u64, u64)| {
        (epsilon.min(most.0.saturating_mul(allowed)), delta.min(most.1.saturating_mul(allowed)))
    };
    persons.into_values().max().map(capped).map(Loss::of)
}

/// The same as [`loss`] for the only table of a run. `records` is the highest number of records of
/// one patient.
pub(super) fn loss_of_one(
    files: &[FileReport],
    records: u64,
    contributions: Option<u32>,
) -> Option<Loss> {
    let (epsilon, delta) = files.iter().find_map(|file| file.loss.and_then(Loss::exactly))?;
    let records = contributions.map_or(records, |most| records.min(most.into()));
    Some(Loss::of((epsilon.saturating_mul(records), delta.saturating_mul(records))))
}
