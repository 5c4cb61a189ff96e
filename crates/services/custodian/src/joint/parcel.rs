//! A job's answer, encrypted for the requester and bound to the ledger by digests.

use medveil_ledger::state::job::Answered;
use medveil_ledger::{Digest, RequestId};
use medveil_vault::committee::OneTimeSecret;
use serde::{Deserialize, Serialize};

use super::seal::{Place, message_digest};
use crate::error::CustodianError;

/// An answer in all its forms, with the record of its check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Parcel {
    /// The salt of the digests on the ledger. Without it, a small answer could be guessed.
    pub salt: Digest,
    /// The answer as JSON.
    pub answer: String,
    /// The answer for spreadsheets.
    pub csv: String,
    /// The report. It has both languages, and shows English first.
    pub report_en: String,
    /// The same report, which shows Chinese first.
    pub report_zh: String,
    /// The rules that were applied, and to whose data, as JSON.
    pub check: String,
}

/// The reason why a parcel is not taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ParcelError {
    /// The bytes or their content differ from the digests.
    #[error("the answer is not the one that the ledger has recorded")]
    NotRecorded,
    /// It was sealed to another key.
    #[error("the answer was not sealed to this secret")]
    Sealed,
}

impl Parcel {
    /// Opens the answer of a job, and checks it against the digests on the ledger.
    ///
    /// # Errors
    /// [`ParcelError`].
    pub fn open(
        sealed: &[u8],
        job: RequestId,
        recorded: &Answered,
        secret: &OneTimeSecret,
    ) -> Result<Parcel, ParcelError> {
        if message_digest(sealed) != recorded.message {
            return Err(ParcelError::NotRecorded);
        }
        let text = place(job).open(sealed, secret).ok_or(ParcelError::Sealed)?;
        let parcel = serde_json::from_slice::<Parcel>(&text).ok();
        parcel.filter(|it| it.digests(sealed) == *recorded).ok_or(ParcelError::NotRecorded)
    }

    /// Seals it to the requester. Returns the message and its digests.
    pub(super) fn seal(
        &self,
        job: RequestId,
        reader: Digest,
    ) -> Result<(Vec<u8>, Answered), CustodianError> {
        let text = serde_json::to_vec(self).expect("a parcel has texts only");
        let sealed = place(job).seal(&text, [reader])?;
        let digests = self.digests(&sealed);
        Ok((sealed, digests))
    }

    /// The digest of the answer on the ledger.
    pub(super) fn output(&self) -> Digest {
        Digest::of("medveil/job-output/1", &[&self.salt.0, self.answer.as_bytes()])
    }

    pub(super) fn check_digest(&self) -> Digest {
        Digest::of("medveil/job-check/1", &[&self.salt.0, self.check.as_bytes()])
    }

    fn digests(&self, sealed: &[u8]) -> Answered {
        Answered {
            message: message_digest(sealed),
            output: self.output(),
            check: self.check_digest(),
        }
    }
}

fn place(job: RequestId) -> Place {
    Place { purpose: "medveil/job-answer/1", job, attempt: 0, round: 0 }
}
