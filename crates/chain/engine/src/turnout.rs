//! Observes which validators really vote.
//!
//! A certificate cannot tell, since it holds only the first votes of a quorum. So this counts the
//! single votes, also late ones. Each comes over its signer's own authenticated connection.

use std::collections::{BTreeMap, BTreeSet};

use medveil_chain::PublicKey;

/// The number of recent views for which late votes still count.
const VIEWS: usize = 16;

/// The validators' votes for proposals that got a quorum. Such a proposal is a *ballot*.
#[derive(Clone, Debug, Default)]
pub struct Turnout {
    epoch: u64,
    /// The validators in the order of consensus, each with the last ballot in which it voted. That
    /// is `None` if it has said that it abstains.
    last_votes: Vec<(PublicKey, Option<u64>)>,
    ballots: u64,
    views: BTreeMap<u64, Tally>,
}

#[derive(Clone, Debug, Default)]
struct Tally {
    voters: BTreeSet<usize>,
    ballot: Option<u64>,
}

impl Turnout {
    /// The number of ballots since the node started.
    pub fn ballots(&self) -> u64 {
        self.ballots
    }

    /// The number of ballots in which each validator leads twice. Even one that is always too slow
    /// for the others' proposals votes for its own.
    pub fn window(&self) -> u64 {
        2 * self.last_votes.len() as u64
    }

    /// Whether a validator has voted in this ballot or a later one. A new validator counts as
    /// having voted in the last ballot before it.
    pub fn has_voted_since(&self, validator: &PublicKey, ballot: u64) -> bool {
        self.last_votes.iter().any(|(key, last)| key == validator && *last >= Some(ballot))
    }

    /// Whether a validator has voted within the window.
    pub fn is_voting(&self, validator: &PublicKey) -> bool {
        self.has_voted_since(validator, self.ballots.saturating_sub(self.window()))
    }

    pub(crate) fn begin_epoch<'a>(
        &mut self,
        epoch: u64,
        validators: impl Iterator<Item = &'a PublicKey>,
    ) {
        let known: BTreeMap<_, _> = self.last_votes.drain(..).collect();
        for key in validators {
            let last = known.get(key).copied().unwrap_or(Some(self.ballots));
            self.last_votes.push((key.clone(), last));
        }
        self.epoch = epoch;
        self.views.clear();
    }

    /// Records a vote for the proposal of a view.
    pub(crate) fn record_vote(&mut self, epoch: u64, view: u64, signer: usize) {
        let validators = self.last_votes.len();
        if epoch != self.epoch || signer >= validators {
            return;
        }
        let tally = self.views.entry(view).or_default();
        tally.voters.insert(signer);
        if tally.ballot.is_none() && tally.voters.len() >= validators - (validators - 1) / 3 {
            self.ballots += 1;
            tally.ballot = Some(self.ballots);
        }
        for voter in &tally.voters {
            let (_, last) = &mut self.last_votes[*voter];
            *last = tally.ballot.max(*last);
        }
        if self.views.len() > VIEWS {
            self.views.pop_first();
        }
    }

    /// A chain that has halted holds no ballots, so it could not show an abstention.
    pub(crate) fn record_abstention(&mut self, validator: &PublicKey) {
        if let Some((_, last)) = self.last_votes.iter_mut().find(|(key, _)| key == validator) {
            *last = None;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::NodeKey;

    fn keys() -> [PublicKey; 4] {
        [1, 2, 3, 4].map(|seed| NodeKey::from_seed([seed; 32]).public())
    }

    /// The turnout after ten views in which only the first three validators voted.
    fn without_the_last() -> Turnout {
        let mut turnout = Turnout::default();
        turnout.begin_epoch(0, keys().iter());
        for view in 1..=10 {
            (0..3).for_each(|signer| turnout.record_vote(0, view, signer));
        }
        turnout
    }

    fn voting(turnout: &Turnout) -> [bool; 4] {
        keys().map(|key| turnout.is_voting(&key))
    }

    #[test]
    fn a_late_vote_counts_and_a_lone_one_does_not() {
        let mut turnout = without_the_last();
        turnout.record_vote(0, 11, 3);
        assert_eq!(voting(&turnout), [true, true, true, false]);
        turnout.record_vote(0, 10, 3);
        assert_eq!(voting(&turnout), [true; 4]);
    }

    #[test]
    fn absence_and_abstention_outlast_an_epoch() {
        let mut turnout = without_the_last();
        turnout.record_abstention(&keys()[0]);
        turnout.begin_epoch(1, keys().iter());
        assert_eq!(voting(&turnout), [false, true, true, false]);
    }
}
