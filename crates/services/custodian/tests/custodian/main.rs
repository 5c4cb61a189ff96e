//! Tests of the custodian and the auditor with the real rules of the ledger, without a network.

#![allow(
    clippy::unwrap_used,
    clippy::print_stdout,
    clippy::print_stderr,
    dead_code,
    reason = "these are tests"
)]

mod accepted_loss;
mod anchors;
mod association;
mod audits;
mod buckets;
mod care;
mod challenge;
mod cheat;
mod classes;
mod committed;
mod common_model;
mod consent_profiles;
mod crashes;
mod credentials;
mod databases;
mod decisions;
mod dictionaries;
mod disclosure;
mod dropped_patients;
mod exact_answers;
mod exports;
mod fhir_server;
mod figures;
mod file_names;
mod formats;
mod front_desk;
mod holders;
mod images;
mod joint;
mod lasting_refusals;
mod latest_refusal;
mod leak_formats;
mod linkage;
mod linked_withdrawals;
mod messages;
mod models;
mod needs;
mod notes;
mod numbers;
mod one_engine;
mod pacs;
mod partitions;
mod payrolls;
mod persons;
mod previews;
mod private_parts;
mod profiles;
mod projects;
mod recipients;
mod recoding;
mod refusal_model;
mod refusals;
mod register;
mod releases;
mod removals;
mod replaced;
mod restores;
mod selections;
mod skipped_parts;
mod sources;
mod strength;
mod temporary_refusals;
mod traces;
mod upgrades;
mod variables;
mod working_copies;
mod world;

#[path = "../../../../chain/ledger/tests/ledger/common.rs"]
mod common;
#[path = "../../../../deid/dicom/tests/dicom/common/mod.rs"]
mod dicom;
#[path = "../../../../deid/dicomweb/tests/dicomweb/common/mod.rs"]
mod mock_pacs;
#[path = "../../../../chain/ledger/tests/ledger/scene.rs"]
mod scene;
