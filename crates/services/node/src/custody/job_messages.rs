//! The sealed messages of jobs, on their way between members.
//!
//! The ledger says which message may be handed out, and by whom (JOB-6). So a share does not leave
//! before all shares of its round are posted, nor an answer before the ledger has taken it.

use medveil_custodian::joint::{message_digest, message_file};
use medveil_ledger::state::account::Account;
use medveil_ledger::state::contract::{Contract, Standing};
use medveil_ledger::state::freeze::Freeze;
use medveil_ledger::state::job::{Job, may_receive};
use medveil_ledger::state::organisation::Organisation;
use medveil_ledger::state::request::Request;
use medveil_ledger::{Digest, ObjectRef, RequestId};
use tokio::task::spawn_blocking;

use super::{Custody, PeerError};
use crate::read::ReadError;

/// The reason why a message of a job is not handed out.
#[derive(Debug, thiserror::Error)]
pub enum MessageError {
    /// The ledger does not let it be handed out now, or its sender no longer has it.
    #[error("the message is not handed out now")]
    Absent,
    /// The ledger cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// Its sender does not hand it out.
    #[error(transparent)]
    Peer(#[from] PeerError),
}

impl Custody {
    /// A message of this member's custodian.
    ///
    /// # Errors
    /// [`MessageError`].
    pub async fn own_job_message(
        &self,
        id: RequestId,
        message: Digest,
    ) -> Result<Vec<u8>, MessageError> {
        let node = self.agent().node();
        let job = node.latest::<Job>(&id).await?.ok_or(MessageError::Absent)?.value;
        let request = node.latest::<Request>(&id).await?.ok_or(MessageError::Absent)?.value;
        let account = node.latest::<Account>(&request.requester).await?;
        let found = account.zip(node.latest::<Organisation>(&request.organisation).await?);
        // A thief of the requester's key may have its one-time secret too.
        if !found.is_some_and(|(account, of)| may_receive(&account.value, &of.value)) {
            return Err(MessageError::Absent);
        }
        let contract = node.latest::<Contract>(&request.ask.contract).await?;
        if contract.is_none_or(|contract| contract.value.standing == Standing::Frozen) {
            return Err(MessageError::Absent);
        }
        let datasets = request.ask.datasets.iter().copied().map(ObjectRef::dataset);
        for object in datasets.chain([ObjectRef::contract(request.ask.contract)]) {
            let freeze = node.latest::<Freeze>(&object).await?;
            if freeze.is_some_and(|freeze| freeze.value.since.is_some()) {
                return Err(MessageError::Absent);
            }
        }
        let folder = node.custodian_folder().ok_or(MessageError::Absent)?;
        let path = message_file(folder, id, &job, message).ok_or(MessageError::Absent)?;
        let read = spawn_blocking(move || std::fs::read(path).ok()).await;
        read.ok().flatten().ok_or(MessageError::Absent)
    }

    /// A message from its sender, which may be this member. It is checked against the ledger.
    ///
    /// # Errors
    /// [`MessageError`].
    pub async fn job_message(
        &self,
        id: RequestId,
        message: Digest,
    ) -> Result<Vec<u8>, MessageError> {
        let job = self.agent().node().latest::<Job>(&id).await?.ok_or(MessageError::Absent)?;
        let sender = job.value.sender(&message).ok_or(MessageError::Absent)?;
        if sender == self.organisation() {
            return self.own_job_message(id, message).await;
        }
        // The sender's node may not have the block yet that lets it answer.
        let path = format!("/internal/v1/jobs/{id}/{message}?after={}", job.height);
        let (custody, runtime) = (self.clone(), tokio::runtime::Handle::current());
        let asked = spawn_blocking(move || {
            let sealed = custody.0.peers.ask(&runtime, sender, "GET", &path, &[])?;
            (message_digest(&sealed) == message).then_some(sealed).ok_or(MessageError::Absent)
        });
        asked.await.map_err(|error| PeerError::Own(error.to_string()))?
    }
}
