//! De-identification of tables: detect, plan, transform, assess, prove.
//!
//! **For users:** with `medveil-clinical`, this is the way to de-identify data from Rust.
//!
//! The result depends only on the data, the [plan], the [key and the study](study), and the seed.
//! The same inputs give the same bytes on every machine, so that a [receipt] can be proved.
//!
//! This crate is a facade: it re-exports `medveil-deid-core`, `medveil-table` and `medveil-report`
//! under stable paths. The modules, in the order of the work:
//!
//! - [`detect`] finds the [`kind`] of each column. [`code`] reads identifiers and codes.
//! - [`plan`] reads the rules, and [`action`] has one module for each action. [`fhirpath`] is the
//!   syntax of their paths and conditions.
//! - [`study`] has the keys, [`codes`] the pseudonyms that were drawn at random, and
//!   [`linked_codes`] those that hospitals share.
//! - [`extract`] has the schema of a run's whole input.
//! - [`known_list`] has people whom `clean-text` must find in any text.
//! - [`decisions`] explains what `clean-text` did to a text.
//! - [`table`] reads and writes CSV and Parquet. [`pipeline`] spreads the work over threads.
//! - [`search`] chooses among the levels of each [`hierarchy`], by a privacy [`model`] and a
//!   [`metric`].
//! - [`assess`], [`risk`] and [`utility`] measure a release. [`report`] prints the results.
//! - [`receipt`] binds input, plan and output by their [`merkle`] roots.
//!
//! [`cell`] has the types for a single value. [`reidentify`] turns reversible pseudonyms back into
//! values, for those who may.
//!
//! # A table in memory
//!
//! ```
//! use std::{num::NonZeroUsize, sync::atomic::AtomicBool};
//!
//! use medveil_deid::plan::Plan;
//! use medveil_deid::study::{MasterKey, Study, Suite};
//! use medveil_deid::table::{FileKeys, Hints, Job, Protection, deidentify_csv};
//!
//! let visits = "patient_id,name,sex,seen\nP1,Ada Brook,F,2024-03-05\nP1,Ada Brook,F,2024-03-09\n";
//! let plan = Plan::from_toml(
//!     r#"
//!     plan = { name = "follow-up", version = 1, release-model = "controlled", order = "source" }
//!     rule = [
//!         { match = { column = "patient_id" }, action = "pseudonymize" },
//!         { match = { column = "seen" }, action = "shift-date" },
//!         { match = { column = "sex" }, action = "keep" },
//!     ]
//!     "#,
//! )?;
//! // A real key is random, and kept: it is 32 bytes that link the release to the patients.
//! let study = Study::new(&MasterKey::from_bytes([7; 32]), "diabetes", Suite::International, None);
//! let keys = FileKeys {
//!     input_leaves: study.prf(&["input", "visits"]),
//!     output_leaves: study.prf(&["output", "visits"]),
//!     noise: study.noise("visits"),
//!     kinds: None,
//! };
//! let job = Job {
//!     threads: NonZeroUsize::MIN,
//!     memory: 64 << 20,
//!     max_record: 1 << 20,
//!     hints: Hints::default(),
//!     cancelled: &AtomicBool::new(false),
//!     progress: &|_bytes| {},
//! };
//! let (input, protection) = (visits.as_bytes(), Protection::default());
//! let mut released = Vec::new();
//! let outcome =
//!     deidentify_csv(input, None, &mut released, &plan, &study, &keys, protection, &job)?;
//!
//! let released = String::from_utf8(released)?;
//! assert!(!released.contains("P1") && !released.contains("Brook"));
//! assert_eq!(outcome.output.records, 2);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! Whole runs over files, with their receipt and report, are in `medveil_clinical::dataset`.

pub use medveil_deid_core::input;
#[doc(inline)]
pub use medveil_deid_core::{
    action, assess, cell, code, codes, decisions, detect, extract, fhirpath, hierarchy,
    image_review, kind, known_list, linked_codes, merkle, metric, model, pipeline, plan, receipt,
    reidentify, risk, search, study, utility,
};
#[doc(inline)]
pub use medveil_report as report;
#[doc(inline)]
pub use medveil_table as table;
