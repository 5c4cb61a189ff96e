//! The analysis goes to the data: a researcher's script runs on exact records that they never see.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! ```text
//! host         create -> load ----------------> run_next --> check -----------------> destroy
//! researcher              `-> kit -> submit ----^              |           results
//! two reviewers                    (dummy tables)              `-> review ----^
//! ```
//!
//! A [`Study`] is a folder in which data, scripts and outputs are encrypted. Its methods take the
//! [`Member`] who acts, and enforce what that member may see, so a front end decides nothing.
//!
//! In a consortium, the ledger knows the members and takes the reviewers' signatures. Its runner
//! passes on their [`remote::Question`]s, and asks the ledger before each run and each release.
//!
//! The host sees the data. The checks catch mistakes: neither they nor a review can stop a script
//! that encodes records on purpose.

pub mod check;
mod error;
pub mod evidence;
pub mod figure;
mod key;
mod kit;
pub mod library;
mod methods;
pub mod plan;
pub mod remote;
pub mod report;
mod script;
mod sealed;
mod study;
mod table_one;
mod typing;

use std::collections::BTreeMap;

pub use medveil_dummy::{Column, Format, Link, Source, Table, Values, csv};
pub use medveil_persons::register::{Finding, Register};
pub use medveil_sandbox::{Interpreter, Outcome, Runtime, Sandbox, SandboxError, memory_folder};

pub use crate::error::EnclaveError;
pub use crate::key::HostKey;
pub use crate::script::Script;
pub use crate::study::{
    Admission, DataChange, Decision, Extract, Held, Holdings, Loaded, Member, Overview, Recipient,
    RegisterLock, ReleasedRun, Role, Run, RunView, SignedRun, Signing, Status, Study, Submission,
    Withdrawal, read_settings,
};
pub use crate::typing::{Notation, TypedTables, qualified_name};

/// Texts by their relative paths.
pub type Files = BTreeMap<String, String>;

/// The number of people other than the author who must approve a file.
pub const APPROVALS: usize = 2;

type Result<T> = std::result::Result<T, EnclaveError>;
