//! The files of jobs in a custodian's folder.
//!
//! ```text
//!  jobs/JOB/open                   exists until the destruction is attested
//!  jobs/JOB/ATTEMPT/               keys, the records of consenting patients
//!  jobs/JOB/ATTEMPT/ROUND/DIGEST   a sealed message
//!  jobs/JOB/ATTEMPT/ROUND/held.json  an answer under review, opened
//!  answers/JOB/DIGEST              an answer, sealed to the requester
//!  told/RECIPIENT/                 what the recipient has been told; it is never destroyed
//! ```

use std::path::{Path, PathBuf};

use medveil_ledger::state::job::Job;
use medveil_ledger::{Digest, RequestId};
use zeroize::Zeroizing;

use crate::error::{CustodianError, file_fault};
use crate::files::{make_private, remove};

/// An empty file that keeps a job's folder in copies which leave out empty folders.
const OPEN: &str = "open";

/// The files of one job.
#[derive(Clone)]
pub(crate) struct JobFolder {
    work: PathBuf,
    answers: PathBuf,
}

/// The file of a message that the ledger lets a hospital hand out now; `None` if it does not.
pub fn message_file(folder: &Path, id: RequestId, job: &Job, message: Digest) -> Option<PathBuf> {
    job.sender(&message)?;
    let folder = JobFolder::new(folder, id);
    Some(match job.end {
        Some(_) => folder.answer(message),
        None => folder.round(job.attempt, job.round).join(message.to_string()),
    })
}

impl JobFolder {
    pub(crate) fn new(custodian: &Path, id: RequestId) -> Self {
        let of = |part: &str| custodian.join(part).join(id.to_string());
        JobFolder { work: of("jobs"), answers: of("answers") }
    }

    /// The jobs whose destruction is not attested yet.
    pub(super) fn open_jobs(custodian: &Path) -> Result<Vec<RequestId>, CustodianError> {
        ids(&custodian.join("jobs"))
    }

    /// The jobs of which an answer is here.
    pub(super) fn answered_jobs(custodian: &Path) -> Result<Vec<RequestId>, CustodianError> {
        ids(&custodian.join("answers"))
    }

    /// Notes that the hospital has a part in the job.
    pub(crate) fn open(&self) -> Result<(), CustodianError> {
        write(&self.work.join(OPEN), &[])
    }

    pub(super) fn is_open(&self) -> bool {
        self.work.exists()
    }

    pub(super) fn close(&self) -> Result<(), CustodianError> {
        remove(&self.work)
    }

    pub(super) fn attempt(&self, attempt: u32) -> PathBuf {
        self.work.join(attempt.to_string())
    }

    pub(super) fn round(&self, attempt: u32, round: u32) -> PathBuf {
        self.attempt(attempt).join(round.to_string())
    }

    pub(super) fn answer(&self, message: Digest) -> PathBuf {
        self.answers.join(message.to_string())
    }

    /// Removes the data of all attempts, and all answers except one.
    pub(super) fn destroy(&self, except: Option<Digest>) -> Result<(), CustodianError> {
        let kept = [except.map(|message| self.answer(message)), Some(self.work.join(OPEN))];
        for path in [entries(&self.work)?, entries(&self.answers)?].concat() {
            if !kept.iter().flatten().any(|kept| *kept == path) {
                remove(&path)?;
            }
        }
        // The folder can only be removed when it is empty.
        let _ = std::fs::remove_dir(&self.answers);
        Ok(())
    }
}

/// Writes a file whole and to the disk. The ledger may name it right afterwards.
pub(super) fn write(path: &Path, bytes: &[u8]) -> Result<(), CustodianError> {
    path.parent().map_or(Ok(()), make_private)?;
    crate::durable::write(path, &path.with_extension("partial"), bytes).map_err(file_fault(path))
}

/// Reads a file; `None` if it does not exist.
pub(super) fn read(path: &Path) -> Result<Option<Zeroizing<Vec<u8>>>, CustodianError> {
    match std::fs::read(path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
        read => read.map(|bytes| Some(Zeroizing::new(bytes))).map_err(file_fault(path)),
    }
}

pub(super) fn entries(folder: &Path) -> Result<Vec<PathBuf>, CustodianError> {
    let paths = match std::fs::read_dir(folder) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.and_then(|all| all.map(|entry| Ok(entry?.path())).collect()),
    };
    paths.map_err(file_fault(folder))
}

fn ids(folder: &Path) -> Result<Vec<RequestId>, CustodianError> {
    let id = |path: &PathBuf| path.file_name()?.to_str()?.parse().ok();
    let mut ids: Vec<RequestId> = entries(folder)?.iter().filter_map(id).collect();
    ids.sort_unstable();
    Ok(ids)
}
