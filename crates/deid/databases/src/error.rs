//! Errors of databases. No message carries a value or a secret.

use std::io;

use medveil_errors::{Coded, Message, phrase};
use odbc_api::Error as OdbcError;
use zeroize::Zeroizing;

use crate::address::AddressError;
use crate::driver_message::clean;

/// The reason for which a database cannot be read or written.
#[derive(Debug, thiserror::Error, Coded)]
pub enum DatabaseError {
    /// The connection string.
    #[error(transparent)]
    Address(#[from] AddressError),
    /// There is nothing that knows drivers.
    #[error("no ODBC driver manager is installed; install unixODBC and the driver of the database")]
    #[coded("database.no_driver", "未安装 ODBC 驱动管理器；请安装 unixODBC 和相应的数据库驱动")]
    NoManager,
    /// The database does not let us in.
    #[error("cannot connect: {said}")]
    #[coded("database.connect", "无法连接：{said}")]
    Connect {
        /// The driver's words, cleaned.
        said: Message,
    },
    /// A file of SQL that cannot be read.
    #[error("{path}: {error}")]
    #[coded(error.located(path))]
    Sql {
        /// The file.
        path: String,
        /// The reason.
        error: io::Error,
    },
    /// The text does more than read.
    #[error(
        "{place}: only read-only queries are allowed; it begins with `{word}`, not SELECT or WITH"
    )]
    #[coded(
        "database.not_a_query",
        "{place}：只允许只读查询；该语句以 `{word}` 开头，而不是 SELECT 或 WITH"
    )]
    NoQuery {
        /// The query.
        place: String,
        /// Its first word.
        word: String,
    },
    /// The database refuses a query, or stops in it.
    #[error("{place}: {said}")]
    #[coded("database.query", "{place}：{said}")]
    Query {
        /// The query, with the row after which it stopped.
        place: Message,
        /// The driver's words, cleaned.
        said: Message,
    },
    /// The answer has no rows.
    #[error("{place}: the query returns no rows")]
    #[coded("input.empty", "{place}：查询结果为空")]
    Nothing {
        /// The query.
        place: String,
    },
    /// Two columns of one name, or one without.
    #[error("{place}: column {number} has {what}; name it with AS")]
    #[coded("table.column_name", "{place}：第 {number} 列{what}；请用 AS 命名")]
    Name {
        /// The query.
        place: String,
        /// The place of the column, from 1.
        number: usize,
        /// The fault.
        what: Message,
    },
    /// More cells with invalid text than the address accepts.
    #[error(transparent)]
    Text(Message),
    /// A value that is longer than any may be.
    #[error(
        "{place}, column `{column}`: a value is longer than {limit} characters; raise \
         --max-record"
    )]
    #[coded(
        "input.record_too_long",
        "{place} 的列 `{column}`：有值超过 {limit} 个字符；请调大 --max-record"
    )]
    Long {
        /// The query.
        place: String,
        column: String,
        /// The most.
        limit: usize,
    },
    /// The table of a release is there already.
    #[error(
        "table `{table}` already exists; drop or rename it, or use --overwrite to replace its \
         rows"
    )]
    #[coded(
        "output.exists",
        "数据库中已有表 `{table}`；请删除或重命名该表，或加 --overwrite 替换其中的行"
    )]
    Exists { table: String },
    /// A release cannot be written into a database.
    #[error("table `{table}`: {said}")]
    #[coded("database.write", "表 `{table}`：{said}")]
    Write {
        table: String,
        /// The driver's words, cleaned.
        said: Message,
    },
    /// A temporary file.
    #[error("temporary file: {0}")]
    #[coded(_0, "临时文件：{_0}")]
    File(#[from] io::Error),
    /// Its content.
    #[error("temporary file: {0}")]
    #[coded("io.failed", "临时文件读写失败（{}）", _0.to_string())]
    Parquet(#[from] parquet::errors::ParquetError),
    /// The run was stopped from outside.
    #[error("interrupted")]
    #[coded("run.interrupted", "已中断")]
    Interrupted,
}

/// Text of the user, which a message may repeat, and secrets, which it may not.
pub(crate) struct Known<'a> {
    pub(crate) text: &'a str,
    pub(crate) secrets: &'a [Zeroizing<String>],
}

impl Known<'_> {
    /// The message for an error of a driver.
    pub(crate) fn said(&self, error: &OdbcError) -> Message {
        match error {
            // The database's own words for these two would quote the text.
            OdbcError::Diagnostics { record, .. } if record.state.as_str() == INVALID_BYTES => {
                phrase!(
                    "the database holds text that is not in its encoding (SQLSTATE \
                     {INVALID_BYTES}); to find the cells in PostgreSQL, use the driver `PostgreSQL \
                     ANSI` with LANG=C",
                    "数据库中有不符合其编码的文本（SQLSTATE {INVALID_BYTES}）；如需在 PostgreSQL \
                     中定位这些单元格，请设置 LANG=C 并使用 `PostgreSQL ANSI` 驱动"
                )
            }
            OdbcError::Diagnostics { record, .. } if record.state.as_str() == UNTRANSLATABLE => {
                phrase!(
                    "the encoding of the database or of the connection lacks a character \
                     (SQLSTATE {UNTRANSLATABLE}); use UTF-8 for both",
                    "数据库或连接的编码无法表示某个字符（SQLSTATE {UNTRANSLATABLE}）；\
                     请将两者都设为 UTF-8"
                )
            }
            OdbcError::Diagnostics { record, .. } => {
                let said =
                    clean(&String::from_utf16_lossy(&record.message), self.text, self.secrets);
                phrase!(
                    "the database says: {said} (SQLSTATE {})",
                    "数据库返回：{said}（SQLSTATE {}）",
                    record.state.as_str()
                )
            }
            OdbcError::NoDiagnostics { .. } => {
                phrase!("the driver failed without a diagnostic", "驱动出错，且未给出原因")
            }
            OdbcError::TooLargeColumnBufferSize { .. } => {
                phrase!("a row is too large for the memory", "某行过大，内存不足")
            }
            _ => phrase!("the driver does not conform to ODBC", "驱动不符合 ODBC 规范"),
        }
    }
}

/// The state of a text that is invalid in the encoding that the database claims for it.
const INVALID_BYTES: &str = "22021";

/// PostgreSQL's state of a valid character that another encoding lacks.
const UNTRANSLATABLE: &str = "22P05";
