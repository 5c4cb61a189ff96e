//! Reads tables in CSV and Parquet, and writes them in the same format.
//!
//! [`TableFormat`] is the interface for tables of any format. The functions of this module that
//! name a format have been public since version 0.1.0.
//!
//! [`Binding`] holds the plan's decision for every column. The executors stream records through it
//! on all cores. They hash input and output, so that a receipt can bind both.
//!
//! The modules:
//!
//! - Interface: `format`, with `csv_format` and `parquet_format`; `job`; `error`.
//! - Reading CSV: `open` uses `encoding`, `dialect`, `heading`, `sieve` and `sums` to find the
//!   records. [`csv`] and `marks` split them.
//! - Reading Parquet: `parquet_file`, `parquet_text`, `parquet_int96` and [`parquet_record`].
//! - Applying a plan: `bind` and `execute`, run by `csv_run` and `parquet_run`. `reading` knows how
//!   values are written, `watch` finds identifiers in kept columns.
//! - Generalising: `survey` counts a table, `generalise` searches within a run, and `recode`,
//!   `recode_csv` and `recode_parquet` write a whole table.
//! - Writing: `order` shuffles the records; `parquet_order` and `parquet_part` write Parquet.
//! - Several tables in one run: `alike`, `repeated`, `linkage` and `contributions`.
//! - A table on several machines: `spread` is the whole, `partition` is the work of each machine,
//!   and `parts` reads the release.
//! - Looking without a release: `csv_look`, `parquet_look`, `columns` and `distinct`.

mod alike;
mod bind;
mod columns;
mod contributions;
pub mod csv;
mod csv_format;
mod csv_look;
mod csv_run;
mod dialect;
mod dictionary;
mod distinct;
mod encoding;
mod error;
mod execute;
mod format;
mod generalise;
mod heading;
mod job;
mod linkage;
mod marks;
mod names;
mod open;
mod order;
mod parquet_file;
mod parquet_format;
mod parquet_int96;
mod parquet_look;
mod parquet_order;
mod parquet_part;
pub mod parquet_record;
mod parquet_run;
mod parquet_text;
mod partition;
mod parts;
mod reading;
mod recode;
mod recode_csv;
mod recode_parquet;
mod repeated;
mod rows;
mod sieve;
mod spread;
mod sums;
mod survey;
mod watch;

pub use alike::{Alike, Beside, Grain, Look, Terms, Wanted};
pub(crate) use bind::SUBJECT_KINDS;
pub use bind::{Binding, BoundColumn, Fate, subject_of};
pub use columns::{Hold, Test, columns_csv, columns_parquet};
pub use csv_format::Csv;
pub use csv_look::{
    assess as assess_csv, count_in as count_in_csv, hash as hash_csv, kinds as kinds_csv,
    scan as scan_csv,
};
pub use csv_run::{FileKeys, deidentify as deidentify_csv, search as search_csv};
pub(crate) use dialect::said_delimiter;
pub use dialect::{Around, Dialect, Hints};
pub use distinct::{Distinct, distinct_csv, distinct_parquet};
pub(crate) use encoding::in_own_encoding;
pub use encoding::{Encoding, text_of};
pub use error::{Place, TableError, Trouble};
pub use execute::Attributes;
pub use format::{TableFormat, Written};
pub use generalise::Generalisation;
pub use job::{Counts, Job, Protection, Side, TableOutcome};
pub use linkage::{
    PatientColumns, Persons, SubjectColumn, Tie, fingerprint_in, patients_csv, patients_parquet,
};
pub use open::clean_csv;
pub use order::{Order, Outgoing, Scratch};
pub use parquet_format::Parquet;
pub use parquet_look::{
    assess as assess_parquet, count_in as count_in_parquet, hash as hash_parquet,
    kinds as kinds_parquet, scan as scan_parquet,
};
pub use parquet_part::{ParquetRecords, write_records};
pub use parquet_run::{deidentify as deidentify_parquet, search as search_parquet};
pub use partition::Partition;
pub use parts::{IN_PARTS, hash_parts, patients_of_parts};
pub use recode::{Counted, Recoded, Roles};
pub use recode_csv::{count as count_csv, recode as recode_csv};
pub use recode_parquet::{count as count_parquet, recode as recode_parquet};
pub use repeated::Repeated;
pub(crate) use rows::without_blank_lines;
pub use spread::{Answers, Cluster, Round, Spread};
pub use survey::{Column, Sought, Survey};
pub use watch::Hidden;
pub(crate) use watch::is_watched;
