//! Converts each sheet of a workbook to delimited text.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! So every operation on CSV also works for sheets. [`Workbook::open`] lists the sheets, and
//! [`Workbook::spooled_table`] gives the text of one. It is UTF-8 with commas, and each row of the
//! sheet is one line, so that row 7 of the sheet is row 7 of the text. The text is in the encrypted
//! store. It disappears when nobody uses it any more, even if the process is killed.
//!
//! [`write()`] does the reverse: it writes a table of text as a workbook with one sheet. Reading
//! that workbook gives the same text.
//!
//! A cell becomes the text that a person reads in it: a formula becomes its value, a date
//! `2024-01-31`, and a number its digits. Values that a spreadsheet has lost are refused. No error
//! contains a value.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `workbook`, `tables` | a workbook and its sheets; finds sheets with a second table |
//! | `quick`, `parts` | the cells of an Excel sheet; sizes and merged cells |
//! | `hidden` | the rows and columns that a person who opens a sheet does not see |
//! | `grid`, `value` | the text of a sheet, and of a cell |
//! | `write`, `typed` | writes text as a workbook; cells with numbers and dates |
//! | `limits` | refuses parts that would take too much memory |
//! | `guard`, `error` | damaged files; the reasons why a workbook cannot be read |

mod error;
mod grid;
mod guard;
mod hidden;
mod limits;
mod parts;
mod quick;
mod tables;
mod typed;
mod value;
mod workbook;
mod write;

pub use error::{Fault, Place, SheetError};
pub use workbook::{Area, Sheet, SpooledTable, Workbook};
pub use write::{write, write_typed};
