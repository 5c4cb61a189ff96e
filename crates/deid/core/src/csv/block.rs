//! Splits a CSV block into fields.

use std::borrow::Cow;
use std::cell::RefCell;
use std::ops::Range;

use csv_core::ReadFieldResult;
use encoding_rs::GB18030;
use memchr::{memchr, memchr_iter};

use super::blocks::{QUOTE, RawBlock, closing_quote};
use super::dialect::Dialect;
use super::encoding::Encoding;
use super::marks::{Marks, SLACK, front_ends, separators};
use crate::cell::is_same;
use crate::error::{TableError, Trouble};

/// Records with the places of their fields, as raw bytes and as text.
pub struct Block<'a> {
    /// The records in UTF-8. They are borrowed unless the file has another encoding.
    text: Cow<'a, str>,
    fields: Fields,
    /// The raw records, if the file has another encoding.
    raw: Option<(&'a [u8], Fields)>,
    /// The unescaped text of fields with doubled quotes, sorted by the number of the field.
    unescaped: Vec<(usize, String)>,
    /// The number of the first record. It counts from 0 and includes the header.
    pub first_record: u64,
    source: &'a RawBlock,
}

/// The places where fields begin and end.
struct Fields {
    columns: usize,
    /// `columns + 1` places for each record. The first is the place before the record's first byte:
    /// the line end of the record before it, or [`u32::MAX`] for the first record. The others are
    /// the ends of its fields. So every field begins one byte after the place before it.
    bounds: Vec<u32>,
    /// The end of the last record.
    end: usize,
    /// Whether any field is quoted.
    quoted: bool,
}

impl Fields {
    #[inline]
    fn records(&self) -> usize {
        self.bounds.len() / (self.columns + 1)
    }

    #[inline]
    fn range(&self, record: usize, column: usize) -> Range<usize> {
        let at = record * (self.columns + 1) + column;
        let [before, end] = [self.bounds[at], self.bounds[at + 1]];
        before.wrapping_add(1) as usize..end as usize
    }

    /// The places of the fields of a column, in these records.
    #[inline]
    fn column(&self, records: Range<usize>, column: usize) -> impl Iterator<Item = Range<usize>> {
        let (width, ends) = (self.columns + 1, column..column + 2);
        self.bounds[records.start * width..records.end * width].chunks_exact(width).map(
            move |bounds| match bounds[ends.clone()] {
                [before, end] => before.wrapping_add(1) as usize..end as usize,
                _ => unreachable!("two were asked for"),
            },
        )
    }

    /// The place of a record with its line end.
    #[inline]
    fn record(&self, record: usize) -> Range<usize> {
        let at = record * (self.columns + 1);
        let start = self.bounds[at].wrapping_add(1) as usize;
        let next = at + self.columns + 1;
        start..self.bounds.get(next).map_or(self.end, |before| before.wrapping_add(1) as usize)
    }
}

/// The places of the raw fields of one record.
pub struct RawRow<'a> {
    /// The raw bytes of the whole block.
    pub bytes: &'a [u8],
    /// The record's part of [`Fields::bounds`].
    bounds: &'a [u32],
    end: usize,
}

impl RawRow<'_> {
    /// The place of neighbouring fields, with the delimiters between them.
    #[inline]
    pub fn fields(&self, first: usize, last: usize) -> Range<usize> {
        self.bounds[first].wrapping_add(1) as usize..self.bounds[last + 1] as usize
    }

    /// The place of the line end.
    #[inline]
    pub fn line_end(&self) -> Range<usize> {
        self.bounds[self.bounds.len() - 1] as usize..self.end
    }
}

impl<'a> Block<'a> {
    /// Finds the fields. Every record must have `columns` fields; `None` takes the number of the
    /// first record.
    pub fn parse(
        raw: &'a RawBlock,
        dialect: &Dialect,
        columns: Option<usize>,
    ) -> Result<Block<'a>, TableError> {
        Block::read(raw, dialect, columns).map_err(|error| raw.locate(error))
    }

    /// Like [`parse`](Block::parse), for a caller that reads only the first `front` columns. The
    /// columns after them may stay uncut.
    pub fn parse_front(
        raw: &'a RawBlock,
        dialect: &Dialect,
        columns: usize,
        front: usize,
    ) -> Result<Block<'a>, TableError> {
        let bounds = match dialect.encoding {
            Encoding::Utf8 if (1..columns).contains(&front) => {
                front_bounds(&raw.bytes, dialect.delimiter, front)
            }
            _ => None,
        };
        let text = bounds.is_some().then(|| simdutf8::basic::from_utf8(&raw.bytes).ok()).flatten();
        let (Some(bounds), Some(text)) = (bounds, text) else {
            return Block::parse(raw, dialect, Some(columns));
        };
        let fields = Fields { columns: front, bounds, end: raw.bytes.len(), quoted: false };
        let first_record = raw.first_record;
        Ok(Block {
            text: Cow::Borrowed(text),
            fields,
            raw: None,
            unescaped: Vec::new(),
            first_record,
            source: raw,
        })
    }

    fn read(
        source: &'a RawBlock,
        dialect: &Dialect,
        columns: Option<usize>,
    ) -> Result<Block<'a>, TableError> {
        let RawBlock { ref bytes, first_record, offset, .. } = *source;
        let place_of = |at: usize, trouble| {
            let row = first_record + memchr_iter(b'\n', &bytes[..at]).count() as u64 + 1;
            TableError::at_row(row, trouble)
        };
        if let Some(at) = memchr(0, bytes) {
            return Err(place_of(at, Trouble::Binary { offset: offset + at as u64 }));
        }
        let bad = |at: usize| {
            let encoding = dialect.encoding.name();
            place_of(at, Trouble::BadEncoding { encoding, offset: offset + at as u64 })
        };
        let (text, raw) = match dialect.encoding {
            // Every other encoding was converted when the file was opened.
            Encoding::Utf8 | Encoding::Other(_) => {
                let text =
                    simdutf8::compat::from_utf8(bytes).map_err(|error| bad(error.valid_up_to()))?;
                (Cow::Borrowed(text), None)
            }
            Encoding::Gb18030 => {
                let text = decode_gb18030(bytes).map_err(bad)?;
                let fields = fields(bytes, dialect.delimiter, columns, first_record)?;
                (Cow::Owned(text), Some((bytes.as_slice(), fields)))
            }
        };
        let columns = raw.as_ref().map(|(_, fields)| fields.columns).or(columns);
        let fields = fields(text.as_bytes(), dialect.delimiter, columns, first_record)?;
        let mut block = Block { text, fields, raw, unescaped: Vec::new(), first_record, source };
        block.unescape()?;
        Ok(block)
    }

    /// The number of records.
    #[inline]
    pub fn records(&self) -> usize {
        self.fields.records()
    }

    /// The number of columns.
    #[inline]
    pub fn columns(&self) -> usize {
        self.fields.columns
    }

    /// The offset of the block in the file, in bytes.
    pub fn offset(&self) -> u64 {
        self.source.offset
    }

    /// The row of the first record in the file, from 1.
    pub fn first_row(&self) -> u64 {
        self.row(self.first_record + 1)
    }

    /// Converts a row that counts only the header and records into the row of the file.
    pub fn row(&self, row: u64) -> u64 {
        self.source.row(row)
    }

    /// Converts the row of an error that counts only the header and records into the row of the
    /// file.
    pub fn locate(&self, error: TableError) -> TableError {
        self.source.locate(error)
    }

    /// The raw bytes, and the places of their fields.
    #[inline]
    fn as_it_stands(&self) -> (&[u8], &Fields) {
        match &self.raw {
            Some((raw, fields)) => (raw, fields),
            None => (self.text.as_bytes(), &self.fields),
        }
    }

    /// The places of the raw fields of a record.
    #[inline]
    pub fn raw_row(&self, record: usize) -> RawRow<'_> {
        let (bytes, fields) = self.as_it_stands();
        let width = fields.columns + 1;
        let bounds = &fields.bounds[record * width..][..width];
        RawRow { bytes, bounds, end: fields.record(record).end }
    }

    /// The raw bytes of a record, with its line end.
    #[inline]
    pub fn record(&self, record: usize) -> &[u8] {
        let (raw, fields) = self.as_it_stands();
        &raw[fields.record(record)]
    }

    /// The line end of a record. It is empty if the file ends without one.
    #[inline]
    pub fn line_end(&self, record: usize) -> &[u8] {
        let (raw, fields) = self.as_it_stands();
        &raw[fields.range(record, fields.columns - 1).end..fields.record(record).end]
    }

    /// The raw bytes of a field, with its quotes.
    #[inline]
    pub fn raw_field(&self, record: usize, column: usize) -> &[u8] {
        let (raw, fields) = self.as_it_stands();
        &raw[fields.range(record, column)]
    }

    /// Whether the raw field equals the one in the record before. Then the texts are equal, too.
    #[inline]
    pub fn repeats(&self, record: usize, column: usize) -> bool {
        record > 0 && self.raw_field(record, column) == self.raw_field(record - 1, column)
    }

    /// The answer of [`repeats`](Block::repeats) for each field of a column.
    pub fn repeated(&self, column: usize) -> Vec<bool> {
        let (raw, fields) = self.as_it_stands();
        let mut before: Option<&[u8]> = None;
        let repeats = |place: Range<usize>| {
            let field = &raw[place];
            before.replace(field).is_some_and(|before| is_same(before, field))
        };
        fields.column(0..fields.records(), column).map(repeats).collect()
    }

    /// The raw bytes of neighbouring fields, with the delimiters between them.
    #[inline]
    pub fn raw_fields(&self, record: usize, first: usize, last: usize) -> &[u8] {
        let (raw, fields) = self.as_it_stands();
        &raw[fields.range(record, first).start..fields.range(record, last).end]
    }

    /// The text of a field, without quotes. This function runs for every cell, and a call that is
    /// not inlined costs more than its work.
    #[inline(always)]
    pub fn text(&self, record: usize, column: usize) -> &str {
        // Fields are cut at ASCII characters, so no cut falls within a character.
        let field = &self.text[self.fields.range(record, column)];
        if self.fields.quoted && field.starts_with('"') {
            self.unquoted(field, record * self.fields.columns + column)
        } else {
            field
        }
    }

    /// The texts of a column.
    #[inline]
    pub fn column(&self, column: usize) -> impl Iterator<Item = &str> {
        self.cells(0..self.records(), column)
    }

    /// The texts of a column in these records.
    #[inline]
    pub(super) fn cells(&self, records: Range<usize>, column: usize) -> impl Iterator<Item = &str> {
        let (text, quoted, first) = (&*self.text, self.fields.quoted, records.start);
        self.fields.column(records, column).enumerate().map(
            #[inline(always)]
            move |(record, place)| {
                let field = &text[place];
                if quoted && field.starts_with('"') {
                    self.unquoted(field, (first + record) * self.fields.columns + column)
                } else {
                    field
                }
            },
        )
    }

    /// The bytes of the texts of a column in these records. That spares a look at where characters
    /// begin.
    #[inline]
    pub fn cell_bytes(&self, records: Range<usize>, column: usize) -> impl Iterator<Item = &[u8]> {
        let (text, quoted, first) = (self.text.as_bytes(), self.fields.quoted, records.start);
        self.fields.column(records, column).enumerate().map(move |(record, place)| {
            let field = &text[place];
            match quoted && field.first() == Some(&QUOTE) {
                true => self.text(first + record, column).as_bytes(),
                false => field,
            }
        })
    }

    /// The content of a quoted field.
    #[inline(never)]
    fn unquoted<'b>(&'b self, field: &'b str, number: usize) -> &'b str {
        match field.get(1..field.len().max(2) - 1) {
            Some(inner) if memchr(QUOTE, inner.as_bytes()).is_none() => inner,
            _ => match self.unescaped.binary_search_by_key(&number, |(n, _)| *n) {
                Ok(at) => &self.unescaped[at].1,
                Err(_) => "",
            },
        }
    }

    /// Checks the quoted fields, and unescapes those with doubled quotes.
    fn unescape(&mut self) -> Result<(), TableError> {
        let (text, fields) = (self.text.as_bytes(), &self.fields);
        if !fields.quoted {
            return Ok(());
        }
        let mut unescaped = Vec::new();
        for record in 0..fields.records() {
            if memchr(QUOTE, &text[fields.record(record)]).is_none() {
                continue;
            }
            for column in 0..fields.columns {
                let field = &text[fields.range(record, column)];
                if field.first() != Some(&QUOTE) {
                    continue;
                }
                if closing_quote(field, 1) != Some(field.len() - 1) {
                    let row = self.first_record + record as u64 + 1;
                    return Err(TableError::at_cell(row, column + 1, "", Trouble::AfterQuote));
                }
                let inner = &field[1..field.len() - 1];
                if memchr(QUOTE, inner).is_some() {
                    let inner = std::str::from_utf8(inner).unwrap_or_default();
                    unescaped.push((record * fields.columns + column, inner.replace("\"\"", "\"")));
                }
            }
        }
        self.unescaped = unescaped;
        Ok(())
    }
}

fn decode_gb18030(bytes: &[u8]) -> Result<String, usize> {
    let mut decoder = GB18030.new_decoder_without_bom_handling();
    let capacity = decoder.max_utf8_buffer_length_without_replacement(bytes.len()).unwrap_or(0);
    let mut text = String::with_capacity(capacity);
    match decoder.decode_to_string_without_replacement(bytes, &mut text, true) {
        (encoding_rs::DecoderResult::InputEmpty, _) => Ok(text),
        (_, read) => Err(read.saturating_sub(1)),
    }
}

/// Splits records into fields.
fn fields(
    bytes: &[u8],
    delimiter: u8,
    columns: Option<usize>,
    first_record: u64,
) -> Result<Fields, TableError> {
    if let Some(columns) = columns.filter(|columns| *columns > 0)
        && let Some(bounds) = plain_bounds(bytes, delimiter, columns)
    {
        return Ok(Fields { columns, bounds, end: bytes.len(), quoted: false });
    }
    let mut fields = Fields {
        columns: columns.unwrap_or(0),
        bounds: Vec::with_capacity(bytes.len() / 8),
        end: bytes.len(),
        quoted: false,
    };
    if !bytes.is_empty() {
        // The place before the first byte.
        fields.bounds.push(u32::MAX);
    }
    let mut records = 0;
    let mut record_start = 0;
    let mut first = 0;
    let mut skip_to = 0;
    let mut close =
        |fields: &mut Fields, first: &mut usize, next: usize| -> Result<(), TableError> {
            let found = fields.bounds.len() - *first - 1;
            if fields.columns == 0 {
                fields.columns = found;
            }
            records += 1;
            if found != fields.columns {
                let row = first_record + records;
                return Err(TableError::at_row(
                    row,
                    Trouble::Ragged { found, expected: fields.columns },
                ));
            }
            if next < bytes.len() {
                *first = fields.bounds.len();
                fields.bounds.push(place(next - 1));
            }
            Ok(())
        };
    let mut field_start = 0;
    for at in Marks::new(bytes, delimiter) {
        if at < skip_to {
            continue;
        }
        match bytes[at] {
            QUOTE if at == field_start => {
                // The record has a quoted field, so `csv_core` splits all of it.
                fields.quoted = true;
                fields.bounds.truncate(first + 1);
                let next = quoted_record(bytes, record_start, delimiter, &mut fields.bounds);
                close(&mut fields, &mut first, next)?;
                (record_start, field_start, skip_to) = (next, next, next);
            }
            QUOTE => {}
            b'\n' => {
                let end = if at > field_start && bytes[at - 1] == b'\r' { at - 1 } else { at };
                fields.bounds.push(place(end));
                close(&mut fields, &mut first, at + 1)?;
                (record_start, field_start) = (at + 1, at + 1);
            }
            _ => {
                fields.bounds.push(place(at));
                field_start = at + 1;
            }
        }
    }
    if record_start < bytes.len() {
        fields.bounds.push(place(bytes.len()));
        close(&mut fields, &mut first, bytes.len())?;
    }
    Ok(fields)
}

/// The [bounds](Fields::bounds) of the records in the most common case: no quotes, the right number
/// of fields, and a line feed after every record. Returns `None` for other blocks.
fn plain_bounds(bytes: &[u8], delimiter: u8, columns: usize) -> Option<Vec<u32>> {
    if !bytes.ends_with(b"\n") || delimiter != QUOTE && memchr(QUOTE, bytes).is_some() {
        return None;
    }
    let records = memchr_iter(b'\n', bytes).count();
    let size = place(bytes.len()) as usize;
    let fields = records.checked_mul(columns).filter(|fields| *fields <= size)?;
    let mut bounds = vec![0; fields + records + SLACK];
    if separators(bytes, delimiter, &mut bounds)? != fields {
        return None;
    }

    // Each record moves back, to make room for the place before it. If all of them end at a line
    // feed, no line feed is left for another place.
    for record in (0..records).rev() {
        let (from, to) = (record * columns, record * (columns + 1));
        let end = bounds[from + columns - 1];
        if bytes[end as usize] != b'\n' {
            return None;
        }
        let has_return = bytes[..end as usize].ends_with(b"\r");
        let before = from.checked_sub(1).map_or(u32::MAX, |at| bounds[at]);
        bounds.copy_within(from..from + columns, to + 1);
        bounds[to] = before;
        bounds[to + columns] = end - u32::from(has_return);
    }
    bounds.truncate(fields + records);
    Some(bounds)
}

/// The bounds of the first fields of records without a quote. Returns `None` if there is a quote or
/// a record has too few fields.
fn front_bounds(bytes: &[u8], delimiter: u8, front: usize) -> Option<Vec<u32>> {
    if memchr(QUOTE, bytes).is_some() {
        return None;
    }
    let mut bounds = Vec::with_capacity(bytes.len() / 16);
    let (mut before, mut at) = (u32::MAX, 0);
    while at < bytes.len() {
        bounds.push(before);
        at = front_ends(bytes, at, delimiter, front, |end| bounds.push(place(end)))?;
        let end = at + memchr(b'\n', &bytes[at..])?;
        (before, at) = (place(end), end + 1);
    }
    Some(bounds)
}

/// Splits the record at `start` with `csv_core`, and returns the start of the next one.
fn quoted_record(bytes: &[u8], start: usize, delimiter: u8, ends: &mut Vec<u32>) -> usize {
    thread_local! {
            /// Building a reader takes longer than reading a record.
            static READER: RefCell<Option<(u8, csv_core::Reader)>> = const { RefCell::new(None) };
    }
    READER.with_borrow_mut(|cached| {
        cached.take_if(|(other, _)| *other != delimiter);
        let (_, reader) = cached.get_or_insert_with(|| {
            let end = csv_core::Terminator::Any(b'\n');
            (delimiter, csv_core::ReaderBuilder::new().delimiter(delimiter).terminator(end).build())
        });
        reader.reset();
        split_record(reader, bytes, start, ends)
    })
}

fn split_record(
    reader: &mut csv_core::Reader,
    bytes: &[u8],
    start: usize,
    ends: &mut Vec<u32>,
) -> usize {
    let mut scratch = [0; 4096];
    let mut at = start;
    loop {
        let (result, read, _) = reader.read_field(&bytes[at..], &mut scratch);
        at += read;
        match result {
            ReadFieldResult::OutputFull => {}
            ReadFieldResult::Field { record_end: false } => ends.push(place(at - 1)),
            ReadFieldResult::Field { record_end: true } => {
                let end = if at > start && bytes[at - 1] == b'\n' { at - 1 } else { at };
                let end = if end > start && bytes[end - 1] == b'\r' { end - 1 } else { end };
                ends.push(place(end));
                return at;
            }
            // The bytes end with the record.
            ReadFieldResult::InputEmpty | ReadFieldResult::End => {
                let end = if bytes.ends_with(b"\r") { at - 1 } else { at };
                ends.push(place(end));
                return at;
            }
        }
    }
}

fn place(at: usize) -> u32 {
    u32::try_from(at).expect("blocks are limited to 1 GiB where they are configured")
}
