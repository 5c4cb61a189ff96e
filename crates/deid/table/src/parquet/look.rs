//! Examines the first records of a Parquet file.

use medveil_deid_core::code::calendar::Order;
use medveil_deid_core::detect::{self, ColumnFinding, TableScanner};
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_treatment::{TableSpelling, find_subject};

use super::batch::{BatchText, next};
use super::file::{BatchSizes, ParquetSource};
use super::layout::HeadFindings;
use crate::head::TableHead;
use crate::memo::memoised;

/// The first records of a Parquet file.
pub(crate) struct ParquetHead<'a> {
    source: &'a ParquetSource,
    job: &'a Job<'a>,
}

impl<'a> ParquetHead<'a> {
    pub(crate) fn new(source: &'a ParquetSource, job: &'a Job<'a>) -> Self {
        ParquetHead { source, job }
    }

    /// The size of the first records decides that of batches.
    pub(crate) fn batch_sizes(&self) -> Result<BatchSizes, TableError> {
        let record_size = match self.source.head_cache().get() {
            Some(head) => head.record_size,
            None => self.read(|_| ())?,
        };
        Ok(self.source.cut(record_size))
    }

    fn examine(&self) -> Result<HeadFindings, TableError> {
        let names = self.headers()?;
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        let mut scanner = TableScanner::new(&names, detect::Options::default());
        let record_size = self.read(|text| text.scan(&mut scanner))?;
        Ok(HeadFindings { columns: scanner.finish(), record_size })
    }

    /// Returns the mean size of a record.
    fn read(&self, mut each: impl FnMut(&BatchText)) -> Result<u64, TableError> {
        let mut batches = self.source.head()?;
        let (mut rows, mut bytes) = (0, 0);
        while let Some(batch) = next(&mut batches, self.job)? {
            let text = BatchText::of_readable(&batch, self.job.max_record)?;
            each(&text);
            rows += text.rows as u64;
            bytes += text.bytes() as u64;
        }
        Ok(bytes / rows.max(1))
    }
}

impl TableHead for ParquetHead<'_> {
    fn headers(&self) -> Result<Vec<String>, TableError> {
        self.source.names()
    }

    fn detect_first(&self) -> Result<Vec<ColumnFinding>, TableError> {
        Ok(memoised(Some(self.source.head_cache()), || self.examine())?.columns)
    }

    fn subject(&self) -> Result<Option<usize>, TableError> {
        Ok(find_subject(&self.detect_first()?))
    }

    fn rounded(&mut self) -> Result<Vec<usize>, TableError> {
        self.source.rounded()
    }

    fn spelling(
        &mut self,
        columns: usize,
        dates: Order,
    ) -> Result<(TableSpelling, u8), TableError> {
        Ok((TableSpelling::of_types(columns, dates).with_rounded(&self.rounded()?), b','))
    }
}
