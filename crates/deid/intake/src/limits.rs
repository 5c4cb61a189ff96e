//! The largest extract whose schema a run infers.
//!
//! Inference and its check compare columns with each other, so larger inputs would seem to hang.

use medveil_deid_core::job::Job;

use crate::error::{DatasetError, MAX_COLUMNS, MAX_TABLES};
use crate::source::{Source, open};

pub fn check_tables(sources: &[Source]) -> Result<(), DatasetError> {
    let tables = sources.iter().filter(|source| source.format.table().is_some()).count();
    if tables <= MAX_TABLES {
        return Ok(());
    }
    Err(DatasetError::TooManyTables { tables })
}

/// Reads only the header. If that fails, the next pass over the table says why.
pub fn check_columns(source: &Source, job: &Job<'_>) -> Result<(), DatasetError> {
    let columns = medveil_table::names(open(source)?, job).map_or(0, |names| names.len());
    if columns <= MAX_COLUMNS {
        return Ok(());
    }
    Err(DatasetError::TooManyColumns { file: source.path.display().to_string(), columns })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::Format;

    #[test]
    fn only_tables_count_towards_the_limit() {
        let source = |format| Source::new("a".into(), "a".into(), format, 0);
        let mut sources = vec![source(Format::Csv); MAX_TABLES];
        sources.push(source(Format::Hl7));
        assert!(check_tables(&sources).is_ok());
        sources.push(source(Format::Parquet));
        let error = check_tables(&sources).unwrap_err().to_string();
        assert!(error.contains("10001 tables, but a run takes at most 10000"), "{error}");
    }
}
