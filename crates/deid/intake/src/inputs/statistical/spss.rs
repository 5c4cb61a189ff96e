//! SPSS system files (`.sav`, `.zsav`).
//!
//! A dictionary of records is followed by the cases, as slots of eight bytes. The available Rust
//! readers need Polars or a second version of Arrow, so the format is read here.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read};

use chrono::NaiveDate;
use flate2::{Decompress, FlushDecompress, Status};
use medveil_deid_core::csv::encoding::Encoding;
use medveil_scratch::Content;

use super::damaged;
use super::table::{Correction, NumberMeaning, SECOND, TableBuilder, Variable};

const EPOCH: NaiveDate = NaiveDate::from_ymd_opt(1582, 10, 14).expect("a valid date");
/// The system-missing value.
const MISSING: f64 = f64::MIN;

pub(super) fn read(file: Content) -> io::Result<TableBuilder> {
    let size = file.size()?;
    let mut input = SpssReader { bytes: Box::new(BufReader::new(file)), is_big_endian: false };
    input.take(64)?;
    input.is_big_endian = !matches!(input.integer()?, 2 | 3);
    let [_, compression, _, cases] = input.integers()?;
    let bias = f64::from_le_bytes(input.little_endian()?);
    input.take(84)?;
    let dictionary = SpssDictionary::read(&mut input)?;
    if compression == 2 {
        let start = u64::from_le_bytes(input.little_endian()?);
        let end = u64::from_le_bytes(input.little_endian()?);
        input.take(8)?;
        let input_bytes = input.bytes.take(end.saturating_sub(start).saturating_sub(24));
        let blocks = ZlibBlocks { input: input_bytes, state: Decompress::new(true) };
        input.bytes = Box::new(BufReader::new(blocks));
    }
    let encoding = dictionary.encoding;
    let (variables, widths) = dictionary.columns();
    let mut table = TableBuilder::new(variables, size)?;
    table.encoding = encoding;
    let mut slots =
        CaseSlots { input, bias: (compression != 0).then_some(bias), codes: Vec::new() };
    let (mut read, mut text) = (0, Vec::new());
    // The number of cases is -1 if the writer did not know it.
    while read != i64::from(cases) && (cases >= 0 || slots.has_more()?) {
        for segments in &widths {
            if segments[..] == [0] {
                let number = f64::from_le_bytes(slots.next(true)?);
                table.number((number != MISSING).then_some(number))?;
                continue;
            }
            text.clear();
            for width in segments {
                let end = text.len() + width;
                while text.len() < end {
                    text.extend(slots.next(false)?);
                }
                text.truncate(end);
            }
            table.text(&text)?;
        }
        read += 1;
    }
    Ok(table)
}

#[derive(Default)]
struct SpssDictionary {
    /// Variables under their short names, with their widths. That of a number is 0.
    variables: Vec<(Variable, usize)>,
    long_names: BTreeMap<Vec<u8>, Vec<u8>>,
    /// The widths of strings over 255 bytes, which are stored as several variables.
    long_widths: BTreeMap<Vec<u8>, Vec<u8>>,
    encoding: Option<Encoding>,
}

impl SpssDictionary {
    fn read(input: &mut SpssReader) -> io::Result<SpssDictionary> {
        let mut dictionary = SpssDictionary::default();
        loop {
            match input.integer()? {
                2 => dictionary.variables.extend(variable(input)?),
                // Value labels.
                3 => {
                    for _ in 0..input.count()? {
                        let length = u64::from(input.take(9)?[8]);
                        input.take((length + 1).next_multiple_of(8) - 1)?;
                    }
                }
                // The variables of those labels, and documents.
                kind @ (4 | 6) => {
                    let count = input.count()?;
                    input.take(count * if kind == 4 { 4 } else { 80 })?;
                }
                7 => {
                    let (kind, length) = (input.integer()?, input.count()? * input.count()?);
                    let data = input.take(length)?;
                    match kind {
                        13 => dictionary.long_names = pairs(&data),
                        14 => dictionary.long_widths = pairs(&data),
                        20 => {
                            let label = String::from_utf8_lossy(&data);
                            dictionary.encoding = Encoding::from_label(&label);
                        }
                        _ => {}
                    }
                }
                999 => return input.integer().map(|_| dictionary),
                _ => return Err(damaged(())),
            }
        }
    }

    /// The columns, and the widths of the segments of each.
    fn columns(mut self) -> (Vec<Variable>, Vec<Vec<usize>>) {
        let (mut columns, mut variables) = (Vec::new(), self.variables.into_iter());
        while let Some((mut variable, width)) = variables.next() {
            let long = self.long_widths.get(&variable.name);
            let long = long.and_then(|width| std::str::from_utf8(width).ok()?.parse().ok());
            let further = long.map_or(0, |width: usize| width.saturating_sub(1) / 252);
            let mut widths = vec![width];
            widths.extend(variables.by_ref().take(further).map(|(_, width)| width));
            variable.name = self.long_names.remove(&variable.name).unwrap_or(variable.name);
            columns.push((variable, widths));
        }
        columns.into_iter().unzip()
    }
}

/// Reads a variable with its width; `None` if the record only continues a string.
fn variable(input: &mut SpssReader) -> io::Result<Option<(Variable, usize)>> {
    let [width, has_label, missing_values, format, _] = input.integers()?;
    let name = input.take(8)?.trim_ascii_end().to_vec();
    let length = if has_label == 0 { 0 } else { input.count()? };
    let label = input.take(length)?;
    input.take(length.next_multiple_of(4) - length)?;
    let correction = missing_codes(input, missing_values, width == 0)?;
    let [_, shown_width, kind, _] = format.to_le_bytes();
    let meaning = match kind {
        // DATE, ADATE, JDATE, MOYR, QYR, WKYR, EDATE and SDATE.
        20 | 23 | 24 | 28..=30 | 38 | 39 => NumberMeaning::Date(EPOCH, SECOND),
        // DATETIME and YMDHMS.
        22 | 41 => NumberMeaning::DateTime(EPOCH, SECOND),
        21 => NumberMeaning::Time,
        16 => NumberMeaning::Padded(shown_width),
        _ => NumberMeaning::Number,
    };
    match width {
        -1 => Ok(None),
        0..=255 => Ok(Some((Variable { name, label, meaning, correction }, width as usize))),
        _ => Err(damaged(())),
    }
}

/// Reads the values that a variable declares missing. If `count` is negative, the first two are
/// the ends of a range.
fn missing_codes(
    input: &mut SpssReader,
    count: i32,
    is_number: bool,
) -> io::Result<Option<Correction>> {
    let codes = input.take(8 * u64::from(count.unsigned_abs()))?;
    let (codes, _) = codes.as_chunks::<8>();
    if codes.is_empty() {
        return Ok(None);
    }
    if !is_number {
        return Ok(Some(Correction::MissingTexts(codes.iter().map(Vec::from).collect())));
    }
    let number = if input.is_big_endian { f64::from_be_bytes } else { f64::from_le_bytes };
    let mut ranges: Vec<_> = codes.iter().map(|code| number(*code)..=number(*code)).collect();
    if let ([low, high, ..], ..0) = (codes, count) {
        ranges.push(number(*low)..=number(*high));
    }
    Ok(Some(Correction::MissingNumbers(ranges)))
}

/// Parses a list of `KEY=value`.
fn pairs(data: &[u8]) -> BTreeMap<Vec<u8>, Vec<u8>> {
    let pair = |pair: &[u8]| {
        let at = memchr::memchr(b'=', pair)?;
        Some((pair[..at].to_vec(), pair[at + 1..].to_vec()))
    };
    data.split(|byte| matches!(byte, b'\t' | 0)).filter_map(pair).collect()
}

/// The slots of the cases. In a compressed file, eight codes describe the next eight slots.
struct CaseSlots {
    input: SpssReader,
    /// The offset of small integers among the codes; `None` without compression.
    bias: Option<f64>,
    /// The unused codes, last first.
    codes: Vec<u8>,
}

impl CaseSlots {
    fn has_more(&mut self) -> io::Result<bool> {
        const END: u8 = 252;
        while self.codes.is_empty() {
            let is_at_end = self.input.bytes.fill_buf()?.is_empty();
            if is_at_end || self.bias.is_none() {
                return Ok(!is_at_end);
            }
            let codes: [u8; 8] = self.input.array()?;
            self.codes.extend(codes.into_iter().rev().filter(|code| *code != 0));
        }
        Ok(self.codes.last() != Some(&END))
    }

    /// The next slot. A number is little-endian.
    fn next(&mut self, is_number: bool) -> io::Result<[u8; 8]> {
        if !self.has_more()? {
            return Err(damaged(()));
        }
        match self.codes.pop().zip(self.bias) {
            None | Some((253, _)) if is_number => self.input.little_endian(),
            None | Some((253, _)) => self.input.array(),
            Some((254, _)) => Ok([b' '; 8]),
            Some((255, _)) => Ok(MISSING.to_le_bytes()),
            Some((code, bias)) => Ok((f64::from(code) - bias).to_le_bytes()),
        }
    }
}

struct SpssReader {
    bytes: Box<dyn BufRead>,
    is_big_endian: bool,
}

impl SpssReader {
    /// Reads `length` bytes. A false length allocates no more than the file holds.
    fn take(&mut self, length: u64) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        self.bytes.by_ref().take(length).read_to_end(&mut bytes)?;
        if bytes.len() as u64 == length { Ok(bytes) } else { Err(damaged(())) }
    }

    fn array<const N: usize>(&mut self) -> io::Result<[u8; N]> {
        let mut bytes = [0; N];
        self.bytes.read_exact(&mut bytes).map_err(damaged)?;
        Ok(bytes)
    }

    fn little_endian<const N: usize>(&mut self) -> io::Result<[u8; N]> {
        let mut bytes = self.array()?;
        if self.is_big_endian {
            bytes.reverse();
        }
        Ok(bytes)
    }

    fn integer(&mut self) -> io::Result<i32> {
        self.little_endian().map(i32::from_le_bytes)
    }

    fn integers<const N: usize>(&mut self) -> io::Result<[i32; N]> {
        let mut integers = [0; N];
        for integer in &mut integers {
            *integer = self.integer()?;
        }
        Ok(integers)
    }

    fn count(&mut self) -> io::Result<u64> {
        u64::try_from(self.integer()?).map_err(damaged)
    }
}

/// The content of consecutive zlib streams.
struct ZlibBlocks<R> {
    input: R,
    state: Decompress,
}

impl<R: BufRead> Read for ZlibBlocks<R> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        loop {
            let (read, written) = (self.state.total_in(), self.state.total_out());
            let status = self.state.decompress(self.input.fill_buf()?, out, FlushDecompress::None);
            let (read, written) = (self.state.total_in() - read, self.state.total_out() - written);
            self.input.consume(read as usize);
            if status.map_err(damaged)? == Status::StreamEnd {
                self.state.reset(true);
            }
            if written > 0 || read == 0 {
                return Ok(written as usize);
            }
        }
    }
}
