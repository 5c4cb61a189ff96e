//! A table that is read by value, from one Parquet file or several.
//!
//! A [`TableInput`](crate::TableInput) is one file. So a table hands out [handles](Handle).

use std::fmt;
use std::fs::File;
use std::io;
use std::sync::{Arc, OnceLock};

use medveil_deid_core::error::TableError;
use medveil_scratch::{Content, Handle};

use super::layout::PartsLayout;
use super::stored::StoredFile;
use super::zone::TimeZone;

/// A table whose release, order and roots depend only on its column names and values: not on
/// physical types, on the program that wrote it, or on its division into parts.
///
/// A plain file, in contrast, is read with its stored types. Registered datasets and earlier
/// receipts bind those.
#[derive(Clone)]
pub struct ParquetTable(Arc<SharedTable>);

/// One file of a [`ParquetTable`].
#[derive(Clone)]
pub struct ParquetPart {
    open: Arc<dyn Fn() -> io::Result<File> + Send + Sync>,
    pub(super) label: String,
    pub(super) keys: Vec<(String, Option<String>)>,
}

struct SharedTable {
    handle: Handle,
    parts: Vec<ParquetPart>,
    zone: Option<TimeZone>,
    is_release: bool,
    layout: OnceLock<Arc<PartsLayout>>,
}

#[expect(clippy::missing_errors_doc, reason = "only the operating system can fail")]
impl ParquetTable {
    /// Raw data in these parts. Timestamps that are stored in UTC are read in `zone`.
    pub fn new(parts: Vec<ParquetPart>, zone: Option<TimeZone>) -> io::Result<ParquetTable> {
        Ok(ParquetTable::build(parts, zone, false))
    }

    /// Raw data in one file.
    pub fn of_file(file: File) -> io::Result<ParquetTable> {
        ParquetTable::new(vec![ParquetPart::of_file(file)], None)
    }

    /// A released table. None of its columns is ignored, so its root covers them all.
    pub fn of_release(parts: Vec<ParquetPart>) -> io::Result<ParquetTable> {
        Ok(ParquetTable::build(parts, None, true))
    }

    /// The same table, with timestamps that are stored in UTC read in `zone`.
    pub fn in_zone(&self, zone: TimeZone) -> io::Result<ParquetTable> {
        Ok(ParquetTable::build(self.0.parts.clone(), Some(zone), self.0.is_release))
    }

    /// The file for a [`TableInput`](crate::TableInput), valid while the table lives.
    pub fn open(&self) -> io::Result<File> {
        self.0.handle.file(&self.0)
    }

    /// Reads all footers, and returns the size of the files in bytes.
    ///
    /// # Errors
    /// A part is damaged, or its columns differ from those of the others.
    pub fn check(&self) -> Result<u64, TableError> {
        Ok(self.layout()?.size)
    }

    /// The columns that are read in UTC because neither the files nor the caller name a zone.
    pub fn columns_without_zone(&self) -> Vec<String> {
        self.layout().map(|layout| layout.without_zone.clone()).unwrap_or_default()
    }

    /// The table whose handle a file holds.
    pub(crate) fn behind(file: &File) -> io::Result<Option<ParquetTable>> {
        Ok(Handle::target(file)?.map(ParquetTable))
    }

    pub(super) fn layout(&self) -> Result<Arc<PartsLayout>, TableError> {
        let SharedTable { parts, zone, is_release, layout, .. } = &*self.0;
        if let Some(layout) = layout.get() {
            return Ok(layout.clone());
        }
        let found = PartsLayout::new(parts, zone.as_ref(), *is_release)?;
        Ok(layout.get_or_init(|| Arc::new(found)).clone())
    }

    fn build(parts: Vec<ParquetPart>, zone: Option<TimeZone>, is_release: bool) -> ParquetTable {
        let (handle, layout) = (Handle::default(), OnceLock::new());
        ParquetTable(Arc::new(SharedTable { handle, parts, zone, is_release, layout }))
    }
}

impl ParquetPart {
    /// A part that is opened for each pass, so that a table may have any number of them.
    pub fn new(open: impl Fn() -> io::Result<File> + Send + Sync + 'static) -> ParquetPart {
        ParquetPart { open: Arc::new(open), label: String::new(), keys: Vec::new() }
    }

    /// A part that is already open.
    pub fn of_file(file: File) -> ParquetPart {
        ParquetPart::new(move || file.try_clone())
    }

    /// Adds its name in messages, and its partition keys with their values.
    #[must_use]
    pub fn in_folder(self, label: String, keys: Vec<(String, Option<String>)>) -> ParquetPart {
        ParquetPart { label, keys, ..self }
    }

    /// The paths of the parts, if this is the `_metadata` file of a dataset.
    pub fn listed_paths(&self) -> Vec<String> {
        let Ok(file) = self.read_footer() else { return Vec::new() };
        let groups = file.footer.row_groups().iter();
        groups.filter_map(|group| Some(group.columns().first()?.file_path()?.to_owned())).collect()
    }

    pub(super) fn read_footer(&self) -> Result<StoredFile, TableError> {
        StoredFile::open_plain(Content::new((self.open)()?)?)
    }
}

impl PartialEq for ParquetTable {
    fn eq(&self, other: &ParquetTable) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Eq for ParquetTable {}

impl fmt::Debug for ParquetTable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ParquetTable({} parts)", self.0.parts.len())
    }
}
