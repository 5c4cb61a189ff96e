//! The stages of a run that read a registered dataset as a whole, for a custodian that releases
//! only some of its records. The inputs are read as a registration reads them.

use std::collections::BTreeSet;

use medveil_deid_core::job::Job;
use medveil_drafting::check::{Question, require_review};
use medveil_drafting::input_tables::InputTables;
use medveil_intake::error::DatasetError;
use medveil_intake::request::Request;
use medveil_intake::source::Sources;
use medveil_schema::{Index, Schema};

use crate::{fingerprint, pipeline, residual};

/// What a run on all records of a dataset would decide.
pub struct CheckedDataset {
    /// The inferred schema, with the changes of the check.
    pub schema: Schema,
    /// The open questions, the most urgent first.
    pub questions: Vec<Question>,
    /// The names of the columns that were emptied as durations to or from a common day.
    pub emptied_durations: BTreeSet<String>,
}

/// Infers and checks the schema of the request's inputs. It writes nothing.
///
/// # Errors
/// An input cannot be read, the request's declarations do not fit it, or one number stands for
/// several patients.
pub fn check_dataset(request: &Request<'_>, job: &Job<'_>) -> Result<CheckedDataset, DatasetError> {
    let mut sources = list(request)?;
    let (schema, findings) = pipeline::checked_schema(request, &mut sources, None, job)?;
    require_review(request, &findings)?;
    let questions = findings.questions().to_vec();
    Ok(CheckedDataset { schema, questions, emptied_durations: findings.emptied_durations })
}

/// Reads all records of the request's inputs for their identifiers, common dates and implied ages.
///
/// # Errors
/// An input cannot be read, or a table's `through` leads to no patient.
pub fn index_dataset(
    request: &Request<'_>,
    schema: &Schema,
    job: &Job<'_>,
) -> Result<Index, DatasetError> {
    let mut sources = list(request)?.files;
    medveil_drafting::source_dictionary::variables::follow_places(schema, &mut sources);
    let mut indexer =
        InputTables::of_run(request, &sources, job).index(schema, Some(request.plan))?;
    residual::collect(&sources, indexer.identifiers(), job)?;
    indexer.identifiers().pack();
    Ok(indexer.finish())
}

fn list(request: &Request<'_>) -> Result<Sources, DatasetError> {
    let dictionary = request.study.extract().map(|given| given.schema().clone());
    fingerprint::list(request.inputs, &dictionary.unwrap_or_default())
}
