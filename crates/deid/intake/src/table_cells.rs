//! Reads all cells of a table, by its variables.

use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::job::Job;
use medveil_schema::Cells;

use crate::error::DatasetError;
use crate::source::{Source, open};
use crate::variable_reader::VariableReader;

pub fn read(
    source: &Source,
    job: &Job<'_>,
    each: &mut (dyn FnMut(&dyn Cells) + Send),
) -> Result<(), DatasetError> {
    read_whole(source, job, each).map(drop)
}

/// Like [`read`]. Returns `false` if it has stopped at a malformed record.
pub fn read_whole(
    source: &Source,
    job: &Job<'_>,
    each: &mut (dyn FnMut(&dyn Cells) + Send),
) -> Result<bool, DatasetError> {
    let mut variables = source.shape.as_deref().map(VariableReader::new);
    let each = &mut |block: &dyn Cells| match &mut variables {
        Some(variables) => each(&variables.read(block)),
        None => each(block),
    };
    let result = match &source.stored {
        Some(stored) => medveil_table::stored_cells(open(source)?, stored, each, job),
        None => source.cells(each, job)?,
    };
    Ok(tolerate(source, result)?.is_some())
}

/// Leaves a malformed table to its release, which reports the fault with its column.
pub fn tolerate<T>(
    source: &Source,
    result: Result<T, TableError>,
) -> Result<Option<T>, DatasetError> {
    match result {
        Err(error)
            if matches!(
                error.trouble,
                Trouble::Read(_) | Trouble::Write(_) | Trouble::Interrupted
            ) =>
        {
            Err(DatasetError::Table { file: source.path.display().to_string(), error })
        }
        other => Ok(other.ok()),
    }
}
