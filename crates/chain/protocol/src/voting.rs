//! Which validators really vote.

use serde::{Deserialize, Serialize};

use crate::message::messages;

messages! {
    /// The validators' part in recent blocks, as one node sees it.
    pub struct Voting {
        pub validators: Vec<Voter>,
        /// The number of validators that vote.
        pub voting: u64,
        /// The number of votes that a block needs.
        pub needed: u64,
        /// The number of further validators that may fail without halting the chain.
        pub spare: u64,
    }

    /// A validator, and whether it votes.
    pub struct Voter {
        pub organisation: Option<String>,
        pub key: String,
        pub state: VoterState,
    }
}

/// Whether a validator takes part in consensus.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum VoterState {
    /// It has voted for a recent block.
    Voting,
    /// It is connected, but has not. It may be catching up, have a wrong clock, or be restored.
    NotVoting,
    /// Nothing was heard of it for ten seconds.
    Offline,
}

impl Voting {
    /// The state of the validator with this key; `None` if the key has no seat.
    pub fn state_of(&self, key: &str) -> Option<VoterState> {
        self.validators.iter().find(|voter| voter.key == key).map(|voter| voter.state)
    }
}
