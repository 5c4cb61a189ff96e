//! Reads a table block by block, for programs that convert it.

use medveil_deid_core::job::Job;
use medveil_schema::Cells;

use crate::error::DatasetError;
use crate::source::{Source, open};

impl Source {
    /// The headers of a table.
    ///
    /// # Errors
    /// The source is no table, or cannot be read.
    pub fn headers(&self, job: &Job<'_>) -> Result<Vec<String>, DatasetError> {
        medveil_table::names(open(self)?, &self.job(job)).map_err(|error| self.table_error(error))
    }

    /// Passes every block of a table's records to `each`, in order.
    ///
    /// # Errors
    /// The source is no table, or cannot be read.
    pub fn each_block(
        &self,
        job: &Job<'_>,
        each: &mut (dyn FnMut(&dyn Cells) + Send),
    ) -> Result<(), DatasetError> {
        self.cells(each, &self.job(job))?.map_err(|error| self.table_error(error))
    }

    fn table_error(&self, error: medveil_table::TableError) -> DatasetError {
        DatasetError::Table { file: self.path.display().to_string(), error }
    }
}
