//! The commands, each in its own file. Those of the consortium are in `consortium/`.

pub mod consortium;
pub(crate) mod extension;
pub mod job;
mod job_account;
mod job_approval;
mod job_args;
pub mod job_failure;
mod job_joint;
mod job_run;
pub mod omop;
pub mod outbreaks;
pub mod pacs;
pub mod surveillance;
pub mod syndromes;
mod syndromes_clock;
mod syndromes_contract;
mod syndromes_sender;
