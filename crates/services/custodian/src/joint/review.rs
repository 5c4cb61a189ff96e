//! Output checking (JOB-11). The combiner seals a doubted answer to the hospitals, and each
//! custodian opens it for its own reviewers. People vote; a custodian's account cannot.

use std::path::{Path, PathBuf};

use medveil_jobs::{Answer, Doubt};
use medveil_ledger::action::{Combined, JobCombine};
use medveil_ledger::state::job::{Answered, Job, JobFault};
use medveil_ledger::state::parameters::Parameters;
use medveil_ledger::{Action, Canonical as _, RequestId};
use medveil_protocol::{HeldAnswer, HoldReason, build};
use serde::{Deserialize, Serialize};

use super::folder::{JobFolder, read, write};
use super::parcel::Parcel;
use super::{Part, Stop};
use crate::custodian::Custodian;
use crate::error::CustodianError;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, latest};
use crate::vault::Vault;

/// The purpose under which a held answer is sealed.
const HELD: &str = "medveil/job-held/1";

/// The combiner's message to the reviewers.
#[derive(Serialize, Deserialize)]
struct Held {
    reasons: Vec<HoldReason>,
    parcel: Parcel,
}

/// The held answer of a job; `None` unless the custodian with this folder has received it.
///
/// # Errors
/// The file cannot be read.
pub fn held_answer(
    custodian: &Path,
    id: RequestId,
    job: &Job,
) -> Result<Option<HeldAnswer>, CustodianError> {
    let text = read(&held_file(&JobFolder::new(custodian, id), job))?.filter(|_| job.is_held());
    let held = text.and_then(|text| serde_json::from_slice(&text).ok());
    Ok(held.map(|Held { reasons, parcel }| {
        build!(HeldAnswer {
            review: job.review_id(id),
            output: parcel.output(),
            reasons,
            answer: parcel.answer,
            csv: parcel.csv
        })
    }))
}

fn held_file(folder: &JobFolder, job: &Job) -> PathBuf {
    folder.round(job.attempt, job.round).join("held.json")
}

impl Part {
    /// Seals an answer to the hospitals, and keeps the digests to post once they release it.
    pub(super) fn hold(
        &self,
        parcel: Parcel,
        answered: Answered,
        answer: &Answer,
    ) -> Result<Combined, CustodianError> {
        let reason = |doubt: &Doubt| {
            let words = answer.explain(*doubt);
            build!(HoldReason { code: doubt.name().to_owned(), en: words.en, zh: words.zh })
        };
        let held = Held { reasons: answer.doubts().iter().map(reason).collect(), parcel };
        let text = serde_json::to_vec(&held).expect("a held answer has texts only");
        Ok(match self.broadcast(HELD, &text, &answered.encode())? {
            Some(message) => Combined::Answer(Answered::held(message, answered.output)),
            None => Combined::NoAnswer(JobFault::TooLarge),
        })
    }

    /// The combiner's last step, after every hospital has released the answer.
    pub(super) fn deliver(&self) -> Result<Action, Stop> {
        let (attempt, round) = (self.job.attempt, self.job.round);
        let state = self.job.call.map(|call| read(&self.state(round, call))).transpose()?.flatten();
        let answered = state.and_then(|bytes| Answered::decode(&bytes).ok());
        let outcome = Combined::Answer(answered.ok_or(Stop::Leave(JobFault::Source))?);
        Ok(JobCombine { job: self.id, attempt, round, outcome }.into())
    }
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Whether the ledger's rules have reviews. Before, a doubted answer is refused.
    pub(super) fn can_hold(&self) -> Result<bool, CustodianError> {
        let parameters = latest::<Parameters>(&self.ledger, &())?;
        Ok(parameters.is_some_and(|found| found.value.rules >= Job::REVIEW_RULES))
    }

    /// Fetches and opens a held answer, once.
    pub(super) fn receive_held(&self, part: &Part) -> Result<(), Stop> {
        let path = held_file(&part.folder, &part.job);
        if path.exists() {
            return Ok(());
        }
        let (combiner, message) = part.job.combiner.zip(part.job.call).ok_or(Stop::Later)?;
        let sealed = self.message(part, combiner, message)?;
        let text = part.place(HELD, part.job.round).open(&sealed, &self.secrets(part)?.reader());
        write(&path, &text.ok_or(Stop::Later)?)?;
        tracing::warn!(job = %part.id, "an answer awaits `medveil job review`");
        Ok(())
    }
}
