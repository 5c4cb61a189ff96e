//! What runs on registered datasets need: the ledger's root, and the labels of a past delivery.
//!
//! A run binds Parquet by value, so that every library's copy of a table has one root. A
//! registration binds the stored types too, because an auditor rebuilds the file from them. So the
//! labels of registered Parquet datasets are noted beside their key, in `hospital.key.datasets`,
//! and a run whose study is such a label binds its input as the registration does. Its released
//! records are the same either way.

use std::fs::{self, OpenOptions};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use medveil_deid_core::delivery::Sealed;
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::receipt::{FileReceipt, Receipt};
use medveil_deid_core::study::Study;
use medveil_intake::error::DatasetError;
use medveil_intake::format::Format;
use medveil_intake::source::Source;
use medveil_intake::source_error::{invalid, read_error};
use medveil_intake::spool::SpoolFile;
use medveil_recoding::LocalRecoding;
use medveil_recoding::register::Register;
use medveil_scratch::{Spool, Spooled};
use medveil_table::{ParquetTable, Written};

use crate::succession::earlier;

/// The words in a receipt's `format`. They precede the zone, which runs to the end.
const BY_VALUE: &str = ", by value";
const AS_REGISTERED: &str = ", by value, root as registered";

/// Notes a dataset's label beside its key file, if its registered `schema` has a Parquet table.
///
/// # Errors
/// The key's folder cannot be written.
pub fn note_registration(key: &Path, label: &str, schema: &str) -> io::Result<()> {
    if !schema.contains(r#""format":"parquet"#) || is_noted(key, label) {
        return Ok(());
    }
    let mut list = OpenOptions::new().append(true).create(true).open(list_of(key))?;
    list.write_all(format!("{label}\n").as_bytes())
}

/// A register of the patients and labels that delivery `number` shows in its `folder`. The caller
/// vouches for the files. Returns `None` if one is missing.
pub fn import_delivery(
    (folder, receipt): (&Path, &Receipt),
    number: u64,
    study: &Study,
    job: &Job<'_>,
) -> Option<Sealed> {
    let class_size = LocalRecoding::frozen_class_size(&receipt.plan().ok()?);
    if !receipt.files.iter().all(|file| folder.join(&file.path).exists()) {
        return None;
    }

    // The earlier deliveries may have shown other labels.
    let deliveries = u32::try_from(number).ok()?;
    let mut register = Register { deliveries, has_other_labels: number > 1, ..Register::default() };
    register.import(&earlier::read(folder, receipt, job), class_size);
    Some(Sealed::new(study, &register))
}

/// Whether a dataset with Parquet tables was registered under this key and label.
pub fn is_noted(key: &Path, label: &str) -> bool {
    fs::read_to_string(list_of(key)).is_ok_and(|list| list.lines().any(|line| line == label))
}

/// Whether a receipt binds this input as a registration does.
pub fn is_bound(file: &FileReceipt) -> bool {
    file.format.contains(AS_REGISTERED)
}

/// Replaces the input roots of the sources that are bound as registered.
pub fn bind(
    files: &mut [FileReceipt],
    sources: &[Source],
    study: &Study,
    job: &Job<'_>,
) -> Result<(), DatasetError> {
    for source in sources.iter().filter(|source| source.binds_as_registered) {
        let file = files.iter_mut().find(|file| file.path == source.name);
        if let Some((file, side)) = file.zip(side(source, study, job)?) {
            file.input = Side { bytes: file.input.bytes, ..side };
            file.format = file.format.replacen(BY_VALUE, AS_REGISTERED, 1);
        }
    }
    Ok(())
}

/// The records and root that a registration finds; `None` if a run finds the same.
pub fn side(source: &Source, study: &Study, job: &Job<'_>) -> Result<Option<Side>, DatasetError> {
    let Some(table) = source.parquet.as_ref().filter(|_| source.spread().is_none()) else {
        return Ok(None);
    };
    let file = registered_file(source, table).map_err(|error| read_error(&source.path, error))?;
    let stored = Source { text: Some(SpoolFile::new(file)), parquet: None, ..source.clone() };
    let (leaves, quiet) = (study.prf(&["input-leaves", &source.name]), &|_| ());
    let job = Job { progress: quiet, ..*job };
    let side = Format::Parquet.hash(&stored, Written::Source(""), &leaves, study.suite(), &job);
    side.map_err(|fault| fault.in_file(source.path.display().to_string()))
}

/// The file itself, or the plain copy that is registered in its place.
fn registered_file(source: &Source, table: &ParquetTable) -> io::Result<Spooled> {
    // A registration knows nothing of the run's `--time-zone`.
    let table = match source.is_joined {
        true => table.clone(),
        false => ParquetTable::new(vec![source.as_part()], None)?,
    };
    if !source.is_joined && !table.needs_plain_copy() {
        return Ok(source.content()?.into_shared());
    }
    let mut copy = Spool::temporary();
    table.write_plain_copy(&mut copy).map_err(invalid)?;
    copy.finish()
}

fn list_of(key: &Path) -> PathBuf {
    let mut name = key.as_os_str().to_owned();
    name.push(".datasets");
    name.into()
}
