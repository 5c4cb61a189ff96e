//! Tests of the ledger through its public interface: what each rule allows and refuses.

#![allow(clippy::unwrap_used, reason = "these are tests")]

mod accounts;
mod admission;
mod audit;
mod blocks;
mod care;
mod certificates;
mod challenges;
mod claims;
mod common;
mod consents;
mod contracts;
mod custody;
mod datasets;
mod encoding;
mod export;
mod genesis;
mod governance;
mod history;
mod hosting;
mod jobs;
mod life;
mod opening_quota;
mod patients;
mod payments;
mod policies;
mod projects;
mod proofs;
mod registers;
mod releases;
mod requests;
mod sandboxes;
mod scene;
mod signatures;
mod spec;
mod splitting;
mod studies;
mod validators;
mod views;
