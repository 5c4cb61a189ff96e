//! Keeps a job going when consents change that are not those of its patients (JOB-12).

use std::collections::BTreeSet;

use medveil_ledger::OrganisationId;
use medveil_ledger::action::JobConfirm;
use medveil_ledger::encoding::Canonical as _;
use medveil_ledger::state::confirmation::Confirmation;
use medveil_ledger::state::coverage::Withdrawals;

use super::Part;
use super::folder::{read, write};
use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError};
use crate::interrupt::Interrupt;
use crate::ledger::Ledger;
use crate::vault::Vault;

/// The file with the patients of an attempt.
const PATIENTS: &str = "patients";

impl Part {
    pub(super) fn note_patients(&self, patients: &BTreeSet<String>) -> Result<(), CustodianError> {
        write(&self.file(PATIENTS), &patients.encode())
    }
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Checks this hospital's patients again, if consents have changed since the last check.
    pub(super) fn confirm(&mut self, part: &Part) -> Result<Option<JobConfirm>, CustodianError> {
        if !self.owes_confirmation(part, self.ledger.organisation())? {
            return Ok(None);
        }
        let tip = self.ledger.tip()?;
        self.review_for_selection()?;
        let patients = read(&part.file(PATIENTS))?;
        let patients = patients.and_then(|bytes| BTreeSet::<String>::decode(&bytes).ok());
        let mut all_consent = false;
        if let Some(patients) = patients {
            let rows = [patients.iter().cloned().map(Some).collect()];
            let dataset = self.dataset_of(part);
            let admitted = self.consenting(dataset, &rows, &part.grant, tip).and_then(|admitted| {
                self.check_holds(dataset, &part.grant, tip, &admitted).map(|()| admitted)
            });
            match admitted {
                Ok(admitted) => all_consent = admitted == patients,
                Err(JobError::Reason(_)) => {}
                Err(JobError::Error(error)) => return Err(error),
            }
        }
        let (job, attempt) = (part.id, part.job.attempt);
        Ok(Some(JobConfirm { job, attempt, checked_at: tip.height, all_consent }))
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

    fn owes_confirmation(
        &self,
        part: &Part,
        hospital: OrganisationId,
    ) -> Result<bool, CustodianError> {
        let Some(joined) = part.job.joined.get(&hospital) else { return Ok(false) };
        let changed_at = self.changed_at(&part.grant, hospital, Withdrawals::All)?;
        if changed_at <= joined.cohort_at || !self.has_project_rules()? {
            return Ok(false);
        }
        let bytes = self.ledger.get(&Confirmation::key(part.id, part.job.attempt, hospital))?;
        let last = bytes.and_then(|bytes| Confirmation::decode(&bytes).ok());
        Ok(last.is_none_or(|last| last.all_consent && last.checked_at < changed_at))
    }
}
