//! Drafts what an older or absent source dictionary does not say about a query's columns.

use medveil_classifier::drafting;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::kind::Kind;
use medveil_schema::{Column, Table};

/// Gives a column the kind with which it is described, in place of the detected one.
pub(super) fn settle_kind(finding: &mut ColumnFinding, entry: Option<&Column>) {
    if let Some(entry) = entry.filter(|entry| entry.is_described()) {
        finding.kind = entry.kind;
    } else if drafting::is_omop_result(&finding.name, finding.kind) {
        finding.kind = Some(Kind::LaboratoryValue);
    }
}

/// The column of patient ids in a table whose dictionary does not name one.
pub(crate) fn patient(findings: &[ColumnFinding]) -> Option<&str> {
    medveil_table::subject_of(findings)
}

/// The columns that may have the units of a numeric one, the likeliest first.
pub(super) fn unit_columns(table: Option<&Table>, header: &str) -> Vec<String> {
    let entry = table.and_then(|table| table.columns.get(table.position(header)?));
    match table.and_then(|table| table.unit_of(header)) {
        Some(unit) => vec![unit.clone()],
        None if entry.is_some_and(Column::is_described) => Vec::new(),
        None => drafting::unit_headers(header),
    }
}
