//! The list of `--known`: people such as staff, whom `clean-text` looks for in every text, and
//! [the site's rules](SiteRules).
//!
//! Receipts commit to the sorted lines, and auditors rebuild the list from them. So the meaning of
//! a line must not depend on its position.

mod cells;
mod entries;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use medveil_errors::{Coded, phrase};
use medveil_notes::{Known, SiteRules};
use medveil_scratch::Content;
use sha2::{Digest, Sha256};

use self::entries::Entries;
use crate::csv::encoding::text_of;
use crate::error::TableError;
use crate::input::{List, ReadReport, decode, listed, read_bytes};

/// Names, numbers and addresses, ready for searching.
pub struct KnownList {
    known: Known,
    text: String,
    digest: [u8; 32],
    report: ReadReport,
    /// The text by statistical detection alone, if the file is not UTF-8.
    detected: Option<String>,
}

/// The reasons why the file of a list cannot be used.
#[derive(Debug, thiserror::Error, Coded)]
pub enum KnownListError {
    /// The file cannot be read.
    #[error(transparent)]
    File(#[from] io::Error),
    /// The file is too large.
    #[error("the list is larger than {MOST_MIB} MiB")]
    #[coded("input.too_large", "清单超过 {MOST_MIB} MiB")]
    Large,
    /// The file is not text.
    #[error(transparent)]
    Text(#[from] TableError),
}

/// The largest list. It has room for some 400,000 names.
const MOST_MIB: u64 = 4;

impl KnownList {
    /// Reads a text file or all sheets of a workbook, and checks the rules in it.
    ///
    /// # Errors
    /// [`KnownListError`].
    pub fn open(path: &Path) -> Result<KnownList, KnownListError> {
        let (sheets, bytes) = read_bytes(Content::open(path)?, MOST_MIB << 20)
            .and_then(|bytes| Ok((List::sheets(path, &bytes, MOST_MIB << 20, true)?, bytes)))
            .map_err(read_error)?;
        Ok(KnownList::from_sheets(path, &sheets, ReadReport::default())?.with_detected(&bytes))
    }

    /// The size limit of a list's text.
    pub const MAX_BYTES: u64 = MOST_MIB << 20;

    /// Reads text that was extracted from `path`: a table if it has a `delimiter`, or else lines.
    /// `report` holds the notes on the extraction.
    pub fn from_extracted(
        path: &Path,
        text: impl io::Read,
        delimiter: Option<u8>,
        report: ReadReport,
    ) -> Result<KnownList, KnownListError> {
        let text = decode(&read_bytes(text, KnownList::MAX_BYTES).map_err(read_error)?)?;
        let sheet = match delimiter {
            Some(delimiter) => List { text, delimiter, sheet: Some(1) },
            None => List::from_text(text),
        };
        KnownList::from_sheets(path, &[sheet], report)
    }

    fn from_sheets(
        path: &Path,
        sheets: &[List],
        report: ReadReport,
    ) -> Result<KnownList, KnownListError> {
        let mut pages: Vec<Page> = Vec::new();
        let mut room = (MOST_MIB as usize) << 22;
        for sheet in sheets {
            let page = Page::new(sheet, pages.last().map_or(0, |last| last.columns.end), room)?;
            if let Some(error) = SiteRules::parse(&page.text).1.first() {
                return Err(io::Error::new(io::ErrorKind::InvalidData, error.to_message()).into());
            }
            room = room.saturating_sub(page.text.len());
            pages.push(page);
        }
        let text: String = pages.iter().flat_map(|page| [&page.text, "\n"]).collect();
        let (mut list, entries) = KnownList::parse(&text);
        list.report = report;
        for page in &pages {
            page.report(&entries, path, &mut list.report);
        }
        Ok(list)
    }

    /// Reads a file with one entry a line. Its encoding and the order of its lines do not matter.
    ///
    /// # Errors
    /// Bytes that are not text.
    pub fn read(file: &[u8]) -> Result<KnownList, TableError> {
        Ok(KnownList::of_text(&decode(file)?).with_detected(file))
    }

    fn with_detected(self, file: &[u8]) -> KnownList {
        let detected = str::from_utf8(file).err().and_then(|_| text_of(file).ok());
        KnownList { detected, ..self }
    }

    /// The list as earlier versions decoded it. They took some short GB 18030 lists for another
    /// encoding, and their receipts commit to that text.
    pub(crate) fn as_read_earlier(&self) -> Option<KnownList> {
        self.detected.as_deref().map(KnownList::of_text)
    }

    /// The list with these lines. They may be rows of a table, with a column of names.
    pub fn of_text(text: &str) -> KnownList {
        KnownList::parse(text).0
    }

    fn parse(text: &str) -> (KnownList, Entries<'_>) {
        let lines = text.split(['\r', '\n']).map(str::trim);
        let mut lines: BTreeSet<&str> = lines.filter(|line| !line.is_empty()).collect();
        let text: String = lines.iter().flat_map(|line| [line, "\n"]).collect();
        lines.retain(|line| !SiteRules::is_rule(line));
        let entries = Entries::new(&lines);
        let known = Known::new(entries.values.iter().map(|(kind, value)| (*kind, value.as_str())))
            .with_rules(SiteRules::parse(&text).0);
        let digest = Sha256::digest(&text).into();
        (KnownList { known, text, digest, report: ReadReport::default(), detected: None }, entries)
    }

    /// The columns that [`KnownList::open`] used, and the rows that it did not understand.
    pub fn report(&self) -> &ReadReport {
        &self.report
    }

    /// The different lines in their order. [`KnownList::of_text`] makes the same list of them.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// The entries in all their spellings.
    pub fn known(&self) -> &Known {
        &self.known
    }

    /// A hash of the entries. It is never published: anybody could test a guess against it.
    pub(crate) fn digest(&self) -> &[u8; 32] {
        &self.digest
    }
}

fn read_error(error: io::Error) -> KnownListError {
    match error.kind() {
        io::ErrorKind::FileTooLarge => KnownListError::Large,
        _ => error.into(),
    }
}

/// A text file or a sheet, with one line for each row.
struct Page {
    text: String,
    sheet: Option<usize>,
    /// Sheets have different layouts, so each is shifted to columns of its own.
    columns: std::ops::Range<usize>,
}

impl Page {
    fn new(list: &List, first: usize, room: usize) -> Result<Page, KnownListError> {
        if list.sheet.is_none() {
            return Ok(Page { text: list.text.clone(), sheet: None, columns: 0..usize::MAX });
        }
        let (mut text, mut line, mut width) = (String::new(), 1, 0);
        for (row, cells) in list.rows() {
            text += &"\n".repeat(row - line);
            (line, width) = (row, width.max(cells.len()));
            if SiteRules::is_rule(&cells[0]) && cells[1..].concat().is_empty() {
                text += &cells[0];
                continue;
            }
            let plain = |cell: &String| cell.replace(['\r', '\n'], "、").replace('"', " ");
            let quoted: Vec<_> = cells.iter().map(|cell| format!("\"{}\"", plain(cell))).collect();
            text += &(",".repeat(first) + &quoted.join(","));
            if text.len() > room {
                return Err(KnownListError::Large);
            }
        }
        Ok(Page { text, sheet: list.sheet, columns: first..first + width })
    }

    /// Columns are named by number, because the first row may be a person.
    fn report(&self, entries: &Entries<'_>, path: &Path, report: &mut ReadReport) {
        let sheet = self.sheet.map(|number| format!(" [{number}]")).unwrap_or_default();
        let file = format!("{}{sheet}", path.display());
        let columns = |wanted: bool| {
            let own = entries.is_used.range(self.columns.clone()).filter(|it| *it.1 == wanted);
            listed(own.map(|(column, _)| column - self.columns.start + 1))
        };
        let (used, unused) = (columns(true), columns(false));
        if !used.is_empty() && entries.is_used.len() > 1 {
            let rest =
                (!unused.is_empty()).then(|| phrase!("not used: {unused}", "未使用：{unused}"));
            report
                .note(&file, &phrase!("columns used: {used}", "使用的列：{used}").with_help(rest));
        }
        let lines = (1..).zip(self.text.lines().flat_map(|line| line.split('\r')));
        let places = listed(lines.filter_map(|(row, line): (usize, &str)| {
            let column = entries.unread.get(line.trim())?.saturating_sub(self.columns.start) + 1;
            Some(format!("{row}:{column}"))
        }));
        if !places.is_empty() {
            let note = phrase!(
                "not understood as a name, number or address, so it may stay in the text \
                 (row:column): {places}",
                "未能识别为姓名、号码或地址，可能仍留在文本中（行:列）：{places}"
            );
            report.note(&file, &note);
        }
    }
}
