//! Pauses a job while a hold at one of its hospitals may concern its patients.
//!
//! The ledger lets hospitals drop one that is late, and a steward may need days. So the hospital
//! says on the job's audit log that it pauses, and later that it resumes. Meanwhile no custodian
//! takes a step or drops anybody, and only the end of the grant ends the job.

use std::collections::BTreeSet;

use medveil_ledger::action::AuditNotarise;
use medveil_ledger::state::job::Job;
use medveil_ledger::state::trail::{Reason, Step, TrailEntry};
use medveil_ledger::{Action, Digest, ObjectRef, OrganisationId, RequestId};

use crate::custodian::reason_digest;
use crate::ledger::{LedgerError, Reader, latest, version};

/// The organisations whose last word on a job is that they pause it.
#[derive(Debug, Default)]
pub struct Pauses {
    /// The last entry of the audit log that was read.
    entry: u64,
    organisations: BTreeSet<OrganisationId>,
}

/// What a hospital says on the audit log.
#[derive(Clone, Copy)]
pub(super) enum Notice {
    Paused,
    Resumed,
}

impl Pauses {
    /// Reads the new entries of a job's audit log.
    ///
    /// # Errors
    /// The ledger does not answer.
    pub fn update(&mut self, ledger: &dyn Reader, id: RequestId) -> Result<(), LedgerError> {
        let log = ObjectRef::request(id);
        let last = latest::<TrailEntry>(ledger, &log)?.map_or(0, |entry| entry.version);
        for number in self.entry + 1..=last {
            let entry = version::<TrailEntry>(ledger, &log, number)?
                .ok_or_else(|| LedgerError(format!("audit log entry {number} is missing")))?;
            let TrailEntry { organisation, details, .. } = entry.value;
            if details == Notice::Paused.digest(id) {
                self.organisations.insert(organisation);
            } else if details == Notice::Resumed.digest(id) {
                self.organisations.remove(&organisation);
            }
            self.entry = number;
        }
        Ok(())
    }

    /// The hospitals for which the job waits. Any member can write to an audit log, so only those
    /// that take part count.
    pub fn hospitals(&self, job: &Job) -> BTreeSet<OrganisationId> {
        let takes_part =
            |name: &OrganisationId| job.end.is_none() && job.hospitals.contains_key(name);
        self.organisations.iter().copied().filter(takes_part).collect()
    }
}

impl Notice {
    pub(super) fn about(self, id: RequestId) -> Action {
        let step = match self {
            Self::Paused => Step::Incident,
            Self::Resumed => Step::Correct,
        };
        let (object, details) = (ObjectRef::request(id), self.digest(id));
        AuditNotarise { object, step, reason: Reason::Operations, details }.into()
    }

    fn digest(self, id: RequestId) -> Digest {
        let name = match self {
            Self::Paused => "custodian.job_paused",
            Self::Resumed => "custodian.job_resumed",
        };
        reason_digest(name, Digest(id.0), 0)
    }
}
