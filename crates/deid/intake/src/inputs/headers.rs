//! Finds the header below comment lines or a dictionary's title, and the encoding of a statistical
//! file with a cut character.

use std::io::Read;

use medveil_classifier::is_dictionary_header;
use medveil_deid_core::csv::dialect::{Dialect, Hints};
use medveil_deid_core::csv::rows::{Row, first_rows};
use medveil_schema::{has_word, table_name};

use super::statistical;
use crate::code_page::MisreadNames;
use crate::format::Format;
use crate::source::{Source, Sources};
use crate::source_error::{SourceError, read_error};

/// Corrects how the tables are read.
///
/// # Errors
/// A data dictionary is unreadable. Without it, the identifiers that it flags would be released.
pub(crate) fn correct_reading(sources: &mut Sources) -> Result<(), SourceError> {
    if let Some(at) = sources.unreadable.iter().position(|file| names_dictionary(&file.name)) {
        return Err(sources.unreadable.remove(at).error);
    }
    super::unsupported::withhold(sources)?;
    if sources.misread_names != MisreadNames::default() {
        sources.files.iter_mut().for_each(|source| sources.misread_names.correct(&mut source.name));
        sources.sort()?;
    }
    for source in sources.files.iter_mut().filter(|source| source.format == Format::Csv) {
        statistical::repair_text(source).map_err(|error| read_error(&source.path, error))?;
        if source.is_converted {
            continue;
        }
        // A file that cannot be opened is reported when it is read.
        let head = head(source).unwrap_or_default();
        let rows = rows(source, &head);
        let is_header = |row: &Row| {
            is_dictionary_header(&row.cells.iter().map(String::as_str).collect::<Vec<_>>())
        };
        let dictionary = rows.iter().position(is_header);
        source.rows_above = dictionary.or(comments(&rows)).filter(|n| *n > 0).map(|n| n as u32);
        // Nobody can accept the loss of a data dictionary.
        source.in_folder &=
            dictionary.is_none() && !names_dictionary(&source.name) && !mentions_fields(&head);
    }
    Ok(())
}

pub fn head(source: &Source) -> std::io::Result<Vec<u8>> {
    let mut head = Vec::new();
    source.content()?.take(HEAD).read_to_end(&mut head)?;
    Ok(head)
}

/// The first rows of a table whose text is compatible with ASCII.
fn rows(source: &Source, head: &[u8]) -> Vec<Row> {
    let text = head.strip_prefix(b"\xef\xbb\xbf").unwrap_or(head);
    let mut lines = text.split(|byte| matches!(byte, b'\n' | b'\r')).take(2 * TITLES + 1);
    if !lines.any(|line| line.starts_with(b"#") || line.starts_with(b"\"#"))
        && !mentions_fields(text)
    {
        return Vec::new();
    }
    let mut text = text.to_vec();
    if !text.contains(&b'\n') {
        text.iter_mut().filter(|byte| **byte == b'\r').for_each(|byte| *byte = b'\n');
    }
    let text = &text;
    let whole = (head.len() as u64) < HEAD;
    let dialect = Dialect::detect(text, whole, source.hints(Hints::default()));
    dialect.map(|dialect| first_rows(text, &dialect, whole, 200)).unwrap_or_default()
}

/// The number of rows above a header that follows comment lines. A header may begin with `#` too,
/// so the row below the comments must look like no record.
fn comments(rows: &[Row]) -> Option<usize> {
    let is_comment = |row: &Row| row.cell(0).starts_with('#');
    let titles =
        rows.iter().take(TITLES).take_while(|row| row.filled() <= 1 && !is_comment(row)).count();
    let above = || rows[titles..].iter().take_while(|row| is_comment(row) || row.is_blank());
    let (count, comments) =
        (titles + above().count(), above().filter(|row| is_comment(row)).count());
    let [header, body @ ..] = &rows[count..] else { return None };
    let is_name = |cell: &String| {
        let digits = cell.bytes().filter(u8::is_ascii_digit).count();
        cell.contains(char::is_alphabetic) && digits * 2 <= cell.len()
    };
    let recurs = |column: usize| body.iter().any(|row| row.cell(column) == header.cell(column));
    let is_only_header = comments == 1 && above().any(|row| row.width() == header.width());
    (comments > 0
        && !is_only_header
        && header.width() > 1
        && header.cells[..header.width()].iter().all(is_name)
        && !(0..header.width()).any(recurs))
    .then_some(count)
}

/// Whether a text has the column names of a REDCap dictionary, even in UTF-16.
fn mentions_fields(head: &[u8]) -> bool {
    let start = head.iter().take(4096).filter(|byte| byte.is_ascii_alphabetic());
    let letters: String = start.map(|byte| char::from(byte.to_ascii_lowercase())).collect();
    ["fieldtype", "fieldlabel", "identifier"].iter().all(|name| letters.contains(name))
}

/// Whether a table is named as a data dictionary. `drug_dictionary.csv` is a code list.
fn names_dictionary(file: &str) -> bool {
    let (name, lower) = (table_name(file), file.to_ascii_lowercase());
    [".csv", ".tsv", ".xlsx"].iter().any(|extension| lower.ends_with(extension))
        && (name.eq_ignore_ascii_case("dictionary") || has_word(name, "datadictionary 数据字典"))
}

/// The number of bytes that are examined.
const HEAD: u64 = 1 << 17;
/// The number of titles and blank lines that may precede the comments.
const TITLES: usize = 4;
