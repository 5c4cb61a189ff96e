//! Errors in a table, with their places. No error contains a value of the table.

use std::fmt;

use crate::action::{ParameterError, Refusal};
use crate::csv::encoding::InvalidByte;
use crate::hierarchy::BuildError;
use crate::kind::Kind;
use crate::search::ProblemError;

/// An error and its place.
#[derive(Debug)]
pub struct TableError {
    /// The place of the error.
    pub place: Place,
    /// The error.
    pub trouble: Trouble,
}

/// A place in a table, as a spreadsheet shows it. The header of a CSV file is row 1. Parquet has no
/// header row, so row 1 is record 1.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Place {
    /// The row, from 1. It counts records, not lines.
    pub row: Option<u64>,
    /// The column's number, from 1, with its name if it is known.
    pub column: Option<(usize, String)>,
}

/// An error in a table.
#[derive(Debug, thiserror::Error)]
pub enum Trouble {
    /// Reading failed.
    #[error("cannot read: {0}")]
    Read(std::io::Error),
    /// Writing failed.
    #[error("cannot write: {0}")]
    Write(std::io::Error),
    /// The run was interrupted.
    #[error("interrupted")]
    Interrupted,
    /// The columns that are to be held in memory are too large.
    #[error("the columns that are needed take more than {limit} bytes")]
    TooMuchToHold {
        /// The most bytes.
        limit: usize,
    },
    /// The file has no record.
    #[error("the file is empty")]
    Empty,
    /// A text file contains a zero byte.
    #[error("not a text file: byte {offset} is zero")]
    Binary {
        /// The offset of the byte, from 0.
        offset: u64,
    },
    /// No encoding fits, or several do.
    #[error(
        "neither UTF-8 nor GB 18030 (byte {offset}), and too little text to tell another encoding: \
         name it with `--encoding`, such as windows-1252, big5, shift_jis, euc-kr"
    )]
    UnknownEncoding {
        /// The offset of the first byte that is not UTF-8, from 0.
        offset: u64,
    },
    /// The encoding doesn't have this byte.
    #[error(
        "not valid {encoding}: byte {offset} of the file; if the file mixes encodings, convert it \
         first, or say `--encoding`"
    )]
    BadEncoding {
        /// The encoding in use.
        encoding: &'static str,
        /// The offset of the byte, from 0.
        offset: u64,
    },
    /// Lines end in a carriage return alone.
    #[error("lines end in carriage return only (an old Mac format); convert them to LF or CRLF")]
    CarriageReturns,
    /// A record with too few or too many fields.
    #[error("{found} fields where the header has {expected}")]
    Ragged {
        /// The number of fields in this record.
        found: usize,
        /// The number of fields in the header.
        expected: usize,
    },
    /// A quote that is never closed.
    #[error("a quoted field is opened here or later and never closed")]
    OpenQuote,
    /// Text after a closing quote.
    #[error("text after the closing quote of a field")]
    AfterQuote,
    /// A record longer than the limit.
    #[error("a record longer than {limit} bytes; raise `--max-record` if it is meant")]
    TooLong {
        /// The limit in bytes.
        limit: usize,
    },
    /// A column without a name.
    #[error("the column has no name")]
    Nameless,
    /// Two columns with the same name.
    #[error("the column has the name of column {first}")]
    Duplicate {
        /// The first column with that name, from 1.
        first: usize,
    },
    /// The header looks like data.
    #[error(
        "the first row looks like data, not like column names; say `--no-header` if it is data, or \
         `--skip-rows N` if the names stand N rows down"
    )]
    NoHeader,
    /// The first row is a title, but no row below it can be the header.
    #[error(
        "no row is found that names the columns; say how many rows stand above it with \
         `--skip-rows N`, or `--no-header`"
    )]
    NoHeading,
    /// A Parquet file that the library refuses.
    #[error("not a readable Parquet file: {0}")]
    Parquet(String),
    /// A column type that no action can read.
    #[error("columns of type {0} are not supported; flatten the column first")]
    Type(String),
    /// A transformed value that doesn't fit the column's type.
    #[error("the transformed value does not fit the column's type {0}")]
    Fit(String),
    /// The plan names a column that doesn't exist.
    #[error("no column is called `{name}`{help}")]
    NoColumn {
        /// The name in the plan.
        name: String,
        /// A suggestion, or an empty text.
        help: String,
    },
    /// An action needs the patient, but no column names one.
    #[error(
        "action `{action}` needs to know the patient; name the patient's column in the plan: \
         subject = \"...\""
    )]
    NoSubject {
        /// The action.
        action: &'static str,
    },
    /// An action cannot be used in this place.
    #[error("action `{action}`: {error}")]
    Action {
        /// The action.
        action: &'static str,
        /// The reason.
        error: ParameterError,
    },
    /// A program has rounded identifiers, so that different patients share one.
    #[error(
        "a spreadsheet has rounded the numbers of this column, or another program that took them \
         for amounts, and their last digits are lost: different patients have become one; export \
         the table again with the column as text"
    )]
    Rounded,
    /// A value that can be read in two ways. The user must say which one is right.
    #[error("{0}")]
    Undecided(Refusal),
    /// A value that the action cannot read.
    #[error(
        "{refusal} (action `{action}`); to remove such values instead, set invalid = \"redact\" in \
         the plan"
    )]
    Value {
        /// The action.
        action: &'static str,
        /// The reason.
        refusal: Refusal,
    },
    /// A value that cannot be generalised.
    #[error("the hierarchy of this column does not have the value")]
    NotInHierarchy,
    /// An error in the table of the population.
    #[error("in the population: {0}")]
    Population(Box<TableError>),
    /// A column that is named for two roles.
    #[error("`{name}` cannot be both {} and {}", parts.0, parts.1)]
    TwoParts {
        /// The column.
        name: String,
        /// The roles.
        parts: Box<(&'static str, &'static str)>,
    },
    /// A weight for a column that is no quasi-identifier.
    #[error("a weight is given for `{name}`, which is not named as a quasi-identifier")]
    NotQuasiIdentifier {
        /// The column.
        name: String,
    },
    /// A direct identifier that the user did not decide about.
    #[error(
        "`{name}` looks like a direct identifier ({kind}) and is not named; leave it out with \
         `--drop`, or release it as it is with `--keep`"
    )]
    UnnamedIdentifier {
        /// The column.
        name: String,
        /// The kind of identifier that it looks like.
        kind: Box<str>,
    },
    /// Direct identifiers that the user did not decide about.
    #[error("{}; none of them is named: leave them out with `--drop`, or release them as they are \
        with `--keep`", listed(.columns))]
    UnnamedIdentifiers {
        /// The columns, with the kinds of identifiers that they look like.
        columns: Vec<(String, Kind)>,
    },
    /// A kept column that has identifiers in some cells.
    #[error(
        "`{name}` holds identifiers in {cells} cells ({kind}); remove them first, or leave the \
         column out with `--drop`"
    )]
    HiddenIdentifier {
        /// The column.
        name: String,
        /// The kind of the first identifier that was found.
        kind: Kind,
        /// The number of cells with identifiers.
        cells: u64,
    },
    /// A column with too many values to draft a hierarchy for.
    #[error(
        "more than {limit} distinct values; give the column a hierarchy file, or generalise it \
         first"
    )]
    TooManyValues {
        /// The limit.
        limit: usize,
    },
    /// The columns do not define a valid search.
    #[error("{0}")]
    Search(Box<ProblemError>),
    /// A hierarchy cannot be made for a column.
    #[error("{0}")]
    Hierarchy(Box<BuildError>),
    /// A column with too many values to be generalised.
    #[error(
        "the column has more than {limit} different values and is a quasi-identifier or sensitive: \
         coarsen it by a rule, leave it out, or say search = false under [privacy]"
    )]
    TooFine {
        /// The highest possible number of values.
        limit: usize,
    },
    /// More patients than can be followed.
    #[error(
        "more than {limit} patients are not followed over tables or releases; release the table in \
         parts, or leave its quasi-identifiers out"
    )]
    TooManyPatients {
        /// The highest possible number of patients.
        limit: usize,
    },
    /// The second pass found data that the first pass did not see.
    #[error("the file was changed while it was read; run again")]
    Changed,
    /// More records than can be counted.
    #[error("the table has more records than can be counted: at most {}", u32::MAX)]
    TooManyRecords,
    /// No column is released.
    #[error("the plan releases no column of this table")]
    NothingReleased,
}

/// Lists the columns with the kinds of identifiers that they look like.
fn listed(columns: &[(String, Kind)]) -> String {
    let column =
        |(name, kind): &(String, Kind)| format!("`{name}` looks like a direct identifier ({kind})");
    columns.iter().map(column).collect::<Vec<_>>().join(", ")
}

impl TableError {
    /// An error of a whole file.
    pub fn new(trouble: Trouble) -> Self {
        TableError { place: Place::default(), trouble }
    }

    /// Marks this error as one of the population's table.
    #[doc(hidden)]
    pub fn of_population(self) -> Self {
        TableError::new(Trouble::Population(Box::new(self)))
    }

    /// An error in a row.
    pub fn at_row(row: u64, trouble: Trouble) -> Self {
        TableError { place: Place { row: Some(row), column: None }, trouble }
    }

    /// An error in a column.
    pub fn at_column(number: usize, name: &str, trouble: Trouble) -> Self {
        TableError { place: Place { row: None, column: Some((number, name.to_owned())) }, trouble }
    }

    /// An error in a cell.
    pub fn at_cell(row: u64, number: usize, name: &str, trouble: Trouble) -> Self {
        TableError {
            place: Place { row: Some(row), column: Some((number, name.to_owned())) },
            trouble,
        }
    }
}

impl fmt::Display for TableError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(row) = self.place.row {
            write!(f, "row {row}")?;
        }
        if let Some((number, name)) = &self.place.column {
            let comma = if self.place.row.is_some() { ", " } else { "" };
            write!(f, "{comma}column {number}")?;
            if !name.is_empty() {
                write!(f, " `{}`", name.escape_debug())?;
            }
        }
        if self.place != Place::default() {
            f.write_str(": ")?;
        }
        write!(f, "{}", self.trouble)
    }
}

impl std::error::Error for TableError {}

impl From<std::io::Error> for TableError {
    fn from(error: std::io::Error) -> Self {
        let invalid =
            error.get_ref().and_then(|inner| inner.downcast_ref::<InvalidByte>()).copied();
        TableError::new(match invalid {
            Some(InvalidByte { encoding, offset }) => Trouble::BadEncoding { encoding, offset },
            None => Trouble::Read(error),
        })
    }
}
