//! A patient's enrolment, consents, studies and earnings.

use medveil_ledger::state::{consent::Consent, tariff::Reward};
use medveil_ledger::{AccountId, ContractId, Digest, PublicKey, ReleaseId};

use crate::{Record, SessionToken, message::messages};

messages! {
    /// Signs in a patient who is about to enrol a passkey.
    pub struct EnrolmentSignIn {
        /// The unused enrolment code.
        pub code: SessionToken,
        /// The session outlasts the enrolment only if this key is enrolled.
        pub key: PublicKey,
    }

    /// The part of an approved application that patients may read.
    pub struct StudySummary {
        pub title: String,
        pub aim: String,
    }

    /// Whether the hospital selected a patient for one version of a release.
    pub struct Inclusion {
        pub release: ReleaseId,
        pub version: u64,
        pub included: bool,
    }

    /// All consents of a patient, newest first.
    pub struct PatientConsents {
        pub patient: AccountId,
        /// The number of consents ever given.
        pub given: u32,
        pub items: Vec<Record<Consent>>,
        pub next: Option<String>,
    }

    /// A patient's shares of settlements, newest first.
    pub struct Earnings {
        /// Whether this node has the patient's payroll.
        pub known: bool,
        /// The sum of all items.
        pub fen: u64,
        pub items: Vec<Earning>,
        pub next: Option<String>,
    }

    /// A patient's share of one settlement.
    pub struct Earning {
        pub settlement: Digest,
        pub contract: ContractId,
        pub period: u64,
        pub until_ms: u64,
        pub reward: Reward,
        pub paid: bool,
        pub fen: u64,
        /// The payment reference.
        pub reference: String,
    }
}
