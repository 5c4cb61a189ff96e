//! Tables of statistical packages: SAS transport, SPSS and Stata. They are released as CSV.
//!
//! These packages store a date as a number with a display format. It becomes an ISO date here, or a
//! plan would take it for a measurement.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use medveil_errors::Coded;
use medveil_scratch::Content;

use super::sheets::file_name;
use crate::source::Source;
use crate::source::data_files::stem;
use crate::source_error::invalid;

mod sas;
mod spss;
mod stata;
mod table;

pub(crate) use table::repair_text;

/// The package that wrote a file.
#[derive(Clone, Copy, Debug)]
pub(crate) enum StatisticsPackage {
    SasTransport,
    /// `.sas7bdat` or the output of PROC CPORT.
    SasNative,
    Spss,
    Stata,
}

/// The reasons why such a file cannot be read.
#[derive(Debug, thiserror::Error, Coded)]
enum ReadFault {
    #[error("the file is damaged or truncated")]
    #[coded("input.damaged", "文件已损坏或不完整")]
    Damaged,
    #[error("only SAS transport files (XPORT) are supported; export the data set as .xpt or CSV")]
    #[coded("input.unsupported", "仅支持 SAS 传输文件（XPORT）；请将数据集导出为 .xpt 或 CSV")]
    SasNative,
    #[error("the file unpacks to far more than its size; export it as CSV")]
    #[coded("input.expansion", "文件解压后远大于其自身大小；请导出为 CSV")]
    TooLarge,
    #[error("record {record}, column {column}: the date is out of range")]
    #[coded("value.date", "第 {record} 条记录第 {column} 列：日期超出范围")]
    Date { record: u64, column: usize },
}

impl StatisticsPackage {
    pub(crate) fn detect(head: &[u8]) -> Option<StatisticsPackage> {
        match head {
            _ if head.starts_with(b"HEADER RECORD*******LIB") => {
                Some(StatisticsPackage::SasTransport)
            }
            _ if head.starts_with(b"**COMPRESSED**") => Some(StatisticsPackage::SasNative),
            _ if head.get(12..16) == Some(b"\xc2\xea\x81\x60") => {
                Some(StatisticsPackage::SasNative)
            }
            _ if head.starts_with(b"<stata_dta>") => Some(StatisticsPackage::Stata),
            // Before Stata 13: the release, the byte order and the file type.
            [104..=115, 1 | 2, 1, ..] => Some(StatisticsPackage::Stata),
            [b'$', b'F', b'L', b'2' | b'3', ..] => Some(StatisticsPackage::Spss),
            _ => None,
        }
    }

    /// The tables of the file at `path`, which the inputs call `name`.
    pub(crate) fn sources(
        self,
        path: &Path,
        name: &str,
        open: &dyn Fn() -> io::Result<Content>,
    ) -> io::Result<Vec<Source>> {
        let read = || match self {
            StatisticsPackage::SasTransport => sas::read(open()?),
            StatisticsPackage::SasNative => Err(invalid(ReadFault::SasNative)),
            StatisticsPackage::Spss => Ok(vec![(String::new(), spss::read(open()?)?)]),
            StatisticsPackage::Stata => Ok(vec![(String::new(), stata::read(open)?)]),
        };
        let tables = catch_unwind(AssertUnwindSafe(read)).map_err(damaged)??;
        let (is_alone, stem) = (tables.len() == 1, stem(name));
        let (mut sources, mut taken) = (Vec::new(), Vec::new());
        for (member, table) in tables {
            let member = file_name(&member, &taken);
            sources.push(if is_alone {
                table.finish(path.to_owned(), format!("{stem}.csv"))?
            } else {
                table.finish(path.join(&member), format!("{stem}/{member}.csv"))?
            });
            taken.push(member.to_lowercase());
        }
        Ok(sources)
    }
}

/// Replaces an error of a library, whose message may quote a value.
fn damaged<E>(_: E) -> io::Error {
    invalid(ReadFault::Damaged)
}

/// The bytes of a text that a library has decoded as Windows-1252, which maps every byte. The real
/// encoding is decided for the whole table.
fn bytes(text: &str) -> std::borrow::Cow<'_, [u8]> {
    encoding_rs::WINDOWS_1252.encode(text).0
}
