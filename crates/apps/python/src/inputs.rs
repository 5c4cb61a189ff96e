//! The data of a task, as files that the engine reads.
//!
//! A data frame stays in Python's memory, and the engine gets a Parquet file that names it. Other
//! tables can be read only once, may not fit the memory, or have nested columns. They are written
//! into that file, a row group at a time. The file is temporary and encrypted.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use arrow_array::ffi_stream::RecordBatchStreamReader;
use arrow_array::{RecordBatch, RecordBatchReader};
use arrow_schema::SchemaRef;
use medveil_run as dataset;
use medveil_scratch::{Spool, Spooled};
use medveil_table::{Lender, Loan};
use parquet::arrow::arrow_writer::{ArrowWriter, ArrowWriterOptions};
use parquet::basic::Compression;
use parquet::file::properties::{EnabledStatistics, WriterProperties};
use parquet::schema::types::ColumnPath;

use crate::arrow::Records;
use crate::cluster::Driver;
use crate::fault::Fault;
use crate::frame::{self, Frame};
use crate::types::{written_batch, written_schema};

/// The records of a row group, which the writer holds until it is complete.
const GROUP: usize = 1 << 16;

/// A table of the caller.
pub struct Table {
    pub name: String,
    pub records: Records,
    /// Whether the caller holds all of it in memory.
    pub is_in_memory: bool,
}

/// The data of a task. Tables are forgotten when it is dropped.
pub struct Inputs {
    paths: Vec<PathBuf>,
    tables: Vec<PathBuf>,
    loans: Vec<Loan>,
    /// A folder that does not exist. Its name keeps the tables of simultaneous tasks apart.
    folder: PathBuf,
    /// The cluster that holds the tables, if only their first records were given.
    pub cluster: Option<Arc<Driver>>,
}

impl Inputs {
    pub fn new(
        tables: Vec<Table>,
        paths: Vec<PathBuf>,
        cluster: Option<Arc<Driver>>,
        cancelled: &AtomicBool,
    ) -> Result<Inputs, Fault> {
        static TASKS: AtomicU64 = AtomicU64::new(0);
        let folder = format!("<memory {}>", TASKS.fetch_add(1, Ordering::Relaxed));
        let mut inputs =
            Inputs { paths, tables: Vec::new(), loans: Vec::new(), folder: folder.into(), cluster };
        for Table { name, records, is_in_memory } in tables {
            if Path::new(&name).file_name().is_none_or(|only| only != name.as_str()) {
                return Err(Fault::data(format!(
                    "{name}: a name of a table must be one of a file"
                )));
            }
            let named = |fault: Fault| fault.map(|it| format!("{name}: {it}"));
            let path = inputs.folder.join(&name);
            if let Some(table) = inputs.cluster.as_ref().and_then(|cluster| cluster.table(&name)) {
                let (head, _) = file_of(records.open()?, cancelled).map_err(named)?;
                dataset::stand_in_spread(path.clone(), head.handle().map_err(no_file)?, table);
            } else {
                let lent = guarded(|| lend(records, is_in_memory, cancelled));
                let (file, loan) = lent.map_err(named)?;
                dataset::stand_in(path.clone(), file.handle().map_err(no_file)?);
                inputs.loans.push(loan);
            }
            inputs.paths.push(path.clone());
            inputs.tables.push(path);
        }
        for (path, table) in inputs.cluster.as_ref().map(Driver::released).unwrap_or_default() {
            dataset::stand_in_spread(path.clone(), tempfile::tempfile().map_err(no_file)?, table);
            inputs.tables.push(path);
        }
        Ok(inputs)
    }

    pub fn paths(&self) -> &[PathBuf] {
        &self.paths
    }

    /// The only input.
    pub fn only(&self) -> Result<&Path, Fault> {
        match &self.paths[..] {
            [only] => Ok(only),
            _ => Err(Fault::data("one table is needed here")),
        }
    }

    /// A fault without the folder that does not exist.
    pub fn renamed(&self, fault: Fault) -> Fault {
        let folder = format!("{}{}", self.folder.display(), std::path::MAIN_SEPARATOR);
        fault.map(|message| message.replace(&folder, ""))
    }
}

impl Drop for Inputs {
    fn drop(&mut self) {
        self.tables.iter().for_each(|table| dataset::take_away(table));
    }
}

/// Writes a table into an encrypted temporary file, and counts its records.
pub fn file_of(
    table: RecordBatchStreamReader,
    cancelled: &AtomicBool,
) -> Result<(Spooled, u64), Fault> {
    guarded(|| {
        let schema = written_schema(&table.schema())?;
        let (mut writer, mut rows) = (writer(&schema)?, 0);
        each_batch(table, &schema, cancelled, |batch| {
            rows += batch.num_rows() as u64;
            writer.write(&batch).map_err(unwritable)
        })?;
        Ok((finish(writer)?, rows))
    })
}

/// The file that stands for a table, and the loan that it names.
fn lend(
    table: Records,
    is_in_memory: bool,
    cancelled: &AtomicBool,
) -> Result<(Spooled, Loan), Fault> {
    let is_read_once = !is_in_memory && matches!(table, Records::Stream(_));
    let table = table.open()?;
    let schema = written_schema(&table.schema())?;
    let mut kept = (is_in_memory && Frame::holds(&schema)).then(Frame::default);
    let (mut writer, mut bytes) = (writer(&schema)?, 0);
    each_batch(table, &schema, cancelled, |batch| {
        bytes += frame::size(&batch).map_err(unwritable)?;
        match &mut kept {
            Some(frame) => frame.push(batch),
            None => writer.write(&batch).map_err(unwritable)?,
        }
        Ok(())
    })?;
    if is_read_once && bytes == 0 {
        return Err(Fault::coded(medveil_errors::message!(
            "input.no_data",
            "the stream has no records, so it was probably already read; open it again, or pass a \
             data frame if the table is empty",
            "数据流中没有记录，可能已被读取；请重新打开，若表确实为空，请传入数据框"
        )));
    }
    let mut name = [0; 16];
    getrandom::fill(&mut name).map_err(Fault::data)?;
    let loan = Loan::new(name, bytes, kept.map(|frame| Arc::new(frame) as Arc<dyn Lender>));
    writer.append_key_value_metadata(loan.footer());
    Ok((finish(writer)?, loan))
}

/// Passes the records to `each`, at most a row group at once.
fn each_batch(
    table: RecordBatchStreamReader,
    schema: &SchemaRef,
    cancelled: &AtomicBool,
    mut each: impl FnMut(RecordBatch) -> Result<(), Fault>,
) -> Result<(), Fault> {
    let mut rows = 0;
    for batch in table {
        let batch = batch.map_err(|_| {
            Fault::data(format!("the program that has the table gave no records after row {rows}"))
        })?;
        let batch = written_batch(&batch, schema)?;
        rows += batch.num_rows();
        // A data frame often is a single batch.
        for start in (0..batch.num_rows()).step_by(GROUP) {
            if cancelled.load(Ordering::Relaxed) {
                return Err(Fault::data("interrupted"));
            }
            each(batch.slice(start, GROUP.min(batch.num_rows() - start)))?;
        }
    }
    Ok(())
}

fn writer(schema: &SchemaRef) -> Result<ArrowWriter<Spool>, Fault> {
    let file = Spool::temporary();
    let mut properties = WriterProperties::builder()
        .set_compression(Compression::UNCOMPRESSED)
        .set_key_value_metadata(Some(vec![medveil_table::frame_types(schema)]))
        .set_dictionary_enabled(false)
        .set_max_row_group_row_count(Some(GROUP))
        .set_statistics_enabled(EnabledStatistics::None);
    if let Some(first) = schema.fields().first() {
        // A release is compressed like the first column of its source.
        let first = ColumnPath::new(vec![first.name().clone()]);
        properties =
            properties.set_column_compression(first, Compression::ZSTD(Default::default()));
    }
    // The types of the file count, not those of the program that made the table. So text is text,
    // whether it came as a dictionary, a view or a large string.
    let options = ArrowWriterOptions::new()
        .with_properties(properties.build())
        .with_skip_arrow_metadata(true);
    ArrowWriter::try_new_with_options(file, schema.clone(), options).map_err(unwritable)
}

fn finish(writer: ArrowWriter<Spool>) -> Result<Spooled, Fault> {
    writer.into_inner().map_err(unwritable)?.finish().map_err(no_file)
}

/// The library panics at some types within lists and records.
fn guarded<T>(call: impl FnOnce() -> Result<T, Fault>) -> Result<T, Fault> {
    catch_unwind(AssertUnwindSafe(call)).unwrap_or_else(|_| {
        Err(Fault::data("the table cannot be laid out as Parquet; leave its nested columns out"))
    })
}

fn no_file(error: std::io::Error) -> Fault {
    Fault::data(format!("no temporary file: {error}"))
}

/// Messages of the library may quote values.
fn unwritable<E>(_: E) -> Fault {
    Fault::data("the table cannot be laid out as Parquet, or `TMPDIR` has no room for it")
}
