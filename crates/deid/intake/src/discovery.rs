//! The data of some inputs, together with all that was skipped on the way.

use std::cell::RefCell;
use std::collections::HashSet;
use std::path::{Path, PathBuf};

use medveil_deid_core::input::List;
use medveil_platform::paths;
use medveil_schema::Schema;
use medveil_scratch::Content;

use crate::error::DatasetError;
use crate::inputs::entry::Scope;
use crate::released::single;
use crate::skipped::{Part, Skipped};
use crate::source::{Source, Sources, has_packed_data};
use crate::source_error::{SourceError, read_error};
use crate::statements::Layouts;
use crate::{comments, inputs as intake};

/// What some inputs hold. It gives up its sources only to a caller that says what becomes of the
/// skipped parts.
#[must_use]
pub struct Discovery {
    sources: Vec<Source>,
    skipped: Vec<Skipped>,
}

impl Discovery {
    /// Lists files, folders, archives and workbooks. `visits.xlsx/Inpatients` names one sheet.
    ///
    /// # Errors
    /// An input is unreadable or has no data.
    pub fn new(inputs: &[PathBuf]) -> Result<Self, SourceError> {
        Self::list(inputs, Scope::ByName, Layouts::default())
    }

    /// The same for data that will leave. Files are read as the dictionary states, and hidden rows
    /// only if it says so.
    ///
    /// # Errors
    /// Those of [`Discovery::new`].
    pub fn as_stated(inputs: &[PathBuf], dictionary: &Schema) -> Result<Self, SourceError> {
        Self::list(inputs, Scope::ByName, Layouts::new(dictionary))
    }

    /// Lists only the files that a dataset may consist of: those without a container.
    ///
    /// # Errors
    /// Those of [`Discovery::new`], and a workbook that is named itself.
    pub fn plain(inputs: &[PathBuf]) -> Result<Self, SourceError> {
        Self::list(inputs, Scope::Registered, Layouts::default())
    }

    /// Whether a file was skipped that [holds data in a container](has_packed_data).
    pub fn skips_packed_data(&self) -> bool {
        let images = self.sources.iter().flat_map(Source::images).map(|image| &image.path);
        let read = self.sources.iter().map(|source| &source.path).chain(images);
        let files = read.chain(self.skipped.iter().map(|skipped| &skipped.file));
        let names = Vec::from_iter(files.map(|file| paths::with_slashes(file)));
        has_packed_data(names.iter().map(String::as_str))
    }

    /// Counts the sources that `is_wanted` refuses as skipped.
    pub fn retain(mut self, is_wanted: impl Fn(&Source) -> bool) -> Self {
        for source in self.sources.extract_if(.., |source| !is_wanted(source)) {
            let images = source.images().iter().map(|image| image.path.clone());
            let file = source.images().is_empty().then(|| source.path.clone());
            self.skipped.extend(images.chain(file).map(Skipped::whole_file));
        }
        self
    }

    /// Forgets the hidden rows and sheets that the sources [name themselves](Source::hidden).
    pub fn without_hidden(mut self) -> Self {
        let sheets = Vec::from_iter(self.sources.iter().flat_map(|source| &source.hidden.sheets));
        self.skipped.retain(|skipped| match &skipped.part {
            Part::HiddenRows(_) => false,
            Part::HiddenSheet(sheet) => !sheets.contains(&sheet),
            _ => true,
        });
        self
    }

    /// The sources and the skipped parts, for a caller that examines these itself.
    pub fn into_parts(self) -> (Vec<Source>, Vec<Skipped>) {
        (self.sources, self.skipped)
    }

    /// The sources. The skipped parts go to the front end, through [`collect_skipped`].
    pub fn report_skipped(self) -> Vec<Source> {
        REPORTED.with_borrow_mut(|reported| {
            if let Some(reported) = reported {
                reported.extend(self.skipped.into_iter().map(Skipped::without_content));
            }
        });
        self.sources
    }

    /// The sources alone. The caller states why nobody needs to hear of the rest.
    pub fn ignore_skipped(self, _reason: &'static str) -> Vec<Source> {
        self.sources
    }

    fn list(inputs: &[PathBuf], scope: Scope, layouts: Layouts) -> Result<Self, SourceError> {
        let found = intake::list_stated(inputs, scope, layouts)?.strict()?;
        let mut skipped = found.skipped_parts;
        skipped.retain(|part| !part.sheet_path().is_some_and(|sheet| inputs.contains(&sheet)));
        skipped.sort_by(|a, b| a.file.cmp(&b.file));
        Ok(Self { sources: found.files, skipped })
    }
}

/// Runs `work`, and returns each part that it [reported](Discovery::report_skipped) on this thread.
/// The hidden sheets and comments of lists, such as hierarchies, are among them.
pub fn collect_skipped<T>(work: impl FnOnce() -> T) -> (T, Vec<Skipped>) {
    let outer = REPORTED.replace(Some(Vec::new()));
    let (result, lists) = List::collect_workbooks(work);
    let mut skipped = REPORTED.replace(outer).unwrap_or_default();
    for (path, hidden_sheets) in lists {
        let comments = comments::may_exist(Content::open(&path)).then_some(Part::Comments);
        let parts = hidden_sheets.into_iter().map(Part::HiddenSheet).chain(comments);
        skipped.extend(parts.map(|part| Skipped::in_workbook(&path, part, None)));
    }
    let mut seen = HashSet::new();
    skipped.retain(|skipped| seen.insert((skipped.file.clone(), skipped.part.clone())));
    (result, skipped)
}

thread_local! {
    static REPORTED: RefCell<Option<Vec<Skipped>>> = const { RefCell::new(None) };
}

/// Opens the text of a file, unpacked. No readable copy of it goes to the disk.
///
/// # Errors
/// The errors of [`Discovery::new`], and a workbook with several tables.
pub fn open_content(path: &Path) -> Result<Content, SourceError> {
    only(path)?.content().map_err(|error| read_error(path, error))
}

/// The only table or resource of a file.
pub fn only(path: &Path) -> Result<Source, SourceError> {
    single(path, Discovery::new(&[path.to_owned()])?.report_skipped())
}

/// Finds the data of `inputs`, and repairs its tables unless they are read as stored.
pub fn list(
    inputs: &[PathBuf],
    layouts: Layouts,
    delimiter: Option<u8>,
    as_stored: bool,
) -> Result<Sources, DatasetError> {
    let mut sources = intake::list_as(inputs, Scope::ByContent, as_stored, layouts)?;
    if !as_stored {
        intake::follow_delimiter(&mut sources, delimiter)?;
        intake::correct_reading(&mut sources)?;
    }
    Ok(sources)
}
