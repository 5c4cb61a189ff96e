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
        let findings = self.table()?.kinds(open(self)?, &|_| true, &self.job(job));
        let findings = findings.map_err(|error| self.table_error(error))?;
        Ok(findings.into_iter().map(|finding| finding.name).collect())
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
        let read = self.table()?.cells(open(self)?, each, &self.job(job));
        read.map_err(|error| self.table_error(error))
    }

    fn table_error(&self, error: medveil_table::TableError) -> DatasetError {
        DatasetError::Table { file: self.path.display().to_string(), error }
    }
}
