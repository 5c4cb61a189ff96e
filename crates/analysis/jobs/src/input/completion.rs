//! Drafts what an older or absent source dictionary does not say about a query's columns.

use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::kind::Kind;
use medveil_schema::clinical::ClinicalRole::{Dose, Unit, Value};
use medveil_schema::{Column, Table, drafting};

/// Gives a column the kind with which it is described, in place of the detected one.
pub(super) fn settle_kind(finding: &mut ColumnFinding, entry: Option<&Column>) {
    if let Some(entry) = entry.filter(|entry| entry.is_described()) {
        finding.kind = entry.kind;
    } else if drafting::is_omop_result(&finding.name, finding.kind) {
        finding.kind = Some(Kind::LaboratoryValue);
    }
}

/// The columns that may have the units of a numeric one, the likeliest first.
pub(super) fn unit_columns(table: Option<&Table>, header: &str) -> Vec<String> {
    let columns = || table.into_iter().flat_map(|table| &table.columns);
    let entry = columns().find(|column| column.name == header);
    let is_result = entry.is_some_and(|entry| entry.states(Value) || entry.states(Dose));
    let of_row = columns().find(|column| is_result && column.states(Unit));
    let stated = entry.and_then(|entry| entry.unit.as_ref()).or(of_row.map(|unit| &unit.name));

    // Even a confirmed entry need not name its unit, and pooling two units would be a wrong answer.
    stated.map_or_else(|| drafting::unit_headers(header), |unit| vec![unit.clone()])
}
