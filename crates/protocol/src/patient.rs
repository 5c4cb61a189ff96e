//! A patient's consents and earnings.

use medveil_ledger::state::{consent::Consent, tariff::Reward};
use medveil_ledger::{AccountId, ContractId, Digest};

use crate::{Record, message::messages};

messages! {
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
