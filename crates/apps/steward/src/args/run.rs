//! Arguments that all commands which read data share.

use std::num::NonZeroUsize;
use std::path::PathBuf;

use clap::{Args, ValueEnum};
use medveil_deid_core::code::calendar::Order;
use medveil_table::{Encoding, Hints};

use super::parse::{AUTO_MEMORY, parse_delimiter, parse_encoding, parse_memory, parse_size};

/// Settings of a run that do not change the output.
#[derive(Args, Debug, Clone)]
pub struct RunArgs {
    /// Worker threads [default: all cores]
    #[arg(long, value_name = "N")]
    pub threads: Option<NonZeroUsize>,
    /// Memory for data in flight, such as 200MB. `auto` is 128MB, plus up to a quarter of the
    /// machine's memory for data that would otherwise wait on the disk
    #[arg(long, value_name = "SIZE", default_value = AUTO_MEMORY, value_parser = parse_memory)]
    pub memory: usize,
    /// The maximum size of a record
    #[arg(long, value_name = "SIZE", default_value = "4MB", value_parser = parse_size)]
    pub max_record: usize,
    /// Encoding of CSV files, such as gb18030, windows-1252, big5, shift_jis, utf-16 [default:
    /// detected]
    #[arg(long, value_name = "NAME", value_parser = parse_encoding)]
    pub encoding: Option<Encoding>,
    /// Delimiter of CSV files, such as ';' or '\t' [default: detected]
    #[arg(long, value_parser = parse_delimiter)]
    pub delimiter: Option<u8>,
    /// CSV files have no header row; columns are called column1, column2, ...
    #[arg(long)]
    pub no_header: bool,
    /// CSV files have a header row, even if its names look like data
    #[arg(long, conflicts_with = "no_header")]
    pub header: bool,
    /// Rows above the header of CSV files, such as titles [default: detected]
    #[arg(long, value_name = "N")]
    pub skip_rows: Option<u32>,
    /// The order of day and month in dates such as 03/04/2024 [default: as in the other dates of
    /// the column]
    #[arg(long, value_enum)]
    pub date_order: Option<DateOrderArg>,
}

impl RunArgs {
    /// Facts about CSV files that the user states.
    pub fn hints(&self) -> Hints {
        Hints {
            encoding: self.encoding,
            delimiter: self.delimiter,
            header: (self.header || self.no_header).then_some(self.header),
            header_rows: self.header.then_some(1),
            keeps_totals: false,
            skip_rows: self.skip_rows,
            dates: match self.date_order {
                None => Order::Undeclared,
                Some(DateOrderArg::DayFirst) => Order::DayFirst,
                Some(DateOrderArg::MonthFirst) => Order::MonthFirst,
                Some(DateOrderArg::YearFirst) => Order::YearFirst,
            },
            clean: false,
        }
    }
}

/// What is read from the inputs: the formats of files, and the tables of a database.
#[derive(Args, Debug, Clone, Default)]
pub struct DatabaseArgs {
    /// The format of all files, or of those that match, as in '*.txt=text': csv, parquet,
    /// fhir-json, fhir-ndjson, hl7, dicom, text, auto (by content) or skip [default: detected]
    #[arg(long = "format", value_name = "[PATTERN=]FORMAT")]
    pub input_formats: Vec<medveil_run::FormatRule>,
    /// The time zone of Parquet timestamps that are stored in UTC, as Spark and DuckDB write them,
    /// such as Asia/Shanghai
    #[arg(long, value_name = "ZONE")]
    pub time_zone: Option<medveil_table::TimeZone>,
    /// For a database INPUT (odbc:DSN=..): an SQL file, or a folder of them. Each file gives one
    /// table
    #[arg(long, value_name = "FILE.sql")]
    pub query: Vec<PathBuf>,
    /// Read this whole table from the database
    #[arg(long, value_name = "NAME")]
    pub table: Vec<String>,
    /// Save the identifiable tables or images from a database or PACS in this folder, so that the
    /// release can be verified
    #[arg(long, value_name = "DIR")]
    pub save_extract: Option<PathBuf>,
}

/// Orders of day and month on the command line.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum DateOrderArg {
    /// 3 April
    DayFirst,
    /// 4 March
    MonthFirst,
    /// With two-digit years: 03/04/05 is 5 April 2003
    YearFirst,
}
