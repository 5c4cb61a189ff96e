//! Reads records of the state after the last final block, in the ledger's types.

use medveil_engine::{Engine, ProveError};
use medveil_ledger::{
    AccountId, Canonical as _, DecodeError, Digest, Versioned,
    state::{Record, key, study::StudyCeremony},
};

use crate::Node;

/// The reason why the state cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    /// The engine did not return it.
    #[error(transparent)]
    Engine(#[from] ProveError),
    /// Other rules wrote it.
    #[error("this version cannot decode the ledger state: {0}")]
    Unreadable(#[from] DecodeError),
}

impl ReadError {
    /// Whether the only reason is that the chain has not begun.
    pub fn is_too_early(&self) -> bool {
        matches!(self, ReadError::Engine(ProveError::NoBlock))
    }
}

impl Node {
    /// The latest version of a record; `None` if there is none.
    ///
    /// # Errors
    /// [`ReadError`] if the state cannot be read.
    pub async fn latest<R: Record>(&self, id: &R::Id) -> Result<Option<Versioned<R>>, ReadError> {
        self.value(R::head_key(id).as_ref()).await
    }

    /// The latest versions of several records, in the order of `ids`. All are from the state after
    /// the same block.
    ///
    /// # Errors
    /// [`ReadError`] if the state cannot be read.
    pub async fn latest_of<R: Record>(
        &self,
        ids: &[R::Id],
    ) -> Result<Vec<Option<Versioned<R>>>, ReadError> {
        latest_of(self.engine(), ids).await
    }

    /// A version of a record, counted from 1; `None` if there is none.
    ///
    /// # Errors
    /// [`ReadError`] if the state cannot be read.
    pub async fn version<R: Record>(
        &self,
        id: &R::Id,
        number: u64,
    ) -> Result<Option<Versioned<R>>, ReadError> {
        // Both keys are read under one header. The version is either the head or a past one with
        // its own key.
        let keys = [R::head_key(id), R::version_key(id, number)];
        let (_, values) =
            self.engine().get(keys.iter().map(|key| key.as_ref().to_vec()).collect()).await?;
        for bytes in values.into_iter().flatten() {
            let found: Versioned<R> = Versioned::decode(&bytes)?;
            if found.version == number {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    /// The height of the last final block, and an account's next nonce after it.
    ///
    /// # Errors
    /// [`ReadError`] if the state cannot be read.
    pub async fn nonce(&self, account: &AccountId) -> Result<(u64, u64), ReadError> {
        let (header, values) =
            self.engine().get(vec![key::nonce(account).as_ref().to_vec()]).await?;
        let nonce = match values.into_iter().next().flatten() {
            Some(bytes) => u64::decode(&bytes)?,
            None => 0,
        };
        Ok((header.height, nonce))
    }

    /// A ceremony of a study, by its id.
    ///
    /// # Errors
    /// [`ReadError`] if the state cannot be read.
    pub async fn study_ceremony(&self, id: &Digest) -> Result<Option<StudyCeremony>, ReadError> {
        let (_, values) =
            self.engine().get(vec![key::study_ceremony(id).as_ref().to_vec()]).await?;
        let bytes = values.into_iter().next().flatten();
        Ok(bytes.map(|bytes| StudyCeremony::decode(&bytes)).transpose()?)
    }

    async fn value<R: Record>(&self, key: &[u8]) -> Result<Option<Versioned<R>>, ReadError> {
        let (_, values) = self.engine().get(vec![key.to_vec()]).await?;
        match values.into_iter().next().flatten() {
            Some(bytes) => Ok(Some(Versioned::decode(&bytes)?)),
            None => Ok(None),
        }
    }
}

/// See [`Node::latest_of`].
pub(crate) async fn latest_of<R: Record>(
    engine: &Engine,
    ids: &[R::Id],
) -> Result<Vec<Option<Versioned<R>>>, ReadError> {
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    let keys = ids.iter().map(|id| R::head_key(id).as_ref().to_vec()).collect();
    let (_, values) = engine.get(keys).await?;
    let read = |bytes: medveil_chain::Bytes| Versioned::decode(&bytes).map_err(ReadError::from);
    values.into_iter().map(|value| value.map(read).transpose()).collect()
}
