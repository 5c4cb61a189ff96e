//! The contract of a format in a run: recognising its files, scanning and hashing them.

use medveil_deid_core::detect::{self, ColumnFinding};
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::study::{Prf, Suite};
use medveil_errors::Message;
use medveil_table::{Codec, Written};

use super::FormatError;
use super::layout::RecordAccess;
use super::recognise::UnknownFile;
use crate::format::Format;
use crate::source::Source;
use crate::source_error::SourceError;

/// The properties of a format that other code depends on.
#[derive(Debug)]
pub struct Facts {
    /// The name in messages. Formats with the same name share one executor in a run.
    pub name: &'static str,
    /// The extensions of its files. Data from a pipe get the first.
    pub endings: &'static [&'static str],
    /// The bytes with which each of its files begins, if there are such.
    pub mark: Option<&'static [u8]>,
    /// The relation between files and records.
    pub extent: Extent,
    /// The places of values in a record.
    pub structure: Structure,
    /// Whether a record has several values, each at a place. A plain text is a single value.
    pub has_places: bool,
    /// The number of the first record in the streams of noise.
    pub first_record: u64,
    /// Whether it is delimited text, which has a dialect and can be written into a workbook.
    pub is_delimited: bool,
    /// Whether its content may pass for that of another format. A receipt then decides.
    pub is_doubtful: bool,
    /// Whether its files are often named after their patients.
    pub is_named_after_patients: bool,
    /// Whether a record may name several patients.
    pub may_mix_patients: bool,
    /// Whether its records count where the share of suppressed ones is limited. Messages and images
    /// are never suppressed for a table, and their number would void the limit.
    pub counts_for_suppression: bool,
    /// Its name in the message that it was given where a table is needed.
    pub(crate) as_table: &'static str,
}

impl Facts {
    /// The facts of a table. Each format changes those in which it differs.
    pub(super) const USUAL: Facts = Facts {
        name: "",
        endings: &[],
        mark: None,
        extent: Extent::Sequence,
        structure: Structure::Columns,
        has_places: true,
        first_record: 0,
        is_delimited: false,
        is_doubtful: false,
        is_named_after_patients: false,
        may_mix_patients: false,
        counts_for_suppression: true,
        as_table: "",
    };
}

/// The relation between files and records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Extent {
    /// A file has one record after the other.
    Sequence,
    /// A file is one record.
    Single,
    /// A file is one record, and all such files together count as one file of a dataset.
    Folder,
}

/// The places of values in a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Structure {
    Columns,
    /// The elements of resources in JSON.
    Resources,
    /// Places that the format's standard names, such as fields or tags.
    Places,
}

/// A format in a run.
pub(super) trait FileFormat: Sync {
    fn facts(&self) -> &'static Facts;

    /// Whether a file is of this format. Formats earlier in [`Format::ALL`] have not claimed it.
    /// An error refuses a file that is close to the format, but cannot be read.
    fn recognises(&self, file: &UnknownFile<'_>) -> Result<bool, SourceError>;

    /// Whether a description in a receipt or a schema is of this format.
    fn is_described(&self, description: &str) -> bool;

    /// The variant of the format, and the columns of a file. Paths or fields may take the place of
    /// columns.
    fn scan(
        &self,
        source: &Source,
        options: detect::Options,
        job: &Job<'_>,
    ) -> Result<(String, Vec<ColumnFinding>), FormatError>;

    /// As `scan`. A format whose scan skips damaged records reports them, once for each file.
    fn scan_checked(
        &self,
        source: &Source,
        options: detect::Options,
        job: &Job<'_>,
        _damaged: &mut dyn FnMut(&str, Message),
    ) -> Result<(String, Vec<ColumnFinding>), FormatError> {
        self.scan(source, options, job)
    }

    /// Records, bytes and root of a file, with leaves under a key; `None` if `written` describes
    /// another format.
    fn hash(
        &self,
        source: &Source,
        written: Written<'_>,
        leaves: &Prf,
        suite: Suite,
        job: &Job<'_>,
    ) -> Result<Option<Side>, FormatError>;

    /// How its tables are read; `None` for a format of other records.
    fn table(&self) -> Option<Codec> {
        None
    }

    /// The access to single records; `None` if a consortium cannot register such files.
    fn access(&'static self) -> Option<&'static dyn RecordAccess> {
        None
    }
}

impl Format {
    /// The format that a receipt or a schema describes; `None` if this version does not know it.
    pub fn described(description: &str) -> Option<Format> {
        Format::ALL.iter().copied().find(|format| format.contract().is_described(description))
    }

    /// Its properties.
    pub fn facts(self) -> &'static Facts {
        self.contract().facts()
    }

    /// Whether its records are the files of a [folder](Extent::Folder).
    pub fn is_folder(self) -> bool {
        self.facts().extent == Extent::Folder
    }

    /// How its tables are read; `None` for other formats.
    pub fn table(self) -> Option<Codec> {
        self.contract().table()
    }

    /// The access to single records; `None` if a consortium cannot register such files.
    pub fn access(self) -> Option<&'static dyn RecordAccess> {
        self.contract().access()
    }

    pub(crate) fn scan(
        self,
        source: &Source,
        options: detect::Options,
        job: &Job<'_>,
    ) -> Result<(String, Vec<ColumnFinding>), FormatError> {
        self.contract().scan(source, options, job)
    }

    pub(crate) fn scan_checked(
        self,
        source: &Source,
        options: detect::Options,
        job: &Job<'_>,
        damaged: &mut dyn FnMut(&str, Message),
    ) -> Result<(String, Vec<ColumnFinding>), FormatError> {
        self.contract().scan_checked(source, options, job, damaged)
    }

    pub fn hash(
        self,
        source: &Source,
        written: Written<'_>,
        leaves: &Prf,
        suite: Suite,
        job: &Job<'_>,
    ) -> Result<Option<Side>, FormatError> {
        self.contract().hash(source, written, leaves, suite, job)
    }
}
