//! The bytes of a table, and the format in which they are.

use std::fs::File;

use medveil_deid_core::error::{TableError, Trouble};
use medveil_errors::{io_error, message};

use crate::csv::cached::CachedCsv;

/// A format that holds a table. Workbooks, statistical files and databases arrive as CSV, and data
/// frames as Parquet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Codec {
    Csv,
    Parquet,
}

/// A table for one operation, which reads it from its start.
#[derive(Debug)]
pub struct TableInput<'a> {
    pub(crate) codec: Codec,
    pub(crate) file: File,
    pub(crate) cache: Option<&'a CachedCsv>,
    /// Whether the file has only the first records of a table on a cluster.
    pub(crate) is_head: bool,
}

impl Codec {
    /// The name in messages.
    pub fn name(self) -> &'static str {
        match self {
            Codec::Csv => "CSV",
            Codec::Parquet => "Parquet",
        }
    }

    /// A file in this format. It may be a mere handle.
    pub fn input(self, file: File) -> TableInput<'static> {
        TableInput { codec: self, file, cache: None, is_head: false }
    }
}

impl<'a> TableInput<'a> {
    /// Shares the beginning of a CSV file, and what is learnt from it, with other operations.
    #[must_use]
    pub fn cached_in(self, cache: Option<&'a CachedCsv>) -> TableInput<'a> {
        TableInput { cache, ..self }
    }

    /// Declares that the file has only the first records of a [`Spread`](crate::Spread). An
    /// operation that needs all records then fails, unless the cluster runs it.
    #[must_use]
    pub fn head_of_cluster(self) -> TableInput<'a> {
        TableInput { is_head: true, ..self }
    }

    /// The file, if it has all records.
    pub(crate) fn whole(self) -> Result<TableInput<'a>, TableError> {
        if self.is_head { Err(needs_one_machine()) } else { Ok(self) }
    }
}

pub(crate) fn needs_one_machine() -> TableError {
    TableError::new(Trouble::Read(io_error(message!(
        "run.cluster",
        "this operation needs the table on a single machine",
        "此操作仅支持单机上的表"
    ))))
}

#[cfg(test)]
impl TableInput<'_> {
    pub(crate) fn of_csv(text: &str) -> TableInput<'static> {
        use std::io::{Seek, Write};

        let mut file = tempfile::tempfile().unwrap();
        file.write_all(text.as_bytes()).unwrap();
        file.rewind().unwrap();
        Codec::Csv.input(file)
    }
}
