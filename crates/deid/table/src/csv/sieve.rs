//! Removes rows that are no records: blank rows, repeated headers, sums and titles of groups, and
//! totals and remarks at the end.
//!
//! The result depends only on the file, not on how it is cut into blocks. Each row is judged by
//! itself, and the end of the file comes in one piece.

use std::ops::Range;

use medveil_deid_core::csv::blocks::RawBlock;
use medveil_deid_core::csv::dialect::{Around, Dialect};
use medveil_deid_core::csv::encoding::{Encoding, UTF8_MARK};
use medveil_deid_core::csv::rows::{Row, first_rows, split};
use memchr::memchr;

use super::sums::{NonRecord, TotalsDetector, inner, is_person, is_sum_word};

/// The number of bytes at the end of a file in which totals and remarks may stand.
pub(super) const TAIL: usize = 4096;

/// Removes rows that are no records from blocks.
pub(super) struct RowFilter {
    dialect: Dialect,
    columns: usize,
    trim: bool,
    /// The fields of each row of the header.
    headers: Vec<Vec<Vec<u8>>>,
    sums: Option<TotalsDetector>,
    /// The number of rows above the first record, without the header.
    pub(super) above: u64,
    /// The number of rows that were left out, by reason.
    pub(super) left_out: Around,
    removed: u64,
}

impl RowFilter {
    pub(super) fn new(
        dialect: &Dialect,
        columns: usize,
        trim: bool,
        headers: &[Vec<u8>],
        sums: Option<TotalsDetector>,
        above: u64,
        around: Around,
    ) -> RowFilter {
        let left_out = Around { headers: around.headers, ..Around::default() };
        let fields = |row: &Vec<u8>| {
            let mut fields = Vec::new();
            split(row, dialect.delimiter, &mut fields);
            fields.into_iter().map(|field| inner(&row[field]).to_vec()).collect()
        };
        let headers = headers.iter().map(fields).collect();
        RowFilter { dialect: *dialect, columns, trim, headers, sums, above, left_out, removed: 0 }
    }

    /// Whether no row was removed so far, and none stood above the records.
    pub(super) fn is_idle(&self) -> bool {
        let Around { blank, headers: _, totals, notes, .. } = self.left_out;
        !self.trim && self.above + self.removed + blank + totals + notes == 0
    }

    /// Removes the rows of a block that are no records. `last` says that the block ends the file.
    pub(super) fn sift(&mut self, mut block: RawBlock, last: bool) -> RawBlock {
        block.first_record -= self.removed;
        block.skipped = self.above + self.removed;
        if !self.trim && !last && !self.has_suspects(&block.bytes) {
            return block;
        }
        let has_footer = last && !self.dialect.around.keeps_totals;
        let end = if has_footer { self.footer(&block.bytes) } else { block.bytes.len() };
        let (mut at, mut kept, mut record, mut fields) = (0, 0, 0, Vec::new());
        while at < end {
            let next = at + split(&block.bytes[at..end], self.dialect.delimiter, &mut fields);
            let row = &block.bytes[at..next];
            let stays = self.stays(row, &fields);
            match stays {
                None => {
                    self.removed += 1;
                    match block.gaps.last_mut() {
                        Some((before, rows)) if *before == record => *rows += 1,
                        _ => block.gaps.push((record, 1)),
                    }
                }
                Some(parts) => {
                    for part in parts {
                        block.bytes.copy_within(at + part.start..at + part.end, kept);
                        kept += part.len();
                    }
                    record += 1;
                }
            }
            at = next;
        }
        block.bytes.truncate(kept);
        block
    }

    /// The parts of a row that stay: its columns and its line end. `None` if the row is no record.
    fn stays(&mut self, row: &[u8], fields: &[Range<usize>]) -> Option<[Range<usize>; 2]> {
        let line = fields.last().map_or(0, |last| last.end);
        let mark = self.mark_len(row);
        let text = |field: &Range<usize>| inner(&row[field.start.max(mark)..field.end.max(mark)]);
        if fields.iter().all(|field| text(field).is_empty()) {
            self.left_out.blank += 1;
            return None;
        }
        // The quotes may differ.
        let repeats = |header: &Vec<Vec<u8>>| {
            let name = |at: usize| header.get(at).map_or(&[][..], Vec::as_slice);
            (0..header.len().max(fields.len()))
                .all(|at| name(at) == fields.get(at).map_or(&[][..], text))
        };
        if self.headers.iter().any(repeats) {
            self.left_out.headers += 1;
            return None;
        }
        let aside = self.sums.as_ref().and_then(|sums| sums.begin(row));
        match aside {
            Some(NonRecord::Sum) => self.left_out.totals += 1,
            Some(NonRecord::Title) => self.left_out.notes += 1,
            None => return Some(self.parts(row, fields, line)),
        }
        None
    }

    /// The places of the columns and of the line end of a record.
    fn parts(&self, row: &[u8], fields: &[Range<usize>], line: usize) -> [Range<usize>; 2] {
        let surplus = fields.get(self.columns..).unwrap_or_default();
        let end = match self.trim && surplus.iter().all(|field| is_blank(&row[field.clone()])) {
            true => fields[..self.columns.min(fields.len())].last().map_or(0, |last| last.end),
            false => line,
        };
        [0..end, line..row.len()]
    }

    /// The length of the byte-order mark before a row. A file that was appended to another brings
    /// one.
    fn mark_len(&self, row: &[u8]) -> usize {
        let marked = row.starts_with(UTF8_MARK) && self.dialect.encoding != Encoding::Gb18030;
        if marked { UTF8_MARK.len() } else { 0 }
    }

    /// Whether a row may repeat the header, judged by its first field.
    fn may_repeat(&self, row: &[u8]) -> bool {
        let outer = |byte: &u8| matches!(byte, b' ' | b'"');
        let start = row.iter().take_while(|byte| outer(byte)).count();
        let end = |byte: &u8| {
            *byte == self.dialect.delimiter || outer(byte) || matches!(byte, b'\r' | b'\n')
        };
        self.headers.iter().any(|header| {
            let first = header.first().map_or(&[][..], Vec::as_slice);
            // Most rows differ in the first byte. Comparing it needs no function call.
            (first.is_empty() || row.get(start) == first.first())
                && row[start..].starts_with(first)
                && row.get(start + first.len()).is_none_or(end)
        })
    }

    /// Whether a block may have rows that are no records. The check ignores quotes, so that it is
    /// as fast as a search for line ends.
    fn has_suspects(&self, bytes: &[u8]) -> bool {
        let mut at = 0;
        while at < bytes.len() {
            at += self.mark_len(&bytes[at..]);
            let Some(first) = bytes.get(at) else { return true };
            let blank = |byte: &u8| {
                *byte == self.dialect.delimiter || matches!(byte, b' ' | b'\t' | b'\r' | b'"')
            };
            if blank(first) || *first == b'\n' {
                let content = bytes[at..].iter().find(|byte| !blank(byte));
                if content.is_none_or(|byte| *byte == b'\n') {
                    return true;
                }
            }
            let row = &bytes[at..];
            if self.may_repeat(row)
                || self.sums.as_ref().is_some_and(|sums| sums.begin(row).is_some())
            {
                return true;
            }
            match memchr(b'\n', &bytes[at..]) {
                Some(end) => at += end + 1,
                None => return false,
            }
        }
        false
    }

    /// The place where the totals and remarks at the end of the file begin.
    fn footer(&mut self, bytes: &[u8]) -> usize {
        let mut fields = Vec::new();
        let mut start = 0;
        while bytes.len() - start > TAIL {
            start += split(&bytes[start..], self.dialect.delimiter, &mut fields);
        }
        let rows = first_rows(&bytes[start..], &self.dialect, true, TAIL);
        let mut end = bytes.len();
        for row in rows.iter().rev() {
            let place = start + row.place.start;
            if row.is_blank() {
                continue;
            } else if is_total(row)
                || self.sums.as_ref().is_some_and(|sums| sums.aside(row) == Some(NonRecord::Sum))
            {
                self.left_out.totals += 1;
            } else if is_note(row, self.columns) {
                self.left_out.notes += 1;
            } else {
                break;
            }
            // Blank rows before this row are counted as blank rows.
            end = place;
        }
        end
    }
}

/// Whether a field is blank.
fn is_blank(field: &[u8]) -> bool {
    field.iter().all(|byte| matches!(byte, b' ' | b'\t' | b'\r' | b'"'))
}

/// Whether a row has totals: a word for a sum, and numbers.
fn is_total(row: &Row) -> bool {
    let mut cells = row.cells.iter().filter(|cell| !cell.is_empty());
    let Some(first) = cells.next() else { return false };
    is_sum_word(first)
        && cells.all(|cell| {
            cell.chars().filter(|c| c.is_alphabetic()).count() <= 2
                && cell.bytes().any(|b| b.is_ascii_digit())
        })
}

/// Whether a row is a remark about the table: `(10 rows affected)`, `制表人：…`.
fn is_note(row: &Row, columns: usize) -> bool {
    const OPENINGS: [&str; 9] = ["(", "（", "*", "※", "--", "==", "#", "注", "备注"];
    if columns < 2 {
        return false;
    }
    let labelled = |cell: &String| {
        let label = cell.split_once([':', '：']).map(|(label, _)| label.trim());
        label.is_some_and(|label| {
            label.chars().count() >= 2 && label.chars().all(|c| c.is_alphabetic() || c == ' ')
        })
    };
    let remark =
        |cell: &String| OPENINGS.iter().any(|opening| cell.starts_with(opening)) || labelled(cell);
    let mut cells = row.cells.iter().filter(|cell| !cell.is_empty());
    match row.filled() {
        // The first cell of a truncated record has no blank, unless it begins with a name.
        1 if row.cells.len() == 1 => {
            cells.all(|cell| remark(cell) || cell.contains(char::is_whitespace) && !is_person(cell))
        }
        filled => filled * 2 <= columns.max(2) && cells.all(remark),
    }
}
