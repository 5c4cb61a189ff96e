//! Asks the other hospitals of a linked study who has left it, and applies their answers.
//!
//! ```text
//!  their lists of tokens --> own patients with those tokens --> withdrawals in the own register
//! ```
//!
//! From there, deliveries, deletion lists, jobs and audits treat them like any other withdrawal.
//! A hospital that does not answer stops nobody, and is asked again.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use medveil_ledger::state::study::Study;
use medveil_ledger::{Digest, Event, OrganisationId, ReleaseId};

use super::Linkage;
use super::releases::consented_study;
use super::tokens::StudyWithdrawal;
use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError};
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, latest};
use crate::recovery::held;
use crate::register::RegisterError;
use crate::vault::Vault;

/// A hospital is asked this often, even if the ledger shows no sign of a withdrawal.
const INTERVAL: Duration = Duration::from_secs(300);

/// The pause after a failure, which may have cost a timeout.
const RETRY_INTERVAL: Duration = Duration::from_secs(30);

/// The time that a hospital gets to update its list after one of its events.
const UPDATE_TIME: Duration = Duration::from_secs(1);

/// The kinds of a hospital's events that go with a withdrawal.
const SIGNS: [&str; 4] = ["consent.", "release.", "deletion.", "destruction."];

/// What is known of another hospital's list for one study.
pub(super) struct Report {
    withdrawals: Vec<StudyWithdrawal>,
    is_recorded: bool,
    has_failed: bool,
    ask_at: Instant,
}

impl Linkage {
    /// Notes an event after which a list may have changed. `own` is this hospital.
    pub(crate) fn note(&mut self, event: &Event, own: OrganisationId) {
        if !SIGNS.iter().any(|sign| event.kind.starts_with(sign)) {
            return;
        }
        self.has_new_decisions |= event.organisation == Some(own);
        for ((_, hospital), report) in &mut self.reports {
            if event.organisation == Some(*hospital) && !report.has_failed {
                report.ask_at = report.ask_at.min(Instant::now() + UPDATE_TIME);
            }
        }
    }
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Records the withdrawals at other hospitals from the studies that this one delivers to.
    pub(crate) fn follow_withdrawals(&mut self) -> Result<(), CustodianError> {
        for part in self.participations()?.iter().filter(|part| !part.has_ended) {
            self.follow_study(part.release.study, part.is_starting)?;
        }
        Ok(())
    }

    /// The same just before a release is posted, since only its run has given tokens to newcomers.
    /// If one of them has withdrawn, the ledger then refuses the release as stale.
    pub(crate) fn follow_withdrawals_from(
        &mut self,
        release: ReleaseId,
        grant: &Grant,
    ) -> Result<(), JobError> {
        if let Some(study) = consented_study(grant)
            && self.store.has_tokens(release)?
            && self.has_project_rules()?
            && !self.follow_study(study, true)?
        {
            return Err(held("custodian.register_incomplete").into());
        }
        Ok(())
    }

    /// Returns whether the register has all withdrawals that are known.
    fn follow_study(&mut self, study: Digest, is_urgent: bool) -> Result<bool, CustodianError> {
        let mut is_complete = true;
        for hospital in self.other_hospitals(study)? {
            let mut report = self.linkage.reports.remove(&(study, hospital)).unwrap_or(Report {
                withdrawals: Vec::new(),
                is_recorded: true,
                has_failed: false,
                ask_at: Instant::now(),
            });
            if report.ask_at <= Instant::now() || is_urgent && !report.has_failed {
                self.ask_for_withdrawals((study, hospital), &mut report);
            }
            if is_urgent || !report.is_recorded {
                report.is_recorded = self.record_report((study, hospital), &report)?;
            }
            is_complete &= report.is_recorded;
            self.linkage.reports.insert((study, hospital), report);
        }
        Ok(is_complete)
    }

    /// The other hospitals of a study. There are none while this one has no token in it.
    fn other_hospitals(&self, study: Digest) -> Result<BTreeSet<OrganisationId>, CustodianError> {
        let own = self.ledger.organisation();
        let study = latest::<Study>(&self.ledger, &study)?.map(|study| study.value);
        let Some(study) = study.filter(|study| study.spent.contains_key(&own)) else {
            return Ok(BTreeSet::new());
        };
        let granted = study.granted.iter().flat_map(|terms| terms.quotas.keys());
        Ok(granted.chain(study.spent.keys()).copied().filter(|other| *other != own).collect())
    }

    fn ask_for_withdrawals(
        &self,
        (study, hospital): (Digest, OrganisationId),
        report: &mut Report,
    ) {
        let answer = self.vault.study_withdrawals(hospital, study);
        if let Err(error) = &answer
            && !report.has_failed
        {
            tracing::warn!(%hospital, %study, %error, "cannot learn who has left a study");
        }
        report.has_failed = answer.is_err();
        report.ask_at = Instant::now() + if report.has_failed { RETRY_INTERVAL } else { INTERVAL };
        if let Ok(withdrawals) = answer {
            (report.withdrawals, report.is_recorded) = (withdrawals, false);
        }
    }

    fn record_report(
        &self,
        (study, hospital): (Digest, OrganisationId),
        report: &Report,
    ) -> Result<bool, CustodianError> {
        match self.copy_withdrawals((study, hospital), &report.withdrawals) {
            Ok(is_recorded) => Ok(is_recorded),
            Err(RegisterError::Custodian(error)) => Err(error),
            Err(RegisterError::Ledger(error)) => Err(error.into()),
            // `reconcile_register` reports a register that lacks batches.
            Err(error) => {
                tracing::debug!(%error, "cannot record withdrawals at another hospital");
                Ok(false)
            }
        }
    }
}
