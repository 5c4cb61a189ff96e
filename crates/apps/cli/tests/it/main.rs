//! Tests of what `medveil` adds to the steward's commands, as people run it.
#![allow(clippy::unwrap_used, reason = "a test stops where something is missing")]

mod access;
mod alerts;
mod audits;
mod backups;
mod bench;
mod buckets;
mod certificates;
mod clocks;
mod consent_register;
mod contracts;
mod custody;
#[cfg(feature = "node")]
mod dimse;
mod emergencies;
mod joining;
mod joint_jobs;
mod keys;
mod ledger;
#[cfg(feature = "node")]
mod linked_releases;
mod network;
mod nodes;
mod omop;
#[cfg(feature = "node")]
mod outbreaks;
#[cfg(feature = "node")]
mod pacs;
#[cfg(feature = "node")]
mod payments;
mod policies;
mod proofs;
#[cfg(feature = "node")]
mod questions;
#[cfg(feature = "node")]
mod readers;
mod recipient_lives;
mod sources;
mod stored;
mod studies;
mod surveillance;
#[cfg(feature = "node")]
mod vitals;

#[path = "../../../steward/tests/steward/home.rs"]
#[allow(dead_code, reason = "the steward's tests use the rest")]
mod home;

use home::{Home, Said, names};

const PROGRAM: &str = env!("CARGO_BIN_EXE_medveil");
