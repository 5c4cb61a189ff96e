//! The interface to the rules: a deterministic state machine behind one object-safe trait.

use std::fmt;

use medveil_chain::{Bytes, Digest, PublicKey, ValidatorSet};

use crate::Pacing;

/// A key of the state: 1 to [`MAX_KEY_BYTES`](medveil_chain::MAX_KEY_BYTES) bytes, ordered
/// bytewise.
pub type Key = Vec<u8>;

/// The rules of the ledger, in the form that the engine calls.
///
/// Every method is a pure function of its arguments and gives the same result on every machine. It
/// must not use a clock, random numbers or iteration in hash order. The engine calls the methods
/// from several threads. It may call `execute` several times for one block, since keys were missing
/// or there are several branches. If two runs of the same block differ, the node halts.
pub trait StateMachine: Send + Sync + 'static {
    /// The entries of the state before the first block. They are written with block 1, before its
    /// transactions. [`Genesis::commit_application`](medveil_chain::Genesis::commit_application)
    /// commits to them in the given order.
    fn genesis_writes(&self) -> Vec<(Key, Vec<u8>)>;

    /// Checks transactions without the state: their encoding, chain, sizes and signatures. It is
    /// called with batches, on several threads. A block with a transaction that fails is invalid,
    /// and a member that sends such a transaction is disconnected.
    fn verify(&self, transactions: &[Bytes]) -> Vec<Result<TransactionInfo, Refusal>>;

    /// Checks a transaction against the final state, as if it were in the block `at`. This gives
    /// its submitter an early answer.
    ///
    /// # Errors
    /// [`Stop::Refused`] tells the submitter the reason. [`Stop::Missing`] makes the engine load
    /// the keys and call again.
    fn check(
        &self,
        transaction: &Bytes,
        at: &BlockContext,
        state: &dyn StateSnapshot,
    ) -> Result<(), Stop>;

    /// The keys that the block will probably read. This is a hint that lets the engine load them
    /// together.
    fn reads(&self, block: &BlockContext, transactions: &[Bytes]) -> Vec<Key>;

    /// Executes a block on the state before it.
    ///
    /// With [`Mode::Propose`], transactions that must not be in the block are left out, such as
    /// those that have expired or whose nonce was used. With [`Mode::Validate`], all are executed.
    ///
    /// # Errors
    /// [`Stop::Missing`] makes the engine load the keys and call again.
    /// [`Stop::Refused`], in `Validate` only, makes the block invalid.
    fn execute(
        &self,
        block: &BlockContext,
        transactions: &[Bytes],
        state: &dyn StateSnapshot,
        mode: Mode,
    ) -> Result<Executed, Stop>;

    /// The peers that may connect, with their addresses in the state: validators of this and the
    /// next epoch, and other members.
    ///
    /// # Errors
    /// [`Stop::Missing`] makes the engine load the keys and call again. [`Stop::Refused`] leaves
    /// the peers unchanged.
    fn peers(&self, state: &dyn StateSnapshot) -> Result<Vec<Peer>, Stop>;

    /// The pace of blocks according to the state; `None` leaves it unchanged.
    ///
    /// # Errors
    /// [`Stop::Missing`] makes the engine load the keys and call again. [`Stop::Refused`] leaves
    /// the pace unchanged.
    fn pacing(&self, state: &dyn StateSnapshot) -> Result<Option<Pacing>, Stop> {
        let _ = state;
        Ok(None)
    }
}

/// The loaded part of a state.
pub trait StateSnapshot: Send + Sync {
    /// The value of a key; `None` if it has none.
    ///
    /// # Errors
    /// The key is not loaded. Report it to the engine with [`Stop::Missing`].
    fn get(&self, key: &[u8]) -> Result<Option<&[u8]>, Missing>;
}

/// A key that is not loaded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Missing(pub Key);

/// The reason why a call of the state machine ended without a result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Stop {
    /// These keys must be loaded first.
    Missing(Vec<Key>),
    /// The rules do not allow it.
    Refused(Refusal),
}

impl From<Missing> for Stop {
    fn from(missing: Missing) -> Self {
        Self::Missing(vec![missing.0])
    }
}

/// A reason with a name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The name, for programs: `transaction.expired`.
    pub code: String,
    /// The reason for people, with the compared values. It never contains values of patients.
    pub message: String,
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.code, self.message)
    }
}

/// Facts about a transaction that the mempool needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionInfo {
    /// Its id, which does not depend on the bytes of the signature.
    pub id: Digest,
    /// The account in whose queue it waits.
    pub account: Vec<u8>,
    /// Its place in that queue. The nonces of an account are consecutive.
    pub nonce: u64,
    /// The last height at which it may be included.
    pub expires: u64,
}

/// The context of the block that is executed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BlockContext {
    /// The digest of the chain's genesis.
    pub genesis: Digest,
    /// The height of the block, from 1.
    pub height: u64,
    /// The block's time in milliseconds since 1970 (UTC).
    pub time: u64,
    /// The epoch of the block.
    pub epoch: u64,
    /// Whether it is the last block of the epoch, and the next validators are needed.
    pub epoch_end: bool,
    /// The validator that proposed it.
    pub leader: PublicKey,
    /// The validators of the epoch.
    pub validators: ValidatorSet,
}

/// Whether a block is being made or checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// Transactions may be left out.
    Propose,
    /// All are executed.
    Validate,
}

/// The result of executing a block.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Executed {
    /// Indices of the transactions that are in the block, ascending. With [`Mode::Validate`], all.
    pub included: Vec<usize>,
    /// The receipts, one for each included transaction.
    pub receipts: Vec<Vec<u8>>,
    /// The events in order.
    pub events: Vec<Vec<u8>>,
    /// New values; `None` removes the key. If a key appears several times, the last value counts.
    pub writes: Vec<(Key, Option<Vec<u8>>)>,
    /// The validators of the next epoch; `None` keeps them. Used only at the end of an epoch.
    pub next_validators: Option<ValidatorSet>,
}

/// A peer that may connect.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Peer {
    /// Its key, which is also its key as a validator.
    pub key: PublicKey,
    /// The address on which it listens: `host:port`.
    pub address: String,
}
