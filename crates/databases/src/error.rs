//! Errors of databases. No message carries a value or a secret.

use std::io;

use odbc_api::Error as OdbcError;
use zeroize::Zeroizing;

use crate::address::AddressError;
use crate::driver_message::clean;

/// The reason for which a database cannot be read or written.
#[derive(Debug, thiserror::Error)]
pub enum DatabaseError {
    /// The connection string.
    #[error(transparent)]
    Address(#[from] AddressError),
    /// There is nothing that knows drivers.
    #[error("no ODBC driver manager is installed; install unixODBC and the driver of the database")]
    NoManager,
    /// The database does not let us in.
    #[error("cannot connect: {said}")]
    Connect {
        /// The driver's words, cleaned.
        said: String,
    },
    /// A file of SQL that cannot be read.
    #[error("{path}: {error}")]
    Sql {
        /// The file.
        path: String,
        /// The reason.
        error: io::Error,
    },
    /// The text does more than read.
    #[error("{place}: only queries that read are run; it begins with `{word}`, not SELECT or WITH")]
    NoQuery {
        /// The query.
        place: String,
        /// Its first word.
        word: String,
    },
    /// The database refuses a query, or stops in it.
    #[error("{place}: {said}")]
    Query {
        /// The query, with the row after which it stopped.
        place: String,
        /// The driver's words, cleaned.
        said: String,
    },
    /// The answer has no rows.
    #[error("{place}: it returns no row")]
    Nothing {
        /// The query.
        place: String,
    },
    /// Two columns of one name, or one without.
    #[error("{place}: column {number} has {what}; name it with AS")]
    Name {
        /// The query.
        place: String,
        /// The place of the column, from 1.
        number: usize,
        /// The fault.
        what: &'static str,
    },
    /// Text that is none.
    #[error(
        "{place}, row {row}, column `{column}`: the driver gives text that is damaged; tell it \
         the encoding of the database in its settings"
    )]
    Text {
        /// The query.
        place: String,
        /// The row, from 1.
        row: u64,
        /// The column.
        column: String,
    },
    /// A value that is longer than any may be.
    #[error(
        "{place}, column `{column}`: a value is longer than {limit} characters; say --max-record"
    )]
    Long {
        /// The query.
        place: String,
        /// The column.
        column: String,
        /// The most.
        limit: usize,
    },
    /// The table of a release is there already.
    #[error(
        "table `{table}` is in the database already; drop or rename it, or say --overwrite to \
         replace its rows"
    )]
    Exists {
        /// The table.
        table: String,
    },
    /// A release cannot be written into a database.
    #[error("table `{table}`: {said}")]
    Write {
        /// The table.
        table: String,
        /// The driver's words, cleaned.
        said: String,
    },
    /// A temporary file.
    #[error("temporary file: {0}")]
    File(#[from] io::Error),
    /// Its content.
    #[error("temporary file: {0}")]
    Parquet(#[from] parquet::errors::ParquetError),
    /// The run was stopped from outside.
    #[error("interrupted")]
    Interrupted,
}

/// Text of the user, which a message may repeat, and secrets, which it may not.
pub(crate) struct Known<'a> {
    pub(crate) text: &'a str,
    pub(crate) secrets: &'a [Zeroizing<String>],
}

impl Known<'_> {
    /// The message for an error of a driver.
    pub(crate) fn said(&self, error: &OdbcError) -> String {
        match error {
            OdbcError::Diagnostics { record, .. }
                if WRONG_TEXT.contains(&record.state.as_str()) =>
            {
                format!(
                    "the database holds text that is not in its encoding (SQLSTATE {})",
                    record.state.as_str()
                )
            }
            OdbcError::Diagnostics { record, .. } => {
                let said =
                    clean(&String::from_utf16_lossy(&record.message), self.text, self.secrets);
                format!("the database says: {said} (SQLSTATE {})", record.state.as_str())
            }
            OdbcError::NoDiagnostics { .. } => "the driver fails and does not say why".to_owned(),
            OdbcError::TooLargeColumnBufferSize { .. } => {
                "a row is too large for the memory".to_owned()
            }
            _ => "the driver does not do what ODBC asks of it".to_owned(),
        }
    }
}

/// States of a text that cannot be read in the encoding that the database says it has: of the
/// standard, and PostgreSQL's own.
const WRONG_TEXT: [&str; 2] = ["22021", "22P05"];
