//! Asks members for a plan or document. Its digest authenticates it, so the first valid copy wins.

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use medveil_ledger::{Digest, OrganisationId, state::validators::Roster};
use tokio::{runtime::Handle, task::JoinSet, time::timeout};

use super::{Custody, lock};

impl Custody {
    /// Runs `fetch` on a blocking thread for each of `members`, by default for all that have seats.
    /// `fetch` should store its result, because it may finish after the timeout.
    pub(super) async fn search<T: Send + 'static>(
        &self,
        key: Digest,
        members: Option<BTreeSet<OrganisationId>>,
        fetch: impl Fn(&Custody, &Handle, OrganisationId) -> Option<T> + Clone + Send + 'static,
    ) -> Option<T> {
        lock(&self.0.failed_searches).retain(|_, failed| failed.elapsed() < RETRY_INTERVAL);
        if lock(&self.0.failed_searches).contains_key(&key) {
            return None;
        }
        let seats = self.agent().node().latest::<Roster>(&()).await.ok()??.value.seats;
        let members = members.unwrap_or_else(|| seats.into_keys().collect());
        let mut answers = JoinSet::new();
        for member in members.into_iter().filter(|member| *member != self.organisation()) {
            let (custody, runtime, fetch) = (self.clone(), Handle::current(), fetch.clone());
            answers.spawn_blocking(move || fetch(&custody, &runtime, member));
        }
        let first = async {
            loop {
                if let Ok(Some(found)) = answers.join_next().await? {
                    return Some(found);
                }
            }
        };
        let found = timeout(TIMEOUT, first).await.ok().flatten();
        if found.is_none() {
            lock(&self.0.failed_searches).insert(key, Instant::now());
        }
        found
    }
}

/// A waiting release needs its plan at every block, but members are asked only this often.
const RETRY_INTERVAL: Duration = Duration::from_secs(15);
/// Shorter than a client's timeout, so that a member that hangs does not fail the whole request.
const TIMEOUT: Duration = Duration::from_secs(15);
