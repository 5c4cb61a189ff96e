//! The holds on ids that may stand for two people, and on datasets that cannot be searched.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use medveil_ledger::DatasetId;
use medveil_ledger::vocabulary::Provision;

use super::reach::Reach;
use super::{Hold, HoldCause};
use crate::custodian::Custodian;
use crate::error::CustodianError;
use crate::interrupt::Interrupt;
use crate::ledger::Ledger;
use crate::persons::Comparison;
use crate::vault::Vault;

/// Refusals by the label of a dataset in which they cannot be looked up, and by their id if that
/// lies with the refuser. A dismissal then lets no later refuser pass.
pub(super) type Unsearchable = BTreeMap<(String, Option<String>), Vec<Provision>>;

/// The hold on the numbers that two datasets share, without those numbers.
pub(crate) fn shared_numbers_hold(labels: &[String; 2]) -> Hold {
    hold(HoldCause::SharedNumbers, None, labels)
}

/// The hold on a further dataset that does not state its issuer.
pub(crate) fn unstated_issuer_hold(label: &str) -> Hold {
    hold(HoldCause::SharedNumbers, None, &[label.to_owned()])
}

/// The hold on a dataset in which refusals cannot be looked up, or only those of one `refuser`.
pub(crate) fn unsearchable_hold(label: &str, refuser: Option<&str>) -> Hold {
    hold(HoldCause::UnsearchableDataset, refuser, &[label.to_owned()])
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// The holds on ids that may stand for two people, except those that are `dismissed`.
    pub(super) fn hold_shared_numbers(
        &self,
        comparison: &Comparison,
        dismissed: &HashSet<String>,
    ) -> Result<Vec<(Hold, Reach)>, CustodianError> {
        let mut holds = BTreeMap::<String, Hold>::new();
        for pair in &comparison.pairs {
            let (shared, unconfirmed) = (shared_numbers_hold(&pair.labels), pair.unconfirmed());
            if !unconfirmed.is_empty() && !dismissed.contains(&shared.id) {
                holds.entry(shared.id.clone()).or_insert(shared).possible_ids.extend(unconfirmed);
                continue;
            }
            for id in pair.conflicting() {
                let conflict = hold(HoldCause::ConflictingRecords, Some(id), &pair.labels);
                holds.insert(conflict.id.clone(), conflict);
            }
        }
        for (id, label) in self.store.reused_numbers()? {
            let conflict = hold(HoldCause::ConflictingRecords, Some(&id), &[label]);
            holds.insert(conflict.id.clone(), conflict);
        }

        let mut raised = Vec::new();
        for hold in holds.into_values().filter(|hold| !dismissed.contains(&hold.id)) {
            // A consent under such an id also counts where a declared column has it.
            let mut patients = BTreeSet::new();
            for id in hold.patient.iter().chain(&hold.possible_ids) {
                patients.extend(self.store.declared_patients(id)?);
                patients.insert(id.clone());
            }
            raised.push((hold, Reach::new(patients, Vec::new())));
        }

        // The register also has forms of people who are in no dataset, so any number may be theirs.
        for label in &comparison.unstated {
            let hold = unstated_issuer_hold(label);
            if let Some(id) = self.labelled(label).filter(|_| !dismissed.contains(&hold.id)) {
                raised.push((hold, Reach::of_consents(id)));
            }
        }
        Ok(raised)
    }

    /// The holds on the datasets in which these refusals cannot be looked up. They also stop
    /// releases that rest on consents, since a refuser may have given one under another number.
    pub(super) fn hold_unsearchable(
        &self,
        unsearchable: Unsearchable,
        dismissed: &HashSet<String>,
    ) -> Result<Vec<(Hold, Reach)>, CustodianError> {
        let mut raised = Vec::new();
        for ((label, refuser), refusals) in unsearchable {
            let Some(id) = self.labelled(&label) else { continue };
            let hold = unsearchable_hold(&label, refuser.as_deref());
            if !dismissed.contains(&hold.id) {
                raised.push((hold, Reach::new(BTreeSet::new(), refusals).within(id)));
            }
        }
        Ok(raised)
    }

    fn labelled(&self, label: &str) -> Option<DatasetId> {
        let mut datasets = self.datasets.iter();
        datasets.find(|(_, (settings, _))| settings.label.as_str() == label).map(|(id, _)| *id)
    }
}

fn hold(cause: HoldCause, patient: Option<&str>, labels: &[String]) -> Hold {
    Hold { datasets: labels.to_vec(), ..Hold::new(cause, patient, &labels.join(" ")) }
}
