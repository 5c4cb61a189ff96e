//! The state of a contract, a request or a release, and what an account may do about it.

use medveil_ledger::state::{contract::Contract, release::Release};
use medveil_ledger::view::{Consequences, Stage, Step};

use crate::message::messages;
use crate::{Duty, Record, Refused};

/// An item of `GET /api/v1/contracts`.
pub type ListedContract = Record<Contract, WithStage>;
/// An item of `GET /api/v1/releases`.
pub type ListedRelease = Record<Release, WithStage>;

messages! {
    /// What the ledger's rules say about an object now. No proof covers it.
    pub struct View {
        pub stage: Stage,
        /// The rule that keeps it from being used, where the contract is the cause.
        pub obstacle: Option<Refused>,
        /// Who must act by when. Only members get these, with `duties=1`.
        pub duties: Vec<Duty>,
        /// The steps that would succeed for `account`.
        pub offers: Vec<OfferedStep>,
        /// The steps that would not.
        pub refusals: Vec<RefusedStep>,
        /// With `account`: the last delivery of a release that its recipient has fetched, or 0.
        pub fetched: u64,
    }

    /// A step that would succeed.
    pub struct OfferedStep {
        pub step: Step,
        pub consequences: Consequences,
    }

    /// A step that a rule would refuse.
    pub struct RefusedStep {
        pub step: Step,
        pub reason: Refused,
    }

    /// The extra member of a listed contract or release.
    pub struct WithStage {
        /// As in its view.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub stage: Option<Stage>,
    }
}

impl View {
    /// What a step would cause, if it would succeed.
    pub fn offer(&self, step: Step) -> Option<Consequences> {
        self.offers.iter().find(|offer| offer.step == step).map(|offer| offer.consequences)
    }

    /// The rule that would refuse a step.
    pub fn refusal(&self, step: Step) -> Option<&Refused> {
        self.refusals.iter().find(|refused| refused.step == step).map(|refused| &refused.reason)
    }
}
