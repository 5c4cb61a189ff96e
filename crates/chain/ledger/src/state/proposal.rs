//! Proposals, on which members vote.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::key::{self, Domain};
use super::{Missing, Record, State};
use crate::id::{AccountId, OrganisationId};
use crate::measure::Measure;
use crate::refusal::Refusal;

/// A measure with the votes on it.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Proposal {
    /// The measure.
    pub measure: Measure,
    /// The organisation that proposed it.
    pub organisation: OrganisationId,
    /// The account that proposed it.
    pub account: AccountId,
    /// The height at which it was made.
    pub opened: u64,
    /// The last height at which it can be voted on. From rules 5 on, a vote lasts for a time, and
    /// this is 2^53 - 1 unless that has passed without a decision.
    pub expires: u64,
    /// The votes, in the order in which they were cast.
    pub votes: Vec<Ballot>,
    /// The outcome.
    pub outcome: Outcome,
}

impl Record for Proposal {
    const DOMAIN: Domain = Domain::Proposal;
    // The number of the proposal, counted from 1.
    type Id = u64;
}

/// The vote of an organisation.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Ballot {
    /// The organisation that votes.
    pub organisation: OrganisationId,
    /// The account that cast it.
    pub account: AccountId,
    /// Whether the vote is for the proposal.
    pub approve: bool,
    /// The height of the vote.
    pub height: u64,
}

/// The outcome of a proposal.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "schema", schemars(rename = "ProposalOutcome"))]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    /// It can be voted on until it expires.
    Open,
    /// Enough voters approved, and it was carried out.
    Enacted {
        /// The height.
        height: u64,
    },
    /// Enough voters approved, but it could no longer be carried out.
    Failed {
        /// The height.
        height: u64,
        /// The reason.
        reason: Refusal,
    },
    /// So many voters are against it that it cannot pass.
    Rejected {
        /// The height.
        height: u64,
    },
}

impl Proposal {
    /// Its status at a height: `open`, `enacted`, `failed`, `rejected` or `expired`.
    pub fn status(&self, height: u64) -> &'static str {
        match self.outcome {
            Outcome::Open if height > self.expires => "expired",
            Outcome::Open => "open",
            Outcome::Enacted { .. } => "enacted",
            Outcome::Failed { .. } => "failed",
            Outcome::Rejected { .. } => "rejected",
        }
    }

    /// The ballot of an organisation.
    pub fn ballot(&self, organisation: OrganisationId) -> Option<&Ballot> {
        self.votes.iter().find(|ballot| ballot.organisation == organisation)
    }
}

impl State<'_> {
    /// The number of proposals so far.
    pub(crate) fn proposal_count(&self) -> Result<u64, Missing> {
        Ok(self.read(&key::proposal_count())?.unwrap_or(0))
    }
}
