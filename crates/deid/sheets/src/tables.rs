//! Detects a second table in a sheet. If both were read as one, its cells would stand under the
//! wrong columns.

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
    /// For each column, the first row with a cell and the number of cells.
    columns: Vec<(u32, u32)>,
}

/// The number of first rows that are remembered.
const HEADERS: usize = 64;

impl Tables {
    /// Checks the next row that is not blank.
    pub(crate) fn see(&mut self, row: &Row<'_>) -> Result<(), SheetError> {
        for (column, _) in row.cells {
            let column = *column as usize;
            if column >= self.columns.len() {
                self.columns.resize(column + 1, (0, 0));
            }
            let (first, cells) = &mut self.columns[column];
            if *cells == 0 {
                *first = row.number;
            }
            *cells = cells.saturating_add(1);
        }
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

    /// Checks the columns after the last row. Two groups of columns with a blank one between them
    /// are two tables.
    pub(crate) fn finish(&self) -> Result<(), SheetError> {
        let mut groups = self.columns.split(|(_, cells)| *cells == 0).filter(|group| {
            // A title or a remark is not a table.
            group.iter().filter(|(_, cells)| *cells >= 2).count() >= 2
        });
        let (Some(_), Some(second)) = (groups.next(), groups.next()) else { return Ok(()) };
        let column =
            (second.as_ptr() as usize - self.columns.as_ptr() as usize) / size_of::<(u32, u32)>();
        let row = second.iter().filter(|(_, cells)| *cells > 0).map(|(first, _)| *first).min();
        Err(at(row.unwrap_or(0), column as u32, Fault::Beside))
    }
}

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
                tables.see(&row).map_err(|error| error.to_string())?;
            }
        }
        tables.finish().map_err(|error| error.to_string())
    }

    #[test]
    fn a_second_table_is_found_with_its_place() {
        let below =
            look("id|sex|age\nP1|F|3\nP2|M|4\n\nward|beds\nICU|12\nSurgery|30").unwrap_err();
        assert!(below.starts_with("cell A5: a second table begins here, below"), "{below}");
        let beside = look("id|age||ward|beds\nP1|3||ICU|12\nP2|4||ER|30").unwrap_err();
        assert!(beside.starts_with("cell D1: a second table begins here, beside"), "{beside}");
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
