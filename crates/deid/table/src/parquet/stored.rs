//! Decodes one Parquet file, or the table in memory that it stands for.

use std::sync::Arc;

use arrow_array::{Array, RecordBatch};
use arrow_schema::{SchemaRef, TimeUnit};
use medveil_deid_core::error::{TableError, Trouble};
use medveil_errors::phrase;
use medveil_scratch::Content;
use parquet::arrow::ProjectionMask;
use parquet::arrow::arrow_reader::{
    ArrowReaderMetadata, ArrowReaderOptions, ParquetRecordBatchReaderBuilder,
};
use parquet::basic::Compression;
use parquet::errors::ParquetError;
use parquet::file::metadata::ParquetMetaData;

use super::chunks::Chunks;
use super::file::{BatchSource, compression_name, damaged, guard, schema};
use super::loan::{self, Lender};
use super::{int96, logical};

/// A file whose footer has been read.
pub(super) struct StoredFile {
    file: Content,
    pub(super) footer: Arc<ParquetMetaData>,
    metadata: ArrowReaderMetadata,
    /// The columns with 96-bit timestamps, and the metadata for reading them in seconds.
    int96: Vec<usize>,
    in_seconds: Option<ArrowReaderMetadata>,
    /// The records, if they are in memory and the file has only their columns.
    lender: Option<Arc<dyn Lender>>,
    /// The size of the records without compression.
    pub(super) encoded: u64,
    pub(super) size: u64,
    pub(super) rows: u64,
    pub(super) compression: Compression,
}

impl StoredFile {
    /// Opens a file with the Arrow types that its writer stored.
    pub(super) fn open(file: Content) -> Result<StoredFile, TableError> {
        let metadata = load(&file, ArrowReaderOptions::new())?;
        StoredFile::new(file, metadata.metadata().clone(), metadata)
    }

    /// Opens a file with the types that follow from Parquet's schema alone.
    pub(super) fn open_plain(file: Content) -> Result<StoredFile, TableError> {
        let options = || ArrowReaderOptions::new().with_skip_arrow_metadata(true);
        let footer = load(&file, options())?.metadata().clone();
        let metadata = guard(
            || ArrowReaderMetadata::try_new(logical::with_raw_intervals(&footer)?, options()),
            phrase!("its footer is wrong", "文件尾无效"),
        )?;
        StoredFile::new(file, footer, metadata)
    }

    fn new(
        file: Content,
        footer: Arc<ParquetMetaData>,
        mut metadata: ArrowReaderMetadata,
    ) -> Result<StoredFile, TableError> {
        let size = file.size()?;
        let int96 = int96::columns(&metadata);
        let mut in_seconds = None;
        if !int96.is_empty() {
            let retyped = |unit| {
                let schema = Arc::new(int96::schema(&metadata, unit));
                let options = ArrowReaderOptions::new().with_schema(schema);
                guard(
                    || ArrowReaderMetadata::try_new(metadata.metadata().clone(), options),
                    phrase!("its timestamps cannot be read", "无法读取时间戳"),
                )
            };
            let in_micros = retyped(TimeUnit::Microsecond)?;
            in_seconds = Some(retyped(TimeUnit::Second)?);
            metadata = in_micros;
        }
        let mut rows = 0u64;
        let mut compression = Compression::ZSTD(Default::default());
        for (i, group) in metadata.metadata().row_groups().iter().enumerate() {
            let count = u64::try_from(group.num_rows()).ok();
            rows = count
                .and_then(|count| rows.checked_add(count))
                .ok_or_else(|| damaged(phrase!("its footer is wrong", "文件尾无效")))?;
            for (c, column) in group.columns().iter().enumerate() {
                match supported(column.compression()) {
                    Ok(codec) if (i, c) == (0, 0) => compression = codec,
                    Ok(_) => {}
                    Err(name) => {
                        return Err(damaged(phrase!(
                            "it is compressed with {name}, which is not supported; write it again \
                             with zstd, snappy, gzip or none",
                            "不支持 {name} 压缩；请改用 zstd、snappy、gzip 或不压缩"
                        )));
                    }
                }
            }
        }
        let groups = metadata.metadata().row_groups().iter();
        let encoded = groups
            .map(|group| u64::try_from(group.total_byte_size()).unwrap_or(0))
            .fold(0, u64::saturating_add);
        let (size, encoded, lender) = match loan::named_in(&footer) {
            Some(lent) => (lent.bytes, lent.bytes, lent.lender),
            None => (size, encoded, None),
        };
        let rows = lender.as_ref().map_or(rows, |lender| lender.records() as u64);
        Ok(StoredFile {
            file,
            footer,
            metadata,
            int96,
            in_seconds,
            lender,
            encoded,
            size,
            rows,
            compression,
        })
    }

    pub(super) fn schema(&self) -> &SchemaRef {
        self.metadata.schema()
    }

    /// The first `rows` records, `batch` at a time. `columns` are in ascending order.
    pub(super) fn records(
        &self,
        batch: usize,
        rows: u64,
        columns: Vec<usize>,
    ) -> Result<BatchSource, TableError> {
        if let Some(lender) = self.lender.clone() {
            let schema = schema(columns.iter().map(|at| self.schema().field(*at).clone()));
            let rows = rows as usize;
            let ranges = (0..rows).step_by(batch).map(move |first| first..rows.min(first + batch));
            return Ok(guarded(ranges.map(move |rows| lender.batch(rows, &columns, &schema))));
        }
        let records = self.decode(&self.metadata, batch, rows, &columns)?;
        let (places, int96): (Vec<usize>, Vec<usize>) =
            columns.into_iter().enumerate().filter(|(_, at)| self.int96.contains(at)).unzip();
        Ok(match self.in_seconds.as_ref().filter(|_| !int96.is_empty()) {
            Some(seconds) => in_range(records, self.decode(seconds, batch, rows, &int96)?, places),
            None => records,
        })
    }

    fn decode(
        &self,
        metadata: &ArrowReaderMetadata,
        batch: usize,
        rows: u64,
        columns: &[usize],
    ) -> Result<BatchSource, TableError> {
        let file = Chunks(self.file.try_clone()?);
        let build = || {
            let builder =
                ParquetRecordBatchReaderBuilder::new_with_metadata(file, metadata.clone());
            let mask = ProjectionMask::roots(builder.parquet_schema(), columns.iter().copied());
            let builder = builder.with_projection(mask).with_batch_size(batch);
            if rows < self.rows { builder.with_limit(rows as usize) } else { builder }.build()
        };
        let damage = phrase!(
            "its columns cannot be read; the file is damaged or uses a feature that is not \
             supported",
            "无法读取各列；文件已损坏，或使用了不支持的特性",
        );
        guard(build, damage).map(guarded)
    }
}

fn load(file: &Content, options: ArrowReaderOptions) -> Result<ArrowReaderMetadata, TableError> {
    if file.size()? == 0 {
        return Err(TableError::new(Trouble::Empty));
    }
    let file = Chunks(file.try_clone()?);
    guard(
        || ArrowReaderMetadata::load(&file, options),
        phrase!(
            "its footer cannot be read; the file is truncated, damaged or not Parquet",
            "无法读取文件尾；文件不完整、已损坏或不是 Parquet 文件",
        ),
    )
}

/// Replaces the library's errors and panics by an error with the row.
fn guarded<E: Into<ParquetError>>(
    mut batches: impl Iterator<Item = Result<RecordBatch, E>> + Send + 'static,
) -> BatchSource {
    let mut done = 0;
    Box::new(move || {
        let damage = phrase!(
            "its data cannot be decoded from here on; the file is truncated or damaged",
            "从此处起无法解码；文件不完整或已损坏",
        );
        let records = guard(|| batches.next().transpose(), damage)
            .map_err(|error| TableError::at_row(done + 1, error.trouble))?;
        done += records.as_ref().map_or(0, |records| records.num_rows() as u64);
        Ok(records)
    })
}

/// Refuses a 96-bit timestamp that has overflowed. `seconds` reads the columns at `places` again.
fn in_range(mut micros: BatchSource, mut seconds: BatchSource, places: Vec<usize>) -> BatchSource {
    let mut done = 0;
    Box::new(move || {
        let Some(records) = micros()? else { return Ok(None) };
        let columns: Vec<&dyn Array> = places.iter().map(|at| &**records.column(*at)).collect();
        if let Some(row) = seconds()?.and_then(|seconds| int96::overflow(&columns, &seconds)) {
            let fault = phrase!("a timestamp (INT96) is out of range", "时间戳（INT96）超出范围");
            return Err(TableError::at_row(done + row as u64 + 1, Trouble::Parquet(fault)));
        }
        done += records.num_rows() as u64;
        Ok(Some(records))
    })
}

/// The codec that writes this compression, or its name if it is not supported.
fn supported(compression: Compression) -> Result<Compression, &'static str> {
    match compression {
        Compression::UNCOMPRESSED | Compression::SNAPPY => Ok(compression),
        Compression::GZIP(_) => Ok(Compression::GZIP(Default::default())),
        Compression::ZSTD(_) => Ok(Compression::ZSTD(Default::default())),
        other => Err(compression_name(other)),
    }
}
