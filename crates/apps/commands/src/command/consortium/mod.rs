//! The commands that use or run a ledger, each in its own file.
//!
//! The other files are shared by several commands:
//!
//! | module | subject |
//! |---|---|
//! | `arguments`, `references`, `request_lookup`, `measure` | parsing arguments |
//! | `output`, `evidence` | printing objects; reading evidence files |
//! | `labels` | states in the user's language |
//! | `documents`, `catalogue`, `application` | what the ledger binds by salted digests |
//! | `previews` | what a release would be, before signing or voting |
//! | `custody`, `release_files` | objects in custody; taking a release out of it |
//! | `release_deletions` | what a recipient of several datasets must delete |
//! | `study_client`, `seat_claim`, `secret_file` | a study's key; claims to seats; secret files |

pub mod account;
pub mod alert;
mod application;
pub mod arguments;
pub mod audit;
pub mod audit_challenge;
pub mod audit_check;
pub mod audit_trace;
pub mod authority;
pub mod budget;
pub mod care;
mod catalogue;
pub mod certificate;
pub mod consent;
pub mod contract;
mod custody;
pub mod dataset;
mod dataset_accept;
mod dataset_add;
mod dataset_numbers;
pub mod destruction;
mod documents;
pub mod emergency;
pub mod evidence;
pub mod export;
pub mod genomics;
pub mod governance;
pub mod incident;
pub mod job;
mod labels;
pub mod linkage;
pub mod measure;
pub mod network;
pub mod node;
mod node_backup;
mod node_card;
mod node_join;
mod node_restart;
mod node_voting;
pub mod output;
pub mod patient;
mod previews;
pub mod project;
mod project_attest;
mod project_deletions;
pub mod proof;
pub mod references;
pub mod register;
pub mod release;
mod release_deletions;
pub mod release_files;
mod release_serve;
pub mod request;
mod request_lookup;
pub mod sandbox;
pub mod script;
pub mod seat_claim;
mod secret_file;
pub mod selection;
pub mod settlement;
mod staff;
pub mod study;
mod study_approval;
mod study_client;
pub mod tariff;
pub mod trace_evidence;
mod trace_study;
pub mod trail;
pub mod vault;
mod vault_reseal;
mod view;
pub mod vitals;
