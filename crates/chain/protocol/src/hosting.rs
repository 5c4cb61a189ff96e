//! Hosted projects, and the messages that a host's node relays to its runner.

use std::collections::{BTreeMap, BTreeSet};

use medveil_ledger::state::hosting::Hosting;
use medveil_ledger::{AccountId, ReleaseId, RequestId};
use serde_json::Value;

use crate::message::messages;

messages! {
    /// A project whose team submits scripts, and gets no records.
    pub struct HostedProject {
        pub hosting: Hosting,
        /// The number of scripts that were started on its data.
        pub runs: u64,
        /// The number of those whose outputs have left the host.
        pub released_runs: u64,
        /// The latest version of each release. Empty while one is missing, or has patients whose
        /// deletion is ordered.
        pub deliveries: BTreeMap<ReleaseId, u64>,
        /// The deliveries up to which the host has yet to attest deletions.
        pub deletions: BTreeMap<ReleaseId, u64>,
        /// Whether its grant is over, or a release must be destroyed.
        pub has_ended: bool,
    }

    /// All runs of a runner that wait for a person.
    pub struct RunnerReport {
        pub runs: Vec<OpenRun>,
    }

    /// A run that waits for a person.
    pub struct OpenRun {
        pub project: RequestId,
        pub number: u32,
        pub author: AccountId,
        /// Whether it waits for reviewers. Otherwise its author has yet to see its outcome.
        pub is_held: bool,
        pub approved_by: BTreeSet<AccountId>,
    }

    /// A question to a runner, or its answer.
    pub struct RunnerMessage {
        /// Its form is internal to the console and `medveil script`.
        pub content: Value,
    }

    /// A question that waits for the runner.
    pub struct RunnerCall {
        pub number: u64,
        pub project: RequestId,
        /// The account that has signed in.
        pub account: AccountId,
        /// Whether it is a reviewer. Otherwise it is in the team.
        pub is_reviewer: bool,
        pub content: Value,
    }

    /// The runner's answer to the call with this number.
    pub struct RunnerReply {
        pub number: u64,
        pub content: Value,
    }
}
