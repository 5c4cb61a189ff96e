//! The data of a task, as files that the engine reads.
//!
//! A table in memory becomes a file of Parquet that has no name, so that nothing of it stays on the
//! disk. The engine writes Parquet too, so it treats such a table as it treats a file. The batches
//! are borrowed from the caller, and only one row group is in memory beside them.

use std::fs::File;
use std::io::Seek as _;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use arrow_array::RecordBatchReader;
use arrow_array::ffi_stream::ArrowArrayStreamReader;
use medveil_clinical::dataset;
use medveil_deid::table::Spread;
use parquet::arrow::arrow_writer::{ArrowWriter, ArrowWriterOptions};
use parquet::basic::Compression;
use parquet::file::properties::{EnabledStatistics, WriterProperties};
use parquet::schema::types::ColumnPath;

use crate::cluster::Driver;
use crate::fault::Fault;
use crate::types::{written_batch, written_schema};

/// The records of a row group, which the writer holds until it is complete.
const GROUP: usize = 1 << 16;

/// The data of a task. Tables are forgotten when it is dropped.
pub struct Inputs {
    paths: Vec<PathBuf>,
    tables: Vec<PathBuf>,
    /// A folder that does not exist. Its name keeps the tables of simultaneous tasks apart.
    folder: PathBuf,
    /// The cluster that holds the table, if only its first records were given.
    pub cluster: Option<Arc<Driver>>,
}

impl Inputs {
    pub fn new(
        tables: Vec<(String, ArrowArrayStreamReader)>,
        paths: Vec<PathBuf>,
        cluster: Option<Arc<Driver>>,
        cancelled: &AtomicBool,
    ) -> Result<Inputs, Fault> {
        static TASKS: AtomicU64 = AtomicU64::new(0);
        let folder = format!("<memory {}>", TASKS.fetch_add(1, Ordering::Relaxed));
        let mut inputs = Inputs { paths, tables: Vec::new(), folder: folder.into(), cluster };
        for (name, table) in tables {
            if Path::new(&name).file_name().is_none_or(|only| only != name.as_str()) {
                return Err(Fault::data(format!(
                    "{name}: a name of a table must be one of a file"
                )));
            }
            let (file, _) = file_of(table, cancelled)
                .map_err(|fault| fault.map(|it| format!("{name}: {it}")))?;
            let path = inputs.folder.join(name);
            match inputs.cluster.clone() {
                Some(cluster) => dataset::stand_in_spread(path.clone(), file, Spread(cluster)),
                None => dataset::stand_in(path.clone(), file),
            }
            inputs.paths.push(path.clone());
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

/// Writes a table into a file that has no name, and counts its records.
pub fn file_of(
    table: ArrowArrayStreamReader,
    cancelled: &AtomicBool,
) -> Result<(File, u64), Fault> {
    // The library panics at some types within lists and records.
    catch_unwind(AssertUnwindSafe(|| lay_out(table, cancelled))).unwrap_or_else(|_| {
        Err(Fault::data("the table cannot be laid out as Parquet; leave its nested columns out"))
    })
}

fn lay_out(table: ArrowArrayStreamReader, cancelled: &AtomicBool) -> Result<(File, u64), Fault> {
    let schema = written_schema(&table.schema())?;
    let failed = |error: &dyn std::fmt::Display| Fault::data(format!("no temporary file: {error}"));
    let mut file = tempfile::tempfile().map_err(|error| failed(&error))?;
    let mut properties = WriterProperties::builder()
        .set_compression(Compression::UNCOMPRESSED)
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
    // Messages of the library may quote values.
    let unwritable =
        |_| Fault::data("the table cannot be laid out as Parquet, or `TMPDIR` has no room for it");
    let mut writer =
        ArrowWriter::try_new_with_options(&file, schema.clone(), options).map_err(unwritable)?;
    let mut rows = 0;
    for batch in table {
        let batch = batch.map_err(|_| {
            Fault::data(format!("the program that has the table gave no records after row {rows}"))
        })?;
        let batch = written_batch(&batch, &schema)?;
        rows += batch.num_rows();
        // A data frame often is a single batch.
        for start in (0..batch.num_rows()).step_by(GROUP) {
            if cancelled.load(Ordering::Relaxed) {
                return Err(Fault::data("interrupted"));
            }
            let some = batch.slice(start, GROUP.min(batch.num_rows() - start));
            writer.write(&some).map_err(unwritable)?;
        }
    }
    writer.close().map_err(unwritable)?;
    file.rewind().map_err(|error| failed(&error))?;
    Ok((file, rows as u64))
}
