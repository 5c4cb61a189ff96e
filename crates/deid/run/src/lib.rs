//! The de-identification pipeline over files and folders.
//!
//! **Internal:** users reach it through `medveil-deid`.
//!
//! - [`Run::new`] sets up a run from a plan and a user's options.
//! - [`deidentify()`] makes a release with its receipt and report, and [`verify()`] checks one.
//! - [`scan_extract()`] and [`assess()`] describe data without changing it; [`fingerprint()`] binds
//!   it on a ledger.
//! - `pipeline` has the stages of a run, one in each file.
//! - [`formats`] lists the formats, with a file for each. `tables.rs` releases tables, and
//!   `records.rs` all others.
//! - `schema.rs` profiles and indexes tables. `review.rs` and `dictionary` describe the results.
//! - `check` compares the release with the input, and asks the steward about doubtful columns.
//! - `sheet` lets a person confirm the source dictionary; `source_dictionary` fits it to an export.
//! - `kinds.rs` recognises columns from samples, and `limits.rs` bounds their number.
//! - `identity` links the patients of all formats, and saves the crosswalk.
//! - `refusals` finds the patients who have withdrawn.
//! - `listing.rs` collects the entries of the files for report and receipt.
//! - `anonymize.rs` generalises one table without a plan.
//! - `intake` and `packing.rs` find and unpack the inputs, `prepare.rs` and `file_names.rs` name
//!   them, and `losses` stops at unreadable ones. `stage.rs` puts a release in place at
//!   once, and `own_files.rs` decides what it may replace.
//! - `discovery.rs` lists inputs for other commands, with all that was skipped (`skipped.rs`).
//! - `study_record` remembers a study's choices and deliveries, so that its releases join.
//!   `succession` carries its patients' labels from one delivery to the next.
//! - `studies` checks that released DICOM studies are whole, and groups them by patient.
//! - `linked.rs` and `earlier.rs` follow patients over several tables and earlier releases.
//!   `cluster.rs` finds the tables whose passes run on Spark.

mod account;
mod anonymize;
mod assess;
mod check;
mod check_dataset;
mod check_titles;
mod cleaned_texts;
mod cluster;
mod columns;
mod commit;
mod consequences;
pub mod copies;
mod decisions;
mod deidentify;
mod dictionary;
mod digests;
mod discovery;
mod distinct;
mod earlier;
mod error;
mod file_names;
mod fingerprint;
mod flattened;
pub mod formats;
mod identity;
mod input_versions;
mod intake;
pub mod key_file;
mod kinds;
mod layouts;
mod limits;
mod linked;
mod listing;
mod losses;
mod meaning;
mod measurement;
mod needs;
mod note_files;
mod note_names;
mod notes;
mod omitted;
mod output_folders;
mod own_files;
mod packing;
mod pipeline;
mod place;
mod prepare;
pub mod recall_file;
mod receipt_path;
mod recoding;
mod record_store;
mod records;
mod refusals;
mod registered;
mod released_variables;
mod request;
mod residual;
mod review;
mod rows;
mod scan;
mod schema;
mod secret_files;
mod setup;
pub mod sheet;
mod shifts;
mod side_file;
mod skipped;
mod skipped_rows;
mod source;
mod source_dictionary;
mod spool;
mod stage;
mod stream;
mod studies;
mod study_record;
mod succession;
mod table_cache;
mod tables;
pub mod temporary;
mod terms;
mod trial;
mod variable_reader;
mod verify;
mod visits;
mod withhold;

pub use anonymize::{Anonymization, Table, count_at};
pub use assess::{Assessed, assess, measure};
pub use check::{Answer, Question};
pub use check_dataset::{CheckedDataset, check_dataset, index_dataset};
pub use columns::{TableColumns, columns, select_counted};
pub use deidentify::{deidentify, deidentify_and_approve, questions};
pub use dictionary::describe_table;
pub use discovery::{Discovery, collect_skipped, open_content};
pub use distinct::distinct_values_in;
pub use error::DatasetError;
pub use file_names::{is_generic_name, is_named_after, is_renamed_on_nodes, name_on_nodes};
pub use fingerprint::{FilePrint, Fingerprint, fingerprint};
pub use formats::Format;
pub use identity::files::resolved;
pub use intake::converted::Converted;
pub use intake::declared::{
    FormatRule, UnknownFormat, declare_formats, declare_hints, declare_reading,
};
pub use intake::full_text::{Unsearched, read_full_text};
pub use intake::known::open_known_list;
pub use intake::parts::missing_parts;
pub use intake::parts::names::table_of_part;
pub use layouts::hidden::Hidden;
pub use layouts::names::name_all_tables;
pub use layouts::{LayoutEditor, LayoutPlace};
pub use linked::compare_patients;
pub use losses::search::{ScannedInputs, damaged_tables, find_losses, lost_images};
pub use losses::{Loss, OpenLosses, accept_losses, require_accepted};
pub use needs::files::format_name as name_in_needs;
pub use note_files::NOTE_FILES;
pub use note_names::{input_name, note_names};
pub use notes::of_format as notes_on_format;
pub use output_folders::OutputFolders;
pub use packing::UnpackError;
pub use refusals::read_withdrawals;
pub use registered::{import_delivery, note_registration};
pub use released_variables::read_rows as read_variables;
pub use request::{Figures, Released, Request, RunOutcome, Settled};
pub use review::describe_join;
pub use scan::{ExtractScan, Scanned, scan_extract};
pub use setup::{Run, RunOptions, SetupError};
pub use side_file::SideFile;
pub use skipped::{Part, Skipped};
pub use source::released as released_source;
pub use source::{
    Source, SourceError, Sources, discover_plain, has_packed_data, is_data, is_named_as_image,
};
pub use source_dictionary::MergedDictionary;
pub use spool::{stand_in, stand_in_constrained, stand_in_spread, take_away};
pub use stage::{Stage, StageError};
pub use studies::layout::group_images_by_patient;
pub use study_record::{Delivery, StudyHistory, deliver_trial, trial_delivery};
pub use terms::file_keys;
pub use trial::{Trial, TrialCache};
pub use verify::{Check, RawData, ValueCounts, Verification, check_release, verify};
