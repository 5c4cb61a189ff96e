//! The tables of a workbook, each as a source of its own.

use std::io;
use std::path::Path;

use medveil_deid_core::job::Job;
use medveil_schema::{Inclusion, StatedLayout};
use medveil_scratch::Content;
use medveil_sheets::{Area, Sheet, SpooledTable, Workbook};
use medveil_table::Codec;

use crate::comments;
use crate::format::Format;
use crate::inputs::head;
use crate::layouts::cut::{RowFate, cut};
use crate::layouts::hidden::is_read;
use crate::packing::Packing;
use crate::skipped::{Part, Skipped};
use crate::source::data_files::stem;
use crate::source::{Source, Sources};
use crate::source_error::{SourceError, read_error};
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
    sources.sheets.push(book_file(name));
    let mut book = Workbook::open_content(open).map_err(fault)?;
    let sheets = book.sheets().to_vec();
    if sheets.len() > 1 {
        sources.sheets.extend(sheets.iter().map(|sheet| sheet_file(name, &sheet.name)));
    }

    let of_book = StatedLayout { sheet: None, ..sources.layout_of(&book_file(name)) };
    let mut tables = Vec::new();
    let mut remarks = Vec::new();
    let mut added = Vec::new();
    let mut hidden = Vec::new();
    let mut skipped = Vec::new();
    let mut skips_table = false;
    for sheet in sheets {
        // What is stated about a workbook is about the sheets that a person sees.
        let own = sources.layout_of(&sheet_file(name, &sheet.name));
        let layout = if sheet.hidden && wanted.is_none() { own } else { own.or(&of_book) };
        let is_wanted = match wanted {
            Some(wanted) => wanted == sheet.name,
            None => layout.sheet.map_or(!sheet.hidden, |answer| answer == Inclusion::Read),
        };
        if !is_wanted {
            skips_table |= wanted.is_none() && !sheet.hidden;
            let is_unanswered = wanted.is_none() && layout.sheet.is_none();
            if is_unanswered {
                hidden.push(sheet.name.clone());
            }
            skipped.push(match sheet.hidden {
                true => Part::HiddenSheet(sheet.name),
                false => Part::Sheet(sheet.name),
            });
            continue;
        }

        let area =
            layout.range.clone().map(|range| Area { rows: range.rows, columns: range.columns });
        let Some(table) = book.table_in(&sheet, area.as_ref()).map_err(fault)? else { continue };
        let group = match (sheet.hidden && wanted.is_none(), table.widest < 2) {
            (false, false) => &mut tables,
            (false, true) if layout.sheet.is_none() => &mut remarks,
            _ => &mut added,
        };
        group.push((sheet, table, layout));
    }

    // A list with one column is a table if there is no other. Beside a table it is a remark.
    if tables.is_empty() && added.is_empty() {
        tables = remarks;
    } else {
        let aside = remarks
            .iter()
            .map(|(sheet, ..)| format!("{name}, sheet `{}`", sheet.name.escape_debug()));
        sources.skipped.extend(aside);
        skipped.extend(remarks.into_iter().map(|(sheet, ..)| Part::Sheet(sheet.name)));
    }
    if tables.is_empty() && added.is_empty() {
        return Err(SourceError::NoTable { path: path.display().to_string() });
    }
    add_skipped(path, open, skipped, sources)?;

    // An answer for one sheet leaves the names of the others as they are.
    let is_alone = tables.len() == 1 && !skips_table;
    tables.append(&mut added);
    add_tables((path, name), tables, is_alone, hidden, sources)
}

/// Adds a source for each table. If the first `is_alone`, it has the name of its workbook.
fn add_tables(
    (path, name): (&Path, &str),
    tables: Vec<(Sheet, SpooledTable, StatedLayout)>,
    is_alone: bool,
    mut hidden_sheets: Vec<String>,
    sources: &mut Sources,
) -> Result<(), SourceError> {
    let mut taken: Vec<String> = Vec::new();
    for (at, (sheet, table, layout)) in tables.into_iter().enumerate() {
        let (own_path, name) = match is_alone && at == 0 {
            true => (path.to_owned(), book_file(name)),
            false => {
                let file = file_name(&sheet.name, &taken);
                taken.push(file.to_lowercase());
                (path.join(&sheet.name), format!("{}/{file}.xlsx", stem(name)))
            }
        };
        let mut source = Source { layout, ..Source::new(own_path, name, Format::Csv, 0) };
        source.hidden.sheets = std::mem::take(&mut hidden_sheets);
        fill(&mut source, table, sources.layouts.is_as_seen)
            .map_err(|error| read_error(path, error))?;
        if source.hidden.rows > 0 {
            let part = Part::HiddenRows(source.hidden.rows);
            sources
                .skipped_parts
                .push(Skipped::in_workbook(&source.path, part, None).without_content());
        }
        sources.files.push(source);
    }
    Ok(())
}

/// Gives a source the text of its sheet: all of it, or what a person sees or has asked for.
fn fill(source: &mut Source, mut table: SpooledTable, is_as_seen: bool) -> io::Result<()> {
    if !is_as_seen {
        table.blank_columns.clear();
    }
    if !is_as_seen || is_read(source.layout.hidden_rows) {
        table.hidden_rows.clear();
    }
    if !is_as_seen || is_read(source.layout.hidden_columns) {
        table.hidden_columns.clear();
    }

    let mut text = SpoolFile::new(table.text);
    let blank = table.blank_columns;
    let hidden = table.hidden_rows;
    if !blank.is_empty() {
        let is_filled = |column| blank.binary_search(&column).is_err();
        text = cut(text.open(), b',', |_| RowFate::Copied, is_filled)?.text;
    }
    if !hidden.is_empty() {
        let fate = |row| match hidden.get(hidden.partition_point(|rows| rows.end <= row)) {
            Some(rows) if rows.contains(&row) => RowFate::Removed,
            _ => RowFate::Copied,
        };
        let seen = cut(text.open(), b',', fate, |_| true)?;
        if seen.rows > 0 {
            source.hidden.rows = seen.rows;
            source.all_rows = Some(std::mem::replace(&mut text, seen.text));
        }
    }

    // Columns have moved to the left by the blank ones that were cut out.
    let position = |column: usize| column - blank.partition_point(|other| *other < column);
    source.typed_columns = table.typed.into_iter().map(position).collect();
    (source.hidden.positions, source.hidden.columns) =
        table.hidden_columns.into_iter().map(|(at, letters)| (position(at), letters)).unzip();
    source.hidden.outside = table.outside;
    source.size = text.size()?;
    source.packing = Packing::Sheet;
    source.text = Some(text);
    Ok(())
}

/// The name of a workbook's only table, and that of the workbook in a dictionary.
pub(crate) fn book_file(book: &str) -> String {
    format!("{}.xlsx", stem(book))
}

/// The name of one of its sheets.
pub(crate) fn sheet_file(book: &str, sheet: &str) -> String {
    format!("{}/{}.xlsx", stem(book), file_name(sheet, &[]))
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
pub fn keep_types(source: &mut Source, job: &Job<'_>) {
    if !source.typed_columns.is_empty()
        && let Ok(text) = source.input()
        && let Ok(names) = medveil_table::names(Codec::Csv.input(text), &source.job(job))
    {
        let typed = source.typed_columns.iter().filter_map(|at| names.get(*at));
        source.typed_names = typed.cloned().collect();
    }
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
pub(crate) fn file_name(sheet: &str, taken: &[String]) -> String {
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
