//! The tables of a workbook, each as a source of its own.

use std::io;
use std::path::Path;

use medveil_deid_core::job::Job;
use medveil_scratch::Content;
use medveil_sheets::{Sheet, SpooledTable, Workbook};
use medveil_table::{Csv, TableFormat};

use super::Format;
use crate::intake::{comments, head};
use crate::packing::Packing;
use crate::skipped::{Part, Skipped};
use crate::source::{Hidden, Source, SourceError, Sources, read_error};
use crate::spool::SpoolFile;

/// Adds the tables of the workbook at `path`, which the inputs call `name`: all of them, or only
/// the sheet `wanted`. All other text is listed as skipped.
pub(crate) fn add(
    path: &Path,
    name: &str,
    open: &dyn Fn() -> io::Result<Content>,
    wanted: Option<&str>,
    sources: &mut Sources,
) -> Result<(), SourceError> {
    let fault = |error| SourceError::Sheet { path: path.display().to_string(), error };
    let mut book = Workbook::open_content(open).map_err(fault)?;
    let mut tables: Vec<(Sheet, SpooledTable)> = Vec::new();
    let (mut hidden, mut remarks) = (Vec::new(), Vec::new());
    let mut skipped = Vec::new();
    for sheet in book.sheets().to_vec() {
        if wanted.is_some_and(|wanted| wanted != sheet.name) {
            let part = if sheet.hidden { Part::HiddenSheet } else { Part::Sheet };
            skipped.push(part(sheet.name));
            continue;
        }
        if sheet.hidden && wanted.is_none() {
            skipped.push(Part::HiddenSheet(sheet.name.clone()));
            hidden.push(sheet.name);
            continue;
        }
        match book.spooled_table(&sheet).map_err(fault)? {
            None => {}
            Some(table) if table.widest < 2 => remarks.push((sheet, table)),
            Some(table) => tables.push((sheet, table)),
        }
    }
    // A list with one column is a table if there is no other. Beside a table it is a remark.
    if tables.is_empty() {
        tables = remarks;
    } else {
        let aside = remarks
            .iter()
            .map(|(sheet, _)| format!("{name}, sheet `{}`", sheet.name.escape_debug()));
        sources.skipped.extend(aside);
        skipped.extend(remarks.into_iter().map(|(sheet, _)| Part::Sheet(sheet.name)));
    }
    if tables.is_empty() {
        return Err(SourceError::NoTable { path: path.display().to_string() });
    }
    add_skipped(path, open, skipped, sources)?;
    let alone = tables.len() == 1;
    let stem = stem(name);
    let mut taken: Vec<String> = Vec::new();
    for (sheet, table) in tables {
        let text = SpoolFile::new(table.text);
        let size = text
            .size()
            .map_err(|error| SourceError::Read { path: path.display().to_string(), error })?;
        let (path, name) = match alone {
            true => (path.to_owned(), format!("{stem}.xlsx")),
            false => {
                let file = file_name(&sheet.name, &taken);
                taken.push(file.to_lowercase());
                (path.join(&sheet.name), format!("{stem}/{file}.xlsx"))
            }
        };
        let hidden = Hidden { columns: table.hidden_columns, sheets: std::mem::take(&mut hidden) };
        let (text, packing) = (Some(text), Packing::Sheet);
        let source = Source::new(path, name, Format::Csv, size);
        sources.files.push(Source { text, packing, hidden, typed_columns: table.typed, ..source });
    }
    Ok(())
}

/// Lists these sheets of a workbook as skipped, and its comments if it has any.
fn add_skipped(
    path: &Path,
    open: &dyn Fn() -> io::Result<Content>,
    mut skipped: Vec<Part>,
    sources: &mut Sources,
) -> Result<(), SourceError> {
    if comments::may_exist(open()) {
        skipped.push(Part::Comments);
    }
    if !skipped.is_empty() {
        // A file on disk is opened again on demand, since a folder may have thousands.
        let is_on_disk = Content::open(path).and_then(head).is_ok_and(|head| is_workbook(&head));
        let copy = (!is_on_disk).then(open).transpose().map_err(|error| read_error(path, error))?;
        let copy = copy.map(Content::into_shared).map(SpoolFile::new);
        let parts = skipped.into_iter().map(|part| Skipped::in_workbook(path, part, copy.clone()));
        sources.skipped_parts.extend(parts);
    }
    Ok(())
}

/// Makes the release of a sheet keep numbers and dates as such. A sheet that cannot be read is left
/// to the run, which reports the fault.
pub(crate) fn keep_types(source: &mut Source, job: &Job<'_>) {
    if !source.typed_columns.is_empty()
        && let Ok(text) = source.input()
        && let Ok(columns) = Csv.kinds(text, &|_| true, &source.job(job))
    {
        let typed = source.typed_columns.iter().filter_map(|at| columns.get(*at));
        source.typed_names = typed.map(|column| column.name.clone()).collect();
    }
}

/// A path without its extension.
pub(crate) fn stem(name: &str) -> &str {
    let stem = name.rsplit_once('.').filter(|(_, extension)| !extension.contains('/'));
    // The stem may become a folder, which must be neither empty nor `..`.
    let is_safe =
        |stem: &&str| stem.rsplit('/').next().is_some_and(|last| !matches!(last, "" | "." | ".."));
    stem.map(|(stem, _)| stem).filter(is_safe).unwrap_or(name)
}

/// Whether a file is a workbook.
pub(crate) fn is_workbook(head: &[u8]) -> bool {
    let holds = |wanted: &[u8]| memchr::memmem::find(head, wanted).is_some();
    // The second mark is the container of Office before 2007. Encrypted workbooks of today also use
    // it.
    head.starts_with(b"PK\x03\x04") && (holds(b"xl/") || holds(b"opendocument.spreadsheet"))
        || head.starts_with(b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1")
}

/// The longest name, in bytes. Systems allow 255, with the extension.
const LONGEST: usize = 120;

/// The name of a sheet as a file name. A sheet may have any name, but the file must stay in its
/// folder.
pub(super) fn file_name(sheet: &str, taken: &[String]) -> String {
    let safe = |c: char| if c.is_control() || "/\\:*?\"<>|".contains(c) { '_' } else { c };
    let mut name: String = sheet.chars().map(safe).collect();
    name.truncate(name.floor_char_boundary(LONGEST));
    let name = name.trim_matches(['.', ' ']);
    let name = if name.is_empty() { "sheet" } else { name };
    let free = |name: &String| !taken.contains(&name.to_lowercase());
    let numbered = (2..).map(|number| format!("{name}-{number}"));
    std::iter::once(name.to_owned()).chain(numbered).find(free).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_sheets_stay_in_their_folder() {
        for (sheet, file) in [
            ("住院 2024", "住院 2024"),
            ("../../etc/passwd", "_.._etc_passwd"),
            ("..", "sheet"),
            ("", "sheet"),
            ("a:b\n", "a_b_"),
            ("Visits", "Visits-2"),
        ] {
            assert_eq!(file_name(sheet, &["visits".to_owned()]), file);
        }
        assert!(file_name(&"院".repeat(200), &[]).len() <= LONGEST);
    }
}
