//! Finds the rows and columns that a filter, an outline or a person has hidden. The library for
//! cells does not tell them, and each format marks them in its own way.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::ops::Range;

use medveil_scratch::Content;
use quick_xml::events::BytesStart;
use quick_xml::reader::Reader;
use zip::ZipArchive;

use crate::error::SheetError;
use crate::parts::{attribute, damaged, each};
use crate::value::Shown;

/// The hidden rows and columns of one sheet, counted from 0.
#[derive(Clone, Debug, Default)]
pub(crate) struct HiddenLines {
    pub(crate) rows: Vec<Range<u32>>,
    pub(crate) columns: Vec<Range<u32>>,
    /// The cells with a format that hides values, where the library does not tell formats.
    pub(crate) cells: BTreeMap<(u32, u32), Shown>,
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
                if is_hidden_tag(tag, "ht", LEAST_HEIGHT) {
                    self.hide_row(row);
                }
                next = row.saturating_add(1);
            }
            Some(())
        })
    }
}

/// Whether a row or column of Excel is hidden, by its flag and its height or width.
pub(crate) fn is_hidden(flag: Option<&[u8]>, size: Option<&[u8]>, least: f64) -> bool {
    let size = size.and_then(|size| std::str::from_utf8(size).ok()?.parse::<f64>().ok());
    matches!(flag, Some(b"1" | b"true")) || size.is_some_and(|size| size < least)
}

/// The same for a tag, whose attribute `size` has its height or width.
pub(crate) fn is_hidden_tag(tag: &BytesStart<'_>, size: &str, least: f64) -> bool {
    let [flag, size] = ["hidden", size].map(|name| attribute(tag, name));
    is_hidden(flag.as_deref().map(str::as_bytes), size.as_deref().map(str::as_bytes), least)
}

/// The hidden lines of each sheet of an OpenDocument workbook.
pub(crate) fn of_open_document(file: Content) -> Result<Vec<HiddenLines>, SheetError> {
    let mut zip = ZipArchive::new(BufReader::new(file)).map_err(|_| damaged())?;
    let content = zip.by_name("content.xml").map_err(|_| damaged())?;
    let mut sheets = Vec::<HiddenLines>::new();
    let mut row = 0_u32;
    let mut column = 0_u32;
    // The styles precede the sheets, and have the sizes of rows and columns.
    let mut style = None;
    let mut tiny_styles = Vec::new();
    each(&mut Reader::from_reader(BufReader::new(content)), "", |tag| {
        let (lines, next, repeated) = match (tag.local_name().as_ref(), sheets.last_mut()) {
            ("style", _) => {
                style = attribute(tag, "name");
                return Some(());
            }
            ("table-row-properties" | "table-column-properties", _) if is_tiny(tag) => {
                tiny_styles.extend(style.take());
                return Some(());
            }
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
        if attribute(tag, "visibility").is_some_and(|visibility| visibility != "visible")
            || attribute(tag, "style-name").is_some_and(|name| tiny_styles.contains(&name))
        {
            add(lines, first..*next);
        }
        Some(())
    })?;
    Ok(sheets)
}

/// Whether the properties of a row or column make it too small to be read.
fn is_tiny(tag: &BytesStart<'_>) -> bool {
    let size = |name| points(&attribute(tag, name)?);
    size("row-height").is_some_and(|height| height < LEAST_HEIGHT)
        || size("column-width").is_some_and(|width| width < LEAST_WIDTH * DIGIT_WIDTH)
}

/// A length such as `0.45cm`, in points.
fn points(length: &str) -> Option<f64> {
    const UNITS: [(&str, f64); 6] =
        [("pt", 1.0), ("px", 0.75), ("pc", 12.0), ("in", 72.0), ("cm", 28.35), ("mm", 2.835)];
    let (unit, factor) = UNITS.into_iter().find(|(unit, _)| length.ends_with(*unit))?;
    Some(length.strip_suffix(unit)?.parse::<f64>().ok()? * factor)
}

/// The hidden lines of each sheet of a workbook in the format of Excel before 2007.
pub(crate) fn of_old_excel(file: Content) -> Result<Vec<HiddenLines>, SheetError> {
    read_old_excel(file).map_err(|_| damaged())
}

fn read_old_excel(file: Content) -> io::Result<Vec<HiddenLines>> {
    let mut container = cfb::CompoundFile::open(BufReader::new(file))?;
    let name = if container.is_stream("Workbook") { "Workbook" } else { "Book" };
    let mut stream = BufReader::new(container.open_stream(name)?);

    // The first part of the stream lists where the part of each sheet begins, the number formats,
    // and the format of each style.
    let mut starts = Vec::new();
    let mut formats = BTreeMap::new();
    let mut styles = Vec::new();
    each_record(&mut stream, |kind, data| match kind {
        SHEET => starts.extend(data.first_chunk::<4>().copied().map(u32::from_le_bytes)),
        FORMAT => _ = formats.insert(u16_at(data, 0), Shown::of_format(&format_code(data))),
        STYLE => styles.push(u16_at(data, 2)),
        _ => {}
    })?;
    let hiding = Vec::from_iter(styles.iter().map(|format| formats.get(format)?.hiding()));
    starts.into_iter().map(|start| of_old_sheet(&mut stream, start, &hiding)).collect()
}

/// The code in the record of a number format. A flag at 4 says if a character takes two bytes.
fn format_code(record: &[u8]) -> String {
    match record.get(4..).unwrap_or_default() {
        [0, code @ ..] => code.iter().copied().map(char::from).collect(),
        [1, code @ ..] => from_utf16(code),
        // Before Excel 97 there was no flag, and the code began at 3.
        _ => record.iter().skip(3).copied().map(char::from).collect(),
    }
}

fn from_utf16(text: &[u8]) -> String {
    let units = (0..text.len()).step_by(2).map(|offset| u16_at(text, offset));
    units.map(|unit| char::from_u32(unit).unwrap_or(char::REPLACEMENT_CHARACTER)).collect()
}

/// `hiding` has an entry for each style, with its format if that hides values.
fn of_old_sheet(
    stream: &mut (impl BufRead + Seek),
    start: u32,
    hiding: &[Option<Shown>],
) -> io::Result<HiddenLines> {
    let mut hidden = HiddenLines::default();
    stream.seek(SeekFrom::Start(start.into()))?;
    each_record(stream, |kind, data| {
        match kind {
            ROW if is_hidden_old_row(data) => hidden.hide_row(u16_at(data, 0)),
            // Columns have their first and last number at 0 and 2, width at 4, and flags at 8.
            COLUMNS => {
                let width = f64::from(u16_at(data, 4)) / 256.0;
                if u16_at(data, 8) & COLUMN_IS_HIDDEN != 0 || width < LEAST_WIDTH {
                    add(&mut hidden.columns, u16_at(data, 0)..u16_at(data, 2) + 1);
                }
            }
            // A cell has its row, column and style at 0, 2 and 4. In a run of numbers, each takes
            // six bytes.
            _ if kind == NUMBERS || CELLS.contains(&kind) => {
                let count = if kind == NUMBERS { data.len().saturating_sub(6) / 6 } else { 1 };
                for (index, column) in (0..count).zip(u16_at(data, 2)..) {
                    let style = u16_at(data, 4 + 6 * index) as usize;
                    if let Some(Some(shown)) = hiding.get(style) {
                        hidden.cells.insert((u16_at(data, 0), column), *shown);
                    }
                }
            }
            _ => {}
        }
    })?;
    Ok(hidden)
}

/// A row has its height at 6, in twentieths of a point, and its flags at 12.
fn is_hidden_old_row(record: &[u8]) -> bool {
    let flags = u16_at(record, 12);
    let height = f64::from(u16_at(record, 6)) / 20.0;
    flags & ROW_IS_HIDDEN != 0 || flags & HEIGHT_IS_SET != 0 && height < LEAST_HEIGHT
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

/// The lines in order, each of them once.
pub(crate) fn united(mut ranges: Vec<Range<u32>>) -> Vec<Range<u32>> {
    ranges.sort_unstable_by_key(|lines| lines.start);
    let mut united = Vec::<Range<u32>>::new();
    for lines in ranges {
        match united.last_mut() {
            Some(last) if last.end >= lines.start => last.end = last.end.max(lines.end),
            _ => united.push(lines),
        }
    }
    united
}

/// The least height of a row in which text can be read, in points.
pub(crate) const LEAST_HEIGHT: f64 = 4.0;
/// The least width of such a column, in digits.
pub(crate) const LEAST_WIDTH: f64 = 1.0;
/// The width of a digit in the usual fonts, in points.
const DIGIT_WIDTH: f64 = 5.25;

// The records BOF, EOF, BoundSheet8, Format, XF, Row, ColInfo and MulRk of MS-XLS, those of single
// cells (Formula, Number, RK, LabelSst, Label, BoolErr), and three flags.
const BEGIN: u16 = 0x0809;
const END: u16 = 0x000a;
const SHEET: u16 = 0x0085;
const FORMAT: u16 = 0x041e;
const STYLE: u16 = 0x00e0;
const ROW: u16 = 0x0208;
const COLUMNS: u16 = 0x007d;
const NUMBERS: u16 = 0x00bd;
const CELLS: [u16; 6] = [0x0006, 0x0203, 0x027e, 0x00fd, 0x0204, 0x0205];
const ROW_IS_HIDDEN: u32 = 0x20;
const HEIGHT_IS_SET: u32 = 0x40;
const COLUMN_IS_HIDDEN: u32 = 0x01;
