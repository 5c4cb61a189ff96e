//! Recodes a release of which a recipient may know every column.
//!
//! No history is common enough for that: the number of a patient's records alone can be unique. So
//! only the first table keeps the patients' pseudonyms, and only if it has one record for each.
//! Each other table is recoded by itself, so that every record looks like those of k patients.
//! All other pseudonyms go, because those of a mother, a contact or a doctor link patients.

use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;

use super::finish::LabelledTable;
use super::group;
use super::observe::Observations;
use crate::settings::RecodingSettings;
use crate::solved_tables::SolvedTables;

pub(super) fn solve(
    tables: Vec<Observations>,
    settings: &RecodingSettings<'_>,
    job: &Job<'_>,
) -> Result<SolvedTables, TableError> {
    let (mut linked, mut apart) = (Vec::new(), Vec::new());
    for table in tables {
        let is_first = linked.is_empty() && table.has_quasi_identifiers();
        let has_keys = table.headers.iter().any(|header| header.is_key);
        // The patients of other formats have no keys here, and are linked to the first table.
        let is_linked = !table.patients.is_empty() && table.patient_count() == table.rows().count();
        if is_linked && (is_first || !has_keys) { linked.push(table) } else { apart.push(table) }
    }
    let headers: Vec<_> =
        linked.iter().map(|own| (own.file.clone(), own.headers.clone())).collect();
    let mut all = group::solve(linked, None, settings, job)?;
    for (file, headers) in headers {
        for (at, header) in headers.iter().enumerate().filter(|(_, h)| h.is_key && !h.is_patient) {
            let finished = all.tables.entry(file.clone()).or_insert_with(LabelledTable::unchanged);
            finished.leave_out(at, &header.name, "unlinked");
        }
    }
    let largest = apart.iter().map(Observations::patient_count).max().unwrap_or(0);
    all.patients = all.patients.max(largest);
    for table in apart {
        let (file, headers) = (table.file.clone(), table.headers.clone());
        let recoded: Vec<usize> = table.columns.iter().map(|column| column.at).collect();
        // A small table loses its content. Only a small cohort is refused.
        let is_small = table.patient_count() < settings.least_class().min(all.patients);
        let mut own =
            group::solve(Vec::from_iter((!is_small).then_some(table)), None, settings, job)?;
        all.refusals.append(&mut own.refusals);
        all.conflicts.append(&mut own.conflicts);
        all.traits.append(&mut own.traits);
        let mut finished = own.tables.remove(&file).unwrap_or_else(LabelledTable::unchanged);
        for (at, header) in headers.iter().enumerate() {
            if header.is_key {
                finished.leave_out(at, &header.name, "unlinked");
            } else if is_small && recoded.contains(&at) {
                finished.leave_out(at, &header.name, "left-out");
            }
        }
        all.tables.insert(file, finished);
    }
    all.refusals.dedup();
    Ok(all)
}
