//! Infers the schema of an extract: what each column holds, which columns join, and how each table
//! reaches its patients.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! ```text
//! tables -> Profile -> Inference -> Schema -> Indexer -> Index
//!           a sample                no values            patients, identifiers, joins
//! ```
//!
//! A [`Schema`] holds no patient data. People can edit it, and receipts record it. An [`Index`]
//! holds patient data, and exists only in memory during a run. Both are pure functions of the
//! tables: block sizes and threads change nothing.
//!
//! ```
//! let schema = medveil_schema::Schema::from_toml(
//!     r#"
//!     version = 1
//!     [[table]]
//!     file = "labs.csv"
//!     patient = "mrn"
//!     columns = [
//!         { name = "mrn", type = "code", kind = "medical-record-number", key = "mrn" },
//!         { name = "glucose", type = "number" },
//!     ]
//!     "#,
//! )?;
//! assert_eq!(schema.table("labs.csv").unwrap().patient.as_deref(), Some("mrn"));
//! # Ok::<(), medveil_schema::SchemaError>(())
//! ```
//!
//! | module | job |
//! |---|---|
//! | `model` | the schema and its file |
//! | `variables`, `locator` | variables that are no columns: reads and writes them; finds them |
//! | `spelling`, `forms` | respelt headers and changed values in a later export |
//! | `sample`, `profile` | bounded samples of a table |
//! | `header`, `text`, [`dates`] | read column names, words and dates |
//! | `classifier`, `evidence` | weigh what each column is and how tables join; doubtful choices |
//! | `roles`, `stay` | who could know a column, and what it means in its table |
//! | `clinical` | its data classes and clinical roles |
//! | `drafting` | the entry points of all guessing; drafts of classes and clinical roles |
//! | `standards`, `redcap`, `items` | known schemas; REDCap data dictionaries; lookup tables |
//! | `constraints` | the keys that a database declares |
//! | `infer`, `draft`, `keys`, `spaces` | the whole extract: declarations, keys and spaces |
//! | `index`, `joins`, `link_counts`, `common_dates`, `lifespans`, `period` | facts from all rows |
//! | `parts` | profiles and indexes of partitions, and their merging |
//! | `identifiers`, [`screen`] | the residual check; unexpected cells in kept columns |

mod block_dates;
mod block_keys;
mod block_patients;
mod bloom_filter;
mod classified;
mod classifier;
pub mod clinical;
mod common_dates;
mod constraints;
pub mod dates;
mod draft;
pub mod drafting;
mod evidence;
mod forms;
mod gendered;
mod guessed_links;
mod header;
mod hosts;
mod identifier_set;
mod identifiers;
mod index;
mod infer;
mod items;
mod joins;
mod keys;
mod layout;
mod lifespans;
mod link_counts;
pub mod locator;
mod losses;
pub mod meaning;
mod model;
mod note_days;
pub mod parts;
mod period;
mod profile;
mod record_pages;
mod records;
mod redcap;
mod renamed;
mod roles;
mod sample;
mod sampled;
pub mod screen;
mod spaces;
mod spelling;
mod standards;
mod stay;
mod text;
pub mod variables;

pub use classified::ClassifiedTable;
pub use common_dates::has_common_days;
pub use constraints::Constraints;
pub use drafting::OwnColumns;
pub use evidence::{Assessment, Clue, Doubt, Topic};
pub use forms::{Form, FormCounts};
pub use gendered::has_gendered_word;
pub use guessed_links::PossibleLink;
pub use header::has_word;
pub use identifiers::{Hit, Identifiers};
pub use index::{Index, Indexer};
pub use infer::Inference;
pub use joins::Join;
pub use layout::{CellRange, Header, Inclusion, StatedLayout};
pub use link_counts::BrokenLink;
pub use losses::AcceptedLoss;
pub use model::{
    Column, DatePrecision, Schema, SchemaError, Table, ValueType, split_extension, table_name,
};
pub use period::Period;
pub use profile::{Cells, FirstProfile, Profile};
pub use record_pages::{Page, PageStore};
pub use records::{PatientRecord, PatientRecords};
pub use redcap::is_dictionary_header;
pub use renamed::{PSEUDONYM_LETTERS, before_pseudonym, without_pseudonym};
pub use roles::{ColumnRoles, KnownAs, Role};
pub use sampled::SampledColumn;
pub use spelling::{header_family, header_key, match_headers};
pub use stay::StayEnds;
pub use text::is_snomed;
