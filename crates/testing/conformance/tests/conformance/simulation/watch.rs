//! The observations during a run: final blocks, acknowledged transactions, and the members that are
//! well.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    sync::{Arc, Mutex, MutexGuard},
};

use medveil_chain::{Block, Digest};

/// Violations that must never happen, whatever goes wrong. They were defined before the runs, and
/// each run checks all of them.
///
/// They must hold at any time while fewer than a third of the validators cheat.
#[derive(Clone, Debug)]
pub enum Failure {
    /// Two honest members have different final blocks at a height, or a member's final block has
    /// changed. This means a fork or a lost final block.
    Fork { height: u64, member: usize },
    /// A final block contradicts the rules when they are executed separately from genesis on. It
    /// contains a transaction that is forged or out of order, or another receipt, event or
    /// validator set.
    Invalid { height: u64, what: String },
    /// A member's state differs from the result of the blocks.
    State { member: usize, height: u64, key: String },
    /// No block became final for [`STALL_MS`], although a quorum of honest validators was up,
    /// connected and had correct clocks.
    Stall { height: u64, since_ms: u64 },
    /// An honest member acknowledged a transaction and is up again, but the transaction is neither
    /// final nor expired at the end.
    LostAcknowledged { member: usize, account: usize, nonce: u64 },
    /// An honest member is still behind long after all faults have ended.
    Behind { member: usize, height: u64, of: u64 },
    /// An honest member blocked another honest one, since it considered it dishonest.
    Accused { by: usize, whom: usize },
    /// Evidence from a member is not valid.
    Evidence { member: usize, what: String },
    /// An honest member's node stopped on its own.
    Halted { member: usize },
    /// The use of data in final blocks violates a claim. The ledger's tests define the claims in
    /// `claims.rs`, and check them without reading the state. Examples are a release without a
    /// decision, and access to a release with a patient who no longer consents. Others are an
    /// exceeded budget, differences that reveal a few patients, and an action without a known
    /// author.
    Claim { height: u64, what: String },
    /// A member's node has the block of a withdrawal, but would still grant access to the patient's
    /// data. A withdrawal must take effect in one block, on every node.
    StillOpen { member: usize, height: u64, withdrawn_at: u64 },
    /// A hospital's custodian stopped in a way that only people can resolve, or its work differs
    /// from its report. For example, the data contain other patients than the figures, or the
    /// auditor rejects an answer.
    Custodian { hospital: usize, what: String },
    /// An honest member accepted a transaction that somebody signed for another person.
    Impersonated { member: usize },
}

/// The longest time without a final block while a quorum is well. At most three leaders in a row
/// are not well, and each may delay a view by five seconds. A member also needs some seconds to
/// catch up.
pub const STALL_MS: u64 = 25_000;

/// The time after the last fault by which everything must be as if there had been none.
pub const SETTLE_MS: u64 = 60_000;

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Fork { height, member } => {
                write!(f, "fork: member {member} has another final block at height {height}")
            }
            Self::Invalid { height, what } => {
                write!(f, "the final block at height {height} is not valid: {what}")
            }
            Self::State { member, height, key } => {
                write!(f, "the state of member {member} at height {height} is wrong at {key}")
            }
            Self::Stall { height, since_ms } => {
                write!(
                    f,
                    "stall: nothing is final after height {height} for {since_ms} ms, though a \
                     quorum is well"
                )
            }
            Self::LostAcknowledged { member, account, nonce } => {
                write!(
                    f,
                    "member {member} lost nonce {nonce} of account {account}, which it had \
                     acknowledged"
                )
            }
            Self::Behind { member, height, of } => {
                write!(f, "member {member} is at height {height} of {of}")
            }
            Self::Accused { by, whom } => write!(f, "member {by} cut off {whom}, which is honest"),
            Self::Evidence { member, what } => {
                write!(f, "evidence of member {member} does not hold: {what}")
            }
            Self::Halted { member } => write!(f, "the node of member {member} stopped by itself"),
            Self::Claim { height, what } => write!(f, "the final block at height {height}: {what}"),
            Self::StillOpen { member, height, withdrawn_at } => {
                write!(
                    f,
                    "member {member} at height {height} grants what was withdrawn at {withdrawn_at}"
                )
            }
            Self::Custodian { hospital, what } => {
                write!(f, "the custodian of hospital {hospital}: {what}")
            }
            Self::Impersonated { member } => {
                write!(f, "member {member} took what another account signed")
            }
        }
    }
}

/// A transaction that a node acknowledged.
#[derive(Clone, Debug)]
pub struct Acknowledged {
    pub by: usize,
    pub account: usize,
    pub nonce: u64,
    pub expires: u64,
}

/// The observations.
#[derive(Clone, Default)]
pub struct Watch(Arc<Mutex<Seen>>);

#[derive(Default)]
pub struct Seen {
    /// The final blocks, as the first honest member showed them.
    pub blocks: BTreeMap<u64, Arc<Block>>,
    /// The last height that each member showed.
    pub heights: BTreeMap<usize, u64>,
    /// The time at which a new height was last shown, in milliseconds since 1970.
    pub progress_ms: u64,
    /// The times at which each height was first shown, in milliseconds since 1970.
    pub finals: Vec<u64>,
    pub acknowledged: BTreeMap<Digest, Acknowledged>,
    /// The transactions that are not final yet, with the times of their submission.
    pub waiting: BTreeMap<medveil_chain::Bytes, u64>,
    /// The longest time that a transaction took to become final.
    pub slowest_ms: u64,
    /// The violations found.
    pub failures: Vec<Failure>,
    /// The members that are currently expected to have problems, with the reasons.
    pub unwell: BTreeMap<usize, BTreeSet<&'static str>>,
    /// The number of submitted transactions.
    pub submitted: u64,
    pub crashes: u64,
    /// The largest difference between clocks that an overloaded node has reported.
    pub clock_difference: u64,
    /// The number of nodes that were asked after a withdrawal.
    pub asked: u64,
}

impl Watch {
    pub fn seen(&self) -> MutexGuard<'_, Seen> {
        self.0.lock().unwrap()
    }

    pub fn fail(&self, failure: Failure) {
        let mut seen = self.seen();
        if seen.failures.len() < 20 {
            seen.failures.push(failure);
        }
    }

    /// The highest final block that any honest member showed.
    pub fn height(&self) -> u64 {
        self.seen().blocks.last_key_value().map_or(0, |(height, _)| *height)
    }

    /// Records a final block that an honest member shows.
    pub fn block(&self, now: u64, member: usize, block: Arc<Block>) {
        let height = block.height();
        let fork = {
            let mut seen = self.seen();
            seen.heights
                .entry(member)
                .and_modify(|known| *known = (*known).max(height))
                .or_insert(height);
            match seen.blocks.get(&height) {
                Some(known) => known.header() != block.header(),
                None => {
                    for transaction in &block.body().transactions {
                        let submitted = seen.waiting.remove(transaction).unwrap_or(now);
                        seen.slowest_ms = seen.slowest_ms.max(now - submitted);
                    }
                    seen.blocks.insert(height, block);
                    seen.progress_ms = now;
                    seen.finals.push(now);
                    false
                }
            }
        };
        if fork {
            self.fail(Failure::Fork { height, member });
        }
    }

    pub fn unwell(&self, member: usize, why: &'static str) {
        self.seen().unwell.entry(member).or_default().insert(why);
    }

    pub fn well(&self, member: usize, why: &'static str) {
        if let Some(reasons) = self.seen().unwell.get_mut(&member) {
            reasons.remove(why);
        }
    }

    pub fn is_well(&self, member: usize) -> bool {
        self.seen().unwell.get(&member).is_none_or(BTreeSet::is_empty)
    }
}
