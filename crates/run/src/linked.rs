//! Finds the risk from tables of one run that share patients.

use std::collections::BTreeMap;

use medveil_deid_core::assess::{Joined, Views};
use medveil_deid_core::loss::Loss;
use medveil_deid_core::plan::Knows;
use medveil_report::FileReport;
use medveil_table::fingerprint_in;

use crate::deidentify::Table;

/// The figures of each set of tables whose patients are identified in the same identity space. Two
/// kinds of tables are left out: those without released columns that link them to others, and those
/// that have no patient in common with the others.
///
/// For an attacker who knows every visit of a patient, the records of a single table are joined as
/// well.
pub(super) fn join(
    tables: &[Table<'_>],
    required: Option<u64>,
    knows: Option<Knows>,
) -> Vec<Joined> {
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
        let group: Vec<&Table<'_>> = tables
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
        let sharing: Vec<&Table<'_>> =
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
pub(super) fn loss(
    tables: &[Table<'_>],
    files: &[FileReport],
    contributions: Option<u32>,
) -> Option<Loss> {
    let mut persons: BTreeMap<u64, (u64, u64)> = BTreeMap::new();
    let (mut most, allowed) = ((0, 0), contributions.map_or(u64::MAX, u64::from));
    let tables: BTreeMap<_, _> = tables.iter().map(|table| (table.name, table)).collect();
    for file in files {
        let Some((epsilon, delta)) = file.loss.and_then(Loss::exactly) else { continue };
        let table = tables.get(file.path.as_str())?;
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
