//! The lists of patients who have withdrawn: those that recipients must delete, and those that the
//! hospitals of a linked study tell each other. Each stays at its owner's node.
//!
//! A list needs no access, so it can be read when the release cannot. Requests between members are
//! not encrypted, so it travels sealed to a one-time key.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_custodian::project::deletion_list;
use medveil_custodian::{StudyWithdrawal, study_withdrawals};
use medveil_ledger::state::release::Release;
use medveil_ledger::{Digest, OrganisationId, ReleaseId};
use medveil_protocol::{DeletionListRequest, build};
use medveil_vault::committee::{OneTimeSecret, SealKey, Sealed};
use tokio::runtime::Handle;
use tokio::task::spawn_blocking;

use super::{Custody, random, rng};

const DELETIONS: &str = "medveil/deletion-list/1";
const WITHDRAWALS: &str = "medveil/study-withdrawals/1";

impl Custody {
    /// The pseudonyms to delete from a release; `None` if its owner does not name them all.
    pub async fn deletion_list(&self, id: ReleaseId) -> Option<Vec<String>> {
        let posted = self.agent().node().latest::<Release>(&id).await.ok()??;
        let (custody, runtime) = (self.clone(), Handle::current());
        let read = spawn_blocking(move || match posted.value.organisation {
            owner if owner == custody.organisation() => custody.own_deletions(id, posted.version),
            owner => {
                let path = format!("/internal/v1/releases/{id}/deletions");
                custody.ask_for_list(&runtime, (owner, &path), (DELETIONS, &id.0)).ok()
            }
        });
        read.await.ok()?
    }

    /// The same list, encrypted for the node of the release's recipient.
    pub async fn sealed_deletion_list(&self, id: ReleaseId, key: Digest) -> Option<Vec<u8>> {
        seal(&self.deletion_list(id).await?, key, (DELETIONS, &id.0))
    }

    /// This hospital's withdrawals from a study, encrypted for the node of another.
    pub async fn sealed_withdrawals(&self, study: Digest, key: Digest) -> Option<Vec<u8>> {
        let custody = self.clone();
        let read = spawn_blocking(move || match custody.agent().node().custodian_folder() {
            Some(folder) => study_withdrawals(folder, study),
            None => Ok(Vec::new()),
        });
        let list = read.await.ok()?;
        let list = list.inspect_err(|error| tracing::warn!(%error, "cannot read withdrawals"));
        seal(&list.ok()?, key, (WITHDRAWALS, &study.0))
    }

    /// Asks another hospital who has left a study. Blocks the thread.
    pub(crate) fn ask_for_withdrawals(
        &self,
        runtime: &Handle,
        hospital: OrganisationId,
        study: Digest,
    ) -> Result<Vec<StudyWithdrawal>, String> {
        let path = format!("/internal/v1/studies/{study}/withdrawals");
        self.ask_for_list(runtime, (hospital, &path), (WITHDRAWALS, &study.0))
    }

    fn own_deletions(&self, id: ReleaseId, version: u64) -> Option<Vec<String>> {
        let list = deletion_list(self.agent().node().custodian_folder()?, id, version);
        let list = list.inspect_err(|error| tracing::warn!(%error, "cannot read a deletion list"));
        list.ok()?.map(Vec::from_iter)
    }

    fn ask_for_list<T: BorshDeserialize>(
        &self,
        runtime: &Handle,
        (owner, path): (OrganisationId, &str),
        (purpose, subject): (&str, &[u8]),
    ) -> Result<T, String> {
        let secret = OneTimeSecret::from_bytes(&*random().map_err(|error| error.to_string())?);
        let request = build!(DeletionListRequest { key: Digest(secret.key().0) });
        let body = serde_json::to_vec(&request).map_err(|error| error.to_string())?;
        let answer = self.0.peers.ask(runtime, owner, "POST", path, &body);
        let sealed = borsh::from_slice::<Sealed>(&answer.map_err(|error| error.to_string())?).ok();
        let list = sealed.and_then(|sealed| sealed.open(&secret, purpose, subject));
        let list = list.and_then(|list| borsh::from_slice(&list).ok());
        list.ok_or_else(|| format!("the list of `{owner}` cannot be read"))
    }
}

fn seal(
    list: &impl BorshSerialize,
    key: Digest,
    (purpose, subject): (&str, &[u8]),
) -> Option<Vec<u8>> {
    let list = borsh::to_vec(list).ok()?;
    let sealed = Sealed::seal(&SealKey(key.0), purpose, subject, &list, &mut rng().ok()?);
    borsh::to_vec(&sealed.ok()?).ok()
}
