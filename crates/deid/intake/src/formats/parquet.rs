//! Parquet. A record is made from the values of a row when it is requested, a batch at a time,
//! while the file stays on disk.

use std::fs::File;
use std::path::{Path, PathBuf};

use medveil_deid_core::cell::same_header;
use medveil_deid_core::detect::{self, ColumnFinding};
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::study::{Prf, Suite};
use medveil_scratch::{NewFile, Storage, stored_path};
use medveil_table::parquet_record::{cells, columns};
use medveil_table::{Codec, ParquetRecords, Written, write_records};
use sha2::{Digest, Sha256};

use super::FormatError;
use super::contract::{Facts, FileFormat};
use super::layout::{Layout, MAX_RECORD, RecordAccess, RecordFault, RecordIndex};
use super::recognise::UnknownFile;
use crate::source::Source;
use crate::source_error::SourceError;

/// Apache Parquet. The header of a file has the names and types of its columns.
#[derive(Debug)]
pub(super) struct ParquetFiles;

impl FileFormat for ParquetFiles {
    fn facts(&self) -> &'static Facts {
        const FACTS: Facts =
            Facts { name: "Parquet", endings: &["parquet"], mark: Some(b"PAR1"), ..Facts::USUAL };
        &FACTS
    }

    fn recognises(&self, _: &UnknownFile<'_>) -> Result<bool, SourceError> {
        // Its mark decides.
        Ok(false)
    }

    fn is_described(&self, description: &str) -> bool {
        description.starts_with("parquet (")
    }

    fn scan(
        &self,
        source: &Source,
        options: detect::Options,
        job: &Job<'_>,
    ) -> Result<(String, Vec<ColumnFinding>), FormatError> {
        Ok(medveil_table::scan(source.open_table(Codec::Parquet)?, options, job)?)
    }

    fn hash(
        &self,
        source: &Source,
        written: Written<'_>,
        leaves: &Prf,
        suite: Suite,
        job: &Job<'_>,
    ) -> Result<Option<Side>, FormatError> {
        Ok(medveil_table::hash(source.open_table(Codec::Parquet)?, written, leaves, suite, job)?)
    }

    fn table(&self) -> Option<Codec> {
        Some(Codec::Parquet)
    }

    fn access(&'static self) -> Option<&'static dyn RecordAccess> {
        Some(self)
    }
}

impl RecordAccess for ParquetFiles {
    fn index(&self, _: Layout, path: &Path) -> Result<Box<dyn RecordIndex>, String> {
        Ok(Box::new(OpenParquet::open(path)?))
    }

    fn patient(
        &self,
        _: Layout,
        header: Option<&[u8]>,
        record: &[u8],
        column: &str,
    ) -> Option<String> {
        let at = columns(header?)?.iter().position(|(name, _)| same_header(name, column))?;
        named(std::str::from_utf8(cells(record)?.get(at).copied()??).ok()?)
    }

    fn write_opened(
        &self,
        _: Layout,
        header: Option<&[u8]>,
        records: &[&[u8]],
        to: &Path,
        storage: &Storage,
    ) -> Result<(), String> {
        write(to, storage, |out| write_records(header.unwrap_or_default(), records, out))
    }

    /// If a file is written again, its bytes change, but its records keep their order.
    fn has_more(
        &self,
        old: &Source,
        new: &Source,
        boundary: Option<bool>,
    ) -> Result<Option<bool>, RecordFault> {
        if new.format != old.format {
            return Ok((boundary == Some(true)).then_some(true));
        }
        let more = more_than(&new.path, &old.path).map_err(RecordFault::Content)?;
        Ok(more.map(|more| more > 0))
    }

    fn names(&self, _: Layout, header: &[u8]) -> Option<Vec<String>> {
        Some(columns(header)?.into_iter().map(|(name, _)| name.to_owned()).collect())
    }

    fn cells(&self, _: Layout, record: &[u8]) -> Option<Vec<Option<String>>> {
        // Nested and binary values are compared by their bytes, since they contain neither labels
        // nor noise.
        let text = |bytes: &[u8]| {
            std::str::from_utf8(bytes).map_or_else(|_| format!("{bytes:?}"), str::to_owned)
        };
        Some(cells(record)?.into_iter().map(|cell| cell.map(text)).collect())
    }
}

/// A file whose footer and header have been read.
struct OpenParquet {
    path: PathBuf,
    rows: u64,
    header: Vec<u8>,
}

impl OpenParquet {
    fn open(path: &Path) -> Result<Self, String> {
        let found = read(path)?;
        Ok(OpenParquet { path: path.to_owned(), rows: found.count(), header: found.header() })
    }

    /// Opens the file again, and checks that it has not changed.
    fn reopen(&self) -> Result<ParquetRecords, String> {
        let found = read(&self.path)?;
        match found.count() == self.rows && found.header() == self.header {
            true => Ok(found),
            false => Err("it was changed while it was read".into()),
        }
    }
}

impl RecordIndex for OpenParquet {
    fn count(&self) -> u64 {
        self.rows
    }

    fn each(&self, each: &mut dyn FnMut(u64, &[u8])) -> Result<(), String> {
        with_text(self.reopen()?.each(each))
    }

    fn write_part(&self, chosen: &[u64], to: &Path, storage: &Storage) -> Result<(), String> {
        let records = self.reopen()?;
        write(to, storage, |out| records.write_part(chosen, out))
    }

    fn patients(&self, column: &str) -> Result<Vec<Option<String>>, String> {
        let texts = with_text(self.reopen()?.texts(column))?;
        Ok(texts.into_iter().map(|text| named(&text)).collect())
    }

    fn each_patient(&self, column: &str, each: &mut dyn FnMut(Option<&str>)) -> Result<(), String> {
        with_text(self.reopen()?.each_text(column, &mut |text| each(named(text).as_deref())))
    }

    fn header(&self) -> Option<&[u8]> {
        Some(&self.header)
    }
}

/// The number of records that a file has in addition to another one; `None` if it does not begin
/// with the other's records.
fn more_than(longer: &Path, shorter: &Path) -> Result<Option<u64>, String> {
    let (longer, shorter) = (read(longer)?, read(shorter)?);
    let Some(more) = longer.count().checked_sub(shorter.count()) else { return Ok(None) };
    if longer.header() != shorter.header() {
        return Ok(None);
    }
    // Only the hashes of the records are held in memory, so that one file is read after the other.
    let hash = |record: &[u8]| Sha256::digest(record);
    let mut before = Vec::new();
    with_text(shorter.each(|_, record| before.push(hash(record))))?;
    let mut same = true;
    with_text(longer.each(|number, record| {
        let old = usize::try_from(number).ok().and_then(|number| before.get(number));
        same &= old.is_none_or(|old| *old == hash(record));
    }))?;
    Ok(same.then_some(more))
}

fn named(text: &str) -> Option<String> {
    Some(text.trim()).filter(|text| !text.is_empty()).map(str::to_owned)
}

fn read(path: &Path) -> Result<ParquetRecords, String> {
    let file = File::open(stored_path(path)).map_err(|error| error.to_string())?;
    with_text(ParquetRecords::open(file, MAX_RECORD))
}

fn write(
    path: &Path,
    storage: &Storage,
    fill: impl FnOnce(&mut NewFile) -> Result<(), TableError>,
) -> Result<(), String> {
    let mut file = storage.create(path).map_err(|error| error.to_string())?;
    with_text(fill(&mut file))?;
    file.finish().map(drop).map_err(|error| error.to_string())
}

fn with_text<T>(done: Result<T, TableError>) -> Result<T, String> {
    done.map_err(|error| error.to_string())
}
