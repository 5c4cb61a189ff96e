//! The state of the chain, as bytes under keys. Each kind of record has its own file.
//!
//! The rules read a [`Snapshot`] (the state after the parent block) and write into an overlay. The
//! overlay is applied only when the block is final. A snapshot may not have loaded a key. Then it
//! returns [`Missing`], and the caller loads the key and tries again. Execution is a pure function,
//! so this is safe.
//!
//! Facts that must be provable later are stored as a [`Record`]. Each change appends a version, and
//! the old ones are kept forever. [`key`] explains the proofs.

pub mod access;
pub mod account;
mod address;
pub mod assumptions;
pub mod book;
pub mod budget;
pub mod care;
pub mod certificate;
pub mod challenge;
pub mod charter;
pub mod confirmation;
pub mod consent;
pub mod contract;
pub mod coverage;
pub mod credential;
pub mod custody;
pub mod dataset;
pub mod destruction;
pub mod export;
pub mod exposure;
pub mod freeze;
pub mod hosting;
pub mod incident;
pub mod issuer;
pub mod job;
mod job_advice;
pub(crate) mod job_review;
pub mod key;
pub mod offer;
pub mod opening_quota;
pub mod organisation;
pub mod parameters;
pub mod patient;
pub mod project;
pub mod proposal;
pub mod rate;
pub mod register;
pub mod release;
pub mod request;
pub mod sandbox;
pub mod settlement;
pub mod study;
pub mod tariff;
pub mod term_extension;
pub mod trail;
pub mod validators;
pub mod voting_period;

use std::cell::RefCell;
use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};

use crate::encoding::Canonical;
use crate::execute::BlockContext;
use key::{Domain, Key};

/// The state after the parent block.
pub trait Snapshot {
    /// The bytes under a key; `None` if the state does not have the key.
    ///
    /// # Errors
    /// [`Missing`] if the key is not loaded.
    fn get(&self, key: &[u8]) -> Result<Option<&[u8]>, Missing>;
}

/// A key that the snapshot has not loaded. Load it and try again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the key {0:?} is not loaded")]
pub struct Missing(pub Key);

impl Snapshot for BTreeMap<Key, Vec<u8>> {
    /// The map is the whole state, so a missing key does not exist.
    fn get(&self, key: &[u8]) -> Result<Option<&[u8]>, Missing> {
        Ok(BTreeMap::get(self, key).map(Vec::as_slice))
    }
}

/// A kind of object that the state stores with its history.
pub trait Record: BorshSerialize + BorshDeserialize {
    /// The domain of its keys.
    const DOMAIN: Domain;
    /// Its table within the domain, below 64. Kinds added since rules 3 share a domain.
    const TABLE: u8 = 0;
    /// The id of an object of this kind.
    type Id: RecordId;

    /// The key of the latest version: a [`Versioned`] record.
    fn head_key(id: &Self::Id) -> Key {
        key::head(Self::DOMAIN, id).in_table(Self::TABLE)
    }

    /// The key of a replaced version, counted from 1: a [`Versioned`] record.
    fn version_key(id: &Self::Id, version: u64) -> Key {
        key::version(Self::DOMAIN, id, version).in_table(Self::TABLE)
    }
}

/// The id of a record. All ids of one domain have the same length.
pub trait RecordId {
    /// Appends the id to a key.
    fn write(&self, key: &mut Key);
}

/// One version of a record. It never changes.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Versioned<T> {
    /// The number, counted from 1.
    pub version: u64,
    /// The height of the block that wrote it.
    pub height: u64,
    /// The value.
    pub value: T,
}

impl<T> Versioned<T> {
    /// Whether this version was in force at a height.
    /// `next` is the height of the next version; `None` if there is none. Both can be proven: by
    /// the inclusion of both versions, or of this one as the head.
    pub fn in_force_at(&self, height: u64, next: Option<u64>) -> bool {
        self.height <= height && next.is_none_or(|next| height < next)
    }
}

/// A point inside a transaction.
#[derive(Clone, Copy)]
pub(crate) struct Mark(usize);

/// The state as a block's transactions see it: a snapshot with the block's writes over it.
pub struct State<'a> {
    snapshot: &'a dyn Snapshot,
    block: BlockContext,
    writes: BTreeMap<Key, Option<Vec<u8>>>,
    /// The earlier values of the keys that the current transaction has written.
    undo: Vec<(Key, Option<Option<Vec<u8>>>)>,
    /// Further keys that a transaction needs, besides the one at which it stopped.
    wanted: RefCell<Vec<Key>>,
}

impl<'a> State<'a> {
    /// The state at the beginning of a block.
    pub fn new(block: BlockContext, snapshot: &'a dyn Snapshot) -> Self {
        State {
            snapshot,
            block,
            writes: BTreeMap::new(),
            undo: Vec::new(),
            wanted: RefCell::default(),
        }
    }

    /// The current block.
    pub fn block(&self) -> &BlockContext {
        &self.block
    }

    /// The latest version of a record.
    pub(crate) fn latest<R: Record>(&self, id: &R::Id) -> Result<Option<Versioned<R>>, Missing> {
        self.read(&R::head_key(id))
    }

    /// Appends the first version of a record. INVARIANT: the record does not exist.
    pub(crate) fn create<R: Record>(&mut self, id: &R::Id, value: R) {
        self.append(id, 1, value);
    }

    /// Appends the version after `before`, which must be the latest.
    pub(crate) fn append_version<R: Record>(&mut self, id: &R::Id, before: u64, value: R) {
        self.append(id, before + 1, value);
    }

    fn append<R: Record>(&mut self, id: &R::Id, version: u64, value: R) {
        let head = R::head_key(id);
        // The latest version is stored under the head key, so that reading or proving the present
        // state takes one key. The replaced version moves to its own key.
        if version > 1 {
            let replaced = self
                .bytes(&head)
                .ok()
                .flatten()
                .expect("who appends a version has read the one before");
            let replaced = replaced.to_vec();
            self.write(R::version_key(id, version - 1), replaced);
        }
        self.write(head, Versioned { version, height: self.block.height, value }.encode());
    }

    /// The bytes under a key.
    fn bytes(&self, key: &Key) -> Result<Option<&[u8]>, Missing> {
        match self.writes.get(key) {
            Some(written) => Ok(written.as_deref()),
            None => self.snapshot.get(key.as_ref()),
        }
    }

    /// The value under a key.
    pub(crate) fn read<T: BorshDeserialize + BorshSerialize>(
        &self,
        key: &Key,
    ) -> Result<Option<T>, Missing> {
        Ok(self
            .bytes(key)?
            .map(|bytes| T::decode(bytes).expect("a record is read as the type that wrote it")))
    }

    /// Requests all of these keys at once. Otherwise each missing key would cost a pass of its own.
    pub(crate) fn request_keys(&self, keys: impl IntoIterator<Item = Key>) -> Result<(), Missing> {
        let missing: Vec<Key> = keys
            .into_iter()
            .filter(|key| {
                !self.writes.contains_key(key) && self.snapshot.get(key.as_ref()).is_err()
            })
            .collect();
        let Some(first) = missing.first().copied() else { return Ok(()) };
        self.wanted.borrow_mut().extend(missing);
        Err(Missing(first))
    }

    /// The keys that [`State::request_keys`] has asked for since the last call.
    pub(crate) fn take_wanted(&self) -> Vec<Key> {
        self.wanted.take()
    }

    /// The same keys and a missing one, each once.
    pub(crate) fn wanted_with(&self, Missing(key): Missing) -> Vec<Key> {
        let mut keys = self.take_wanted();
        keys.push(key);
        keys.sort_unstable();
        keys.dedup();
        keys
    }

    /// Whether there is anything under a key.
    pub(crate) fn has(&self, key: &Key) -> Result<bool, Missing> {
        Ok(self.bytes(key)?.is_some())
    }

    /// Writes a value under a key.
    pub(crate) fn write(&mut self, key: Key, value: Vec<u8>) {
        let before = self.writes.insert(key, Some(value));
        self.undo.push((key, before));
    }

    /// Begins a transaction, whose writes can be rolled back.
    pub(crate) fn begin(&mut self) {
        self.undo.clear();
    }

    /// A point in the transaction for [`State::roll_back`].
    pub(crate) fn mark(&self) -> Mark {
        Mark(self.undo.len())
    }

    /// Undoes all writes since a mark of this transaction.
    pub(crate) fn roll_back(&mut self, mark: Mark) {
        for (key, before) in self.undo.drain(mark.0..).rev() {
            match before {
                Some(value) => self.writes.insert(key, value),
                None => self.writes.remove(&key),
            };
        }
    }

    /// The writes of the block.
    pub(crate) fn into_writes(self) -> BTreeMap<Key, Option<Vec<u8>>> {
        self.writes
    }
}

/// Reads a record from a snapshot, outside of any block.
pub(crate) fn latest<R: Record>(
    snapshot: &dyn Snapshot,
    id: &R::Id,
) -> Result<Option<Versioned<R>>, Missing> {
    let bytes = snapshot.get(R::head_key(id).as_ref())?;
    Ok(bytes
        .map(|bytes| Versioned::decode(bytes).expect("a record is read as the type that wrote it")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::id::ChainId;

    fn block(height: u64) -> BlockContext {
        BlockContext { chain: ChainId([0; 32]), height, epoch: 0, time_ms: 0, epoch_end: false }
    }

    #[test]
    fn what_a_refused_transaction_wrote_is_taken_back() {
        let key = |n: u8| Key::new(&[n]);
        let snapshot = BTreeMap::from([(key(1), 10u64.encode())]);
        let mut state = State::new(block(1), &snapshot);
        state.begin();
        state.write(key(1), 11u64.encode());
        state.begin();
        let mark = state.mark();
        state.write(key(1), 12u64.encode());
        state.write(key(2), 20u64.encode());
        state.write(key(2), 21u64.encode());
        assert_eq!(state.read(&key(2)), Ok(Some(21u64)));
        state.roll_back(mark);
        assert_eq!((state.read(&key(1)), state.read::<u64>(&key(2))), (Ok(Some(11u64)), Ok(None)));
        assert_eq!(state.into_writes(), BTreeMap::from([(key(1), Some(11u64.encode()))]));
    }

    #[test]
    fn a_version_is_in_force_from_its_height_until_the_next() {
        let version = Versioned { version: 2, height: 5, value: () };
        for (height, next, expected) in [
            (4, None, false),
            (5, None, true),
            (9, None, true),
            (7, Some(8), true),
            (8, Some(8), false),
            (5, Some(5), false),
        ] {
            assert_eq!(version.in_force_at(height, next), expected, "{height} {next:?}");
        }
    }
}
