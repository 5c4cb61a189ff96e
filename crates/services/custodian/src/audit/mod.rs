//! The auditor's side: checks whether the opened rows lead to the released ones.
//!
//! [`judge`] checks the rows that the challenge drew against the contract's plan, and against the
//! decisions that the owner committed to before the draw. It repeats no run. It reads the ledger,
//! and takes the owner's word only for what is listed below.
//!
//! # Limits of a verdict
//! - *Samples.* Rows are drawn from both sides, and only these are checked. [`Soundness`] gives the
//!   share of bad rows that is detected.
//! - *Images.* An answer ends once it has [`IMAGE_BYTES`](crate::openings::IMAGE_BYTES) of images,
//!   and [`Soundness`] counts the draws up to there. The names of released files are not proven.
//! - *Patients.* Only the hospital knows which handle belongs to a patient. The auditor checks that
//!   opened rows of one patient have one handle, and released rows of two patients two. It cannot
//!   check that a patient has no handle, or which record numbers are one person's.
//! - *Withheld rows.* The rows of excluded patients, and those outside the grant, are not opened.
//!   The auditor checks that each patient who is named as excluded is so, and that each row's
//!   ground is possible. It cannot check that a withheld row is such a patient's. So a modified
//!   custodian can hide a dropped row, unless consent is waived and its whole file is granted.
//! - *Later withdrawals.* The rows of a patient who withdrew between the release and the challenge
//!   are withheld too, with their released records. After one such withdrawal, a modified custodian
//!   can hide any record of that version. [`Judgement::unproven`] says when a record was withheld.
//! - *Earlier releases.* One without decisions is convicted under ledger rules 6. Before them, it
//!   is convicted for contradictions, and for faults of consents, classes, proofs and commitments.
//!   [`Judgement::unproven`] lists what only decisions could prove. Where today's rules may be all
//!   that differs, there is no verdict: [`AuditError::OtherRules`]. No engine's name excuses
//!   anything.
//! - *The whole table.* Rows show that a label stands for its value, and that a text is its source
//!   with the stated spans replaced. They do not show that the search chose the label, or that the
//!   detector found every name. The holder of the release can count its classes, and so check k.
//!   [`Judgement::unproven`] lists these columns.
//! - *Other records.* A row that is withheld for the sake of others counts against the posted
//!   number of suppressed records. The owner states the date shifts of groups, and
//!   [`Judgement::unproven`] says so. That a row which names only a visit has no patient cannot be
//!   checked.
//! - *Selections.* Criteria are repeated on the rows that the owner opens for each drawn patient.
//!   That a patient has no further rows can only be refuted by a drawn one.
//! - *Linked pseudonyms.* They are checked against the members' proofs. The statement that no
//!   record says who a patient is can only be refuted by a drawn row. That a patient keeps the
//!   pseudonym of an identity since corrected is not proven, and [`Judgement::unproven`] says so.
//!
//! `context.rs` checks the proofs, `links.rs` those of linkage, `parents.rs` those of visits,
//! and `exclusions.rs` the grounds of withheld rows. `fates.rs` finds the rows for the checker,
//! `parts.rs` hands them over, and `contradictions.rs` names its results. `judge.rs` reaches the
//! verdict.

mod context;
mod contradictions;
mod exclusions;
mod fates;
mod judge;
mod links;
mod parents;
mod parts;
mod selection;
mod soundness;

use medveil_ledger::action::AuditVerdict;
use medveil_ledger::state::challenge::Verdict;
use medveil_ledger::{ChallengeId, Digest, ReleaseId, Slug};
use serde::Serialize;

use crate::ledger::LedgerError;

pub use judge::judge;
pub use soundness::Soundness;

/// The reasons why there is no verdict.
#[derive(Debug, thiserror::Error)]
pub enum AuditError {
    /// The ledger does not answer.
    #[error(transparent)]
    Ledger(#[from] LedgerError),
    /// The challenge or its release does not exist.
    #[error("there is no challenge `{0}` of a release")]
    Unknown(ChallengeId),
    /// It has not been answered.
    #[error("the challenge has not been answered; the answer is due at height {due}")]
    Unanswered {
        /// The last height for the answer.
        due: u64,
    },
    /// The file does not contain the owner's answer.
    #[error("the disclosed rows do not match the digest on the ledger")]
    NotTheAnswer,
    /// The secret belongs to another challenge.
    #[error("the secret does not match the challenge's key")]
    OtherSecret,
    /// The release is too old to have decisions, and today's rules expect another. All else holds.
    #[error(
        "the release was made by `{engine}` and has no recorded decisions; its consents and proofs \
         hold, but this version cannot judge the rest: challenge its next version"
    )]
    OtherRules {
        /// The engine that made it, as the ledger says.
        engine: Slug,
    },
    /// The plan needs a model that this machine lacks. That says nothing about the release.
    #[error("the plan cannot be checked here: {cause}")]
    NotInstalled {
        /// What is missing.
        cause: String,
    },
    /// The file system refuses.
    #[error("{path}: {error}")]
    File {
        /// The file.
        path: String,
        /// The system's error.
        error: std::io::Error,
    },
}

/// The faults, with names for programs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fault {
    /// The sealed bytes cannot be opened.
    Unreadable,
    /// The opened plan is not the contract's, or the selection is not the request's.
    Plan,
    /// The plan fails on the rows.
    PlanFails,
    /// The key, the seed, the list of known people and the decisions do not match the commitment.
    Commitment,
    /// The release has no decisions although the rules demand them, or an opened one is not proven.
    Decisions,
    /// The schema, the files or the roots of the source are not the registered ones.
    Source,
    /// The files or the roots of the release are not the posted ones.
    Output,
    /// The columns of the release are not those that the plan releases.
    Header,
    /// A drawn row was not opened.
    Unopened,
    /// A raw record is not in the registered source.
    Raw,
    /// A record is not at the stated place in the release.
    Place,
    /// A record of a patient whose consent covers the use is not in the release.
    LeftOut,
    /// More records were suppressed than the plan allows.
    Suppressed,
    /// A record of the release comes from no row, or from a row that another record also comes
    /// from.
    NoSource,
    /// A record that the plan drops is in the release.
    NotDropped,
    /// The release has a record that consents, classes or the selection exclude.
    Consent,
    /// Rows of one patient have two handles, or rows of two patients have the same one.
    Tie,
    /// A value is not the plan's result for the raw record, or contradicts the registered mapping.
    Value,
    /// The noise of a record causes more privacy loss than was posted.
    Loss,
    /// A label cannot stand for its value.
    Label,
    /// A record differs only in its form, such as quotes and line ends.
    Form,
    /// The plan was not strengthened as the case demands, or the posted risk is too high for it.
    Strength,
    /// A linked pseudonym is not proven to be the one that the members computed for the patient.
    Link,
}

/// A fault that was found. It contains no value of a patient.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Finding {
    /// The verdict that it leads to.
    pub verdict: Verdict,
    pub fault: Fault,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub file: Option<String>,
    /// The row of the source, numbered over all files from 0.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub row: Option<u64>,
    /// The column, the FHIR path, the component of a message or the attribute of an image.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub column: Option<String>,
}

/// The numbers of checked rows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Checked {
    /// Distinct rows of the source.
    pub rows: u64,
    /// Rows that were checked against the plan.
    pub run_again: u64,
    /// Rows that are not in the release because consents or the request exclude them, and those of
    /// patients who have withdrawn since.
    pub outside: u64,
    /// Rows that the plan itself drops.
    pub dropped: u64,
    /// Rows that are said to be suppressed for the whole table. A single row cannot prove that.
    pub suppressed: u64,
}

/// A column that rows cannot prove completely.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Unproven {
    pub file: String,
    /// The column, or the place in a record of another format.
    pub column: String,
}

/// The result of a challenge.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Judgement {
    pub challenge: ChallengeId,
    pub release: ReleaseId,
    pub version: u64,
    /// The verdict: the gravest of the findings.
    pub verdict: Verdict,
    /// The findings, the gravest first; at most [`MAX_FINDINGS`].
    pub findings: Vec<Finding>,
    /// The numbers of checked rows.
    pub checked: Checked,
    /// The share of wrong rows that the sample can detect.
    pub soundness: Soundness,
    /// The parts of this release that rows cannot prove.
    pub unproven: Vec<Unproven>,
}

/// The most findings in a report.
pub const MAX_FINDINGS: usize = 100;

impl Finding {
    fn new(verdict: Verdict, fault: Fault, file: Option<&str>) -> Finding {
        Finding { verdict, fault, file: file.map(str::to_owned), row: None, column: None }
    }
}

impl Unproven {
    fn new(file: &str, column: &str) -> Unproven {
        Unproven { file: file.to_owned(), column: column.to_owned() }
    }
}

impl Judgement {
    /// The report. Its digest is posted on the ledger.
    pub fn report(&self) -> String {
        serde_json::to_string(self).expect("string keys and finite numbers")
    }

    /// The action that posts the auditor's verdict.
    pub fn action(&self) -> AuditVerdict {
        let report = Digest::of("medveil/audit-report/1", &[self.report().as_bytes()]);
        AuditVerdict { challenge: self.challenge, verdict: self.verdict, report }
    }
}
