//! Fetches the plans of contracts from other members. The digest on the ledger authenticates a
//! plan, so any member may supply it.

use medveil_custodian::PlanStore;
use medveil_ledger::Digest;
use tokio::task::spawn_blocking;

use super::Custody;

impl Custody {
    /// The plans that this node has.
    pub fn plans(&self) -> PlanStore {
        self.0.plans.clone()
    }

    /// A plan as JSON. One that comes from another member is stored here too.
    pub async fn plan(&self, digest: Digest) -> Option<Vec<u8>> {
        let store = self.plans();
        if let Some(plan) = spawn_blocking(move || store.get(digest)).await.ok()? {
            return Some(plan);
        }
        let search = self.search(digest, None, move |custody, runtime, member| {
            let path = format!("/internal/v1/plans/{digest}");
            let plan = custody.0.peers.ask(runtime, member, "GET", &path, &[]).ok()?;
            let stored = custody.0.plans.put(digest, &plan);
            let stored = stored.inspect_err(|error| tracing::warn!(%error, "plan not stored"));
            stored.ok()?.then(|| custody.0.plans.get(digest))?
        });
        search.await
    }
}
