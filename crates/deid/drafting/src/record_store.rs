//! Keeps the identifiers, and the patients' records with which texts are cleaned, within the run's
//! memory.

use std::borrow::Cow;
use std::io;
use std::sync::Arc;

use medveil_deid_core::job::Job;
use medveil_intake::spool::SpoolError;
use medveil_schema::{Identifiers, Page};
use medveil_scratch::{SpillStore, StoredBytes};

/// From now on, what exceeds a sixteenth of the memory for caches waits in an encrypted temporary
/// file.
pub fn limit(identifiers: &mut Identifiers, job: &Job<'_>) -> Result<(), SpoolError> {
    let Some(records) = &mut identifiers.records else { return Ok(()) };
    let store = Arc::new(
        SpillStore::new(job.cache_memory() / 16, &std::env::temp_dir()).map_err(SpoolError)?,
    );
    records.store_in(Arc::new(move |page| {
        Ok(Arc::new(StoredPage { bytes: store.put(page)?, store: Arc::clone(&store) })
            as Arc<dyn Page>)
    }));
    Ok(())
}

/// The same for the identifiers, once all are added.
pub fn complete(identifiers: &mut Identifiers, job: &Job<'_>) -> Result<(), SpoolError> {
    identifiers.spill(job.cache_memory() / 16).map_err(SpoolError)
}

/// Stops a run whose searches may have lacked some identifiers or records.
pub fn check(identifiers: &Identifiers) -> Result<(), SpoolError> {
    match identifiers.failure() {
        Some(kind) => Err(SpoolError(kind.into())),
        None => Ok(()),
    }
}

struct StoredPage {
    store: Arc<SpillStore>,
    bytes: StoredBytes,
}

impl Page for StoredPage {
    fn read(&self) -> io::Result<Cow<'_, [u8]>> {
        self.store.get(&self.bytes)
    }
}
