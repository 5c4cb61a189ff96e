//! Splits a file into messages, block by block.
//!
//! A record begins with the segment MSH, or with the text that belongs to it: the lines FHS and BHS
//! before it, and the beginning of its frame. It ends where the next one begins. So the trailers of
//! a batch belong to its last message.

use std::io::Read;
use std::ops::Range;

use medveil_deid_core::job::Job;

use crate::fault::FileError;
use crate::message::{FRAME, MARK, line_ends};

/// Whole records, in source order.
pub(crate) struct Block {
    pub bytes: Vec<u8>,
    /// The offset of each record; the first is 0.
    starts: Vec<usize>,
    /// The number of the first record, counted from 0.
    pub first: u64,
    /// The line of the first record, counted from 1.
    pub first_line: u64,
    /// Whether the file ends with it.
    pub is_last: bool,
}

impl Block {
    pub fn records(&self) -> impl Iterator<Item = &[u8]> {
        let ends = self.starts.iter().skip(1).copied().chain([self.bytes.len()]);
        self.starts.iter().zip(ends).map(|(start, end)| &self.bytes[*start..end])
    }

    /// The line of a record, counted from 1.
    pub fn line(&self, record: usize) -> u64 {
        self.first_line + line_ends(&self.bytes[..self.starts[record]])
    }
}

/// Reads a file in blocks of records.
pub(crate) struct Records<R> {
    input: R,
    block_size: usize,
    limit: usize,
    carry: Vec<u8>,
    next: u64,
    next_line: u64,
    done: bool,
}

impl<R: Read> Records<R> {
    pub fn new(input: R, job: &Job<'_>) -> Self {
        let (block_size, limit) = (job.block_size(), job.max_record);
        Records { input, block_size, limit, carry: Vec::new(), next: 0, next_line: 1, done: false }
    }

    /// Whether no message has been found so far.
    pub fn is_empty(&self) -> bool {
        self.next == 0
    }

    pub fn next_block(&mut self) -> Result<Option<Block>, FileError> {
        let mut bytes = std::mem::take(&mut self.carry);
        let mut wanted = self.block_size;
        let mut starts = Vec::new();
        while !self.done {
            let missing = wanted.saturating_sub(bytes.len());
            bytes.reserve(missing);
            let read = self.input.by_ref().take(missing as u64).read_to_end(&mut bytes);
            self.done = read.map_err(FileError::Read)? < missing;
            if self.done {
                break;
            }
            starts = record_starts(&bytes);
            // The last record may continue in the next block.
            if let Some(last) = starts.pop().filter(|last| *last > 0) {
                self.carry = bytes.split_off(last);
                break;
            }
            if bytes.len() > self.limit {
                return Err(FileError::TooLong { line: self.next_line, limit: self.limit });
            }
            wanted = bytes.len() * 2;
        }
        if bytes.trim_ascii().is_empty() {
            return Ok(None);
        }
        if self.done {
            starts = record_starts(&bytes);
        }
        let block = Block {
            starts,
            first: self.next,
            first_line: self.next_line,
            is_last: self.done,
            bytes,
        };
        if let Some(at) = block.records().position(|record| record.len() > self.limit) {
            return Err(FileError::TooLong { line: block.line(at), limit: self.limit });
        }
        self.next += block.starts.len() as u64;
        self.next_line += line_ends(&block.bytes);
        Ok(Some(block))
    }
}

/// The records of a file, one after the other. It holds one block of them at a time.
pub fn records<R: Read>(
    input: R,
    job: &Job<'_>,
) -> impl Iterator<Item = Result<Vec<u8>, FileError>> + use<R> {
    let mut source = Some(Records::new(input, job));
    let blocks = std::iter::from_fn(move || {
        let block = source.as_mut()?.next_block().transpose()?;
        // After an error, the start of the next record is unknown.
        source.take_if(|_| block.is_err());
        Some(block)
    });
    blocks.flat_map(|block| match block {
        Ok(block) => Vec::from_iter(block.records().map(|record| Ok(record.to_vec()))),
        Err(error) => vec![Err(error)],
    })
}

/// The records of a whole file: the bytes of each message, with the text around it. They are the
/// leaves of the file's Merkle tree.
pub fn split(bytes: &[u8]) -> Vec<Range<usize>> {
    if bytes.trim_ascii().is_empty() {
        return Vec::new();
    }
    let starts = record_starts(bytes);
    let ends = starts.iter().skip(1).copied().chain([bytes.len()]);
    starts.iter().zip(ends).map(|(start, end)| *start..end).collect()
}

/// The offsets of the records. Text before the first message belongs to the first record.
fn record_starts(bytes: &[u8]) -> Vec<usize> {
    let mut starts = Vec::new();
    for at in memchr::memmem::find_iter(bytes, b"MSH") {
        let mut start = at;
        loop {
            match &bytes[..start] {
                [.., FRAME] => start -= 1,
                before if before.ends_with(MARK) => start -= MARK.len(),
                _ => break,
            }
        }
        let at_line = start < at || start == 0 || matches!(bytes[start - 1], b'\r' | b'\n');
        if at_line && !bytes.get(at + 3).is_some_and(u8::is_ascii_alphanumeric) {
            starts.push(if starts.is_empty() { 0 } else { with_headers(bytes, start) });
        }
    }
    if starts.is_empty() {
        starts.push(0);
    }
    starts
}

/// The offset of the first of the batch headers that directly precede `start`.
fn with_headers(bytes: &[u8], mut start: usize) -> usize {
    loop {
        let before = bytes[..start].trim_ascii_end();
        let line = memchr::memrchr2(b'\r', b'\n', before).map_or(0, |end| end + 1);
        let text = &before[line..];
        let text = text.strip_prefix(MARK).unwrap_or(text);
        let text = text.strip_prefix(&[FRAME]).unwrap_or(text);
        if !(text.starts_with(b"FHS") || text.starts_with(b"BHS")) {
            return start;
        }
        start = line;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn slices(bytes: &[u8]) -> Vec<&[u8]> {
        split(bytes).into_iter().map(|range| &bytes[range]).collect()
    }

    #[test]
    fn a_record_is_a_message_with_what_stands_around_it() {
        let parts: [&[u8]; 4] = [
            b"\xef\xbb\xbfFHS|^~\\&|A\rBHS|^~\\&|A\r\r\nMSH|^~\\&|A\rNTE|1||MSH|MSHx\r\n",
            b"\x0bMSH|^~\\&|B\rPID|1\r\x1c\rBTS|2\r",
            b"BHS|^~\\&|A\nMSH|^~\\&|C\nPID|1",
            b"\xef\xbb\xbfMSH|^~\\&|D\rBTS|1\rFTS|2\r",
        ];
        assert_eq!(slices(&parts.concat()), parts);
        assert_eq!(slices(b"PID|1\rMSHA|1"), [b"PID|1\rMSHA|1"]);
    }
}
