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
use crate::persons::Issuer;
use crate::vault::Vault;

/// Entries by patient and batch, each with its index key. The release's own batch has all opened
/// patients. The batch of an earlier version, and that of the challenge, have only those whose
/// decisions differ.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct OpenedRegister(BTreeMap<(String, u64), (Digest, RegisterEntry)>);

impl OpenedRegister {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Keeps the entries for which `keep` holds, given the patient and the batch.
    pub(crate) fn retain(&mut self, keep: impl Fn(&str, u64) -> bool) {
        self.0.retain(|(patient, batch), _| keep(patient, *batch));
    }

    /// All decisions of a patient after a batch; `None` without a valid proof.
    pub(crate) fn proven(
        &self,
        (issuer, patient): (Issuer, &str),
        posted: &Versioned<Register>,
    ) -> Option<&[RecordedDecision]> {
        let (index_key, entry) = self.0.get(&(patient.to_owned(), posted.version))?;
        let id = issuer.id(patient);
        let is_valid = entry.patient == id
            && entry.key == tree::key(*index_key, &id)
            && entry.root(tree::index_digest(*index_key)) == Some(posted.value.root);
        is_valid.then_some(&entry.decisions)
    }
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Opens the entries of these patients for a version of a release, and for the height of its
    /// challenge.
    pub(crate) fn open_register(
        &self,
        id: ReleaseId,
        posted: &Versioned<Release>,
        challenged_at: u64,
        (issuer, patients): (Issuer, &BTreeSet<&str>),
    ) -> Result<OpenedRegister, JobError> {
        let mut opened = OpenedRegister::default();
        let mode = self.grant_of(posted)?.map(|grant| grant.terms.consent);
        if matches!(mode, Some(ConsentMode::Waiver { .. })) {
            return Ok(opened);
        }

        // The release's own batch comes first, since the others are compared with it.
        let (owner, cohort_at) = (posted.value.organisation, posted.value.figures.cohort_at);
        let mut heights = vec![cohort_at, challenged_at];
        for number in (1..posted.version).rev() {
            let earlier = version::<Release>(&self.ledger, &id, number)?;
            heights.extend(earlier.map(|earlier| earlier.value.figures.cohort_at));
        }

        let (mut present, mut batches) = (BTreeMap::new(), BTreeSet::new());
        for height in heights {
            let register = at::<Register>(&self.ledger, &owner, height)?;
            let Some(register) = register.filter(|it| batches.insert(it.version)) else { continue };
            let view = match View::open(&self.settings.folder, &register) {
                Ok(view) => view,
                // An earlier batch can only excuse an omission, so its loss stops no answer. A
                // later one may hold a withdrawal.
                Err(_) if height < cohort_at => continue,
                Err(error) => {
                    self.check_batch_kept(&register)?;
                    return Err(hold(error).into());
                }
            };
            for patient in patients {
                let (entry, _) = view.entry(&issuer.id(patient)).map_err(hold)?;
                if present.get(patient) == Some(&entry.decisions) {
                    continue;
                }
                if height == cohort_at {
                    present.insert(patient, entry.decisions.clone());
                }
                let index_key = view.database.index_key();
                opened.0.insert(((*patient).to_owned(), register.version), (index_key, entry));
            }
        }
        Ok(opened)
    }
}
