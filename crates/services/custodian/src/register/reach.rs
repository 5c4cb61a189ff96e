//! What a hold stops.

use std::collections::BTreeSet;

use medveil_ledger::DatasetId;
use medveil_ledger::terms::ConsentMode;
use medveil_ledger::vocabulary::Provision;

use crate::eligibility::Eligibility;

/// The releases that a hold stops.
pub(super) struct Reach {
    /// Those with one of these ids. Empty if it may be about anybody.
    pub(super) patients: BTreeSet<String>,
    /// Those for a use that one of these denies. Empty if it may deny any.
    refusals: Vec<Provision>,
    /// The only dataset that it concerns.
    dataset: Option<DatasetId>,
    /// Whether it stops only the releases that rest on consents.
    doubts_only_consents: bool,
}

impl Reach {
    pub(super) fn new(patients: BTreeSet<String>, refusals: Vec<Provision>) -> Self {
        Self { patients, refusals, dataset: None, doubts_only_consents: false }
    }

    /// The releases of a dataset that rest on consents.
    pub(super) fn of_consents(dataset: DatasetId) -> Self {
        let everybody = Self::new(BTreeSet::new(), Vec::new()).within(dataset);
        Self { doubts_only_consents: true, ..everybody }
    }

    pub(super) fn within(self, dataset: DatasetId) -> Self {
        Self { dataset: Some(dataset), ..self }
    }

    /// Whether it may be a refusal that concerns a dataset, whatever the use.
    pub(super) fn may_refuse(&self, dataset: DatasetId) -> bool {
        self.dataset.is_none_or(|own| own == dataset) && !self.doubts_only_consents
    }

    /// Whether it may forbid a use of a dataset, for the patients whom it concerns.
    pub(super) fn may_deny(&self, dataset: DatasetId, rule: &Eligibility<'_>) -> bool {
        self.dataset.is_none_or(|own| own == dataset)
            && (!self.doubts_only_consents || rule.terms.consent == ConsentMode::Required)
            && (self.refusals.is_empty() || self.refusals.iter().any(|it| rule.is_denied_by(it)))
    }
}
