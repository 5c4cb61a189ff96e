//! The custodian: a member's auditable off-chain service that executes the ledger's decisions.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! ```text
//!  sources --sync--> registered versions, each with a private copy
//!                          |
//!  final events --> jobs --+--> granted     select the cohort -> run the plan -> custody
//!                          |                -> release.post
//!                          +--> withdrawn   the next version, or its destruction
//!                          +--> challenged  open the drawn rows, sealed to the auditor
//!                          |                -> audit.answer
//!                          +--> ordered     destroy the private copies -> destruction.attest
//!
//!  auditor: sealed openings --judge--> check the opened rows against plan and decisions
//!           -> audit.verdict
//! ```
//!
//! # Guarantees
//! - It acts only on final decisions, since [`Ledger`] shows it nothing else.
//! - A plan receives only the records of patients whose consents permit the use. The ledger's own
//!   rule decides this, as of a height that is posted.
//! - Each step is done once. Files are written whole, a step is noted after it is done, and the
//!   ledger is asked before a step is repeated. A repeated run gives the same bytes. So a restart
//!   at any [`Point`] leads to the same end.
//! - Nothing partial is released. A job that cannot be done ends with a named [`Reason`], and the
//!   audit log of the request holds its digest.
//!
//! A custodian's operator can change its program, so audits check the results. [`audit`] lists
//! what they detect and what they do not.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `custodian`, `turn` | the state of a custodian; one turn of its work |
//! | `settings` | the operator's settings: [`Settings`] |
//! | [`ledger`], `vault` | the interfaces to ledger and custody: [`Ledger`], [`Vault`] |
//! | [`store`], `files` | the private database; private folders and files |
//! | `live_source`, `source` | the present files of a dataset; a registered copy of them |
//! | `losses`, `lost_tables` | what could not be read from a source; exports without a table |
//! | `database_source` | the results of queries, as the present files of a dataset |
//! | `fhir_source` | the resources of a FHIR server, as the present files of a dataset |
//! | `pacs_source` | the studies of a PACS, as the present files of a dataset |
//! | `conversion` | joins tables in parts before they are registered |
//! | `common_model` | maps a source to OMOP before it is registered; publishes its coverage |
//! | `versions` | registers the present files as a new version |
//! | `exports`, `source_fault` | a changed source as the next version; why it waits |
//! | `comparison`, `changes` | whether a source has changed; the counts of its changes |
//! | `record_order` | keeps records at their positions, and so their noise |
//! | `variables`, `profile` | a dataset's variables and protected figures, for the catalogue |
//! | `models` | the registered models of tables, for plans with `infer` |
//! | `completion` | drafts of the classes and roles that a dictionary does not state |
//! | `placed` | variables that are no columns of their file |
//! | `confirmed_schema` | the steward's schema, which a registration binds |
//! | `record_patients` | the patient of every record, also through other tables |
//! | `amendments` | what the check of a whole dataset adds to those models for one release |
//! | `layout`, `records` | the schema of a version; the records of a file of any format |
//! | [`patients`] | the handles of patients on the ledger |
//! | `persons` | the stored patient index, and the issuers of record numbers |
//! | `grant`, `release`, `progress` | a granted request; the steps of its release; the steps done |
//! | `private_notes` | what an audit of a release needs, but its recipient must not have |
//! | `project` | when a delivery is due, what it changes and keeps removed; repeated requests |
//! | `cohort`, `eligibility` | the patients of a release, by their consents |
//! | [`register`] | consents and objections that the hospital has recorded |
//! | [`choices`] | a person's numbers, accounts and decisions, for the pages |
//! | [`front_desk`] | one patient's forms, invitation and releases |
//! | `care` | referral codes, and a doctor's view of one patient's current records |
//! | [`classes`] | the columns and records that a grant covers |
//! | [`delivery`] | why a granted release waits or has failed, for its requester |
//! | `plans`, `run`, `keys` | the plan of a contract, a run of it, and the keys of the run |
//! | `knowledge` | whether a plan assumes as much of a recipient as its contract does |
//! | [`joint`], `joint_memory` | federated queries; their state |
//! | `case`, `linkage` | the strength of a release; pseudonyms that the hospitals share |
//! | `linked_codes` | those pseudonyms, as a run gets them |
//! | `recovery` | links and releases that are newer than a restored backup; private parts |
//! | `renewal` | posted releases whose consents change, or whose grant ends |
//! | [`credential_records`] | the diagnoses and results that a hospital signs as credentials |
//! | [`payroll`] | what each patient gets from a settlement |
//! | `trace` | from leaked rows to their release |
//! | `replaced` | destruction of deliveries that a later one has replaced |
//! | `destroy`, `prune` | destruction of releases and private copies; removal of old files |
//! | `reason`, `temporary_refusals`, `error` | why a job ends, waits or fails |
//! | `challenge_answer`, [`openings`] | the rows that an auditor is shown |
//! | `proven_file`, `stated_shifts` | their Merkle proofs; the date shifts of their groups |
//! | `exclusions`, `proven_consents` | the evidence in place of rows that are withheld |
//! | [`audit`] | the auditor's check of those rows |
//! | [`selection`] | a request's criteria, period, tables and columns; feasibility counts |
//! | [`preview`] | what a request would get, for the steward and the committee |
//! | [`recipient_accounts`] | what each recipient has, with the combined risk |
//! | [`bundle`] | a release as one file, for custody |
//! | `interrupt` | points at which tests stop a custodian |

mod amendments;
pub mod audit;
pub mod bundle;
pub mod care;
mod case;
mod challenge_answer;
mod changes;
pub mod choices;
pub mod classes;
mod cohort;
pub mod common_model;
mod comparison;
mod completion;
mod confirmed_schema;
mod conversion;
mod copies;
mod credential_doubts;
pub mod credential_records;
mod custodian;
mod database_source;
pub mod delivery;
mod destroy;
mod durable;
mod eligibility;
mod error;
mod exclusions;
mod exports;
mod failed_grants;
mod fhir_source;
mod files;
pub mod front_desk;
mod grant;
mod interrupt;
pub mod joint;
mod joint_memory;
mod keys;
pub mod knowledge;
mod layout;
pub mod ledger;
mod linkage;
mod linked_codes;
mod live_source;
mod losses;
mod lost_tables;
mod membership;
mod models;
mod omissions;
pub mod openings;
mod pacs_source;
pub mod patients;
pub mod payroll;
pub mod persons;
mod placed;
mod plan_store;
mod plans;
pub mod preview;
mod private_notes;
mod profile;
mod progress;
pub mod project;
mod proven_consents;
mod proven_file;
mod prune;
mod reason;
pub mod recipient_accounts;
mod record_order;
mod record_patients;
mod records;
mod recovery;
pub mod register;
mod release;
mod release_patients;
mod renewal;
mod replaced;
mod retry;
mod run;
mod sealed_fields;
pub mod selection;
mod settings;
mod shared_drugs;
mod source;
pub mod source_check;
mod source_fault;
mod stated_shifts;
pub mod statement;
pub mod store;
mod temporary_refusals;
pub mod trace;
mod turn;
mod variables;
mod vault;
mod versions;

pub use custodian::{Custodian, Turn, openings_file, reason_digest};
pub use error::CustodianError;
pub use interrupt::{Interrupt, Interrupted, Never, Point};
pub use ledger::{Done, Ledger, LedgerError, Reader, Tip};
pub use linkage::{StudyWithdrawal, study_withdrawals};
pub use plan_store::PlanStore;
pub use reason::Reason;
pub use recovery::Unrecovered;
pub use release_patients::release_patients;
pub use settings::{
    DatabaseSource, DatasetSettings, GenotypeSettings, PacsSource, Place, Settings,
};
pub use vault::{Vault, VaultError, custody_label};
