//! Each recipient's query history, which outlives the jobs.

use std::cmp::Reverse;
use std::path::{Path, PathBuf};

use medveil_deid_core::study::{Prf, Suite};
use medveil_jobs::{LOST, Output, Told};
use medveil_ledger::state::job::{Job, JobEnd, JobFault};
use medveil_ledger::state::parameters::Parameters;
use medveil_ledger::{Digest, OrganisationId, RequestId};
use medveil_protocol::{SmallSelections, build};

use super::Part;
use super::folder::{entries, read, write};
use super::populations::POPULATION;
use super::seal::random;
use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError, file_fault};
use crate::files::remove;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, at};
use crate::vault::Vault;

const TOLD: &str = "told";
const KEY: &str = "fingerprints.key";

/// A recipient's subfolder with an empty file `HEIGHT-JOB` for each selection below the minimum.
const SMALL: &str = "small";

/// The ending of an answer that is stored before the ledger has taken it.
const UNSENT: &str = "unsent";

/// The ending of the entry of a job that has repeated an earlier answer, or whose loss is noted.
const SETTLED: &str = "settled";

/// The most jobs that are listed for one recipient.
const LISTED: usize = 20;

/// The recipients whose questions selected fewer patients than the minimum. Many such questions
/// suggest a search for one person.
///
/// # Errors
/// The custodian's folder cannot be read.
pub fn small_selections(custodian: &Path) -> Result<Vec<SmallSelections>, CustodianError> {
    let parse = |path: &PathBuf| -> Option<(u64, RequestId)> {
        let (height, job) = path.file_name()?.to_str()?.split_once('-')?;
        height.parse().ok().zip(job.parse().ok())
    };
    let mut found = Vec::new();
    for folder in entries(&custodian.join(TOLD))?.iter().filter(|path| path.is_dir()) {
        let recipient = folder.file_name().and_then(|name| name.to_str()?.parse().ok());
        let mut all: Vec<_> = entries(&folder.join(SMALL))?.iter().filter_map(parse).collect();
        let Some(recipient) = recipient.filter(|_| !all.is_empty()) else { continue };
        all.sort_unstable();
        let jobs = all.iter().rev().take(LISTED).map(|(_, job)| *job).collect();
        found.push(build!(SmallSelections { recipient, count: all.len() as u64, jobs }));
    }
    found.sort_by_key(|selections| (Reverse(selections.count), selections.recipient));
    Ok(found)
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// The key of patients' fingerprints and of cell-key noise.
    ///
    /// One key serves all datasets, contracts and recipients: answers from two datasets are
    /// compared too, and recipients who pool their answers cannot average the noise away.
    pub(super) fn fingerprint_key(&self) -> Result<Prf, CustodianError> {
        if let Some(key) = self.stored_fingerprint_key()? {
            return Ok(key);
        }
        let key = random()?;
        write(&self.settings.folder.join(TOLD).join(KEY), key.as_ref())?;
        Ok(Prf::new(Suite::International, &key))
    }

    /// That key, unless no query has needed it yet.
    pub(super) fn stored_fingerprint_key(&self) -> Result<Option<Prf>, CustodianError> {
        let path = self.settings.folder.join(TOLD).join(KEY);
        let Some(key) = read(&path)? else { return Ok(None) };
        let key = key.as_slice().try_into().map_err(std::io::Error::other);
        Ok(Some(Prf::new(Suite::International, key.map_err(file_fault(&path))?)))
    }

    /// Whether a job repeats earlier answers, and holds exact ones. That changes its rounds, so it
    /// follows the rules under which its first hospital has joined.
    pub(super) fn keeps_accounts(&self, part: &Part) -> Result<bool, CustodianError> {
        let height = part.job.joined.values().map(|joined| joined.cohort_at).min();
        let parameters = at::<Parameters>(&self.ledger, &(), height.unwrap_or(u64::MAX))?;
        Ok(parameters.is_some_and(|found| found.value.rules >= Job::ACCOUNT_RULES))
    }

    /// Where the combiner stores a new answer, and the day of that answer.
    pub(super) fn to_keep(&self, part: &Part) -> Result<(PathBuf, String), CustodianError> {
        let entry = self.entry(part.id, part.job.attempt, part.grant.request.organisation);
        let time = chrono::DateTime::from_timestamp_millis(self.ledger.tip()?.time_ms as i64);
        Ok((entry.with_extension(UNSENT), time.unwrap_or_default().date_naive().to_string()))
    }

    /// Notes that an attempt only repeats an answer, so that it needs no entry.
    pub(super) fn note_repetition(&self, part: &Part) -> Result<(), CustodianError> {
        let entry = self.entry(part.id, part.job.attempt, part.grant.request.organisation);
        write(&entry.with_extension(SETTLED), &[])?;
        remove(&entry.with_extension(POPULATION))
    }

    /// The id under which an attempt is masked and recorded.
    pub(super) fn attempt_id(&self, id: RequestId, attempt: u32) -> Digest {
        let parts = [&self.ledger.chain().0[..], &id.0, &attempt.to_be_bytes()];
        Digest::of("medveil/job-attempt/1", &parts)
    }

    /// Notes a job that selected too few patients. `height` orders the notes.
    pub(super) fn note_small(
        &self,
        id: RequestId,
        recipient: OrganisationId,
        height: u64,
    ) -> Result<(), CustodianError> {
        write(&self.history(recipient).join(SMALL).join(format!("{height}-{id}")), &[])
    }

    /// Brings the history in line with the ledger. An answer is recorded before it can leave, so an
    /// attempt that ended without one would otherwise block later questions.
    pub(super) fn settle_history(
        &self,
        id: RequestId,
        job: &Job,
        recipient: OrganisationId,
    ) -> Result<(), CustodianError> {
        let folder = self.history(recipient);
        let has_failed = matches!(job.end, Some(JobEnd::Failed(_)));
        for attempt in 1..job.attempt + u32::from(has_failed) {
            // Table 1 has an entry for each of its parts.
            let prefix = self.attempt_id(id, attempt).to_string();
            for entry in entries(&folder)? {
                if entry.file_name().is_some_and(|name| name.to_string_lossy().starts_with(&prefix))
                {
                    remove(&entry)?;
                }
            }
        }
        let Some(joined) = job.joined.get(&self.ledger.organisation()) else { return Ok(()) };
        if matches!(job.end, Some(JobEnd::Answered(_))) {
            self.settle_answer(id, job, recipient)?;
        }
        match job.end {
            Some(JobEnd::Answered(_)) if job.is_released() => {
                // An entry that stays marked as held only causes another review.
                if let Err(error) = Told::release(&folder, &self.attempt_id(id, job.attempt).0) {
                    tracing::warn!(job = %id, %error, "cannot record the release of an answer");
                }
                Ok(())
            }
            Some(JobEnd::Failed(JobFault::Disclosure)) if job.refused_by().is_none() => {
                self.note_small(id, recipient, joined.cohort_at)
            }
            _ => Ok(()),
        }
    }

    /// Makes a delivered answer repeatable, or notes that this hospital has lost its record. A
    /// restored node meets each job again that was granted after its backup.
    fn settle_answer(
        &self,
        id: RequestId,
        job: &Job,
        recipient: OrganisationId,
    ) -> Result<(), CustodianError> {
        let (folder, entry) = (self.history(recipient), self.entry(id, job.attempt, recipient));
        let unsent = entry.with_extension(UNSENT);
        if unsent.exists() {
            let name = self.attempt_id(id, job.attempt).to_string();
            std::fs::rename(&unsent, Output::path(&folder, &name)).map_err(file_fault(&unsent))?;
        }

        let (settled, lost) = (entry.with_extension(SETTLED), folder.join(LOST));
        let own = self.ledger.organisation();
        let Some(dataset) = job.hospitals.get(&own).filter(|_| !settled.exists()) else {
            return Ok(());
        };
        if !entry.with_extension("told").exists() {
            tracing::warn!(
                job = %id,
                %recipient,
                "the record of an answer is lost, so the recipient's next one is held for review"
            );
            write(&lost, &[])?;
            match self.recover_population(&entry, (id, *dataset), &job.joined[&own]) {
                Ok(()) => {}
                Err(JobError::Error(error)) => return Err(error),
                Err(JobError::Reason(reason)) => {
                    tracing::warn!(job = %id, %reason, "cannot select an answer's patients again");
                }
            }
            return write(&settled, &[]);
        }
        // The reviewers of a job that was held for the loss have accepted it.
        if job.is_released() && entry.with_extension(LOST).exists() {
            remove(&lost)?;
            remove(&entry.with_extension(LOST))?;
        }
        Ok(())
    }

    /// Notes that an attempt begins while answers are missing, and so will be held for that.
    pub(super) fn note_loss(&self, part: &Part) -> Result<(), CustodianError> {
        let recipient = part.grant.request.organisation;
        if !self.history(recipient).join(LOST).exists() {
            return Ok(());
        }
        write(&self.entry(part.id, part.job.attempt, recipient).with_extension(LOST), &[])
    }

    /// The path of an attempt's files in the recipient's folder, without an ending.
    pub(super) fn entry(&self, id: RequestId, attempt: u32, recipient: OrganisationId) -> PathBuf {
        self.history(recipient).join(self.attempt_id(id, attempt).to_string())
    }

    pub(super) fn history(&self, recipient: OrganisationId) -> PathBuf {
        self.settings.folder.join(TOLD).join(recipient.as_str())
    }
}
