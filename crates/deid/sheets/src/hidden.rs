//! Finds the rows and columns that a filter, an outline or a person has hidden. The library for
//! cells does not tell them, and each format marks them in its own way.

use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::ops::Range;

use medveil_scratch::Content;
use quick_xml::events::BytesStart;
use quick_xml::reader::Reader;
use zip::ZipArchive;

use crate::error::SheetError;
use crate::parts::{attribute, damaged, each};

/// The hidden rows and columns of one sheet, counted from 0.
#[derive(Clone, Debug, Default)]
pub(crate) struct HiddenLines {
    pub(crate) rows: Vec<Range<u32>>,
    pub(crate) columns: Vec<Range<u32>>,
}

impl HiddenLines {
    pub(crate) fn hide_row(&mut self, row: u32) {
        add(&mut self.rows, row..row.saturating_add(1));
    }

    /// Adds the hidden rows of an Excel sheet's part.
    pub(crate) fn add_excel_rows(&mut self, part: impl Read) -> Result<(), SheetError> {
        let mut next = 0_u32;
        each(&mut Reader::from_reader(BufReader::new(part)), "", |tag| {
            if tag.local_name().as_ref() == "row" {
                let row = match attribute(tag, "r") {
                    Some(number) => number.parse::<u32>().ok()?.checked_sub(1)?,
                    None => next,
                };
                if is_hidden_tag(tag, "ht") {
                    self.hide_row(row);
                }
                next = row.saturating_add(1);
            }
            Some(())
        })
    }
}

/// Whether a row or column of Excel is hidden, by its flag and its height or width.
pub(crate) fn is_hidden(flag: Option<&[u8]>, size: Option<&[u8]>) -> bool {
    let is_zero = |size: &[u8]| !size.is_empty() && size.iter().all(|byte| b"0.".contains(byte));
    matches!(flag, Some(b"1" | b"true")) || size.is_some_and(is_zero)
}

/// The same for a tag, whose attribute `size` has its height or width.
pub(crate) fn is_hidden_tag(tag: &BytesStart<'_>, size: &str) -> bool {
    let [flag, size] = ["hidden", size].map(|name| attribute(tag, name));
    is_hidden(flag.as_deref().map(str::as_bytes), size.as_deref().map(str::as_bytes))
}

/// The hidden lines of each sheet of an OpenDocument workbook.
pub(crate) fn of_open_document(file: Content) -> Result<Vec<HiddenLines>, SheetError> {
    let mut zip = ZipArchive::new(BufReader::new(file)).map_err(|_| damaged())?;
    let content = zip.by_name("content.xml").map_err(|_| damaged())?;
    let mut sheets = Vec::<HiddenLines>::new();
    let mut row = 0_u32;
    let mut column = 0_u32;
    each(&mut Reader::from_reader(BufReader::new(content)), "", |tag| {
        let (lines, next, repeated) = match (tag.local_name().as_ref(), sheets.last_mut()) {
            ("table", _) => {
                sheets.push(HiddenLines::default());
                (row, column) = (0, 0);
                return Some(());
            }
            ("table-row", Some(sheet)) => (&mut sheet.rows, &mut row, "number-rows-repeated"),
            ("table-column", Some(sheet)) => {
                (&mut sheet.columns, &mut column, "number-columns-repeated")
            }
            _ => return Some(()),
        };
        let count = attribute(tag, repeated).map_or(Some(1), |count| count.parse().ok())?;
        let first = std::mem::replace(next, next.saturating_add(count));
        if attribute(tag, "visibility").is_some_and(|visibility| visibility != "visible") {
            add(lines, first..*next);
        }
        Some(())
    })?;
    Ok(sheets)
}

/// The hidden lines of each sheet of a workbook in the format of Excel before 2007.
pub(crate) fn of_old_excel(file: Content) -> Result<Vec<HiddenLines>, SheetError> {
    read_old_excel(file).map_err(|_| damaged())
}

fn read_old_excel(file: Content) -> io::Result<Vec<HiddenLines>> {
    let mut container = cfb::CompoundFile::open(BufReader::new(file))?;
    let name = if container.is_stream("Workbook") { "Workbook" } else { "Book" };
    let mut stream = BufReader::new(container.open_stream(name)?);

    // The first part of the stream lists where the part of each sheet begins.
    let mut starts = Vec::new();
    each_record(&mut stream, |kind, data| {
        if let (SHEET, Some(start)) = (kind, data.first_chunk()) {
            starts.push(u32::from_le_bytes(*start));
        }
    })?;
    starts.into_iter().map(|start| of_old_sheet(&mut stream, start)).collect()
}

fn of_old_sheet(stream: &mut (impl BufRead + Seek), start: u32) -> io::Result<HiddenLines> {
    let mut hidden = HiddenLines::default();
    stream.seek(SeekFrom::Start(start.into()))?;
    each_record(stream, |kind, data| {
        match kind {
            // A row has its number at 0, and its flags at 12.
            ROW if u16_at(data, 12) & ROW_IS_HIDDEN != 0 => hidden.hide_row(u16_at(data, 0)),
            // Columns have their first and last number at 0 and 2, width at 4, and flags at 8.
            COLUMNS if u16_at(data, 8) & COLUMN_IS_HIDDEN != 0 || u16_at(data, 4) == 0 => {
                add(&mut hidden.columns, u16_at(data, 0)..u16_at(data, 2) + 1);
            }
            _ => {}
        }
    })?;
    Ok(hidden)
}

/// A field of two bytes, or 0 beyond the end of its record.
fn u16_at(record: &[u8], offset: usize) -> u32 {
    let bytes = record.get(offset..).and_then(<[u8]>::first_chunk);
    bytes.map_or(0, |bytes| u32::from(u16::from_le_bytes(*bytes)))
}

/// Passes on the records of one part of the stream. A chart is a part within that of its sheet.
fn each_record(stream: &mut impl BufRead, mut found: impl FnMut(u16, &[u8])) -> io::Result<()> {
    let mut depth = 0;
    let mut data = Vec::new();
    while !stream.fill_buf()?.is_empty() {
        let mut head = [0; 4];
        stream.read_exact(&mut head)?;
        data.resize(u16::from_le_bytes([head[2], head[3]]).into(), 0);
        stream.read_exact(&mut data)?;
        match u16::from_le_bytes([head[0], head[1]]) {
            BEGIN => depth += 1,
            END if depth <= 1 => break,
            END => depth -= 1,
            kind => found(kind, &data),
        }
    }
    Ok(())
}

/// Adds lines, as one range with the last ones if they follow those.
fn add(ranges: &mut Vec<Range<u32>>, lines: Range<u32>) {
    match ranges.last_mut() {
        Some(last) if last.end == lines.start => last.end = lines.end,
        _ => ranges.push(lines),
    }
}

// The records BOF, EOF, BoundSheet8, Row and ColInfo of MS-XLS, and two of their flags.
const BEGIN: u16 = 0x0809;
const END: u16 = 0x000a;
const SHEET: u16 = 0x0085;
const ROW: u16 = 0x0208;
const COLUMNS: u16 = 0x007d;
const ROW_IS_HIDDEN: u32 = 0x20;
const COLUMN_IS_HIDDEN: u32 = 0x01;
