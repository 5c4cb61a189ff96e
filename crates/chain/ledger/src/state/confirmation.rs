//! Confirmations that the patients of a job still consent.
//!
//! The ledger does not know who is in a job, so any withdrawal at a hospital may concern it. Only
//! the hospital can tell that it does not.

use borsh::{BorshDeserialize, BorshSerialize};

use super::key::{self, Domain, Key};
use crate::id::{Digest, OrganisationId, RequestId};

/// A hospital's latest check of the patients in an attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
#[non_exhaustive]
pub struct Confirmation {
    /// The height of the state whose consents were checked.
    pub checked_at: u64,
    /// Whether all of them still consented.
    pub all_consent: bool,
}

impl Confirmation {
    /// The key of a hospital's confirmation for an attempt at a job.
    pub fn key(job: RequestId, attempt: u32, hospital: OrganisationId) -> Key {
        let parts: [&[u8]; 3] = [&job.0, &attempt.to_be_bytes(), hospital.padded()];
        key::plain(Domain::Job, &Digest::of("medveil/job-confirmation/1", &parts)).in_table(1)
    }
}
