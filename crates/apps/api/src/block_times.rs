//! Caches block timestamps, which most responses need and which never change.

use std::{
    collections::HashMap,
    sync::{Mutex, MutexGuard, PoisonError},
};

use crate::{node_reads::NodeReads, problem::Problem};

/// The maximum number of blocks whose times are kept: about 2 MB.
const MOST: usize = 65_536;

/// The times that were asked for, by height.
#[derive(Default)]
pub(crate) struct BlockTimes(Mutex<HashMap<u64, u64>>);

impl BlockTimes {
    /// The time of a block in milliseconds since 1970; `None` if it is not indexed.
    pub(crate) async fn of(&self, reads: &NodeReads, height: u64) -> Result<Option<u64>, Problem> {
        if let Some(time_ms) = self.lock().get(&height) {
            return Ok(Some(*time_ms));
        }
        let found = reads.index(move |index| index.time_of(height)).await?;
        if let Some(time_ms) = found {
            let mut known = self.lock();
            if known.len() >= MOST {
                known.clear();
            }
            known.insert(height, time_ms);
        }
        Ok(found)
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<u64, u64>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
