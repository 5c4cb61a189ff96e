//! Folders that hold one table in parts: `visits/admit_date=2024-03-11/part-0.parquet`.
//!
//! Partition keys become columns, which the plan treats like any other. The table is released as
//! one file, because even renamed folders would show which rows shared a value.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use medveil_deid_core::csv::encoding::Encoding;
use medveil_deid_core::error::Trouble;
use medveil_errors::{Message, message, phrase};
use medveil_report::Warning;
use medveil_table::ParquetTable;

use self::names::PartPath;
use super::declared;
use super::entry::InputFile;
use crate::format::Format;
use crate::loss::Loss;
use crate::source::Source;
use crate::source::stated_hints;
use crate::source_error::{SourceError, invalid, read_error};
use crate::spool::SpoolFile;
use crate::statements::Layouts;

pub(super) use self::complete::is_marker;

mod complete;
mod csv;
pub(super) mod legacy;
pub mod names;

/// The files of one table.
#[derive(Default)]
pub(super) struct PartFolder {
    /// The name of the table in the release.
    name: String,
    path: PathBuf,
    /// In the order of their paths, as pandas, Polars and DuckDB read them.
    parts: Vec<InputFile>,
    /// Files such as `_SUCCESS`.
    markers: Vec<InputFile>,
}

/// Removes the files of all such tables from the sorted entries of `root`.
pub(super) fn take_tables(root: &Path, entries: &mut Vec<InputFile>) -> Vec<PartFolder> {
    let absolute = std::path::absolute(root).unwrap_or_default();
    let input = absolute.file_name().unwrap_or_default().to_string_lossy();
    let mut tables: BTreeMap<String, PartFolder> = BTreeMap::new();
    for entry in std::mem::take(entries) {
        let path = PartPath::new(&entry.name);
        // Images have numbers without an extension, too.
        let is_table = || path.file.contains('.') || entry.is_parquet();
        let Some(name) = path.table(input.trim_end_matches(".zip")).filter(|_| is_table()) else {
            entries.push(entry);
            continue;
        };
        let path = folder_of(&entry).to_owned();
        let new = PartFolder { name: name.clone(), path, ..PartFolder::default() };
        tables.entry(name).or_insert(new).parts.push(entry);
    }
    for PartFolder { path, markers, .. } in tables.values_mut() {
        let is_own = |entry: &mut InputFile| is_marker(entry) && folder_of(entry) == *path;
        markers.extend(entries.extract_if(.., is_own));
    }
    tables.into_values().collect()
}

/// The numbers that are skipped by the parts among `files`, which were listed one by one in `root`.
pub fn missing_parts(root: &Path, files: &[Source]) -> Vec<Loss> {
    let tables = files.iter().filter(|file| file.in_folder && file.format.table().is_some());
    let mut entries =
        Vec::from_iter(tables.map(|file| InputFile::new(file.path.clone(), file.name.clone())));
    take_tables(root, &mut entries).iter().filter_map(PartFolder::gap).collect()
}

impl PartFolder {
    /// The loss of a part whose number is skipped. Only a person knows whether it was ever written.
    pub(super) fn gap(&self) -> Option<Loss> {
        let number = complete::check(self).ok()??;
        let bytes = self.parts.iter().map(|part| part.size().unwrap_or_default()).sum();
        Some(Loss::of_part(&self.name, number, bytes))
    }

    /// Fails if a part is missing, is damaged or has other columns than the rest.
    pub(super) fn into_source(self, layouts: &Layouts) -> Result<Source, SourceError> {
        let fail = |error| read_error(&self.path, error);
        let gap = complete::check(&self).map_err(invalid).map_err(fail)?;
        let source =
            if self.name.ends_with(".csv") { self.of_csv(layouts) } else { self.of_parquet() };
        Ok(Source { is_joined: true, missing_part: gap, ..source.map_err(fail)? })
    }

    fn of_parquet(&self) -> io::Result<Source> {
        let part = |(at, entry): (usize, &InputFile)| {
            entry.as_part().in_folder(label(&entry.name, Some(at)), PartPath::new(&entry.name).keys)
        };
        let parts = self.parts.iter().enumerate().map(part).collect();
        let table = ParquetTable::new(parts, declared::reading().1)?;
        let size = table.check().map_err(|error| match error.trouble {
            Trouble::Read(error) => error,
            _ => invalid(error),
        })?;
        let source = Source::new(self.path.clone(), self.name.clone(), Format::Parquet, size);
        Ok(Source { parquet: Some(table), ..source })
    }

    fn of_csv(&self, layouts: &Layouts) -> io::Result<Source> {
        let hints = stated_hints(declared::reading().0, &layouts.layout(&self.name));
        let (file, delimiter) = csv::join(&self.parts, hints)?;
        let size = file.size()?;
        Ok(Source {
            text: Some(SpoolFile::new(file)),
            encoding: Some(Encoding::Utf8),
            is_converted: true,
            delimiter,
            ..Source::new(self.path.clone(), self.name.clone(), Format::Csv, size)
        })
    }
}

/// Refuses a table that skips a number, for a reader without a dictionary that could accept that.
pub fn require_all(source: &Source) -> Result<(), SourceError> {
    let Some(number) = source.missing_part else { return Ok(()) };
    Err(read_error(&source.path, invalid(complete::IncompleteTable::Gap(number))))
}

/// What the steward should check about the way a table was read.
pub fn warnings(source: &Source) -> impl Iterator<Item = Warning> {
    let gap = source.missing_part.map(missing_part);
    let gap = gap.map(|words| Warning { code: "part-missing", words: words.into() });
    let columns = source.parquet.as_ref().map(ParquetTable::columns_without_zone);
    let zone = columns.filter(|columns| !columns.is_empty()).map(|columns| {
        let columns = columns.join("`, `");
        let words = phrase!(
            "the file names no time zone for `{columns}`, so days follow UTC; state the zone with \
             `--time-zone`",
            "文件未注明 `{columns}` 的时区，日期按 UTC 计算；请用 `--time-zone` 指定时区"
        );
        Warning { code: "time-zone", words: words.into() }
    });
    gap.into_iter().chain(zone)
}

pub(crate) fn missing_part(number: u32) -> Message {
    message!(
        "input.part_missing",
        "part number {number} is missing; unless the writer skipped that number, the table is \
         incomplete",
        "缺少编号为 {number} 的分片；除非写入时本就跳过了该编号，否则表不完整"
    )
}

fn folder_of(entry: &InputFile) -> &Path {
    let depth = PartPath::new(&entry.name).keys.len() + 1;
    entry.path.ancestors().nth(depth).unwrap_or(&entry.path)
}

/// A part in messages. Partition values are patient data, so its position stands in for them.
fn label(path: &str, position: Option<usize>) -> String {
    let PartPath { keys, file, .. } = PartPath::new(path);
    let folders: String = keys.iter().flat_map(|(key, _)| [key.as_str(), "=*/"]).collect();
    match position.filter(|_| !keys.is_empty()) {
        Some(at) => format!("{folders}{file} (#{})", at + 1),
        None => format!("{folders}{file}"),
    }
}
