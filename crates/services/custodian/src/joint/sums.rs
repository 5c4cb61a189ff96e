//! Requests and responses for the threshold decryption of a sum (SUM-2, SUM-3).
//!
//! Anyone with the hospitals' encrypted counts and the answers of a quorum has the sums. Answers
//! pass through other nodes, so each is sealed to a reader that the ledger names.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_ledger::state::job::Job;
use medveil_ledger::{Digest, OrganisationId, RequestId};
use medveil_quorum::{Answer, Sum, Summand};
use medveil_vault::committee::OneTimeSecret;

use super::seal::{Place, message_digest};
use crate::error::CustodianError;

/// A request for a member's part of a sum.
#[derive(Clone, Debug, BorshSerialize, BorshDeserialize)]
pub struct SumRequest {
    /// The key to which the answer is sealed.
    pub reader: Digest,
    /// The summands of the hospitals, in the order of their names.
    pub summands: Vec<Summand>,
}

impl SumRequest {
    /// The combiner of a job, if these are the posted shares and the reader is the combiner's.
    pub fn combiner(&self, job: &Job) -> Option<OrganisationId> {
        let given = self.summands.iter().map(summand_digest);
        let are_posted = job.has_all_shares() && given.eq(job.shares.values().copied());
        let reads = |it: &_| job.joined.get(it).is_some_and(|joined| joined.seal == self.reader);
        job.combiner.filter(|it| job.end.is_none() && are_posted && reads(it))
    }

    /// The sum over all hospitals of a job; `None` if the ledger does not allow it, or no variant
    /// has the counts of all.
    pub fn of_job(&self, id: RequestId, job: &Job) -> Option<Sum> {
        self.combiner(job)?;
        let contexts: Vec<_> = job.shares.keys().map(|it| context(id, job, *it)).collect();
        let all = self.summands.iter().zip(contexts.iter().map(Vec::as_slice));
        Sum::of_all(&all.collect::<Vec<_>>()).ok()
    }

    /// Seals a member's answer to the reader.
    ///
    /// # Errors
    /// The machine has no randomness.
    pub fn seal(&self, study: Digest, answer: &Answer) -> Result<Vec<u8>, CustodianError> {
        place(study).seal(&answer.encode(), [self.reader])
    }

    /// Opens a member's answer. It is not checked yet.
    pub fn open(study: Digest, sealed: &[u8], reader: &OneTimeSecret) -> Option<Vec<u8>> {
        place(study).open(sealed, reader).map(|answer| answer.to_vec())
    }
}

/// The digest of a summand, as a hospital posts it.
pub(super) fn summand_digest(summand: &Summand) -> Digest {
    message_digest(&summand.encode())
}

/// The context of the proofs of a hospital in the present attempt.
pub(super) fn context(id: RequestId, job: &Job, hospital: OrganisationId) -> Vec<u8> {
    [&id.0[..], &job.attempt.to_be_bytes(), hospital.as_str().as_bytes()].concat()
}

fn place(study: Digest) -> Place {
    Place { purpose: "medveil/sum-answer/1", job: RequestId(study.0), attempt: 0, round: 0 }
}
