//! Checks a registered dataset as a whole, for a custodian that releases only some of its records.

use medveil_deid_core::job::Job;
use medveil_schema::{Column, Index, Schema, Table};

use crate::check::{Question, require_review};
use crate::error::DatasetError;
use crate::pipeline;
use crate::request::Request;
use crate::schema::Tables;
use crate::source::discover_plain;

/// What a run on all records of a dataset would decide. It holds patient data.
#[non_exhaustive]
pub struct CheckedDataset {
    /// The inferred schema, with the changes of the check.
    pub schema: Schema,
    /// The implied ages, and the common dates of columns that are not registered as dates. It is
    /// empty if there can be neither.
    pub index: Index,
    /// The open questions, the most urgent first.
    pub questions: Vec<Question>,
}

/// Infers and checks the schema of the request's inputs, which are read as a registration reads
/// them. It writes nothing.
///
/// # Errors
/// An input cannot be read, the request's declarations do not fit it, or one number stands for
/// several patients.
pub fn check_dataset(
    request: &Request<'_>,
    registered: &Schema,
    job: &Job<'_>,
) -> Result<CheckedDataset, DatasetError> {
    let mut sources = discover_plain(request.inputs)?;
    let (schema, findings) = pipeline::checked_schema(request, &mut sources, None, job)?;
    require_review(request, &findings)?;
    let needs_index = |table: &Table| {
        let before = registered.table(&table.file);
        let was_date = |column: &Column| {
            let before = before.and_then(|table| table.columns.get(table.position(&column.name)?));
            before.is_some_and(Column::is_date)
        };
        table.columns.iter().any(|column| {
            column.is_date() && !was_date(column)
                || column.at.is_some() && request.plan.top_implied_age().is_some()
        })
    };
    let index = if schema.tables().iter().any(needs_index) {
        let tables = Tables::of_run(request, &sources.files, job);
        tables.index(&schema, Some(request.plan))?.0.finish()
    } else {
        Index::default()
    };
    Ok(CheckedDataset { schema, index, questions: findings.questions().to_vec() })
}
