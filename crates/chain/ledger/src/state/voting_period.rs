//! Voting periods by the blocks' clock (GOV-3, GOV-7).
//!
//! Nobody knows in advance at which height such a period ends. So a proposal begins without a last
//! height, and the first block after its period writes it. [`Proposal::status`] and a proof of the
//! proposal then need no clock.
//!
//! All periods are equally long, so they end in the order of their proposals' numbers.

use borsh::{BorshDeserialize, BorshSerialize};

use super::key::{self, Domain, Key};
use super::proposal::{Outcome, Proposal};
use super::{Missing, Record, State, Versioned};
use crate::encoding::Canonical;

/// The first edition of the rules in which a vote lasts for a time.
pub const VOTING_PERIOD_RULES: u64 = 5;

/// Fourteen days, which outlast a week's holiday with both its weekends.
pub const VOTING_PERIOD_MS: u64 = 14 * 86_400_000;

/// The last height of a proposal that has none yet: the largest integer that JSON keeps exact.
pub const NO_LAST_HEIGHT: u64 = (1 << 53) - 1;

/// The voting period of a proposal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
#[non_exhaustive]
pub struct VotingPeriod {
    /// The number of the proposal.
    pub proposal: u64,
    /// The time from which votes are refused, in milliseconds since 1970.
    pub until_ms: u64,
}

impl Record for VotingPeriod {
    const DOMAIN: Domain = Domain::Proposal;
    const TABLE: u8 = 1;
    type Id = u64;
}

impl State<'_> {
    /// GOV-3: begins the period of a new proposal, and returns its end.
    pub(crate) fn begin_voting_period(&mut self, proposal: u64) -> Result<u64, Missing> {
        let until_ms = self.block().time_ms.saturating_add(VOTING_PERIOD_MS);
        let period = VotingPeriod { proposal, until_ms };
        if self.next_to_end()?.is_none() {
            self.write(next_to_end_key(), Some(period).encode());
        }
        self.create(&proposal, period);
        Ok(until_ms)
    }

    /// GOV-7: the last height of an open proposal, also before this block has written it.
    pub(crate) fn last_height(&self, number: u64, proposal: &Proposal) -> Result<u64, Missing> {
        let is_over = proposal.expires == NO_LAST_HEIGHT
            && self.latest::<VotingPeriod>(&number)?.is_some_and(|it| self.is_past(it.value));
        Ok(if is_over { self.block().height - 1 } else { proposal.expires })
    }

    /// GOV-7: writes the last height of undecided proposals whose periods are over.
    pub(crate) fn end_voting_periods(&mut self) -> Result<(), Missing> {
        let Some(first) = self.next_to_end()?.filter(|it| self.is_past(*it)) else { return Ok(()) };
        let numbers = first.proposal..first.proposal + ENDS_PER_BLOCK;
        self.request_keys(numbers.clone().flat_map(|number| {
            [Proposal::head_key(&number), VotingPeriod::head_key(&(number + 1))]
        }))?;

        for number in numbers {
            if let Some(Versioned { version, value, .. }) = self.latest::<Proposal>(&number)?
                && value.outcome == Outcome::Open
            {
                let expires = self.block().height - 1;
                self.append_version(&number, version, Proposal { expires, ..value });
            }
            let next = self.latest::<VotingPeriod>(&(number + 1))?.map(|found| found.value);
            self.write(next_to_end_key(), next.encode());
            if !next.is_some_and(|next| self.is_past(next)) {
                break;
            }
        }
        Ok(())
    }

    fn next_to_end(&self) -> Result<Option<VotingPeriod>, Missing> {
        Ok(self.read::<Option<VotingPeriod>>(&next_to_end_key())?.flatten())
    }

    fn is_past(&self, period: VotingPeriod) -> bool {
        period.until_ms <= self.block().time_ms
    }
}

/// The key of the period that ends next, if there is one.
pub(crate) fn next_to_end_key() -> Key {
    key::proposal_count().in_table(1)
}

/// Bounds the work of one block. The others wait for the next, and accept no votes meanwhile.
const ENDS_PER_BLOCK: u64 = 64;
