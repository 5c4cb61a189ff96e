//! Lists that people keep by hand, as delimited text or in a workbook.
//!
//! Unlike a table of records, a list may lack a header, and no row is dropped as a title or total.

use std::cell::RefCell;
use std::io;
use std::path::{Path, PathBuf};

use medveil_errors::{io_error, message};
use medveil_scratch::{Content, Spooled};
use medveil_sheets::Workbook;

use super::text::{decode, is_office_file, read_bytes};
use crate::csv::dialect::said_delimiter;
use crate::csv::encoding::Encoding;
use crate::csv::rows;

/// A text file or one sheet. It has no `Debug`, because it may name people.
pub struct List {
    pub(crate) text: String,
    pub(crate) delimiter: u8,
    /// The sheet's number in its workbook, from 1.
    pub(crate) sheet: Option<usize>,
}

/// A workbook that was read as a list, with the names of the hidden sheets that were left out.
type ReadWorkbook = (PathBuf, Vec<String>);

thread_local! {
    static WORKBOOKS: RefCell<Option<Vec<ReadWorkbook>>> = const { RefCell::new(None) };
}

impl List {
    /// Runs `work`, and returns the workbooks that it read as lists on this thread. The results of
    /// some readers, such as a hierarchy, have no room for what they skip.
    pub fn collect_workbooks<T>(work: impl FnOnce() -> T) -> (T, Vec<ReadWorkbook>) {
        let outer = WORKBOOKS.replace(Some(Vec::new()));
        let result = work();
        (result, WORKBOOKS.replace(outer).unwrap_or_default())
    }

    /// Reads a text file, or a workbook with one visible sheet of data, of at most `limit` bytes.
    ///
    /// # Errors
    /// The file is unreadable or too large, or has several sheets.
    pub fn open(path: &Path, limit: u64) -> io::Result<List> {
        List::single(path, &read_bytes(Content::open(path)?, limit)?, limit)
    }

    /// Like [`open`](List::open), for a file that was uploaded.
    ///
    /// # Errors
    /// The same.
    pub fn from_bytes(bytes: &[u8], limit: u64) -> io::Result<List> {
        List::single(Path::new(""), &read_bytes(bytes, limit)?, limit)
    }

    /// Like [`open`](List::open), for a file whose `bytes` have been read.
    pub(crate) fn single(path: &Path, bytes: &[u8], limit: u64) -> io::Result<List> {
        let mut sheets = List::sheets(path, bytes, limit, false)?;
        sheets.pop().filter(|_| sheets.is_empty()).ok_or_else(|| {
            io_error(message!(
                "input.sheets",
                "the workbook must have exactly one visible sheet with data",
                "工作簿必须恰好有一个含数据的可见工作表"
            ))
        })
    }

    /// Each sheet with data, or the one text. Together they have at most `limit` bytes.
    pub(crate) fn sheets(
        path: &Path,
        bytes: &[u8],
        mut limit: u64,
        with_hidden: bool,
    ) -> io::Result<Vec<List>> {
        // A workbook is opened again for its comments, which a pipe does not allow.
        if !is_office_file(bytes) || (path.exists() && !path.is_file()) {
            return Ok(vec![List::from_text(decode(bytes)?)]);
        }
        let content = Spooled::in_memory(bytes);
        let mut book = Workbook::open_content(&|| Ok(content.open())).map_err(io_error)?;
        let (sheets, mut lists) = (book.sheets().to_vec(), Vec::new());
        WORKBOOKS.with_borrow_mut(|workbooks| {
            if let Some(workbooks) = workbooks {
                let skipped = sheets.iter().filter(|sheet| sheet.hidden && !with_hidden);
                let names = skipped.map(|sheet| sheet.name.clone());
                workbooks.push((path.to_owned(), names.collect()));
            }
        });
        for (number, sheet) in (1..).zip(sheets).filter(|(_, it)| with_hidden || !it.hidden) {
            let Some(table) = book.spooled_table(&sheet).map_err(io_error)? else { continue };
            let bytes = read_bytes(table.text.open(), limit)?;
            limit -= bytes.len() as u64;
            lists.push(List { text: decode(&bytes)?, delimiter: b',', sheet: Some(number) });
        }
        Ok(lists)
    }

    /// A list in memory.
    pub fn from_text(text: String) -> List {
        let delimiter = said_delimiter(text.as_bytes()).unwrap_or_else(|| delimiter(&text));
        List { text, delimiter, sheet: None }
    }

    /// The trimmed cells of each row that has a value, with the row's number in the file, from 1.
    pub fn rows(&self) -> impl Iterator<Item = (usize, Vec<String>)> {
        let (mut rest, mut fields) = (self.body().as_bytes(), Vec::new());
        let first = 1 + usize::from(rest.len() < self.text.len());
        let all = std::iter::from_fn(move || {
            let row = Some(rest).filter(|rest| !rest.is_empty())?;
            rest = &row[rows::split(row, self.delimiter, &mut fields)..];
            let cells = fields.drain(..).map(|at| rows::cell(row[at].trim_ascii(), Encoding::Utf8));
            Some(cells.collect::<Vec<_>>())
        });
        (first..).zip(all).filter(|(_, cells)| cells.iter().any(|cell| !cell.is_empty()))
    }

    /// The text after a spreadsheet's `sep=;` line.
    pub(crate) fn body(&self) -> &str {
        match said_delimiter(self.text.as_bytes()) {
            Some(_) => self.text.split_once('\n').map_or("", |(_, rest)| rest),
            None => &self.text,
        }
    }
}

/// The delimiter that the most rows have outside quotes. Commas lose a tie with semicolons and
/// tabs, because they are common within values: `[0, 5[`, `Bell, Winter`.
fn delimiter(text: &str) -> u8 {
    let rows_with = |delimiter: &u8| {
        let (mut is_quoted, mut is_counted, mut rows) = (false, false, 0);
        for byte in text.split_inclusive('\n').take(1000).flat_map(str::bytes) {
            is_quoted ^= byte == b'"';
            if !is_quoted && (byte == b'\n' || byte == *delimiter) {
                rows += usize::from(byte != b'\n' && !is_counted);
                is_counted = byte != b'\n';
            }
        }
        rows
    };
    // The last of several maxima wins.
    b"|,\t;".iter().copied().max_by_key(rows_with).unwrap_or(b';')
}
