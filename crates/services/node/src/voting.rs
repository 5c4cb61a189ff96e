//! Which validators really vote, and how many more may fail.

use std::time::{Duration, Instant};

use medveil_chain::PublicKey;
use medveil_engine::Status;
use medveil_protocol::{Voter, VoterState, Voting, build};

use crate::{
    Node,
    readiness::{BEHIND, SILENCE, is_heard, quorum},
    status::Report,
};

/// The time limit of a roll call, for a chain that has halted.
pub(crate) const ROLL_CALL: Duration = Duration::from_secs(20);

impl Node {
    /// The validators' part in recent blocks; `None` if the node has stopped or has no block.
    pub async fn voting(&self) -> Option<Voting> {
        let turnout = self.engine().turnout();
        self.count_voters(|key| turnout.is_voting(key)).await
    }

    /// Asks for new blocks, and counts only the votes for these. Unlike [`Node::voting`], this
    /// notices a validator that stopped a moment ago.
    pub(crate) async fn roll_call(&self) -> Option<Voting> {
        let started = Instant::now();
        // Votes for the next ballot may be on their way already.
        let first = self.engine().turnout().ballots() + 2;
        loop {
            self.engine().wake();
            tokio::time::sleep(Duration::from_millis(200)).await;
            let turnout = self.engine().turnout();
            let voting = self.count_voters(|key| turnout.has_voted_since(key, first)).await?;
            if voting.validators.iter().all(|voter| voter.state != VoterState::NotVoting)
                || turnout.ballots() > first + turnout.window()
                || started.elapsed() > ROLL_CALL
            {
                return Some(voting);
            }
        }
    }

    async fn count_voters(&self, has_voted: impl Fn(&PublicKey) -> bool) -> Option<Voting> {
        let status = self.engine().status().await?;
        let seats = self.seats().await;
        let mut validators = Vec::new();
        for key in &status.validators {
            let organisation = seats.get(key.as_ref()).map(|(holder, _)| holder.to_string());
            let state = state_of(&status, key, has_voted(key));
            validators.push(build!(Voter { organisation, key: key.to_string(), state }));
        }
        tally(validators)
    }
}

/// Guesses from the status of an older node, which does not observe votes.
pub(crate) fn estimate_voting(report: &Report) -> Option<Voting> {
    let height = report.tip.as_ref()?.height;
    let mut validators = Vec::new();
    for member in &report.validators {
        let peer = report.peers.iter().find(|peer| peer.key == member.key);
        let heard = peer.filter(|peer| peer.silent_ms.is_some_and(|silent| silent <= SILENCE));
        let state = match heard.and_then(|peer| peer.height) {
            None if member.key != report.key => VoterState::Offline,
            Some(theirs) if theirs.saturating_add(BEHIND) < height => VoterState::NotVoting,
            _ => VoterState::Voting,
        };
        let (organisation, key) = (member.organisation.clone(), member.key.clone());
        validators.push(build!(Voter { organisation, key, state }));
    }
    tally(validators)
}

fn tally(validators: Vec<Voter>) -> Option<Voting> {
    let voters = validators.iter().filter(|voter| voter.state == VoterState::Voting);
    let (voting, needed) = (voters.count() as u64, quorum(validators.len() as u64));
    let spare = voting.saturating_sub(needed);
    (needed > 0).then(|| build!(Voting { validators, voting, needed, spare }))
}

fn state_of(status: &Status, validator: &PublicKey, has_voted: bool) -> VoterState {
    let is_own = *validator == status.key;
    if !is_own && !status.peers.iter().any(|peer| peer.key == *validator && is_heard(peer)) {
        VoterState::Offline
    } else if !has_voted || is_own && status.abstains {
        VoterState::NotVoting
    } else {
        VoterState::Voting
    }
}
