//! Writes the text of a sheet, cell by cell.
//!
//! Each row becomes a line, also if it is blank, and all lines have as many fields as the widest.
//! This number is known only at the end. So the first rows are held back, which is enough for most
//! sheets. The text of the few others is written a second time.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead, BufReader, Write};
use std::ops::Range;

use medveil_errors::phrase;
use medveil_scratch::Spool;
use memchr::{memchr_iter, memchr3};

use crate::error::{Fault, Place, SheetError, letters};
use crate::hidden::{HiddenLines, united};
use crate::tables::{Row, Tables};
use crate::value::{Shown, Value};
use crate::workbook::{Area, SpooledTable};
use crate::write::COLUMNS;

/// A sheet while it becomes text.
pub(crate) struct Grid {
    out: Spool,
    /// Rows that are held back.
    first: Vec<u8>,
    /// Whether some rows have been written.
    settled: bool,
    /// The columns of the rows, each from a line on.
    spans: Vec<(u64, Range<u32>)>,
    lines: u64,
    /// The current row: its text, and the end of each cell.
    row: u32,
    text: Vec<u8>,
    cells: Vec<(u32, usize)>,
    /// Cells merged over several rows, in reverse order of their first rows.
    merged: Vec<Merged>,
    /// Merged cells that reach into the current row, by column, with their last row and their text.
    open: BTreeMap<u32, (u32, Vec<u8>)>,
    tables: Tables,
    /// The highest number of cells in a row.
    widest: usize,
    /// The rows and columns of a table that this crate wrote. Each of its rows is a record, also if
    /// it is blank.
    whole: Option<(u32, u32)>,
    /// For each column, its numbers, dates and truth values, less its texts that look like such.
    typed: Vec<i64>,
    /// The number of written bytes, and their limit.
    bytes: u64,
    limit: u64,
    pub(crate) hidden: HiddenLines,
    /// The columns of the cells whose format shows nothing: in the current row, and in the earlier
    /// rows that also have visible cells.
    invisible_in_row: Vec<u32>,
    invisible_columns: BTreeSet<u32>,
    /// The cells of the table, if a person has stated them, and the number of values elsewhere.
    area: Option<Area>,
    outside: u64,
}

/// A group of merged cells, reduced to its first column.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Merged {
    pub(crate) top: u32,
    pub(crate) column: u32,
    pub(crate) bottom: u32,
}

/// The number of bytes that are held back before writing.
const FIRST: usize = 1 << 20;

/// The highest ratio of the text to the size of its workbook. Patients' data has a ratio of
/// about 20.
const RATIO: u64 = 250;

/// The limit for the text of a workbook of this size.
pub(crate) fn limit(size: u64) -> u64 {
    (64 << 20) + size.saturating_mul(RATIO)
}

impl Grid {
    /// Starts the text of a sheet, which may take `limit` bytes.
    pub(crate) fn new(mut merged: Vec<Merged>, limit: u64) -> io::Result<Grid> {
        merged.sort_unstable_by(|a, b| b.cmp(a));
        Ok(Grid {
            out: Spool::temporary(),
            first: Vec::new(),
            settled: false,
            spans: Vec::new(),
            lines: 0,
            row: 0,
            text: Vec::new(),
            cells: Vec::new(),
            merged,
            open: BTreeMap::new(),
            tables: Tables::default(),
            widest: 0,
            whole: None,
            typed: vec![0; COLUMNS as usize],
            bytes: 0,
            limit,
            hidden: HiddenLines::default(),
            invisible_in_row: Vec::new(),
            invisible_columns: BTreeSet::new(),
            area: None,
            outside: 0,
        })
    }

    /// Leaves out the cells beyond an area. Those within it are one table, whatever they look like.
    pub(crate) fn within(self, area: Option<&Area>) -> Grid {
        Grid { area: area.cloned(), ..self }
    }

    /// Sets the size of a table that begins in the first cell of the sheet.
    pub(crate) fn is_whole(&mut self, rows: u32, columns: u32) {
        self.whole = Some((rows, columns));
        self.spans.push((0, 0..columns));
    }

    /// Adds the next cell. Cells arrive row by row, and within a row from left to right.
    #[inline]
    pub(crate) fn cell(
        &mut self,
        (row, column): (u32, u32),
        value: &Value<'_>,
        shown: Shown,
    ) -> Result<(), SheetError> {
        if matches!(value, Value::Blank) {
            return Ok(());
        }
        if self.area.as_ref().is_some_and(|area| !area.contains(row, column)) {
            self.outside += 1;
            return Ok(());
        }
        let at =
            |fault| SheetError { place: Place { sheet: None, cell: Some((row, column)) }, fault };
        let behind = self.cells.last().is_some_and(|(last, _)| row == self.row && *last >= column);
        if row < self.row || behind {
            return Err(at(Fault::Damaged(phrase!("cells out of order", "单元格顺序错误"))));
        }
        if row > self.row {
            self.end_row()?;
            self.row = row;
        }
        if let Some(balance) = self.typed.get_mut(column as usize) {
            *balance += match value {
                Value::Text([b'0'..=b'9', .., b'0'..=b'9'] | [b'0'..=b'9']) => -1,
                Value::Text(_) | Value::Fault(_) => 0,
                // Codes with leading zeros must stay text, and so must their neighbours.
                _ => i64::from(shown.is_plain()),
            };
        }
        let start = self.text.len();
        value.write(shown, &mut self.text).map_err(at)?;
        if self.text[start..].trim_ascii().is_empty() {
            self.text.truncate(start);
        } else {
            self.cells.push((column, self.text.len()));
            if shown.hides(value) {
                self.invisible_in_row.push(column);
            }
        }
        Ok(())
    }

    /// Finishes the text; `None` if the sheet is empty.
    pub(crate) fn finish(mut self) -> Result<Option<SpooledTable>, SheetError> {
        self.end_row()?;
        if let Some((rows, _)) = self.whole {
            self.fill_up(rows)?;
        } else if self.area.is_none() {
            self.tables.check_beside()?;
        }
        self.settle()?;
        let Some((_, columns)) = self.spans.last().cloned() else { return Ok(None) };
        let mut text = self.out.finish()?;
        if self.spans.len() > 1 {
            let mut out = Spool::temporary();
            widen(&mut BufReader::new(text.open()), &self.spans, &mut out)?;
            text = out.finish()?;
        }
        let balances = self.typed.iter().skip(columns.start as usize).enumerate();
        let typed = balances.filter(|(_, balance)| **balance > 0).map(|(at, _)| at).collect();

        // Rows and columns beyond the text have no cells, so it does not matter if they are hidden.
        let HiddenLines { rows: mut hidden_rows, columns: mut hidden, .. } = self.hidden;
        hidden.extend(self.invisible_columns.iter().map(|column| *column..column + 1));
        hidden_rows.retain(|rows| u64::from(rows.start) < self.lines);
        let (blank, filled): (Vec<_>, Vec<_>) = columns
            .enumerate()
            .partition(|(_, column)| self.whole.is_none() && self.tables.is_blank(*column));
        let hidden_columns = filled
            .into_iter()
            .filter(|(_, column)| hidden.iter().any(|range| range.contains(column)))
            .map(|(at, column)| (at, letters(column)));
        Ok(Some(SpooledTable {
            text,
            widest: self.widest,
            typed,
            hidden_rows: united(hidden_rows),
            hidden_columns: hidden_columns.collect(),
            blank_columns: blank.into_iter().map(|(at, _)| at).collect(),
            outside: self.outside,
        }))
    }

    fn end_row(&mut self) -> Result<(), SheetError> {
        if self.cells.is_empty() {
            return Ok(());
        }
        self.hide_invisible();
        let (text, ends) = (std::mem::take(&mut self.text), std::mem::take(&mut self.cells));
        let mut start = 0;
        let mut cells: Vec<(u32, &[u8])> = Vec::with_capacity(ends.len());
        for (column, end) in &ends {
            cells.push((*column, &text[start..*end]));
            start = *end;
        }
        if self.whole.is_none() {
            let row = Row { number: self.row, cells: &cells };
            self.tables.count(&row);
            if self.area.is_none() {
                self.tables.check_below(&row)?;
            }
        }
        self.widest = self.widest.max(cells.len());
        let reaching = self.reach(&cells);
        if !reaching.is_empty() {
            cells.extend(reaching.iter().map(|(column, text)| (*column, text.as_slice())));
            cells.sort_unstable_by_key(|(column, _)| *column);
        }
        self.write(&cells)?;
        drop(cells);
        (self.text, self.cells) = (text, ends);
        self.text.clear();
        self.cells.clear();
        Ok(())
    }

    /// Hides the current row if none of its cells is visible, and otherwise the columns of those
    /// that are not. An emptied cell alone would pass for a missing value.
    fn hide_invisible(&mut self) {
        if self.invisible_in_row.len() == self.cells.len() {
            self.hidden.hide_row(self.row);
        } else {
            self.invisible_columns.extend(self.invisible_in_row.iter().copied());
        }
        self.invisible_in_row.clear();
    }

    /// The values that this row gets from merged cells above it.
    fn reach(&mut self, cells: &[(u32, &[u8])]) -> Vec<(u32, Vec<u8>)> {
        if self.merged.is_empty() && self.open.is_empty() {
            return Vec::new();
        }
        let row = self.row;
        self.open.retain(|_, (bottom, _)| *bottom >= row);
        let own = |column: u32| cells.binary_search_by_key(&column, |(column, _)| *column).ok();
        let reaching = self.open.iter().filter(|(column, _)| own(**column).is_none());
        let reaching = reaching.map(|(column, (_, text))| (*column, text.clone())).collect();
        while let Some(merged) = self.merged.pop_if(|merged| merged.top <= row) {
            if let Some(at) = own(merged.column).filter(|_| merged.top == row) {
                self.open.insert(merged.column, (merged.bottom, cells[at].1.to_vec()));
            }
        }
        reaching
    }

    /// Writes blank rows up to this one.
    fn fill_up(&mut self, row: u32) -> Result<(), SheetError> {
        let blank = match self.whole {
            None => b"\n".to_vec(),
            Some((_, 0 | 1)) => b"\"\"\n".to_vec(),
            Some((_, columns)) => [vec![b','; columns as usize - 1], b"\n".to_vec()].concat(),
        };
        while self.lines < u64::from(row) {
            self.first.extend_from_slice(&blank);
            self.lines += 1;
            if self.first.len() >= FIRST {
                self.settle()?;
            }
        }
        Ok(())
    }

    fn write(&mut self, cells: &[(u32, &[u8])]) -> Result<(), SheetError> {
        let (Some((first, _)), Some((last, _))) = (cells.first(), cells.last()) else {
            return Ok(());
        };
        let columns = match self.spans.last() {
            Some((_, span)) => span.start.min(*first)..span.end.max(last + 1),
            None => *first..last + 1,
        };
        if self.spans.last().is_none_or(|(_, span)| *span != columns) {
            self.spans.push((self.lines, columns.clone()));
        }
        self.fill_up(self.row)?;
        let mut next = columns.start;
        for (column, text) in cells {
            self.first.resize(self.first.len() + (column - next) as usize, b',');
            next = *column;
            write_field(text, &mut self.first);
        }
        self.first.resize(self.first.len() + (columns.end - 1 - next) as usize, b',');
        self.first.push(b'\n');
        self.lines = u64::from(self.row) + 1;
        if self.first.len() >= FIRST { self.settle() } else { Ok(()) }
    }

    /// Writes the rows that were held back.
    fn settle(&mut self) -> Result<(), SheetError> {
        self.bytes += self.first.len() as u64;
        if self.bytes > self.limit {
            return Err(Fault::Swollen { ratio: RATIO }.into());
        }
        if self.settled || self.spans.len() < 2 {
            self.out.write_all(&self.first)?;
        } else {
            widen(&mut self.first.as_slice(), &self.spans, &mut self.out)?;
            self.spans.drain(..self.spans.len() - 1);
            self.spans[0].0 = 0;
        }
        self.settled = true;
        self.first.clear();
        Ok(())
    }
}

/// Writes each row with the columns of the last span, which includes all others.
fn widen(
    text: &mut impl BufRead,
    spans: &[(u64, Range<u32>)],
    out: &mut impl Write,
) -> io::Result<()> {
    let Some((_, all)) = spans.last() else { return Ok(()) };
    let (mut line, mut number, mut at) = (Vec::new(), 0, 0);
    let commas = vec![b','; all.len()];
    loop {
        line.clear();
        // A line end inside quotes belongs to the cell.
        loop {
            let start = line.len();
            if text.read_until(b'\n', &mut line)? == 0 {
                return Ok(());
            }
            if memchr_iter(b'"', &line[start..]).count() % 2 == usize::from(start > 0) {
                break;
            }
        }
        while spans.get(at + 1).is_some_and(|(from, _)| *from <= number) {
            at += 1;
        }
        let own = &spans[at].1;
        number += 1;
        if line.len() > 1 {
            out.write_all(&commas[..(own.start - all.start) as usize])?;
            out.write_all(&line[..line.len() - 1])?;
            out.write_all(&commas[..(all.end - own.end) as usize])?;
        }
        out.write_all(b"\n")?;
    }
}

/// Writes a cell, with quotes only if they are needed. So a release that is read again gives the
/// same text.
fn write_field(text: &[u8], out: &mut Vec<u8>) {
    if memchr3(b',', b'"', b'\n', text).is_none() && !text.contains(&b'\r') {
        out.extend_from_slice(text);
        return;
    }
    out.push(b'"');
    for part in text.split_inclusive(|byte| *byte == b'"') {
        out.extend_from_slice(part);
        if part.ends_with(b"\"") {
            out.push(b'"');
        }
    }
    out.push(b'"');
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use super::*;

    /// The text of a sheet of these cells.
    fn text(cells: &[(u32, u32, &str)], merged: &[Merged]) -> String {
        let mut grid = Grid::new(merged.to_vec(), 1 << 30).unwrap();
        for (row, column, text) in cells {
            grid.cell((*row, *column), &Value::Text(text.as_bytes()), Shown::default()).unwrap();
        }
        let mut text = String::new();
        if let Some(filled) = grid.finish().unwrap() {
            filled.text.open().read_to_string(&mut text).unwrap();
        }
        text
    }

    #[test]
    fn rows_keep_their_numbers_and_have_one_width() {
        let cells = [
            (1, 1, "id"),
            (1, 2, "note"),
            (3, 1, "P1"),
            (4, 2, "a \"b\",\nc"),
            (4, 3, "x"),
            (9, 1, " "),
        ];
        assert_eq!(text(&cells, &[]), "\nid,note,\n\nP1,,\n,\"a \"\"b\"\",\nc\",x\n");
        assert_eq!(text(&[], &[]), "");
    }

    #[test]
    fn a_wide_row_far_below_widens_all() {
        let rows = 60_000;
        let mut cells: Vec<(u32, u32, &str)> = Vec::new();
        for row in 0..rows {
            cells.extend([(row, 2, "a line\nand another"), (row, 3, "x")]);
        }
        cells.extend([(rows, 0, "left"), (rows, 5, "right")]);
        let text = text(&cells, &[]);
        let row = ",,\"a line\nand another\",x,,\n";
        assert!(
            text.starts_with(&row.repeat(3)) && text.ends_with(&format!("{row}left,,,,,right\n"))
        );
        assert_eq!(text.len(), rows as usize * row.len() + "left,,,,,right\n".len());
    }

    #[test]
    fn a_cell_that_reaches_down_stands_in_each_record() {
        let merged =
            [Merged { top: 1, column: 0, bottom: 3 }, Merged { top: 4, column: 0, bottom: 9 }];
        let cells = [
            (0, 0, "id"),
            (0, 1, "x"),
            (1, 0, "P1"),
            (1, 1, "1"),
            (2, 1, "2"),
            (3, 1, "3"),
            (4, 0, "P2"),
            (4, 1, "4"),
        ];
        assert_eq!(text(&cells, &merged), "id,x\nP1,1\nP1,2\nP1,3\nP2,4\n");
    }
}
