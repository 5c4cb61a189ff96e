//! The interface to the ledger, for the custodian and the auditor.
//!
//! It shows only final blocks. The node implements these traits with its engine, and tests
//! implement them with only the rules.

use std::collections::BTreeMap;

use medveil_ledger::encoding::Canonical as _;
use medveil_ledger::state::Record;
use medveil_ledger::{Action, ChainId, Digest, Event, Key, OrganisationId, Outcome, Versioned};
pub use medveil_protocol::reader::{LedgerError, Reader, Tip};

/// The outcome of a final action.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Done {
    /// The height of its block.
    pub height: u64,
    /// The transaction with the action.
    pub transaction: Digest,
    /// The outcome of the transaction.
    pub outcome: Outcome,
}

/// A ledger on which a custodian acts for its organisation.
pub trait Ledger: Reader {
    fn organisation(&self) -> OrganisationId;

    /// At most `limit` final events with a number above `after`, in order. The numbers increase,
    /// and are the same after a restart. 0 is before the first event.
    ///
    /// # Errors
    /// [`LedgerError`].
    fn events(&self, after: u64, limit: usize) -> Result<Vec<(u64, Event)>, LedgerError>;

    /// Whether [`Ledger::events`] reaches back to the first block.
    fn has_all_events(&self) -> bool {
        true
    }

    /// Asks a resting chain for blocks, so that the ledger's time keeps up with a deadline.
    fn wake(&self) {}

    /// Signs an action with the custodian's account, submits it, and waits until it is final.
    ///
    /// # Errors
    /// [`LedgerError`] if the outcome is unknown. The action may still become final, so the caller
    /// must check the state before trying again.
    fn act(&self, action: Action) -> Result<Done, LedgerError>;
}

/// The latest version of a record.
///
/// # Errors
/// [`LedgerError`], also if the bytes are not such a record.
pub fn latest<R: Record>(
    ledger: &dyn Reader,
    id: &R::Id,
) -> Result<Option<Versioned<R>>, LedgerError> {
    read(ledger, &R::head_key(id))
}

/// A version of a record.
///
/// # Errors
/// [`LedgerError`].
pub fn version<R: Record>(
    ledger: &dyn Reader,
    id: &R::Id,
    number: u64,
) -> Result<Option<Versioned<R>>, LedgerError> {
    if let Some(found) = read(ledger, &R::version_key(id, number))? {
        return Ok(Some(found));
    }
    // The latest version may only exist under the head key.
    Ok(latest::<R>(ledger, id)?.filter(|found| found.version == number))
}

/// The version of a record that was in force at a height. The past of the ledger does not change,
/// so later versions make no difference.
///
/// # Errors
/// [`LedgerError`].
pub fn at<R: Record>(
    ledger: &dyn Reader,
    id: &R::Id,
    height: u64,
) -> Result<Option<Versioned<R>>, LedgerError> {
    let mut found = latest::<R>(ledger, id)?;
    while let Some(later) = found.as_ref().filter(|found| found.height > height) {
        found = match later.version {
            1 => None,
            number => version::<R>(ledger, id, number - 1)?,
        };
    }
    Ok(found)
}

/// A ledger with values that were read in advance. They may be older than its latest block, so use
/// it only for questions about the past, which does not change.
pub(crate) struct Prefetched<'a> {
    ledger: &'a dyn Reader,
    known: BTreeMap<Key, Option<Vec<u8>>>,
}

/// The number of values in one request.
const CHUNK: usize = 1024;

impl<'a> Prefetched<'a> {
    pub(crate) fn new(ledger: &'a dyn Reader) -> Self {
        Prefetched { ledger, known: BTreeMap::new() }
    }

    /// Reads the values of the keys.
    pub(crate) fn load(&mut self, keys: impl IntoIterator<Item = Key>) -> Result<(), LedgerError> {
        let keys: Vec<Key> = keys.into_iter().collect();
        for keys in keys.chunks(CHUNK) {
            self.known.extend(keys.iter().copied().zip(self.ledger.get_all(keys)?));
        }
        Ok(())
    }
}

impl Reader for Prefetched<'_> {
    fn chain(&self) -> ChainId {
        self.ledger.chain()
    }

    fn tip(&self) -> Result<Tip, LedgerError> {
        self.ledger.tip()
    }

    fn time_ms(&self, height: u64) -> Result<u64, LedgerError> {
        self.ledger.time_ms(height)
    }

    fn get(&self, key: &Key) -> Result<Option<Vec<u8>>, LedgerError> {
        match self.known.get(key) {
            Some(known) => Ok(known.clone()),
            None => self.ledger.get(key),
        }
    }
}

fn read<R: Record>(ledger: &dyn Reader, key: &Key) -> Result<Option<Versioned<R>>, LedgerError> {
    let decode = |bytes: Vec<u8>| {
        Versioned::decode(&bytes).map_err(|error| LedgerError(format!("invalid record: {error}")))
    };
    ledger.get(key)?.map(decode).transpose()
}
