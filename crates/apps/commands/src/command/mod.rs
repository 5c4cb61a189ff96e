//! The commands, each in its own file. Those of the consortium are in `consortium/`.

#[cfg(feature = "node")]
pub mod consortium;
#[cfg(feature = "node")]
pub(crate) mod extension;
#[cfg(feature = "node")]
pub mod job;
#[cfg(feature = "node")]
mod job_args;
#[cfg(feature = "node")]
pub mod job_failure;
#[cfg(feature = "node")]
mod job_joint;
#[cfg(feature = "node")]
pub mod omop;
#[cfg(feature = "node")]
pub mod outbreaks;
#[cfg(feature = "node")]
pub mod pacs;
#[cfg(feature = "node")]
pub mod syndromes;
#[cfg(feature = "node")]
mod syndromes_contract;

pub use medveil_steward::command::{
    anonymize, assess, clean_text, cores, key, plan, plan_file, random, read_key, reidentify,
    review, scan, synth, write_new,
};
#[cfg(feature = "node")]
use medveil_steward::command::{extract_summary, job, left_out, text_file, total_size};

#[cfg(feature = "desk")]
pub use crate::steward::desk;
pub use crate::steward::{deid, verify};
