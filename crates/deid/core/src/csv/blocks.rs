//! Splits a CSV stream into blocks at record boundaries.

use std::io::{self, Read};

use memchr::{memchr, memchr_iter, memrchr};

use super::dialect::Dialect;
use crate::error::{TableError, Trouble};

pub const QUOTE: u8 = b'"';

/// Raw bytes of whole records, in source order.
#[derive(Debug)]
pub struct RawBlock {
    /// Complete records with their line ends.
    pub bytes: Vec<u8>,
    /// The number of the first record. It counts from 0 and includes the header.
    pub first_record: u64,
    /// The offset of the block in the file, in bytes.
    pub offset: u64,
    /// The number of rows before the block that are not records and that `first_record` doesn't
    /// count.
    pub skipped: u64,
    /// Rows that were left out of the block: the index of the record that follows them, and their
    /// number.
    pub gaps: Vec<(usize, u64)>,
}

impl RawBlock {
    /// Makes a block of a single record, such as a header.
    pub fn of_record(bytes: &[u8]) -> RawBlock {
        RawBlock { bytes: bytes.to_vec(), first_record: 0, offset: 0, skipped: 0, gaps: Vec::new() }
    }

    /// Converts a row that counts only the header and records into the row that a person sees in
    /// the file.
    pub(super) fn row(&self, row: u64) -> u64 {
        let record = row.saturating_sub(self.first_record + 1) as usize;
        let gaps = self.gaps.iter().take_while(|(before, _)| *before <= record);
        row + self.skipped + gaps.map(|(_, rows)| rows).sum::<u64>()
    }

    pub(super) fn locate(&self, mut error: TableError) -> TableError {
        error.place.row = error.place.row.map(|row| self.row(row));
        error
    }
}

/// Appends up to that many bytes of a text to a buffer, and returns how many it appended. Fewer
/// bytes than asked for mean the end.
pub(super) type ReadAtMost<R> = fn(&mut R, &mut Vec<u8>, usize) -> io::Result<usize>;

/// Cuts a stream into blocks at the ends of records.
pub struct Blocks<R> {
    input: R,
    read: ReadAtMost<R>,
    dialect: Dialect,
    block_size: usize,
    max_record: usize,
    carry: Vec<u8>,
    done: bool,
    next_record: u64,
    offset: u64,
    /// The number of bytes at the end of the file that come in one block.
    tail: usize,
}

impl<R: Read> Blocks<R> {
    /// Reads `head`, which was already read from `input`, and then `input`. A byte-order mark in
    /// `head` is skipped.
    pub fn new(
        input: R,
        head: &[u8],
        dialect: Dialect,
        block_size: usize,
        max_record: usize,
    ) -> Self {
        let mark = dialect.mark_len();
        Blocks {
            input,
            read: |input, buffer, most| input.take(most as u64).read_to_end(buffer),
            dialect,
            block_size,
            max_record,
            carry: head[mark..].to_vec(),
            done: false,
            next_record: 0,
            offset: mark as u64,
            tail: 0,
        }
    }

    /// Reads the records that follow a heading. `head` was already read and begins with them. At
    /// least the last `tail` bytes of the file come in one block, wherever the other blocks are
    /// cut.
    pub fn below_heading(self, head: Vec<u8>, first_record: u64, offset: u64, tail: usize) -> Self {
        Blocks { carry: head, next_record: first_record, offset, tail, ..self }
    }

    /// Reads the input by `read`, which need not clear the buffer first.
    pub fn read_by(self, read: ReadAtMost<R>) -> Self {
        Blocks { read, ..self }
    }

    /// Sets the size of the next blocks.
    pub fn set_block_size(&mut self, block_size: usize) {
        self.block_size = block_size;
    }

    /// Whether the last block that was read ends the file.
    pub fn has_ended(&self) -> bool {
        self.done
    }

    /// The next block; `None` at the end.
    pub fn next_block(&mut self) -> Result<Option<RawBlock>, TableError> {
        let mut buffer = std::mem::take(&mut self.carry);
        let mut wanted = self.block_size + self.tail;
        loop {
            if !self.done && buffer.len() < wanted {
                let missing = wanted - buffer.len();
                buffer.reserve(missing);
                self.done = (self.read)(&mut self.input, &mut buffer, missing)? < missing;
            }
            if self.done {
                let (end, _) = blank_end(&buffer);
                buffer.truncate(end);
            }
            let settled =
                if self.done { buffer.len() } else { buffer.len() - self.tail.min(buffer.len()) };
            let cut = cut(&buffer[..settled], self.dialect.delimiter);
            if self.done {
                if buffer.is_empty() {
                    return Ok(None);
                }
                if cut.open_quote {
                    return Err(TableError::at_row(
                        self.next_record + cut.records + 1,
                        Trouble::OpenQuote,
                    ));
                }
                if buffer.len() - cut.end > self.max_record {
                    let row = self.next_record + cut.records + 1;
                    return Err(TableError::at_row(
                        row,
                        Trouble::TooLong { limit: self.max_record },
                    ));
                }
                let records = cut.records + u64::from(cut.end < buffer.len());
                return Ok(Some(self.block(buffer, records)));
            }
            // Blank lines wait for the bytes that follow. They are no records only at the end of
            // the file, and that must not depend on how the blocks are cut.
            let (end, blank) = blank_end(&buffer[..cut.end]);
            if end > 0 {
                self.carry = buffer.split_off(end);
                return Ok(Some(self.block(buffer, cut.records - blank)));
            }
            if buffer.len() > self.max_record {
                return Err(TableError::at_row(
                    self.next_record + 1,
                    if cut.open_quote && buffer.len() > 2 * self.max_record {
                        Trouble::OpenQuote
                    } else {
                        Trouble::TooLong { limit: self.max_record }
                    },
                ));
            }
            wanted = buffer.len() * 2;
        }
    }

    fn block(&mut self, bytes: Vec<u8>, records: u64) -> RawBlock {
        let (first_record, offset) = (self.next_record, self.offset);
        let block = RawBlock { first_record, offset, bytes, skipped: 0, gaps: Vec::new() };
        self.next_record += records;
        self.offset += block.bytes.len() as u64;
        block
    }
}

/// The offset at which the trailing blank lines of `bytes` begin, and their number.
fn blank_end(bytes: &[u8]) -> (usize, u64) {
    let (mut end, mut lines) = (bytes.len(), 0);
    while let Some(rest) =
        bytes[..end].strip_suffix(b"\n").map(|rest| rest.strip_suffix(b"\r").unwrap_or(rest))
    {
        if !rest.is_empty() && !rest.ends_with(b"\n") {
            break;
        }
        (end, lines) = (rest.len(), lines + 1);
    }
    (end, lines)
}

struct Cut {
    /// The offset after the last line end outside quotes.
    end: usize,
    /// The number of line ends outside quotes.
    records: u64,
    /// Whether the bytes end inside quotes.
    open_quote: bool,
}

/// Finds the end of the last record. A quote opens a quoted field only at the start of the field.
/// Anywhere else it is an ordinary character, as in `csv_core`.
fn cut(bytes: &[u8], delimiter: u8) -> Cut {
    let mut cut = Cut { end: 0, records: 0, open_quote: false };
    let mut unquoted_from = 0;
    let mut search_from = 0;
    let count_lines = |from: usize, to: usize, cut: &mut Cut| {
        cut.records += memchr_iter(b'\n', &bytes[from..to]).count() as u64;
        if let Some(at) = memrchr(b'\n', &bytes[from..to]) {
            cut.end = from + at + 1;
        }
    };
    while let Some(at) = memchr(QUOTE, &bytes[search_from..]).map(|at| search_from + at) {
        let opens = at == 0 || bytes[at - 1] == delimiter || bytes[at - 1] == b'\n';
        if !opens {
            search_from = at + 1;
            continue;
        }
        count_lines(unquoted_from, at, &mut cut);
        let Some(close) = closing_quote(bytes, at + 1) else {
            cut.open_quote = true;
            return cut;
        };
        unquoted_from = close + 1;
        search_from = close + 1;
    }
    count_lines(unquoted_from, bytes.len(), &mut cut);
    cut
}

/// The quote that closes the field whose content starts at `from`. Doubled quotes belong to the
/// content.
#[inline]
pub fn closing_quote(bytes: &[u8], mut from: usize) -> Option<usize> {
    loop {
        let at = from + memchr(QUOTE, &bytes[from..])?;
        if bytes.get(at + 1) != Some(&QUOTE) {
            return Some(at);
        }
        from = at + 2;
    }
}
