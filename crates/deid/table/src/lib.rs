//! Reads tables in CSV and Parquet, and writes them in the same format.
//!
//! **Internal:** users reach it through `medveil-deid`.
//!
//! Each job is one function that takes a [`TableInput`]. A format only decodes and encodes.
//!
//! A binding holds the plan's decision for every column. The executors stream records through it
//! on all cores. They hash input and output, so that a receipt can bind both.
//!
//! A run gives each table a model, which is its part of the schema. Only a dataset that was
//! registered without one has none. Its kinds and patients are detected from its first records.
//!
//! | module | subject |
//! |---|---|
//! | `input`, `head`, `reader`, `writer` | a table of any format; its first records; its codecs |
//! | [`csv`], `parquet` | the formats, a folder each |
//! | `spread` | runs each pass on the partitions of a cluster, and merges their results |
//! | `outcome`, `observer`, `memo` | the result for one table; its cells; cached findings |
//! | `block`, `pass`, `release` | encoded columns; the passes that look at them; the last pass |
//! | `record_bytes` | puts the records of any format together from codes |
//! | `bind`, `kernel` | the part of each column; applies its action to each distinct value |
//! | `execute`, `transformed` | applies all decisions to a block; the result |
//! | `account`, `checked` | the counts and decisions of a block; a table as the checker reads it |
//! | `screen`, `watch`, `answers`, `implied_ages` | cells that must go although a rule keeps them |
//! | `copied_columns` | kept columns that repeat a protected one |
//! | `disputes` | tests the kept columns without a release |
//! | `search`, `anonymize` | the passes of a global search, with and without a plan |
//! | `survey`, `generalise`, `recode` | counts a table; searches within a run; its new labels |
//! | `recoding` | observes a table for local recoding, and writes its labels |
//! | `knowledge`, `linking` | what a recipient knows of each column; feeds the measure of risk |
//! | `copy`, `trial`, `sample` | copies cells; samples records for a workload; samples columns |
//! | `summary`, `gather`, `shared_facts` | what the tables of a run must know of each other |
//! | `fingerprints`, `repeated`, `linkage`, `contributions` | patients and numbers in many tables |
//! | `assess` | feeds the figures of one table |
//! | `inspect`, `measure`, `columns`, `distinct` | kinds, risk and values, without a release |

mod account;
mod anonymize;
mod answers;
mod assess;
mod bind;
mod block;
mod checked;
mod column_kinds;
mod columns;
mod contributions;
mod copied_columns;
mod copy;
pub mod csv;
mod disputes;
mod distinct;
mod execute;
mod fingerprints;
mod gather;
mod generalise;
mod grain;
mod head;
mod implied_ages;
mod input;
mod inspect;
mod kernel;
mod knowledge;
mod linkage;
mod linking;
mod measure;
mod memo;
mod observer;
mod outcome;
mod parquet;
mod pass;
mod patient_rows;
mod reader;
mod recode;
mod recoding;
mod record_bytes;
mod release;
mod repeated;
mod sample;
mod screen;
mod search;
mod shared_facts;
mod spread;
mod summary;
mod survey;
mod transformed;
mod trial;
mod variables;
mod watch;
mod writer;

pub use medveil_deid_core::csv::dialect::{Dialect, Hints};
pub use medveil_deid_core::csv::encoding::{Encoding, note_reader, note_text, text_of};
pub use medveil_deid_core::error::{TableError, Trouble};
pub use medveil_deid_core::file_keys::FileKeys;
pub use medveil_deid_core::job::{Job, Side};
pub use medveil_deid_core::order::Order;
pub use medveil_deid_core::persons::Persons;
pub use medveil_treatment::labels::may_omit_rows;
pub use medveil_treatment::patient_pseudonyms;
pub use medveil_treatment::{BoundColumn, Fate};
pub use medveil_treatment::{SUBJECT_KINDS, subject_of};

pub use crate::assess::Attributes;
pub use crate::block::StoredTable;
pub use crate::checked::{SourceBlock, TreatedTable, source_blocks, treat};
pub use crate::columns::{Filter, Selected, Test, select};
pub use crate::csv::cached::CachedCsv;

pub use crate::anonymize::{count, recode, survey};
pub use crate::csv::open::clean_csv;
pub use crate::disputes::test_kept_columns;
pub use crate::distinct::{Distinct, distinct};
pub use crate::fingerprints::visit_id;
pub use crate::gather::{WantedFacts, compare, gather};
pub use crate::input::{Codec, TableInput};
pub use crate::inspect::{Written, cells, hash, kinds, names, refuse_rounded, release_hints, scan};
pub use crate::linkage::{Tie, fingerprint_in, patients, patients_of_parts};
pub use crate::linking::rehearse;
pub use crate::measure::{count_in, measure};
pub use crate::observer::{ReleaseObserver, ReleasedBlock};
pub use crate::outcome::{Protection, TableOutcome};
pub use crate::parquet::chunks::Chunks as ParquetChunks;
pub use crate::parquet::description::ParquetDescription;
pub use crate::pass::stored_cells;
pub use crate::recoding::observe::observe;
pub use crate::release::release;
pub use crate::search::search;

pub use crate::grain::Grain;
pub use crate::parquet::loan::{Lender, Loan};
pub use crate::parquet::logical::frame_types;
pub use crate::parquet::merge::merge_partitions;
pub use crate::parquet::part::{ParquetRecords, write_records};
pub use crate::parquet::parts::{IN_PARTS, hash_parts};
pub use crate::parquet::record as parquet_record;
pub use crate::parquet::table::{ParquetPart, ParquetTable};
pub use crate::parquet::values::ColumnTypes;
pub use crate::parquet::zone::{TimeZone, UnknownTimeZone};
pub use crate::patient_rows::{FoundRow, LinkedTable, PatientRows};
pub use crate::recode::{Counted, Recoded, Roles};
pub use crate::repeated::Repeated;
pub use crate::sample::{ColumnSamples, sample};
pub use crate::shared_facts::{SharedFacts, TableContext, Terms};
pub use crate::spread::exchange;
pub use crate::spread::partition::Partition;
pub use crate::spread::{Answers, Cluster, Round, Spread};
pub use crate::summary::{TableSummary, look};
pub use crate::survey::{Column, Sought, Survey};
pub use crate::watch::{Hidden, is_watched};
pub use medveil_risk::CodedColumn;
