//! Multiplies batches by this member's share of a study's key, if the ledger allows them.
//!
//! A request is the number of the ceremony whose shares are meant, in 8 bytes, big-endian, and then
//! the elements, or for an association study a `SumRequest` in Borsh. The answer is that of
//! [`medveil_quorum::Answer::encode`]. For a sum it is sealed.

use std::time::Duration;

use medveil_ledger::{
    Digest, OrganisationId,
    state::study::{Evaluation, Study, StudyRefusal, batch_digest, evaluation_id},
};
use medveil_quorum::{Batch, BatchError, SumError};
use tokio::runtime::Handle;

use super::{Custody, PeerError, random, studies::StudyError};
use crate::clock;

/// The time for which a member waits until its node has the block that allows a batch.
const CATCH_UP: Duration = Duration::from_secs(10);

/// The reason why a batch is not evaluated.
#[derive(Debug, thiserror::Error)]
pub enum EvaluationError {
    /// The request is no batch.
    #[error(transparent)]
    Batch(#[from] BatchError),
    /// The summands cannot be added.
    #[error(transparent)]
    Sum(#[from] SumError),
    /// The ledger does not have the batch, or another organisation asked for it.
    #[error("the ledger has granted no such batch")]
    NotGranted,
    /// The study is closed or over.
    #[error(transparent)]
    Study(#[from] StudyRefusal),
    /// This member has no share of that ceremony.
    #[error("this member has no share from key generation {0}")]
    NoShare(u64),
    /// The member that was asked gave no answer.
    #[error(transparent)]
    Peer(#[from] PeerError),
    /// This node cannot work.
    #[error(transparent)]
    Node(#[from] StudyError),
}

impl Custody {
    /// Gets the answer of `holder`, which may be this member, for the organisation that the ledger
    /// has granted the batch to. The answer is not checked: the asker does that.
    ///
    /// # Errors
    /// [`EvaluationError`].
    pub async fn evaluate_at(
        &self,
        holder: OrganisationId,
        asker: OrganisationId,
        study: Digest,
        request: &[u8],
    ) -> Result<Vec<u8>, EvaluationError> {
        if self.granted(study, request).await?.1 != asker {
            return Err(EvaluationError::NotGranted);
        }
        if holder == self.organisation() {
            return self.evaluate(study, request).await;
        }
        let (custody, runtime, body) = (self.clone(), Handle::current(), request.to_vec());
        let path = format!("/internal/v1/studies/{study}/evaluations");
        let ask = move || custody.0.peers.ask(&runtime, holder, "POST", &path, &body);
        Ok(tokio::task::spawn_blocking(ask).await.map_err(|_| StudyError::Stopped)??)
    }

    /// This member's answer. The same batch may be asked for again, since that tells nothing new.
    ///
    /// # Errors
    /// [`EvaluationError`].
    pub async fn evaluate(&self, id: Digest, request: &[u8]) -> Result<Vec<u8>, EvaluationError> {
        let (study, _) = self.granted(id, request).await?;
        let (number, elements) = split(request)?;
        let is_present = study.key.as_ref().is_some_and(|(of, _)| *of == number);
        let share = self.study_share(id, &study).await?.filter(|_| is_present);
        let (share, elements) = (share.ok_or(EvaluationError::NoShare(number))?, elements.to_vec());
        if study.variants().is_some() {
            return self.part_of_sum(id, study, share, &elements).await;
        }
        let seed = random().map_err(StudyError::from)?;
        let answer = move || Ok(share.answer(&Batch::decode(&elements)?, &seed).encode());
        tokio::task::spawn_blocking(answer).await.map_err(|_| StudyError::Stopped)?
    }

    /// The study, and the organisation to which the ledger has granted this request.
    async fn granted(
        &self,
        id: Digest,
        request: &[u8],
    ) -> Result<(Study, OrganisationId), EvaluationError> {
        let (number, elements) = split(request)?;
        let (node, grant) = (self.agent().node(), evaluation_id(id, batch_digest(elements)));
        let mut progress = node.index().progress();
        let deadline = tokio::time::Instant::now() + CATCH_UP;
        loop {
            progress.borrow_and_update();
            let grant = node.latest::<Evaluation>(&grant).await.map_err(StudyError::from)?;
            let study = node.latest::<Study>(&id).await.map_err(StudyError::from)?;
            let is_known = |study: &Study| study.key.as_ref().is_some_and(|(of, _)| *of >= number);
            if let Some(study) = study.map(|it| it.value).filter(is_known) {
                let asker = match grant.map(|it| it.value) {
                    // The ledger took the asker's word for the number.
                    Some(grant) if grant.count * 32 != elements.len() as u64 => {
                        return Err(EvaluationError::NotGranted);
                    }
                    Some(grant) => Some(grant.organisation),
                    None => self.reader_of_sum(id, &study, elements).await?,
                };
                if let Some(asker) = asker {
                    study.in_force(clock::now_ms())?;
                    return Ok((study, asker));
                }
            }
            if !matches!(tokio::time::timeout_at(deadline, progress.changed()).await, Ok(Ok(()))) {
                return Err(EvaluationError::NotGranted);
            }
        }
    }
}

fn split(request: &[u8]) -> Result<(u64, &[u8]), BatchError> {
    let (number, elements) = request.split_first_chunk().ok_or(BatchError::Size(0))?;
    Ok((u64::from_be_bytes(*number), elements))
}
