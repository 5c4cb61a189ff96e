//! Tables that list the diagnoses or procedures of a visit, one in each row.
//!
//! A row with a suppressed code still shows how many codes the visit has. Where that number is
//! rare, the row is omitted. Other tables keep their rows, because they record facts of their own.

use medveil_schema::Table;

use super::observe::Observed;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::plan::{Knows, Plan};

/// Whether the plan's local recoding may omit rows of a table with this model.
pub fn may_omit_rows(plan: &Plan, table: &Table) -> bool {
    use Kind::{
        Amount, Diagnosis, DiagnosisCode, Drug, EventDate, LaboratoryValue, Procedure, UniqueId,
    };
    let kinds = || table.columns.iter().filter_map(|column| column.kind);
    let is_own_fact = |kind: Kind| {
        matches!(kind, Drug | LaboratoryValue | Amount)
            || kind.class() == Class::QuasiIdentifier && kind != EventDate
    };
    plan.recodes_locally()
        && plan.privacy.as_ref().is_some_and(|privacy| privacy.knows == Some(Knows::OneVisit))
        && kinds().any(|kind| matches!(kind, Diagnosis | DiagnosisCode | Procedure))
        && !kinds().any(is_own_fact)
        && table.columns.iter().all(|column| !column.primary || column.kind == Some(UniqueId))
}

/// Whether the rows of a visit differ in this column, as the entries of a list do. `visits` has
/// the rows of each visit.
pub(super) fn is_list<'a>(column: &Observed, visits: impl Iterator<Item = &'a [u32]>) -> bool {
    let (mut further_rows, mut further_values, mut codes) = (0, 0, Vec::new());
    for rows in visits.filter(|rows| rows.len() > 1) {
        codes.clear();
        codes.extend(rows.iter().map(|row| column.codes[*row as usize]));
        codes.sort_unstable();
        codes.dedup();
        further_rows += rows.len() - 1;
        further_values += codes.len() - 1;
    }
    5 * further_values > 4 * further_rows
}
