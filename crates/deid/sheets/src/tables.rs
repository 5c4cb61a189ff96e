//! Detects a second table in a sheet. If both were read as one, its cells would stand under the
//! wrong columns.

use std::cmp::Reverse;
use std::hash::{DefaultHasher, Hash, Hasher};

use crate::error::{Fault, Place, SheetError};

/// A row to be checked: the cells that are not blank, with their columns.
pub(crate) struct Row<'a> {
    pub(crate) number: u32,
    pub(crate) cells: &'a [(u32, &'a [u8])],
}

/// Checks the rows of a sheet one after the other.
#[derive(Default)]
pub(crate) struct Tables {
    /// The number of rows with at least two cells since the last blank row, and the highest number
    /// of cells among them.
    rows: u32,
    widest: usize,
    /// The highest number of cells in a row of a table above.
    above: usize,
    last: Option<u32>,
    /// The first rows of tables. If one of them recurs, it is a header on a new page.
    headers: Vec<Vec<u8>>,
    /// A row that may be the header of a second table.
    suspect: Option<(u32, Vec<u32>)>,
    columns: Vec<ColumnCells>,
}

/// Where one column has cells.
#[derive(Clone, Copy, Default)]
struct ColumnCells {
    count: u32,
    /// The row of the header, and the last row with a cell.
    first: u32,
    last: u32,
    /// A hash of the first cell that is not alone in its row, as a title is.
    header: Option<u64>,
}

/// The number of first rows that are remembered.
const HEADERS: usize = 64;

impl Tables {
    /// Counts the cells of the next row that is not blank.
    pub(crate) fn count(&mut self, row: &Row<'_>) {
        for (column, text) in row.cells {
            let column = *column as usize;
            if column >= self.columns.len() {
                self.columns.resize(column + 1, ColumnCells::default());
            }
            let cells = &mut self.columns[column];
            if cells.header.is_none() {
                let mut hasher = DefaultHasher::new();
                text.hash(&mut hasher);
                cells.first = row.number;
                cells.header = (row.cells.len() > 1).then(|| hasher.finish());
            }
            cells.count = cells.count.saturating_add(1);
            cells.last = row.number;
        }
    }

    /// Whether no row has a cell in this column.
    pub(crate) fn is_blank(&self, column: u32) -> bool {
        self.columns.get(column as usize).is_none_or(|cells| cells.count == 0)
    }

    /// Checks that the next row does not belong to a table below the first.
    pub(crate) fn check_below(&mut self, row: &Row<'_>) -> Result<(), SheetError> {
        if let Some((above, named)) = self.suspect.take() {
            let number = |(column, cell): &(u32, &[u8])| named.contains(column) && is_number(cell);
            if row.number == above + 1 && row.cells.iter().any(number) {
                return Err(at(above, named[0], Fault::Below));
            }
        }
        let gap = self.last.is_none_or(|last| last + 1 < row.number);
        self.last = Some(row.number);
        if gap {
            // A few cells above a table are not a table.
            if self.rows >= 2 {
                self.above = self.above.max(self.widest);
            }
            (self.rows, self.widest) = (0, 0);
        }
        if row.cells.len() < 2 {
            return Ok(());
        }
        if self.rows == 0 && gap {
            let line =
                row.cells.iter().flat_map(|(_, cell)| [*cell, b"\0"]).collect::<Vec<_>>().concat();
            let names = row.cells.iter().all(|(_, cell)| is_word(cell));
            if self.above * 2 > row.cells.len() && names && !self.headers.contains(&line) {
                self.suspect =
                    Some((row.number, row.cells.iter().map(|(column, _)| *column).collect()));
            }
            if self.headers.len() < HEADERS {
                self.headers.push(line);
            }
        }
        self.rows = self.rows.saturating_add(1);
        self.widest = self.widest.max(row.cells.len());
        Ok(())
    }

    /// Checks the columns after the last row. Groups of columns with blank ones between them are
    /// separate tables, unless their rows show that they are one.
    pub(crate) fn check_beside(&self) -> Result<(), SheetError> {
        let mut table = Vec::new();
        let mut start = 0;
        for group in self.columns.split(|cells| cells.count == 0) {
            // A title or a remark is not a table.
            if group.iter().filter(|cells| cells.count >= 2).count() >= 2 {
                if !table.is_empty() && !continues(&table, group) {
                    let row = group.iter().map(|cells| cells.first).min().unwrap_or(0);
                    return Err(at(row, start as u32, Fault::Beside));
                }
                table.extend_from_slice(group);
            }
            start += group.len() + 1;
        }
        Ok(())
    }
}

/// The median first row of some columns, since a title makes a few of them begin earlier.
fn header_row(group: &[ColumnCells]) -> u32 {
    let mut firsts = Vec::from_iter(group.iter().map(|cells| cells.first));
    firsts.sort_unstable();
    firsts[firsts.len() / 2]
}

/// The last row of the fullest column, since a signature makes a few others end later.
fn last_row(group: &[ColumnCells]) -> u32 {
    let fullest = group.iter().max_by_key(|cells| (cells.count, Reverse(cells.last)));
    fullest.map_or(0, |cells| cells.last)
}

/// Whether the columns on the `right` hold more of the records on the `left`: their headers are in
/// the same row, are new, and their cells go as far down.
fn continues(left: &[ColumnCells], right: &[ColumnCells]) -> bool {
    let top = header_row(left);
    let bottom = last_row(left);
    let records = bottom.saturating_sub(top);
    let is_repeated = left.iter().any(|cells| cells.header == right[0].header);
    if records < FEWEST_RECORDS || header_row(right) != top || is_repeated {
        return false;
    }

    // A table of its own fills its rows. Values that few records have may end a little earlier.
    let end = right.iter().map(|cells| cells.last).max().unwrap_or(0);
    let is_sparse = right.iter().all(|cells| cells.count * 4 < (end - top) * 3);
    let slack = if is_sparse { records / 4 } else { records / 20 };
    end + slack >= bottom && last_row(right) <= bottom + records / 20
}

/// Two tables with fewer records may have the same height by chance.
const FEWEST_RECORDS: u32 = 5;

fn at(row: u32, column: u32, fault: Fault) -> SheetError {
    SheetError { place: Place { sheet: None, cell: Some((row, column)) }, fault }
}

/// Whether a cell is a number, a date or a time.
fn is_number(cell: &[u8]) -> bool {
    cell.iter().any(u8::is_ascii_digit)
        && cell.iter().all(|byte| byte.is_ascii_digit() || b" +-.,:/%E".contains(byte))
}

/// Whether a cell may name a column. Such names rarely contain numbers.
fn is_word(cell: &[u8]) -> bool {
    !cell.windows(2).any(|pair| pair.iter().all(u8::is_ascii_digit)) && !is_number(cell)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks rows that are written with `|` between cells.
    fn look(rows: &str) -> Result<(), String> {
        let mut tables = Tables::default();
        for (number, row) in rows.lines().enumerate() {
            let cells: Vec<(u32, &[u8])> = row
                .split('|')
                .enumerate()
                .filter(|(_, cell)| !cell.is_empty())
                .map(|(column, cell)| (column as u32, cell.as_bytes()))
                .collect();
            if !cells.is_empty() {
                let row = Row { number: number as u32, cells: &cells };
                tables.count(&row);
                tables.check_below(&row).map_err(|error| error.to_string())?;
            }
        }
        tables.check_beside().map_err(|error| error.to_string())
    }

    #[test]
    fn a_second_table_is_found_with_its_place() {
        let below =
            look("id|sex|age\nP1|F|3\nP2|M|4\n\nward|beds\nICU|12\nSurgery|30").unwrap_err();
        assert!(below.starts_with("cell A5: a second table begins here, below"), "{below}");
        let beside = look("id|age||ward|beds\nP1|3||ICU|12\nP2|4||ER|30").unwrap_err();
        assert!(beside.starts_with("cell D1: a second table begins here, beside"), "{beside}");
    }

    /// Forty records, with blank columns between them and the cells that `right` gives for a row.
    fn beside(header: &str, right: impl Fn(usize) -> &'static str) -> Result<(), String> {
        let rows = (0..40).map(|row| format!("P{row}|F|||{}", right(row)));
        look(&format!("Report\nid|sex|||{header}\n{}", Vec::from_iter(rows).join("\n")))
    }

    #[test]
    fn blank_columns_within_the_records_part_no_table() {
        assert_eq!(beside("weeks|weight", |_| "38|3100"), Ok(()));
        assert_eq!(beside("died|cause", |row| if row % 6 == 0 { "yes|R99" } else { "" }), Ok(()));
    }

    #[test]
    fn a_shorter_or_repeated_table_is_a_second_one() {
        assert!(beside("ward|beds", |row| if row < 30 { "ICU|12" } else { "" }).is_err());
        assert!(beside("id|sex", |_| "Q7|M").is_err());
    }

    #[test]
    fn what_belongs_to_a_table_is_no_second_one() {
        for rows in [
            "Discharges\n\nid|sex|age\nP1|F|3\nP2|M|4",
            "ward|ICU\nmonth|May\n\nid|sex|age|cost\nP1|F|3|5\nP2|M|4|6",
            "id|sex|age\nP1|F|3\n\nP12|M|4\nP13|F|5",
            "id|sex|age\nP1|F|3\nP2|F|7\n\nid|sex|age\nP3|M|4",
            "id|sex|age\nP1|F|3\nP2|M|4\n\nchecked by:|A. B.",
            "|id|sex|age||remark\n|P1|F|3\n|P2|M|4",
        ] {
            assert_eq!(look(rows), Ok(()), "{rows}");
        }
    }
}
