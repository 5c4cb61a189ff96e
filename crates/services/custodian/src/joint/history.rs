//! Each recipient's query history, which outlives the jobs.

use std::cmp::Reverse;
use std::path::{Path, PathBuf};

use medveil_deid_core::study::{Prf, Suite};
use medveil_jobs::Told;
use medveil_ledger::state::job::{Job, JobEnd, JobFault};
use medveil_ledger::{Digest, OrganisationId, RequestId};
use medveil_protocol::{SmallSelections, build};

use super::folder::{entries, read, write};
use super::seal::random;
use super::{Part, Stop};
use crate::custodian::Custodian;
use crate::error::CustodianError;
use crate::files::remove;
use crate::interrupt::Interrupt;
use crate::ledger::Ledger;
use crate::vault::Vault;

const TOLD: &str = "told";

/// A recipient's subfolder with an empty file `HEIGHT-JOB` for each selection below the minimum.
const SMALL: &str = "small";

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
    /// The key of patients' fingerprints and of cell-key noise, and the recipient's folder.
    pub(super) fn told(&self, part: &Part) -> Result<(Prf, PathBuf), Stop> {
        // One key for all datasets, contracts and recipients: answers from two datasets are
        // compared too, and recipients who pool their answers cannot average the noise away.
        let path = self.settings.folder.join(TOLD).join("fingerprints.key");
        if !path.exists() {
            write(&path, random()?.as_ref())?;
        }
        let key = read(&path)?.unwrap_or_default();
        let key = key.as_slice().try_into().map_err(|_| Stop::Leave(JobFault::Source))?;
        Ok((Prf::new(Suite::International, key), self.history(part.grant.request.organisation)))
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

    fn history(&self, recipient: OrganisationId) -> PathBuf {
        self.settings.folder.join(TOLD).join(recipient.as_str())
    }
}
