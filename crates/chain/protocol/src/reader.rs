//! Reads the ledger's final state by key, in a node or over HTTP.

use medveil_ledger::{ChainId, Key};

/// The last final block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tip {
    /// Its height.
    pub height: u64,
    /// Its time, in milliseconds since 1970.
    pub time_ms: u64,
}

/// The ledger does not answer now. A later attempt may succeed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the ledger is unavailable: {0}")]
pub struct LedgerError(pub String);

/// Reads the state after the last final block.
pub trait Reader {
    /// The id of the chain.
    fn chain(&self) -> ChainId;

    /// The last final block.
    ///
    /// # Errors
    /// [`LedgerError`].
    fn tip(&self) -> Result<Tip, LedgerError>;

    /// The time of a final block, in milliseconds since 1970.
    ///
    /// # Errors
    /// [`LedgerError`].
    fn time_ms(&self, height: u64) -> Result<u64, LedgerError>;

    /// The bytes under a key; `None` if the state does not have the key.
    ///
    /// # Errors
    /// [`LedgerError`].
    fn get(&self, key: &Key) -> Result<Option<Vec<u8>>, LedgerError>;

    /// The bytes under several keys, in the same order. A remote ledger can answer them all at
    /// once.
    ///
    /// # Errors
    /// [`LedgerError`].
    fn get_all(&self, keys: &[Key]) -> Result<Vec<Option<Vec<u8>>>, LedgerError> {
        keys.iter().map(|key| self.get(key)).collect()
    }
}
