//! Reads and writes Parquet files in batches. Its errors never quote the file.
//!
//! The library's own messages are not passed on, because some quote the value that they could not
//! read. Calls to the library run inside [`catch_unwind`], because a damaged file must not end the
//! program.
//!
//! The number of rows in a batch and in a row group depends only on the file. The writer cuts pages
//! where batches end, so otherwise the bytes of the output would depend on the machine.

use std::collections::HashMap;
use std::fs::File;
use std::io::Write;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, OnceLock};

use arrow_array::{Array, ArrayRef, RecordBatch};
use arrow_schema::{Field, Metadata, Schema, SchemaRef};
use medveil_deid_core::error::{TableError, Trouble};
use medveil_errors::{Message, message, phrase};
use medveil_scratch::Content;
use parquet::arrow::ArrowWriter;
use parquet::basic::Compression;
use parquet::errors::ParquetError;
use parquet::file::properties::{EnabledStatistics, WriterProperties, WriterPropertiesBuilder};

use super::layout::{HeadFindings, PartsLayout};
use super::stored::StoredFile;
use super::table::ParquetTable;
use super::{chain, text};

/// The number of records from which kinds are detected before a run starts, as for CSV.
const DETECTION_RECORDS: usize = 4096;
/// The number of rows of a batch while their size is unknown.
const FIRST_BATCH: usize = 256;
/// The highest number of rows of a batch.
const LARGEST_BATCH: u64 = 4096;
/// The intended size of a batch as text, in bytes.
const BATCH_BYTES: u64 = 1 << 20;
/// The highest size of a batch as columns, in bytes. Larger batches are cut.
pub(super) const LARGEST_PIECE: usize = 16 << 20;
/// The intended size of a row group as text, in bytes.
const GROUP_BYTES: u64 = 64 << 20;
/// The highest number of rows of a row group.
const LARGEST_GROUP: u64 = 1 << 20;

/// A table whose footers have been read.
pub(crate) struct ParquetSource {
    origin: SourceOrigin,
    schema: SchemaRef,
    /// The size of the records without compression.
    encoded: u64,
    /// The size of the files in bytes.
    pub(crate) size: u64,
    /// The number of records.
    pub(crate) rows: u64,
    /// The compression of the first column. The output uses it, too.
    pub(super) compression: Compression,
    /// The time zone for the receipt.
    pub(super) zone: Option<Arc<str>>,
}

enum SourceOrigin {
    Stored(Box<StoredFile>, OnceLock<HeadFindings>),
    ByValue(Arc<PartsLayout>),
}

impl ParquetSource {
    /// Opens a Parquet file, or the [`ParquetTable`] whose handle the file holds.
    pub(crate) fn open(file: File) -> Result<ParquetSource, TableError> {
        if let Some(table) = ParquetTable::behind(&file)? {
            let layout = table.layout()?;
            return Ok(ParquetSource {
                schema: layout.schema.clone(),
                encoded: layout.encoded,
                size: layout.size,
                rows: layout.parts.iter().map(|part| part.rows).fold(0, u64::saturating_add),
                compression: layout.parts[0].compression,
                zone: layout.zone.clone(),
                origin: SourceOrigin::ByValue(layout),
            });
        }
        let file = StoredFile::open(Content::new(file)?)?;
        let StoredFile { encoded, size, rows, compression, .. } = file;
        let schema = Arc::new(Schema::new(file.schema().fields().clone()));
        let origin = SourceOrigin::Stored(Box::new(file), OnceLock::new());
        Ok(ParquetSource { origin, schema, encoded, size, rows, compression, zone: None })
    }

    /// What its first records show. All passes over a table that is read by value share it.
    pub(super) fn head_cache(&self) -> &OnceLock<HeadFindings> {
        match &self.origin {
            SourceOrigin::Stored(_, head) => head,
            SourceOrigin::ByValue(layout) => &layout.head,
        }
    }

    /// The names and types of the columns.
    pub(crate) fn schema(&self) -> &SchemaRef {
        &self.schema
    }

    /// The column names. Each must be present and distinct.
    pub(crate) fn names(&self) -> Result<Vec<String>, TableError> {
        let names: Vec<String> =
            self.schema().fields().iter().map(|field| field.name().trim().to_owned()).collect();
        let mut seen = HashMap::with_capacity(names.len());
        for (i, name) in names.iter().enumerate() {
            if name.is_empty() {
                return Err(TableError::at_column(i + 1, "", Trouble::Nameless));
            }
            if let Some(first) = seen.insert(name, i) {
                return Err(TableError::at_column(
                    i + 1,
                    "",
                    Trouble::Duplicate { first: first + 1 },
                ));
            }
        }
        match names.is_empty() {
            true => Err(TableError::new(Trouble::Empty)),
            false => Ok(names),
        }
    }

    /// The columns of floating-point numbers that are too large to be exact. Programs give this
    /// type to a column of whole numbers if one is missing.
    pub(super) fn rounded(&self) -> Result<Vec<usize>, TableError> {
        let fields = self.schema().fields().iter().enumerate();
        let mut floats: Vec<usize> =
            fields.filter(|(_, field)| field.data_type().is_floating()).map(|(at, _)| at).collect();
        if floats.is_empty() {
            return Ok(floats);
        }
        let mut batches = self.read(FIRST_BATCH, Some(DETECTION_RECORDS), Some(&floats))?;
        let mut found = vec![false; floats.len()];
        while let Some(batch) = batches.next_batch()? {
            for (found, column) in found.iter_mut().zip(batch.records.columns()) {
                *found |= text::is_rounded(column);
            }
        }
        let mut found = found.into_iter();
        floats.retain(|_| found.next() == Some(true));
        Ok(floats)
    }

    /// The first records, in small batches.
    pub(super) fn head(&self) -> Result<BatchReader, TableError> {
        self.read(FIRST_BATCH, Some(DETECTION_RECORDS), None)
    }

    /// All records, with `rows` of them in a batch.
    pub(crate) fn batches(&self, rows: usize) -> Result<BatchReader, TableError> {
        self.read(rows, None, None)
    }

    /// These columns of all records, with `rows` records in a batch. `columns` are indices in the
    /// schema, in ascending order.
    pub(super) fn batches_of(
        &self,
        columns: &[usize],
        rows: usize,
    ) -> Result<BatchReader, TableError> {
        self.read(rows, None, Some(columns))
    }

    fn read(
        &self,
        batch: usize,
        limit: Option<usize>,
        columns: Option<&[usize]>,
    ) -> Result<BatchReader, TableError> {
        let expected = limit.map_or(self.rows, |limit| self.rows.min(limit as u64));
        let all = || (0..self.schema.fields().len()).collect();
        let columns = columns.map_or_else(all, <[usize]>::to_vec);
        let reader = match &self.origin {
            SourceOrigin::Stored(file, _) => file.records(batch, expected, columns)?,
            SourceOrigin::ByValue(layout) => {
                chain::records(layout.clone(), batch, expected, columns)
            }
        };
        Ok(BatchReader { reader, rest: None, before: 0, done: 0, expected, size: self.size })
    }

    /// The sizes of batches and row groups. `head` is the average size of the first records as
    /// text.
    pub(super) fn cut(&self, head: u64) -> BatchSizes {
        let row = head.max(self.encoded / self.rows.max(1)).max(1);
        let batch = (BATCH_BYTES / row).clamp(1, LARGEST_BATCH);
        let group = (GROUP_BYTES / row).clamp(batch, LARGEST_GROUP);
        let narrow = |rows: u64| usize::try_from(rows).unwrap_or(usize::MAX);
        BatchSizes {
            batch_rows: narrow(batch),
            batch_bytes: narrow(batch.saturating_mul(row)),
            group_rows: narrow(group),
        }
    }
}

/// The sizes of batches and row groups. They depend on the file, not on the machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct BatchSizes {
    /// The number of rows of a batch.
    pub(crate) batch_rows: usize,
    /// The approximate size of a batch as text, in bytes.
    pub(super) batch_bytes: usize,
    /// The number of rows of a row group in the output.
    pub(crate) group_rows: usize,
}

/// Gives the next batch of a file, a folder or a table in memory.
pub(super) type BatchSource = Box<dyn FnMut() -> Result<Option<RecordBatch>, TableError> + Send>;

/// Reads the records of a file.
pub(crate) struct BatchReader {
    reader: BatchSource,
    /// The rest of a batch that was too large.
    rest: Option<RecordBatch>,
    /// The number of records of the table before this file.
    before: u64,
    done: u64,
    expected: u64,
    size: u64,
}

/// Records with their place in the file.
pub(crate) struct NumberedBatch {
    pub(super) records: RecordBatch,
    /// The number of the first record, from 0.
    pub(super) first: u64,
    /// The approximate number of bytes that they take in the file.
    pub(super) bytes: u64,
}

impl BatchReader {
    /// Numbers the records from `first` on.
    pub(crate) fn counted_from(self, first: u64) -> BatchReader {
        BatchReader { before: first, ..self }
    }

    /// The next records.
    pub(super) fn next_batch(&mut self) -> Result<Option<NumberedBatch>, TableError> {
        let mut records = match self.rest.take() {
            Some(rest) => Some(rest),
            None => (self.reader)()?,
        };
        if let Some(long) = &records
            && let size = columns_size(long)
            && let rows = (long.num_rows() / size.div_ceil(LARGEST_PIECE).max(1)).max(1)
            && rows < long.num_rows()
        {
            self.rest = Some(long.slice(rows, long.num_rows() - rows));
            records = Some(long.slice(0, rows));
        }
        let count = records.as_ref().map_or(0, |records| records.num_rows() as u64);
        let first = self.done;
        self.done += count;
        if self.done > self.expected || records.is_none() && self.done < self.expected {
            return Err(damaged(phrase!(
                "its record count differs from its footer",
                "记录数与文件尾的声明不符",
            )));
        }
        let at = |row: u64| {
            (u128::from(self.size) * u128::from(row) / u128::from(self.expected.max(1))) as u64
        };
        let bytes = at(self.done) - at(first);
        Ok(records.map(|records| NumberedBatch { records, first: self.before + first, bytes }))
    }
}

/// The size of the values in bytes, without the spare room of buffers. That room differs between
/// versions of the library.
pub(super) fn columns_size(records: &RecordBatch) -> usize {
    let size = |array: &ArrayRef| array.to_data().get_slice_memory_size().unwrap_or(0);
    records.columns().iter().map(size).sum()
}

/// Writes a Parquet file.
pub(crate) struct ParquetSink<'a> {
    writer: ArrowWriter<&'a mut (dyn Write + Send)>,
}

impl<'a> ParquetSink<'a> {
    /// Starts a file. It takes only names, types and compression from the metadata of the input.
    pub(super) fn new(
        output: &'a mut (dyn Write + Send),
        schema: SchemaRef,
        compression: Compression,
        group_rows: usize,
    ) -> Result<ParquetSink<'a>, TableError> {
        let properties = WriterProperties::builder()
            .set_created_by("medveil".to_owned())
            .set_compression(compression)
            .set_max_row_group_row_count(Some(group_rows));
        ParquetSink::with_properties(output, &schema, properties)
    }

    /// Starts a file that is read once and thrown away, so that no encoding would repay its time.
    pub(crate) fn temporary(
        output: &'a mut (dyn Write + Send),
        schema: &Schema,
        group_rows: usize,
    ) -> Result<ParquetSink<'a>, TableError> {
        let properties = WriterProperties::builder()
            .set_dictionary_enabled(false)
            .set_statistics_enabled(EnabledStatistics::None)
            .set_max_row_group_row_count(Some(group_rows));
        ParquetSink::with_properties(output, schema, properties)
    }

    fn with_properties(
        output: &'a mut (dyn Write + Send),
        schema: &Schema,
        properties: WriterPropertiesBuilder,
    ) -> Result<ParquetSink<'a>, TableError> {
        let properties = properties.set_max_row_group_bytes(None).build();
        let schema = Arc::new(Schema::new(schema.fields().clone()));
        let writer = ArrowWriter::try_new(output, schema, Some(properties));
        Ok(ParquetSink { writer: writer.map_err(write_error)? })
    }

    /// Appends records.
    pub(crate) fn write(&mut self, records: &RecordBatch) -> Result<(), TableError> {
        self.writer.write(records).map_err(write_error)
    }

    /// Writes the footer, and returns the length of the file.
    pub(crate) fn finish(mut self) -> Result<u64, TableError> {
        self.writer.finish().map_err(write_error)?;
        let bytes = self.writer.bytes_written() as u64;
        self.writer.inner_mut().flush().map_err(|error| TableError::new(Trouble::Write(error)))?;
        Ok(bytes)
    }
}

/// A schema with these columns and no metadata. The metadata of fields and files may quote values:
/// that of pandas has index values.
pub(super) fn schema(columns: impl Iterator<Item = Field>) -> SchemaRef {
    Arc::new(Schema::new(
        columns.map(|field| field.with_metadata(Metadata::new())).collect::<Vec<_>>(),
    ))
}

/// The name of a compression.
pub(super) fn compression_name(compression: Compression) -> &'static str {
    match compression {
        Compression::UNCOMPRESSED => "uncompressed",
        Compression::SNAPPY => "snappy",
        Compression::GZIP(_) => "gzip",
        Compression::LZO => "lzo",
        Compression::BROTLI(_) => "brotli",
        Compression::LZ4 | Compression::LZ4_RAW => "lz4",
        Compression::ZSTD(_) => "zstd",
    }
}

/// Calls the library. Its errors and panics become `damage`. Errors of the operating system stay as
/// they are.
pub(super) fn guard<T, E: Into<ParquetError>>(
    call: impl FnOnce() -> Result<T, E>,
    damage: Message,
) -> Result<T, TableError> {
    match catch_unwind(AssertUnwindSafe(call)) {
        Ok(Ok(value)) => Ok(value),
        Ok(Err(error)) => Err(match system_error(error.into()) {
            Some(error) if error.kind() != std::io::ErrorKind::UnexpectedEof => error.into(),
            _ => damaged(damage),
        }),
        Err(_) => Err(damaged(damage)),
    }
}

pub(super) fn damaged(damage: Message) -> TableError {
    TableError::new(Trouble::Parquet(damage))
}

fn write_error(error: ParquetError) -> TableError {
    let error = system_error(error).unwrap_or_else(|| {
        std::io::Error::other(message!(
            "io.failed",
            "cannot write the records as Parquet",
            "无法将记录写为 Parquet 文件"
        ))
    });
    TableError::new(Trouble::Write(error))
}

/// The error of the operating system within an error of the library. Decoders use the same type for
/// their own errors, but with a message.
fn system_error(error: ParquetError) -> Option<std::io::Error> {
    match error {
        ParquetError::External(error) => error
            .downcast::<std::io::Error>()
            .ok()
            .map(|error| *error)
            .filter(|error| error.raw_os_error().is_some()),
        _ => None,
    }
}
