//! Checks the patients of an attempt again whenever consents or holds change.
//!
//! | what the hospital finds | what follows |
//! |---|---|
//! | all of them still consent | it confirms that, and the attempt goes on (JOB-12) |
//! | a hold may concern one | it pauses the job until the steward has decided |
//! | one has refused | the ledger discards the attempt at the end of its round (JOB-8) |

use std::collections::BTreeSet;

use medveil_ledger::action::JobConfirm;
use medveil_ledger::encoding::Canonical as _;
use medveil_ledger::state::confirmation::Confirmation;
use medveil_ledger::state::coverage::Withdrawals;
use medveil_ledger::{Action, OrganisationId};

use super::Part;
use super::folder::{read, write};
use super::pause::Notice;
use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError};
use crate::interrupt::Interrupt;
use crate::joint_memory::Running;
use crate::ledger::{Ledger, Tip};
use crate::reason::Reason;
use crate::vault::Vault;

/// The file with the patients of an attempt.
const PATIENTS: &str = "patients";

/// The result of a check of an attempt's patients.
enum Finding {
    AllConsent,
    SomeHaveLeft,
    /// They are not selected yet, or a restore has lost them.
    Unknown,
    OnHold(Reason),
}

impl Part {
    pub(super) fn note_patients(&self, patients: &BTreeSet<String>) -> Result<(), CustodianError> {
        write(&self.file(PATIENTS), &patients.encode())
    }

    fn patients(&self) -> Result<Option<BTreeSet<String>>, CustodianError> {
        Ok(read(&self.file(PATIENTS))?.and_then(|bytes| BTreeSet::decode(&bytes).ok()))
    }

    /// Logs why this hospital waits, and returns the notice for the others.
    pub(super) fn pausing(&self, reason: &Reason) -> Action {
        tracing::warn!(job = %self.id, reason = reason.code(), "a job is paused: {reason}");
        Notice::Paused.about(self.id)
    }
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// What this hospital must tell the others about its patients, before any further step.
    pub(super) fn check_patients(
        &mut self,
        part: &Part,
        running: &mut Running,
    ) -> Result<Option<Action>, CustodianError> {
        let own = self.ledger.organisation();
        let is_paused = running.pauses.hospitals(&part.job).contains(&own);
        let is_owed = self.owes_confirmation(part, own)?;

        // The review follows the choice of the height, so it has seen every refusal up to there.
        let tip = self.ledger.tip()?;
        if is_owed || is_paused {
            self.review_for_selection()?;
        } else {
            self.review_refusals()?;
            if running.reviewed == Some(self.review.revision) {
                return Ok(None);
            }
        }

        running.reviewed = None;
        let (job, attempt, checked_at) = (part.id, part.job.attempt, tip.height);
        let hold = match self.examine_patients(part, tip)? {
            Finding::OnHold(reason) => reason,
            finding if is_owed => {
                let all_consent = matches!(finding, Finding::AllConsent);
                return Ok(Some(JobConfirm { job, attempt, checked_at, all_consent }.into()));
            }
            // A merge can extend an old refusal to a patient, and the ledger sees no change then.
            Finding::SomeHaveLeft if self.is_fresh(part, own)? => {
                self.suspend(&part.grant)?;
                Reason::Held { name: "custodian.unresolved_refusals".to_owned() }
            }
            _ => {
                let has_joined = part.job.joined.contains_key(&own);
                running.reviewed = has_joined.then_some(self.review.revision);
                return Ok(is_paused.then(|| Notice::Resumed.about(job)));
            }
        };
        Ok((!is_paused).then(|| part.pausing(&hold)))
    }

    /// Whether ending the round now would restart the job, although a hospital may still confirm.
    pub(super) fn awaits_confirmation(&self, part: &Part) -> Result<bool, CustodianError> {
        for hospital in part.job.hospitals.keys() {
            if self.owes_confirmation(part, *hospital)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn examine_patients(&self, part: &Part, tip: Tip) -> Result<Finding, CustodianError> {
        let (dataset, patients) = (self.dataset_of(part), part.patients()?);
        let rows = [patients.iter().flatten().cloned().map(Some).collect()];
        let admitted = self.consenting(dataset, &rows, &part.grant, tip).and_then(|admitted| {
            self.check_holds(dataset, &part.grant, tip, &admitted).map(|()| admitted)
        });
        Ok(match (admitted, patients) {
            (Err(JobError::Error(error)), _) => return Err(error),
            (Err(JobError::Reason(reason)), _) => Finding::OnHold(reason),
            (Ok(_), None) => Finding::Unknown,
            (Ok(admitted), Some(patients)) if admitted == patients => Finding::AllConsent,
            (Ok(_), Some(_)) => Finding::SomeHaveLeft,
        })
    }

    /// Whether the ledger would take an answer that rests on a hospital's present selection.
    fn is_fresh(&self, part: &Part, hospital: OrganisationId) -> Result<bool, CustodianError> {
        let Some(joined) = part.job.joined.get(&hospital) else { return Ok(false) };
        let confirmed = self.confirmation(part, hospital)?.filter(|last| last.all_consent);
        let checked_at = confirmed.map_or(joined.cohort_at, |last| last.checked_at);
        Ok(self.changed_at(&part.grant, hospital, Withdrawals::All)? <= checked_at)
    }

    fn owes_confirmation(
        &self,
        part: &Part,
        hospital: OrganisationId,
    ) -> Result<bool, CustodianError> {
        Ok(part.job.joined.contains_key(&hospital)
            && !self.is_fresh(part, hospital)?
            && self.has_project_rules()?
            && self.confirmation(part, hospital)?.is_none_or(|last| last.all_consent))
    }

    fn confirmation(
        &self,
        part: &Part,
        hospital: OrganisationId,
    ) -> Result<Option<Confirmation>, CustodianError> {
        let bytes = self.ledger.get(&Confirmation::key(part.id, part.job.attempt, hospital))?;
        Ok(bytes.and_then(|bytes| Confirmation::decode(&bytes).ok()))
    }
}
