//! Writes delimited text as a workbook with one sheet. Reading it gives the same text.

use std::fs::File;
use std::io::{self, BufRead, Seek, SeekFrom, Write};
use std::path::Path;

use csv_core::{ReadRecordResult, Reader};
use medveil_errors::phrase;
use rust_xlsxwriter::{DocProperties, ExcelDateTime, Workbook, Worksheet, XlsxError};
use zip::ZipArchive;

use crate::error::{Fault, Place, SheetError, letters};
use crate::typed::Formats;

/// The name of the range that the table fills. It distinguishes blank records at the end of the
/// table from the blank rows below it.
pub(crate) const TABLE: &str = "released_table";

/// The maximum number of rows of a sheet.
const ROWS: u32 = 1 << 20;
/// The maximum number of columns of a sheet.
pub(crate) const COLUMNS: u32 = 1 << 14;
/// The maximum number of characters in a cell.
const LETTERS: usize = 32_767;

/// Writes `text` (UTF-8 with commas) as a workbook into `out`. Every cell is text and none is a
/// formula, whatever it begins with. The same text gives the same bytes. Temporary files are
/// written in `scratch` and have no name.
///
/// # Errors
/// More rows, columns or characters than a sheet can hold, with the cell.
pub fn write(text: impl BufRead, scratch: &Path, out: &mut File) -> Result<(), SheetError> {
    write_typed(text, &[], scratch, out)
}

/// Like [`write()`], but the columns whose headers are in `typed` get cells with numbers, dates and
/// truth values. A value that would not read back unchanged, such as `007`, stays text.
///
/// # Errors
/// Those of [`write()`].
pub fn write_typed(
    text: impl BufRead,
    typed: &[String],
    scratch: &Path,
    out: &mut File,
) -> Result<(), SheetError> {
    let mut book = Workbook::new();
    // Without this, the time of the run would be written.
    let created = ExcelDateTime::from_ymd(2000, 1, 1).map_err(|error| of_writer(error, None))?;
    book.set_properties(&DocProperties::new().set_creation_datetime(&created));
    book.set_tempdir(scratch).map_err(|error| of_writer(error, None))?;
    let sheet =
        book.add_worksheet_with_constant_memory().map_err(|error| of_writer(error, None))?;
    let (rows, columns) = fill(sheet, text, typed)?;
    let range = format!("={}!$A$1:${}${rows}", sheet.name(), letters(columns.max(1) - 1));
    book.define_name(TABLE, &range).map_err(|error| of_writer(error, None))?;
    // Large parts need longer numbers for their offsets. Their use depends only on the text.
    book.use_zip_large_file(true);
    // `out` need not be open for reading.
    let mut archive = tempfile::tempfile_in(scratch)?;
    book.save_to_writer(&mut archive).map_err(|error| of_writer(error, None))?;
    mark_as_made_on_unix(&archive)?;
    archive.rewind()?;
    io::copy(&mut archive, out)?;
    out.rewind()?;
    Ok(())
}

/// Each member of an archive names the system that wrote it (APPNOTE 4.4.2), which would give a
/// workbook other bytes on Windows.
fn mark_as_made_on_unix(mut archive: &File) -> io::Result<()> {
    const SYSTEM_OFFSET: u64 = 5;
    const UNIX: u8 = 3;
    let mut members = ZipArchive::new(archive)?;
    for index in 0..members.len() {
        let header = members.by_index_raw(index)?.central_header_start();
        archive.seek(SeekFrom::Start(header + SYSTEM_OFFSET))?;
        archive.write_all(&[UNIX])?;
    }
    Ok(())
}

/// Writes the cells, and returns the number of rows and columns.
fn fill(
    sheet: &mut Worksheet,
    mut text: impl BufRead,
    typed: &[String],
) -> Result<(u32, u32), SheetError> {
    let (formats, mut is_typed) = (Formats::new(), Vec::new());
    let mut reader = Reader::new();
    let (mut record, mut ends) = (vec![0; 1 << 12], vec![0; 1 << 6]);
    let (mut filled, mut fields) = (0, 0);
    let (mut row, mut columns) = (0, 0);
    loop {
        let input = text.fill_buf()?;
        let (result, read, written, ended) =
            reader.read_record(input, &mut record[filled..], &mut ends[fields..]);
        text.consume(read);
        filled += written;
        fields += ended;
        match result {
            ReadRecordResult::InputEmpty => {}
            ReadRecordResult::OutputFull => record.resize(record.len() * 2, 0),
            ReadRecordResult::OutputEndsFull => ends.resize(ends.len() * 2, 0),
            ReadRecordResult::End => return Ok((row, columns)),
            ReadRecordResult::Record => {
                write_row(sheet, row, &record, &ends[..fields], &is_typed, &formats)?;
                if row == 0 {
                    let starts = std::iter::once(&0).chain(&ends);
                    is_typed.extend(starts.zip(&ends[..fields]).map(|(start, end)| {
                        let header = String::from_utf8_lossy(&record[*start..*end]);
                        typed.iter().any(|name| name == header.trim())
                    }));
                }
                columns = columns.max(fields as u32);
                (row, filled, fields) = (row + 1, 0, 0);
            }
        }
    }
}

fn write_row(
    sheet: &mut Worksheet,
    row: u32,
    record: &[u8],
    ends: &[usize],
    is_typed: &[bool],
    formats: &Formats,
) -> Result<(), SheetError> {
    let at = |column: u32, fault| SheetError {
        place: Place { sheet: None, cell: Some((row, column)) },
        fault,
    };
    if row >= ROWS {
        return Err(at(0, Fault::Full(phrase!("rows", "行数"))));
    }
    let mut start = 0;
    for (column, end) in (0..).zip(ends) {
        let cell = &record[start..*end];
        start = *end;
        if cell.is_empty() {
            continue;
        }
        if column >= COLUMNS {
            return Err(at(column, Fault::Full(phrase!("columns", "列数"))));
        }
        let cell = std::str::from_utf8(cell).map_err(|_| {
            at(column, Fault::Damaged(phrase!("invalid UTF-8", "文本不是有效的 UTF-8")))
        })?;
        if cell.len() > LETTERS && cell.encode_utf16().count() > LETTERS {
            return Err(at(column, Fault::Full(phrase!("characters in a cell", "单元格字符数"))));
        }
        let written = if is_typed.get(column as usize) == Some(&true) {
            formats.write(sheet, (row, column as u16), cell)
        } else {
            sheet.write_string(row, column as u16, cell).map(drop)
        };
        written.map_err(|error| of_writer(error, Some((row, column))))?;
    }
    Ok(())
}

/// Converts an error of the library, whose message may contain a value.
fn of_writer(error: XlsxError, cell: Option<(u32, u32)>) -> SheetError {
    let fault = match error {
        XlsxError::IoError(error) => Fault::File(error),
        _ => Fault::Full(phrase!("bytes", "字节数")),
    };
    SheetError { place: Place { sheet: None, cell }, fault }
}
