//! The source dictionary of an extract, and the index of its rows.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! A dictionary says what each column holds, which columns join, and how each table reaches its
//! patients. `medveil-classifier` guesses one; this crate only follows it.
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
//! | `model`, `value_type`, `relations` | the schema and its file |
//! | `queries` | what follows from its entries |
//! | `variables` | reads and writes the variables that are no columns |
//! | `spelling`, `forms` | respelt headers and changed values in a later export |
//! | `cells`, `sample` | a block of rows; a bounded sample of distinct values |
//! | `header`, `text`, [`dates`] | read column names, words and dates |
//! | `evidence` | the grounds of a guess, and its doubts |
//! | `roles`, `stay` | who could know a column, and what it means in its table |
//! | `clinical` | its data classes and clinical roles |
//! | `index`, `joins`, `link_counts`, `common_dates`, `lifespans`, `period` | facts from all rows |
//! | `parts` | indexes of partitions, and their merging |
//! | `identifiers`, [`screen`] | the residual check; unexpected cells in kept columns |

mod block_dates;
mod block_keys;
mod block_patients;
mod bloom_filter;
pub mod cells;
pub mod clinical;
pub mod common_dates;
pub mod dates;
pub mod evidence;
mod forms;
mod gendered;
mod guessed_links;
pub mod header;
mod hosts;
mod identifier_set;
mod identifiers;
mod index;
mod joins;
mod layout;
pub mod lifespans;
mod link_counts;
mod losses;
pub mod meaning;
pub mod model;
mod note_days;
pub mod parts;
mod period;
mod queries;
mod record_pages;
mod records;
mod relations;
pub mod renamed;
pub mod roles;
pub mod sample;
pub mod screen;
mod spelling;
mod stay;
pub mod text;
mod value_type;
pub mod variables;

pub use cells::Cells;
pub use common_dates::has_common_days;
pub use evidence::{Assessment, Clue, Doubt, Topic};
pub use forms::{Form, FormCounts};
pub use gendered::has_gendered_word;
pub use guessed_links::PossibleLink;
pub use header::has_word;
pub use identifiers::{Hit, Identifiers};
pub use index::{Index, Indexer};
pub use joins::Join;
pub use layout::{CellRange, Header, Inclusion, StatedLayout};
pub use link_counts::BrokenLink;
pub use model::AcceptedLoss;
pub use model::{Column, Schema, SchemaError, Table, split_extension, table_name};
pub use period::Period;
pub use record_pages::{Page, PageStore};
pub use records::{PatientRecord, PatientRecords};
pub use renamed::{PSEUDONYM_LETTERS, before_pseudonym, without_pseudonym};
pub use roles::{ColumnRoles, KnownAs, Role};
pub use spelling::{header_family, header_key, match_headers};
pub use stay::StayEnds;
pub use text::is_snomed;
pub use value_type::{DatePrecision, ValueType};
