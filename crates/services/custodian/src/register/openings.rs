//! The recorded decisions that an auditor is shown with the rows of a challenge.

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_ledger::state::register::Register;
use medveil_ledger::state::release::Release;
use medveil_ledger::terms::ConsentMode;
use medveil_ledger::{Digest, ReleaseId, Versioned};
use medveil_protocol::register::{RecordedDecision, RegisterEntry, tree};

use super::View;
use super::duties::hold;
use crate::custodian::Custodian;
use crate::error::JobError;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, at, version};
use crate::vault::Vault;

/// Entries by patient and batch, each with its index key. The release's own batch has all opened
/// patients. The batch of an earlier version has only those whose decisions differed.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct OpenedRegister(BTreeMap<(String, u64), (Digest, RegisterEntry)>);

impl OpenedRegister {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// All decisions of a patient after a batch; `None` without a valid proof.
    pub(crate) fn proven(
        &self,
        patient: &str,
        posted: &Versioned<Register>,
    ) -> Option<&[RecordedDecision]> {
        let (index_key, entry) = self.0.get(&(patient.to_owned(), posted.version))?;
        let is_valid = entry.patient == patient
            && entry.key == tree::key(*index_key, patient)
            && entry.root(tree::index_digest(*index_key)) == Some(posted.value.root);
        is_valid.then_some(&entry.decisions)
    }
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Opens the entries of these patients for a version of a release.
    pub(crate) fn open_register(
        &self,
        id: ReleaseId,
        posted: &Versioned<Release>,
        patients: &BTreeSet<&str>,
    ) -> Result<OpenedRegister, JobError> {
        let mut opened = OpenedRegister::default();
        let mode = self.grant_of(posted)?.map(|grant| grant.terms.consent);
        if matches!(mode, Some(ConsentMode::Waiver { .. })) {
            return Ok(opened);
        }
        let mut present = BTreeMap::new();
        for number in (1..=posted.version).rev() {
            let Some(release) = version::<Release>(&self.ledger, &id, number)? else { continue };
            let Release { organisation, figures, .. } = release.value;
            let Some(register) = at::<Register>(&self.ledger, &organisation, figures.cohort_at)?
            else {
                break;
            };
            let view = match View::open(&self.settings.folder, &register) {
                Ok(view) => view,
                // An earlier batch can only excuse an omission, so its loss stops no answer.
                Err(_) if number < posted.version => continue,
                Err(error) => return Err(hold(error).into()),
            };
            for patient in patients {
                let (entry, _) = view.entry(patient).map_err(hold)?;
                if present.get(patient) != Some(&entry.decisions) {
                    present.entry(patient).or_insert_with(|| entry.decisions.clone());
                    opened.0.insert(
                        ((*patient).to_owned(), register.version),
                        (view.database.index_key(), entry),
                    );
                }
            }
        }
        Ok(opened)
    }
}
