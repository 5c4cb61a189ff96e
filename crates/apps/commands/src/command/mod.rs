//! The commands, each in its own file. Those of the consortium are in `consortium/`.

#[cfg(feature = "consortium")]
pub mod consortium;
#[cfg(feature = "consortium")]
pub(crate) mod extension;
#[cfg(feature = "consortium")]
pub mod job;
#[cfg(feature = "consortium")]
mod job_args;
#[cfg(feature = "consortium")]
pub mod job_failure;
#[cfg(feature = "consortium")]
mod job_joint;
#[cfg(feature = "consortium")]
pub mod omop;
#[cfg(feature = "consortium")]
pub mod outbreaks;
#[cfg(feature = "consortium")]
pub mod pacs;
#[cfg(feature = "consortium")]
pub mod surveillance;
#[cfg(feature = "consortium")]
pub mod syndromes;
#[cfg(feature = "consortium")]
mod syndromes_clock;
#[cfg(feature = "consortium")]
mod syndromes_contract;
#[cfg(feature = "consortium")]
mod syndromes_sender;

pub use medveil_steward::command::sample_visit;
pub use medveil_steward::command::{
    anonymize, assess, clean_text, cores, key, plan, plan_file, random, read_key, reidentify,
    review, scan, synth, write_new,
};
#[cfg(feature = "consortium")]
use medveil_steward::command::{extract_summary, job, left_out, text_file, total_size};

#[cfg(feature = "desk")]
pub use crate::steward::desk;
pub use crate::steward::{deid, verify};
