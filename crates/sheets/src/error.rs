//! The reasons why a workbook cannot be read, with their places. No error contains a value.

use std::fmt::{Display, Formatter, Result};

/// The reason why a workbook cannot be read.
#[derive(Debug)]
pub struct SheetError {
    /// The place of the fault.
    pub place: Place,
    /// The fault.
    pub fault: Fault,
}

/// A place in a workbook.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Place {
    /// The sheet.
    pub sheet: Option<String>,
    /// Row and column, from 0.
    pub cell: Option<(u32, u32)>,
}

/// A fault of a workbook.
#[derive(Debug, thiserror::Error)]
pub enum Fault {
    /// Reading or writing failed.
    #[error("cannot read or write: {0}")]
    File(#[from] std::io::Error),
    /// It is encrypted.
    #[error("the workbook is locked with a password; save it without one")]
    Password,
    /// It is incomplete.
    #[error(
        "the workbook is damaged or was cut off ({0}); open it in Excel or LibreOffice and save it \
         again"
    )]
    Damaged(&'static str),
    /// Its format is not supported.
    #[error("{0} is not read; save it as an Excel workbook (.xlsx)")]
    Kind(&'static str),
    /// A part would take too much memory.
    #[error(
        "{part} of the workbook takes more than {limit} MB; split it, or save the sheet as CSV"
    )]
    TooLarge {
        /// The part.
        part: &'static str,
        /// The limit.
        limit: u64,
    },
    /// A small file unpacks to a very large one.
    #[error(
        "the workbook holds more than {ratio} times its size in text, as no table of patients \
         does; it is not read"
    )]
    Swollen {
        /// The limit.
        ratio: u64,
    },
    /// An id is kept as a number, and may have lost digits.
    #[error(
        "a whole number of 15 or more digits, such as an id; spreadsheets keep only the first 15 \
         digits after leading zeros, and the rest is lost; give the column the format `Text` and \
         fill it from the source again"
    )]
    LongNumber,
    /// A date that no spreadsheet can represent.
    #[error(
        "a date before 1900 or after 9999 that is kept as a number; write it as text, such as \
         `1899-12-31`"
    )]
    Date,
    /// A formula that was saved without its value, as some libraries do.
    #[error(
        "a formula that was saved without its value; open the workbook in Excel or LibreOffice and \
         save it again"
    )]
    Uncalculated,
    /// A table that is larger than a sheet.
    #[error("the table has more {0} than a sheet can hold; write it as CSV")]
    Full(&'static str),
    /// A table below another one.
    #[error("a second table begins here, below another one; give each table a sheet of its own")]
    Below,
    /// A table beside another one.
    #[error(
        "a second table begins here, beside another one; give each table a sheet of its own, or \
         delete the blank column between them"
    )]
    Beside,
}

impl SheetError {
    pub(crate) fn at(self, sheet: &str) -> SheetError {
        SheetError { place: Place { sheet: Some(sheet.to_owned()), ..self.place }, ..self }
    }
}

impl From<Fault> for SheetError {
    fn from(fault: Fault) -> SheetError {
        SheetError { place: Place::default(), fault }
    }
}

impl From<std::io::Error> for SheetError {
    fn from(error: std::io::Error) -> SheetError {
        Fault::File(error).into()
    }
}

impl std::error::Error for SheetError {}

impl Display for SheetError {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        if let Some(sheet) = &self.place.sheet {
            write!(f, "sheet `{}`", sheet.escape_debug())?;
            f.write_str(if self.place.cell.is_some() { ", " } else { ": " })?;
        }
        if let Some((row, column)) = self.place.cell {
            write!(f, "cell {}{}: ", letters(column), row + 1)?;
        }
        self.fault.fmt(f)
    }
}

/// The letters that name a column in spreadsheets.
pub(crate) fn letters(column: u32) -> String {
    let mut name = Vec::new();
    let mut left = column + 1;
    while left > 0 {
        name.push(b'A' + ((left - 1) % 26) as u8);
        left = (left - 1) / 26;
    }
    name.iter().rev().map(|letter| char::from(*letter)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_are_named_as_in_a_spreadsheet() {
        for (column, name) in
            [(0, "A"), (25, "Z"), (26, "AA"), (701, "ZZ"), (702, "AAA"), (16_383, "XFD")]
        {
            assert_eq!(letters(column), name);
        }
        let place = Place { sheet: Some("Visits".to_owned()), cell: Some((6, 2)) };
        let error = SheetError { place, fault: Fault::Below }.to_string();
        assert!(error.starts_with("sheet `Visits`, cell C7: a second table"), "{error}");
    }
}
