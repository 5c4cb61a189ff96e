//! Finds the patients whom a `drop-row` rule takes from a table of patients. None of their records
//! leaves, in any format.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::action::{RowFilter, Site};
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::Kind;
use medveil_intake::error::DatasetError;
use medveil_intake::request::Request;
use medveil_intake::source::Source;
use medveil_persons::register::PatientKey;
use medveil_schema::meaning::RowUnit;
use medveil_schema::{Cells, Table};
use medveil_table::LinkedTable;

use super::export::RunExport;

/// A table still lists patients if at most one in so many has several rows.
const PATIENTS_PER_DUPLICATE: usize = 10;

/// Reads the tables that may list patients, if the plan selects their rows.
pub(crate) fn dropped_patients(
    request: &Request<'_>,
    sources: &[Source],
    job: &Job<'_>,
) -> Result<BTreeSet<PatientKey>, DatasetError> {
    let mut dropped = BTreeSet::new();

    // An auditor checks single files, whose rows must not depend on the sample.
    let has_work = sources.len() > 1 && request.plan.filters().next().is_some();
    let Some(extract) = request.study.extract().filter(|_| has_work) else { return Ok(dropped) };
    let job = &Job { progress: &|_| (), ..*job };
    let export = RunExport::new(request, sources, job);

    for source in sources {
        let Some(table) = extract.schema().table(&source.name) else { continue };
        let filters = filters(request, table);
        let is_one_each = table.row == Some(RowUnit::Patient);
        if filters.is_empty() || !(is_one_each || describes_people(table, &filters)) {
            continue;
        }
        let mut tally = Tally::default();
        export.read(source, table, &mut |linked, block| tally.add(linked, block, &filters))?;
        if is_one_each || tally.has_few_duplicates() {
            dropped.append(&mut tally.dropped);
        }
    }
    Ok(dropped)
}

/// The tests of a table's rows, each with its column. The release reports an invalid rule.
fn filters(request: &Request<'_>, table: &Table) -> Vec<(usize, RowFilter)> {
    let mut filters = Vec::new();
    for (at, column) in table.columns.iter().enumerate() {
        let site = Site { study: request.study, kind: column.kind, label: &column.name };
        for rule in request.plan.filters_in_table(&table.file, &column.name, column.kind) {
            filters.extend(RowFilter::new(&*rule.action, &site).ok().map(|filter| (at, filter)));
        }
    }
    filters
}

/// Whether a table has no visits, and either personal details or only the marks that rules read.
fn describes_people(table: &Table, filters: &[(usize, RowFilter)]) -> bool {
    let has = |kinds: &[Kind]| {
        table.columns.iter().any(|column| column.kind.is_some_and(|kind| kinds.contains(&kind)))
    };
    let marks: BTreeSet<usize> = filters.iter().map(|(at, _)| *at).collect();
    let has_only_marks = table.columns.len() <= marks.len() + 1;

    table.through.is_none()
        && !table.reference
        && !has(&[Kind::VisitNumber, Kind::InpatientNumber])
        && (has_only_marks || has(&[Kind::PersonName, Kind::BirthDate, Kind::Sex]))
}

/// The patients of one table.
#[derive(Default)]
struct Tally {
    rows: BTreeMap<PatientKey, usize>,
    dropped: BTreeSet<PatientKey>,
}

impl Tally {
    fn add(&mut self, linked: LinkedTable<'_>, block: &dyn Cells, filters: &[(usize, RowFilter)]) {
        let Some((patients, codes)) = linked.patients(block) else { return };
        for (row, code) in codes.iter().enumerate() {
            let Some((patient, _)) = &patients[*code as usize] else { continue };
            *self.rows.entry(*patient).or_default() += 1;
            if filters.iter().any(|(at, filter)| filter.drops(block.text(row, *at))) {
                self.dropped.insert(*patient);
            }
        }
    }

    /// Whether a few patients are entered twice. Without any, the dictionary says what a row is.
    fn has_few_duplicates(&self) -> bool {
        let duplicates = self.rows.values().filter(|rows| **rows > 1).count();
        (1..=self.rows.len().div_ceil(PATIENTS_PER_DUPLICATE)).contains(&duplicates)
    }
}
