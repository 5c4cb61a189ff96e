//! A table's part in a run.

use std::collections::HashSet;

use medveil_deid_core::action::Output;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_treatment::Fate;

use crate::bind::Binding;
use crate::block::TextRows;
use crate::column_kinds;
use crate::fingerprints::{NO_ID, id_in_column};
use crate::grain::Grain;
use crate::input::TableInput;
use crate::reader::TableReader;
use crate::repeated::{is_kept, measures};
use crate::shared_facts::Terms;

/// The properties of a table that matter to the other tables of a run.
#[derive(Clone, Debug, Default)]
pub struct TableSummary {
    /// The kind of thing that its records describe.
    pub grain: Grain,
    /// Whether the table puts the oldest patients into one class and names the patients.
    pub ages: bool,
    /// Whether the numbers of named patients get noise.
    pub noise: bool,
    /// The columns with numbers about visits that an action changes.
    pub changed: Vec<String>,
    /// The columns with numbers about visits that leave unchanged.
    pub kept: Vec<String>,
}

/// Describes a table by its first records, for the other tables of a run.
///
/// # Errors
/// The plan does not fit the table, or its beginning has a fault.
pub fn look(
    input: TableInput<'_>,
    terms: &Terms<'_>,
    job: &Job<'_>,
) -> Result<TableSummary, TableError> {
    let job = &Job { hints: job.hints.with(terms.plan), ..*job };
    let mut reader = TableReader::open_head(input, job)?;
    let binding = reader.with_head(job, |head| column_kinds::bind(head, terms, job))?;
    let summary = reader.with_first_block(job, |rows| TableSummary::new(&binding, rows))?;
    Ok(summary.unwrap_or_default())
}

impl TableSummary {
    /// The table's first records, `rows`, matter only if it has no model.
    pub(super) fn new(binding: &Binding, rows: &impl TextRows) -> TableSummary {
        let (patient, visit) = (binding.patient, binding.visit_number());
        let grain = match (&binding.model, visit, patient) {
            (Some(model), ..) => Grain::from_row(model.table.row),
            (None, Some(visit), _) if is_unique(binding, rows, visit) => Grain::Visit,
            (None, None, Some(patient)) if is_unique(binding, rows, patient) => Grain::Person,
            _ => Grain::Part,
        };
        let names = |wanted: &dyn Fn(usize) -> bool| -> Vec<String> {
            let columns =
                (0..binding.columns.len()).filter(|column| visit.is_some() && wanted(*column));
            columns.map(|column| binding.columns[column].finding.name.clone()).collect()
        };
        TableSummary {
            grain,
            ages: !binding.oldest.is_empty() && patient.is_some(),
            noise: !binding.noisy.is_empty() && patient.is_some(),
            changed: names(&|column| is_changed(binding, column)),
            kept: names(&|column| is_kept(binding, column)),
        }
    }
}

/// Whether no two of the `rows` have the same identifier in a column.
fn is_unique(binding: &Binding, rows: &impl TextRows, column: usize) -> bool {
    let mut seen = HashSet::new();
    let mut ids = rows.column(column).map(id_in_column(binding, column));
    ids.all(|id| id == NO_ID || seen.insert(id))
}

/// Whether an action changes the numbers of a column, and they are no identifiers.
pub(super) fn is_changed(binding: &Binding, column: usize) -> bool {
    let same = matches!(binding.columns[column].fate, Fate::Apply { output: Output::Same, .. });
    same && measures(binding.columns[column].finding.kind)
}
