//! Keeps what an action has made of a block, so that a note is cleaned once however often the
//! release is rehearsed.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use medveil_columns::{SpillStore, StoredBytes};
use medveil_deid_core::action::Refusal;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::spans::CleanedText;

use super::new_column::NewColumn;

/// What an action has made of one column of a block.
pub(crate) struct ActionResult {
    pub(crate) column: NewColumn,
    /// The rows whose records the action drops.
    pub(crate) dropped: Vec<usize>,
    /// The number of values that it could not read.
    pub(crate) invalid: u64,
    /// The spans that it has replaced, by row.
    pub(crate) cleaned: Vec<(usize, Vec<CleanedText>)>,
    /// The first value that the action could not read, with its row in the block.
    pub(crate) refused: Option<(Refusal, usize)>,
    /// The first such value that stops the run. The rest of the result is then incomplete.
    pub(crate) failure: Option<(Refusal, usize)>,
}

/// The results for one block, by column. They are valid for one plan, study and schema.
pub(crate) struct ActionCache {
    store: Arc<SpillStore>,
    results: Mutex<BTreeMap<usize, Box<StoredResult>>>,
    is_last_pass: AtomicBool,
}

struct StoredResult {
    bytes: StoredBytes,
    refused: Option<(Refusal, usize)>,
}

impl ActionCache {
    pub(super) fn new(store: Arc<SpillStore>) -> ActionCache {
        ActionCache { store, results: Mutex::default(), is_last_pass: AtomicBool::new(false) }
    }

    /// Stops storing results, since no later pass would read them.
    pub(crate) fn begin_last_pass(&self) {
        self.is_last_pass.store(true, Ordering::Relaxed);
    }

    /// The result for a column from an earlier pass, or else from `compute`.
    pub(crate) fn get_or_compute(
        &self,
        column: usize,
        compute: impl FnOnce() -> ActionResult,
    ) -> Result<ActionResult, TableError> {
        // Nobody waits for the lock: a pass gives each block to one thread.
        let mut results = self.results.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(stored) = results.get(&column) {
            let (column, dropped, invalid, cleaned) =
                borsh::from_slice(&self.store.get(&stored.bytes)?)?;
            let refused = stored.refused;
            return Ok(ActionResult { column, dropped, invalid, cleaned, refused, failure: None });
        }
        let result = compute();
        if result.failure.is_none() && !self.is_last_pass.load(Ordering::Relaxed) {
            let bytes =
                borsh::to_vec(&(&result.column, &result.dropped, result.invalid, &result.cleaned))
                    .and_then(|bytes| self.store.put(bytes))
                    .map_err(|error| TableError::new(Trouble::Write(error)))?;
            results.insert(column, Box::new(StoredResult { bytes, refused: result.refused }));
        }
        Ok(result)
    }
}
