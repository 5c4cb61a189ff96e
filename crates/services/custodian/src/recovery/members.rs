//! Selects the patients of a posted version again, if custody does not name them. That is so for
//! a destroyed release, and for one that was posted without a private part.
//!
//! The ledger has the height of the consents, and the number of patients to check the result.

use std::collections::BTreeSet;

use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::Subject;
use medveil_ledger::{ReleaseId, Versioned};

use super::held;
use crate::custodian::Custodian;
use crate::eligibility::Eligibility;
use crate::error::JobError;
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, Tip};
use crate::project::continuation::predecessor;
use crate::reason::Reason;
use crate::selection::members::Draft;
use crate::store::Given;
use crate::vault::Vault;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Selects the patients of a version again, and stores them.
    pub(super) fn recover_members(
        &mut self,
        id: ReleaseId,
        posted: &Versioned<Release>,
        grant: &Grant,
    ) -> Result<(), JobError> {
        let Release { dataset, figures, .. } = &posted.value;
        let height = figures.cohort_at;
        let time_ms = self.ledger.time_ms(height).map_err(|_| held("node.history_missing"))?;
        let tip = Tip { height, time_ms };
        let rule = Eligibility::new(grant, self.ledger.organisation(), tip);
        // A later batch proves nothing, since one refusal may be lost and another new.
        if let Some(batch) = rule.register(&self.ledger)? {
            self.check_batch_kept(&batch)?;
        }

        let patients = self.select_as_posted(id, posted, grant, tip)?;
        if patients.len() as u64 != figures.patients {
            let fault = format!("version {} or links to it are missing", figures.dataset_version);
            return Err(Reason::Source { fault }.into());
        }
        let given = Given { release: id, version: posted.version, patients };
        self.store.set_members(&given, dataset.0, grant.request.organisation)?;
        Ok(self.store.set_posted(id, posted.version)?)
    }

    /// The patients whom the consents at `tip` give. Without the release's version of the source,
    /// the latest one serves.
    fn select_as_posted(
        &mut self,
        id: ReleaseId,
        posted: &Versioned<Release>,
        grant: &Grant,
        tip: Tip,
    ) -> Result<BTreeSet<String>, JobError> {
        let Release { dataset, figures, .. } = &posted.value;
        let (source_version, mut source) = self
            .open_version(*dataset, figures.dataset_version)
            .map(|source| (figures.dataset_version, source))
            .or_else(|_| self.current(*dataset))?;
        let selection = self.selection(posted.value.request, &grant.request.ask)?;
        let version = (*dataset, source_version);
        self.amend_for_selection(
            (posted.value.request, posted.version),
            version,
            &mut source,
            grant,
            selection.as_ref(),
        )?;
        let draft = Draft {
            request: posted.value.request,
            dataset: *dataset,
            version: posted.version,
            source: &source,
            grant,
            selection: selection.as_ref(),
            tip,
        };
        let mut patients = self.members(&draft)?.selected;
        let request = posted.value.request;
        let follows = posted.version > 1 || predecessor(&self.ledger, request, *dataset)?.is_some();
        if follows && grant.request.ask.subject == Subject::Cohort {
            self.differences(request, posted.version, *dataset, grant, &mut patients)?;
        }
        // A delivery that nobody ordered takes no newcomers, however many they are.
        if posted.version > 1 && patients.len() as u64 > figures.patients {
            patients = &patients & &self.store.members(id, posted.version - 1)?;
        }
        Ok(patients)
    }
}
