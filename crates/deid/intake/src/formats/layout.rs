//! The contract of a format for a custodian and an auditor: single records, their patients and
//! their values.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::io::{self, Write as _};
use std::ops::Range;
use std::path::Path;

use medveil_deid_core::csv::dialect::{Dialect, Hints};
use medveil_dicom::Image;
use medveil_scratch::Storage;

use crate::format::Format;
use crate::source::Source;

/// The longest record that is read, in bytes.
pub const MAX_RECORD: usize = 16 << 20;

/// The values of a record, each with the name of its place.
pub type Placed = Vec<(String, Vec<u8>)>;

/// A format that a consortium can register, with the way in which one file is written in it.
#[derive(Clone, Copy, Debug)]
pub struct Layout {
    format: Format,
    access: &'static dyn RecordAccess,
    /// INVARIANT: there is one exactly if the format is delimited.
    pub(super) dialect: Option<Dialect>,
}

impl Layout {
    /// The layout of an original file with this description; `None` if this version cannot read it.
    pub fn of_source(description: &str) -> Option<Layout> {
        let (format, dialect) = (Format::described(description)?, Dialect::of_source(description));
        let layout = Layout { format, access: format.access()?, dialect };
        (dialect.is_some() == format.facts().is_delimited).then_some(layout)
    }

    /// The layout after the parts that are no records have been removed.
    pub fn released(self) -> Layout {
        Layout { dialect: self.dialect.map(Dialect::released), ..self }
    }

    pub fn format(self) -> Format {
        self.format
    }

    /// The operations on its records.
    pub fn access(self) -> &'static dyn RecordAccess {
        self.access
    }

    /// Whether the records are the rows of a table.
    pub fn is_table(self) -> bool {
        self.format.table().is_some()
    }

    /// Whether the first leaf of a file is its header.
    pub fn has_header(self) -> bool {
        self.dialect.map_or(self.is_table(), |dialect| dialect.header)
    }

    /// The statements by which a run reads a file of such records to the letter.
    pub fn hints(self) -> Hints {
        self.dialect.map_or_else(Hints::default, |dialect| Hints { clean: true, ..dialect.hints() })
    }

    /// The number of bytes before the first record.
    fn mark_len(self) -> usize {
        self.dialect.map_or(0, |dialect| dialect.mark_len())
    }
}

/// The fault of a file that is compared or checked.
#[derive(Debug, thiserror::Error)]
pub enum RecordFault {
    /// The file cannot be read.
    #[error(transparent)]
    Read(#[from] io::Error),
    /// Its content is wrong.
    #[error("{0}")]
    Content(String),
}

/// The operations of a format on single records. An error says what is wrong, without a value.
pub trait RecordAccess: Debug + Sync {
    /// Finds the records of a file or a [folder](super::Extent::Folder).
    fn index(&self, layout: Layout, path: &Path) -> Result<Box<dyn RecordIndex>, String>;

    /// The patient of one record, which comes with its header. In a table, `column` names it.
    fn patient(
        &self,
        layout: Layout,
        header: Option<&[u8]>,
        record: &[u8],
        column: &str,
    ) -> Option<String>;

    /// Writes a file of opened records. Applying a plan to it gives the same result for each record
    /// as with the whole file.
    fn write_opened(
        &self,
        layout: Layout,
        header: Option<&[u8]>,
        records: &[&[u8]],
        to: &Path,
        storage: &Storage,
    ) -> Result<(), String> {
        let mut bytes = b"\xef\xbb\xbf"[..layout.mark_len()].to_vec();
        bytes.extend(header.into_iter().chain(records.iter().copied()).flatten());
        storage.write(to, &bytes[..]).map(drop).map_err(|error| error.to_string())
    }

    /// Whether a changed file has more records than its old version; `None` if old records are
    /// missing. `boundary` is `None` unless the new bytes begin with the old ones. It then tells
    /// whether a line ends there.
    fn has_more(
        &self,
        _: &Source,
        _: &Source,
        boundary: Option<bool>,
    ) -> Result<Option<bool>, RecordFault> {
        Ok((boundary == Some(true)).then_some(true))
    }

    /// Checks what only a whole file shows, before it is registered.
    fn check_whole(&self, _: &Path) -> Result<(), RecordFault> {
        Ok(())
    }

    /// The names of the columns in the header of a table.
    fn names(&self, _: Layout, _: &[u8]) -> Option<Vec<String>> {
        None
    }

    /// The cells of a record of a table, each `None` if it is null. `None` for invalid bytes.
    fn cells(&self, _: Layout, _: &[u8]) -> Option<Vec<Option<String>>> {
        None
    }

    /// The values of a record with [places](super::Structure::Places). `None` for invalid bytes.
    fn places(&self, _: &[u8]) -> Option<Placed> {
        None
    }
}

/// A file whose records have been found.
pub trait RecordIndex: Send + Sync {
    /// The number of records.
    fn count(&self) -> u64;

    /// Passes each record with its number to `each`, in order.
    fn each(&self, each: &mut dyn FnMut(u64, &[u8])) -> Result<(), String>;

    /// Writes a file with only these records. There must be at least one, and the numbers must
    /// increase.
    fn write_part(&self, chosen: &[u64], to: &Path, storage: &Storage) -> Result<(), String>;

    /// The patient of each record. In a table, `column` names them.
    fn patients(&self, column: &str) -> Result<Vec<Option<String>>, String>;

    /// Passes the patient of each record to `each`, in order.
    fn each_patient(&self, column: &str, each: &mut dyn FnMut(Option<&str>)) -> Result<(), String> {
        self.patients(column)?.iter().for_each(|patient| each(patient.as_deref()));
        Ok(())
    }

    /// The bytes of the first leaf, if it is a header.
    fn header(&self) -> Option<&[u8]> {
        None
    }

    /// The file of a record in a [folder](super::Extent::Folder).
    fn file(&self, _: u64) -> Option<&Image> {
        None
    }

    /// Some records, selected by number.
    fn some(&self, wanted: &BTreeSet<u64>) -> Result<BTreeMap<u64, Vec<u8>>, String> {
        let mut found = BTreeMap::new();
        if !wanted.is_empty() {
            self.each(&mut |number, record| {
                if wanted.contains(&number) {
                    found.insert(number, record.to_vec());
                }
            })?;
        }
        Ok(found)
    }
}

/// Writes `head` and then the chosen records of a file, one after the other.
pub(super) fn write_chosen(
    file: &dyn RecordIndex,
    head: &[u8],
    chosen: &[u64],
    to: &Path,
    storage: &Storage,
) -> Result<(), String> {
    let mut out = storage.create(to).map_err(|error| error.to_string())?;
    let mut chosen = chosen.iter().peekable();
    let mut written = out.write_all(head);
    file.each(&mut |number, record| {
        if chosen.next_if_eq(&&number).is_some() && written.is_ok() {
            written = out.write_all(record);
        }
    })?;
    written.and_then(|()| out.finish()).map(drop).map_err(|error| error.to_string())
}

/// Finds the patient of each record, by the name of a column.
type FindPatients = fn(&InMemory, &str) -> Result<Vec<Option<String>>, String>;

/// A file in memory, with the ranges of its records.
pub(super) struct InMemory {
    pub(super) bytes: Vec<u8>,
    pub(super) records: Vec<Range<usize>>,
    pub(super) patients: FindPatients,
}

impl InMemory {
    /// Reads a file without a header, whose records `split` finds.
    pub(super) fn read(
        path: &Path,
        split: fn(&[u8]) -> Vec<Range<usize>>,
        patients: FindPatients,
    ) -> Result<Box<dyn RecordIndex>, String> {
        let bytes = medveil_scratch::read(path).map_err(|error| error.to_string())?;
        Ok(Box::new(InMemory { records: split(&bytes), bytes, patients }))
    }
}

impl RecordIndex for InMemory {
    fn count(&self) -> u64 {
        self.records.len() as u64
    }

    fn each(&self, each: &mut dyn FnMut(u64, &[u8])) -> Result<(), String> {
        (0..).zip(&self.records).for_each(|(at, range)| each(at, &self.bytes[range.clone()]));
        Ok(())
    }

    fn write_part(&self, chosen: &[u64], to: &Path, storage: &Storage) -> Result<(), String> {
        write_chosen(self, &[], chosen, to, storage)
    }

    fn patients(&self, column: &str) -> Result<Vec<Option<String>>, String> {
        (self.patients)(self, column)
    }
}
