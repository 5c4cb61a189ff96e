//! Tests of the steward's commands as people run them: with files, exit codes and printed text.
#![allow(clippy::unwrap_used, reason = "a test stops where something is missing")]

mod anonymize;
mod bad_input;
mod databases;
mod deliveries;
mod documents;
mod drafts;
mod enclave;
mod error_codes;
mod hierarchies;
mod home;
mod identity;
mod image_review;
mod images;
#[cfg(unix)]
mod kills;
mod layouts;
mod life;
mod needs;
mod notes;
mod overwrite;
mod plans;
mod population;
mod privacy;
mod program;
mod recipients;
mod recoding;
mod refusal_model;
mod reports;
#[cfg(target_os = "linux")]
mod resources;
mod selection;
mod sheets;
mod stored;
mod study_file;
mod tampering;
mod untidy;
mod usable;

use home::{Home, PLAN, Said, names};

const PROGRAM: &str = env!("CARGO_BIN_EXE_medveil-steward");
