//! Tests the confirmed entries against all rows, with the code that writes a release.
//!
//! One cell can stop a release, so a sample would let the sheet call confirmed what a run refuses.

use std::collections::BTreeMap;

use medveil_deid_core::extract::Extract;
use medveil_deid_core::job::Job;
use medveil_drafting::check::objections::describe;
use medveil_intake::error::DatasetError;
use medveil_intake::request::Request;
use medveil_intake::source::{Source, open};
use medveil_intake::terms::FileTerms;
use medveil_schema::{Cells, Column, Table};
use medveil_table::{Protection, TableContext};
use medveil_words::Words;

/// Evidence against a confirmed column, with the first cell that shows it.
pub(super) struct Dispute {
    pub(super) evidence: Words,
    pub(super) cell: String,
    /// Counted from 1.
    record: u64,
}

/// The disputes of a table, by the position of their column.
pub(super) type TableDisputes = BTreeMap<usize, Dispute>;

/// The disputes by file. The request's study carries `extract`.
pub(super) fn find(
    request: &Request<'_>,
    sources: &[Source],
    extract: &Extract,
    job: &Job<'_>,
) -> Result<BTreeMap<String, TableDisputes>, DatasetError> {
    let mut found = BTreeMap::new();
    for source in sources.iter().filter(|source| extract.selection().has_table(&source.name)) {
        let Some(table) = extract.schema().table(&source.name) else { continue };
        if !table.columns.iter().any(Column::is_confirmed_by_person) {
            continue;
        }
        let file = FileTerms::new(request, source, job);
        let job = &Job { progress: &|_| (), ..file.job(job) };
        let beside = TableContext { file: &source.name, ..TableContext::default() };
        let terms = &file.terms(request, beside);

        // The sheet must open even if the plan fails on a value, so that it can be corrected.
        let is_tested =
            medveil_table::test_kept_columns(open(source)?, terms, source.stored.as_deref(), job);
        if !is_tested.unwrap_or(false) {
            let protection = Protection::default();
            let _ =
                medveil_table::release(open(source)?, source.size, None, terms, protection, job);
        }
        let mut disputes = noticed(extract, table);
        if !disputes.is_empty() {
            read_cells(source, &mut disputes, job)?;
            found.insert(source.name.clone(), disputes);
        }
    }
    Ok(found)
}

fn noticed(extract: &Extract, table: &Table) -> TableDisputes {
    let mut disputes = TableDisputes::new();
    for (header, notice, record) in extract.notices(&table.file) {
        if let Some(at) = table.position(&header)
            && table.columns[at].is_confirmed_by_person()
            && let Some(evidence) = describe(table, notice, record)
        {
            disputes.entry(at).or_insert(Dispute { evidence, cell: String::new(), record });
        }
    }
    disputes
}

fn read_cells(
    source: &Source,
    disputes: &mut TableDisputes,
    job: &Job<'_>,
) -> Result<(), DatasetError> {
    let mut first = 1;
    medveil_intake::table_cells::read(source, job, &mut |block: &dyn Cells| {
        let records = first..first + block.rows() as u64;
        for (at, dispute) in disputes.range_mut(..block.columns()) {
            if records.contains(&dispute.record) {
                block.text((dispute.record - first) as usize, *at).clone_into(&mut dispute.cell);
            }
        }
        first = records.end;
    })
}
