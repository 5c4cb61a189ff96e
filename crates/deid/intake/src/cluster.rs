//! Finds the tables of a run that lie on a cluster.
//!
//! Their passes have the same results as those of any other table. Only the
//! steps that combine all tables ask here where to run.

use std::path::Path;
use std::sync::Arc;

use medveil_deid_core::error::{TableError, Trouble};
use medveil_errors::phrase;
use medveil_table::Spread;

use crate::error::DatasetError;
use crate::source::{Source, names};
use crate::source_error::SourceError;
use crate::spool;

impl Source {
    /// The whole table, if this file holds only its first records.
    pub fn spread(&self) -> Option<&Spread> {
        self.text.as_ref()?.spread.as_deref()
    }
}

/// The cluster that keeps the results of all passes; `None` if this machine has them.
pub fn of(sources: &[Source]) -> Option<&Spread> {
    sources.first().and_then(with_exchange)
}

/// Refuses sources that could not learn of each other's patients.
pub fn check(sources: &[Source]) -> Result<(), SourceError> {
    let is_joined = sources.len() == 1 || sources.iter().all(|it| with_exchange(it).is_some());
    match sources.iter().find(|source| !is_joined && source.spread().is_some()) {
        Some(source) => Err(SourceError::Later {
            path: source.name.clone(),
            format: "a table on a cluster beside other inputs",
        }),
        None => Ok(()),
    }
}

/// The released table in this folder, if its parts are read on a cluster.
pub fn released(folder: &Path) -> Option<Arc<Spread>> {
    spool::given(folder)?.spread
}

/// Refuses such a folder if it has data that the cluster does not read.
pub fn check_parts(folder: &Path, table: &Spread) -> Result<(), TableError> {
    if table.0.exchange().map(|all| all.partitions().len()) == Some(names(folder)?.len()) {
        return Ok(());
    }
    let reason = phrase!("the folder has files other than its parts", "文件夹中含有分片之外的文件");
    Err(TableError::new(Trouble::Parquet(reason)))
}

/// The error of a step that belongs to no single table.
pub fn failed(error: TableError) -> DatasetError {
    DatasetError::Table { file: "cluster".to_owned(), error }
}

fn with_exchange(source: &Source) -> Option<&Spread> {
    source.spread().filter(|table| table.0.exchange().is_some())
}
