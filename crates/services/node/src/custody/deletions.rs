//! The lists of patients that recipients must delete. Each stays at its owner's node.
//!
//! A list needs no access, so it can be read when the release cannot. Requests between members are
//! not encrypted, so it travels sealed to a one-time key.

use medveil_custodian::project::deletion_list;
use medveil_ledger::state::release::Release;
use medveil_ledger::{Digest, OrganisationId, ReleaseId};
use medveil_protocol::{DeletionListRequest, build};
use medveil_vault::committee::{OneTimeSecret, SealKey, Sealed};
use tokio::runtime::Handle;
use tokio::task::spawn_blocking;

use super::{Custody, random, rng};

const PURPOSE: &str = "medveil/deletion-list/1";

impl Custody {
    /// The pseudonyms to delete from a release; `None` if its owner does not name them all.
    pub async fn deletion_list(&self, id: ReleaseId) -> Option<Vec<String>> {
        let posted = self.agent().node().latest::<Release>(&id).await.ok()??;
        let (custody, runtime) = (self.clone(), Handle::current());
        let read = spawn_blocking(move || match posted.value.organisation {
            owner if owner == custody.organisation() => custody.own_deletions(id, posted.version),
            owner => custody.ask_for_deletions(&runtime, owner, id),
        });
        read.await.ok()?
    }

    /// The same list, encrypted for the node of the release's recipient.
    pub async fn sealed_deletion_list(&self, id: ReleaseId, key: Digest) -> Option<Vec<u8>> {
        let list = borsh::to_vec(&self.deletion_list(id).await?).ok()?;
        let sealed = Sealed::seal(&SealKey(key.0), PURPOSE, &id.0, &list, &mut rng().ok()?);
        borsh::to_vec(&sealed.ok()?).ok()
    }

    fn own_deletions(&self, id: ReleaseId, version: u64) -> Option<Vec<String>> {
        let list = deletion_list(self.agent().node().custodian_folder()?, id, version);
        let list = list.inspect_err(|error| tracing::warn!(%error, "cannot read a deletion list"));
        list.ok()?.map(Vec::from_iter)
    }

    fn ask_for_deletions(
        &self,
        runtime: &Handle,
        owner: OrganisationId,
        id: ReleaseId,
    ) -> Option<Vec<String>> {
        let secret = OneTimeSecret::from_bytes(&*random().ok()?);
        let request = build!(DeletionListRequest { key: Digest(secret.key().0) });
        let body = serde_json::to_vec(&request).ok()?;
        let path = format!("/internal/v1/releases/{id}/deletions");
        let answer = self.0.peers.ask(runtime, owner, "POST", &path, &body).ok()?;
        let list = borsh::from_slice::<Sealed>(&answer).ok()?.open(&secret, PURPOSE, &id.0)?;
        borsh::from_slice(&list).ok()
    }
}
