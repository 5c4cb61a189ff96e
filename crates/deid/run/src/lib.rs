//! The de-identification pipeline over files and folders.
//!
//! **Internal:** users reach it through `medveil-deid`.
//!
//! - [`Run::new`] sets up a run from a plan and a user's options.
//! - [`deidentify()`] makes a release with its receipt and report, and [`verify()`] checks one.
//! - [`scan_extract()`] and [`assess()`] describe data without changing it; [`fingerprint()`] binds
//!   it on a ledger.
//! - `pipeline` has the stages of a run, one in each file.
//! - `prepare.rs` names the sources. `loss_search.rs` and `withhold.rs` deal with unreadable ones.
//! - `tables.rs` releases tables, and `records` all other formats.
//! - `identity` links the patients of all formats, and saves the crosswalk.
//! - `refusals` finds the patients who have withdrawn, and `selection` those whom a study selects.
//! - [`StudyFile`] describes a study, and [`try_study()`] compares it with its alternatives.
//! - `recoding.rs` and `visits` bring the other formats into the local recoding.
//! - `linked.rs` and `earlier.rs` follow patients over several tables and earlier releases.
//! - `residual` searches what is about to leave for the run's own identifiers.
//! - `listing.rs`, `review.rs` and `dictionary` describe the results.
//! - [`sheet`] lets a person confirm the source dictionary.
//! - `anonymize.rs` generalises one table without a plan.
//!
//! `medveil-intake` reads the files, `medveil-drafting` decides what their columns hold, and
//! `medveil-study` remembers earlier deliveries. This crate re-exports what front ends need of
//! them.

mod account;
mod anonymize;
mod assess;
mod check_dataset;
mod check_titles;
mod cleaned_texts;
mod consequences;
mod decisions;
mod deidentify;
mod dictionary;
mod digests;
mod earlier;
mod fingerprint;
mod identity;
mod integrity;
mod linked;
mod listing;
mod loss_search;
mod measurement;
mod note_files;
mod notes;
mod omitted;
mod pipeline;
mod prepare;
mod recoding;
mod records;
mod refusals;
mod residual;
mod review;
mod selection;
mod setup;
pub mod sheet;
mod shifts;
mod study_file;
mod tables;
mod trials;
mod verify;
mod visits;
mod withhold;

pub use crate::anonymize::{Anonymization, Table, count_at};
pub use crate::assess::{Assessed, assess, measure};
pub use crate::check_dataset::{CheckedDataset, check_dataset, index_dataset};
pub use crate::deidentify::{deidentify, deidentify_and_approve, questions};
pub use crate::dictionary::describe_table;
pub use crate::fingerprint::{FilePrint, Fingerprint, fingerprint};
pub use crate::integrity::verification::{Check, ValueCounts, Verification};
pub use crate::linked::compare_patients;
pub use crate::loss_search::{accept_losses, find_losses};
pub use crate::notes::of_format as notes_on_format;
pub use crate::refusals::read_withdrawals;
pub use crate::review::describe_join;
pub use crate::setup::{Run, RunOptions, SetupError};
pub use crate::study_file::{NextDelivery, StudyFile, load_plan, plan_folder};
pub use crate::trials::{Alternative, TrialFigures, describe_remedies, try_study};
pub use crate::verify::RawData;
pub use crate::verify::{check_release, verify};
pub use medveil_drafting::check::{Answer, Question};
pub use medveil_drafting::released_variables::read_rows as read_variables;
pub use medveil_drafting::scan::{ExtractScan, scan_extract};
pub use medveil_drafting::source_dictionary::MergedDictionary;
pub use medveil_intake::columns::{TableColumns, columns, select_counted};
pub use medveil_intake::copies;
pub use medveil_intake::discovery::{Discovery, collect_skipped, open_content};
pub use medveil_intake::distinct::distinct_values_in;
pub use medveil_intake::error::DatasetError;
pub use medveil_intake::file_names::{
    is_generic_name, is_named_after, is_renamed_on_nodes, name_on_nodes,
};
pub use medveil_intake::format::Format;
pub use medveil_intake::formats;
pub use medveil_intake::full_text::{Unsearched, read_full_text};
pub use medveil_intake::hidden_parts::Hidden;
pub use medveil_intake::image_layout::group_images_by_patient;
pub use medveil_intake::inputs::converted::Converted;
pub use medveil_intake::inputs::declared::{
    FormatRule, UnknownFormat, declare_formats, declare_hints, declare_reading,
};
pub use medveil_intake::inputs::discover_plain;
pub use medveil_intake::inputs::known::open_known_list;
pub use medveil_intake::inputs::parts::missing_parts;
pub use medveil_intake::inputs::parts::names::table_of_part;
pub use medveil_intake::key_file;
pub use medveil_intake::layouts::names::name_all_tables;
pub use medveil_intake::layouts::{LayoutEditor, LayoutPlace};
pub use medveil_intake::loss::{Loss, OpenLosses};
pub use medveil_intake::losses::require_accepted;
pub use medveil_intake::losses::search::{ScannedInputs, damaged_tables, lost_images};
pub use medveil_intake::note_names::{input_name, note_names};
pub use medveil_intake::output_folders::OutputFolders;
pub use medveil_intake::packing::UnpackError;
pub use medveil_intake::patient_table::with_patients;
pub use medveil_intake::released::released as released_source;
pub use medveil_intake::request::{Figures, Released, Request, RunOutcome, Settled};
pub use medveil_intake::scanned::Scanned;
pub use medveil_intake::side_file::SideFile;
pub use medveil_intake::side_file::resolved;
pub use medveil_intake::skipped::{Part, Skipped};
pub use medveil_intake::source::{Source, Sources, has_packed_data, is_data, is_named_as_image};
pub use medveil_intake::source_error::SourceError;
pub use medveil_intake::spool::{stand_in, stand_in_constrained, stand_in_spread, take_away};
pub use medveil_intake::stage::Stage;
pub use medveil_intake::stage_error::StageError;
pub use medveil_intake::temporary;
pub use medveil_intake::terms::file_keys;
pub use medveil_intake::trial::{Trial, TrialCache};
pub use medveil_study::needs::files::NOTE_FILES;
pub use medveil_study::needs::files::format_name as name_in_needs;
pub use medveil_study::recall_file;
pub use medveil_study::recipients;
pub use medveil_study::registered::{import_delivery, note_registration};
pub use medveil_study::study_record::{Delivery, StudyHistory, deliver_trial, trial_delivery};
pub use medveil_study::succession::recodes;
