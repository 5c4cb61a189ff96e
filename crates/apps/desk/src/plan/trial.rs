//! Rows as they are, and as a plan leaves them.
//!
//! Each row gets a number in a column of its own, by which it is found again after a run that drops
//! some.

use std::collections::BTreeMap;

use medveil_errors::phrase;
use serde_json::Value;

use crate::{parts, tools::Failed};

/// The column with the numbers of rows.
pub const NUMBER: &str = "medveil row";

/// Rows of a table.
pub struct Rows {
    pub columns: Vec<String>,
    pub rows: Vec<Vec<String>>,
    /// Whether the table has more rows.
    pub is_part: bool,
}

/// The result of trying a plan on some rows.
pub struct Trial {
    /// The output of `deid`.
    pub figures: Value,
    /// The rows by their numbers, each by the names of its columns. Dropped ones are missing.
    pub rows: BTreeMap<usize, BTreeMap<String, String>>,
    /// The number of input rows.
    pub tried: usize,
    /// Why these rows would not be released. Then the rules alone were tried, so that people see
    /// what they do.
    pub refused: Option<Failed>,
}

impl Trial {
    /// The outcome of a run on numbered rows, which has written the table `left`.
    pub fn read(
        figures: Value,
        left: &[u8],
        tried: usize,
        refused: Option<Failed>,
    ) -> Result<Self, Failed> {
        let left = parse(left, &parts::text(&figures["files"][0]["format"]));
        let (names, left) = left
            .split_first()
            .ok_or_else(|| Failed::coded(phrase!("no rows are left", "没有剩余的数据行")))?;
        let cells = |row: &Vec<String>| names.iter().cloned().zip(row.iter().cloned()).collect();
        let left: Vec<BTreeMap<String, String>> = left.iter().map(cells).collect();
        // A public plan recodes the numbers too. The rows keep their order in any case.
        let numbers: Option<Vec<usize>> = if left.len() == tried {
            Some((1..=tried).collect())
        } else {
            left.iter().map(|cells| cells.get(NUMBER)?.parse().ok()).collect()
        };
        let numbers = numbers.filter(|all| all.is_sorted_by(|one, next| one < next));
        Ok(Self {
            rows: numbers.into_iter().flatten().zip(left).collect(),
            figures,
            tried,
            refused,
        })
    }
}

/// Reads a table that the program has written.
pub fn parse(bytes: &[u8], format: &str) -> Vec<Vec<String>> {
    let says = |word: &str| format.contains(word);
    let delimiter = match () {
        () if says("semicolon") => b';',
        () if says("tab") => b'\t',
        () if says("bar") => b'|',
        () => b',',
    };
    let encoding = if says("gb18030") { encoding_rs::GB18030 } else { encoding_rs::UTF_8 };
    let text = encoding.decode(bytes).0;
    let mut reader = csv_core::ReaderBuilder::new().delimiter(delimiter).build();
    let (mut rest, mut part) = (text.as_bytes(), [0; 4096]);
    let (mut rows, mut row, mut field) = (Vec::new(), Vec::new(), Vec::new());
    loop {
        let (result, read, written) = reader.read_field(rest, &mut part);
        rest = &rest[read..];
        field.extend_from_slice(&part[..written]);
        match result {
            csv_core::ReadFieldResult::InputEmpty | csv_core::ReadFieldResult::OutputFull => {}
            csv_core::ReadFieldResult::Field { record_end } => {
                row.push(String::from_utf8_lossy(&std::mem::take(&mut field)).into_owned());
                if record_end {
                    rows.push(std::mem::take(&mut row));
                }
            }
            csv_core::ReadFieldResult::End => return rows,
        }
    }
}

/// The rows as a table, each with its number from 1.
pub fn numbered(rows: &Rows) -> String {
    let line = |first: &str, row: &[String]| {
        csv_line(std::iter::once(first).chain(row.iter().map(String::as_str)))
    };
    let head = line(NUMBER, &rows.columns);
    let rows = rows.rows.iter().enumerate().map(|(at, row)| line(&(at + 1).to_string(), row));
    std::iter::once(head).chain(rows).collect()
}

/// A record in RFC 4180 syntax.
pub(crate) fn csv_line<'a>(cells: impl Iterator<Item = &'a str>) -> String {
    // Other separators are quoted too, so that they do not mislead dialect detection.
    let field = |cell: &str| {
        if cell.contains([',', ';', '|', '\t', '"', '\r', '\n']) {
            format!("\"{}\"", cell.replace('"', "\"\""))
        } else {
            cell.to_owned()
        }
    };
    cells.map(field).collect::<Vec<_>>().join(",") + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbered_rows_can_be_read_again() {
        let cells = |cells: &[&str]| cells.iter().map(|cell| (*cell).to_owned()).collect();
        let rows = Rows {
            columns: cells(&["a", "b"]),
            rows: vec![cells(&["say \"x\"", "1,5\n"])],
            is_part: false,
        };
        let read = parse(numbered(&rows).as_bytes(), "csv (utf-8, comma, header)");
        assert_eq!(read[1], ["1", "say \"x\"", "1,5\n"]);
    }
}
