//! The first rows of a file, read before its columns are known.

use std::borrow::Cow;
use std::ops::Range;

use encoding_rs::GB18030;
use memchr::memchr2;

use super::dialect::Dialect;
use super::encoding::Encoding;
use crate::csv::blocks::{QUOTE, closing_quote};

/// A row. It has no `Debug`, because it is patient data.
pub struct Row {
    /// The texts of its cells, without quotes and surrounding spaces.
    pub cells: Vec<String>,
    /// Its place in the text, with the line end.
    pub place: Range<usize>,
}

impl Row {
    pub fn is_blank(&self) -> bool {
        self.filled() == 0
    }

    /// The number of cells that are not empty.
    pub fn filled(&self) -> usize {
        self.cells.iter().filter(|cell| !cell.is_empty()).count()
    }

    /// The number of columns up to the last cell that is not empty.
    pub fn width(&self) -> usize {
        self.cells.iter().rposition(|cell| !cell.is_empty()).map_or(0, |last| last + 1)
    }

    /// The text of a cell. It is empty if the row has no such cell.
    pub fn cell(&self, column: usize) -> &str {
        self.cells.get(column).map_or("", String::as_str)
    }
}

/// At most `most` rows from `text`. A last row without a line end counts only if `text` is the
/// `whole` file.
pub fn first_rows(text: &[u8], dialect: &Dialect, whole: bool, most: usize) -> Vec<Row> {
    let mut rows = Vec::new();
    let (mut at, mut fields) = (0, Vec::new());
    while at < text.len() && rows.len() < most {
        let end = split(&text[at..], dialect.delimiter, &mut fields);
        let place = at..at + end;
        if !whole && !text[place.clone()].ends_with(b"\n") {
            break;
        }
        let row = &text[place.clone()];
        let cells =
            fields.iter().map(|field| cell(&row[field.clone()], dialect.encoding)).collect();
        rows.push(Row { cells, place });
        at += end;
    }
    rows
}

/// Finds the fields of the first record in `bytes`, and returns the start of the next one. A quote
/// that is never closed is an ordinary character.
pub fn split(bytes: &[u8], delimiter: u8, fields: &mut Vec<Range<usize>>) -> usize {
    fields.clear();
    let mut start = 0;
    loop {
        let quoted = bytes.get(start) == Some(&QUOTE);
        let from = if quoted {
            closing_quote(bytes, start + 1).map_or(start, |close| close + 1)
        } else {
            start
        };
        let Some(end) = memchr2(delimiter, b'\n', &bytes[from..]).map(|at| from + at) else {
            fields.push(start..bytes.len());
            return bytes.len();
        };
        if bytes[end] == b'\n' {
            let before = if end > start && bytes[end - 1] == b'\r' { end - 1 } else { end };
            fields.push(start..before);
            return end + 1;
        }
        fields.push(start..end);
        start = end + 1;
    }
}

/// A hierarchy without its blank lines. Several rows of delimiters alone are blank too, as a
/// spreadsheet writes them. A single one is the row of the missing value.
pub(crate) fn without_blank_lines(text: &[u8], delimiter: u8) -> Cow<'_, [u8]> {
    let (mut fields, mut lines, mut at) = (Vec::new(), Vec::new(), 0);
    while at < text.len() {
        let next = at + split(&text[at..], delimiter, &mut fields);
        if fields.len() > 1 || !text[at..next].trim_ascii().is_empty() {
            lines.push(at..next);
        }
        at = next;
    }
    let is_empty = |line: &Range<usize>| {
        text[line.clone()].iter().all(|byte| *byte == delimiter || byte.is_ascii_whitespace())
    };
    if lines.iter().filter(|line| is_empty(line)).count() > 1 {
        lines.retain(|line| !is_empty(line));
    }
    match lines.iter().map(ExactSizeIterator::len).sum::<usize>() == text.len() {
        true => Cow::Borrowed(text),
        false => {
            lines.into_iter().flat_map(|line| &text[line]).copied().collect::<Vec<u8>>().into()
        }
    }
}

/// The text of a field, without quotes and surrounding spaces.
pub fn cell(field: &[u8], encoding: Encoding) -> String {
    let text = match encoding {
        Encoding::Gb18030 => GB18030.decode_without_bom_handling(field).0,
        _ => String::from_utf8_lossy(field),
    };
    // Files that were joined have the byte-order mark of each before its first row.
    let text = text.trim_start_matches('\u{feff}');
    let inner = text.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
    match inner {
        Some(inner) => inner.replace("\"\"", "\"").trim().to_owned(),
        None => text.trim().to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_cut_where_a_line_ends_outside_quotes() {
        let dialect = Dialect::from_description("csv (utf-8, comma, header)").unwrap();
        let text = b"a, b \r\n\"x\ny\",\"1,\"\"2\"\"\"\n,\nlast";
        let rows = first_rows(text, &dialect, true, 9);
        let cells: Vec<&[String]> = rows.iter().map(|row| row.cells.as_slice()).collect();
        assert_eq!(cells, [&["a", "b"][..], &["x\ny", "1,\"2\""], &["", ""], &["last"]]);
        assert_eq!(rows.iter().map(|row| row.place.len()).sum::<usize>(), text.len());
        assert_eq!(first_rows(text, &dialect, false, 9).len(), 3, "the last may go on");
    }
}
