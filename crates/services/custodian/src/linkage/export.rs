//! The evaluations and tokens of a linked release, as they go into custody.
//!
//! An auditor needs the evaluations, and new ones would cost quota. The tokens lead from another
//! hospital's withdrawals to this one's patients.

use std::fs;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_ledger::{DatasetId, Digest, ReleaseId};

use super::evaluations::{batches_in, folder_of, write_batch};
use super::tokens::LinkedRelease;
use crate::custodian::Custodian;
use crate::error::{CustodianError, file_fault};
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::ledger::Ledger;
use crate::vault::Vault;

/// Who has left the study is not in it: that follows from the consents, which may have changed.
#[derive(BorshSerialize, BorshDeserialize)]
pub(crate) struct Links {
    study: Digest,
    tokens: Vec<(String, Digest)>,
    /// The file of each batch.
    batches: Vec<(Digest, Vec<u8>)>,
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// `None` if the release is not linked.
    pub(crate) fn export_links(
        &self,
        id: ReleaseId,
        dataset: DatasetId,
        grant: &Grant,
    ) -> Result<Option<Links>, CustodianError> {
        let tokens = self.store.tokens(id)?;
        let study = grant.terms.study.filter(|_| !tokens.is_empty());
        let Some(study) = study.map(|study| Digest(study.0)) else { return Ok(None) };

        let folder = folder_of(&self.settings.folder, dataset, study);
        let mut batches = Vec::new();
        for batch in batches_in(&folder)? {
            let path = folder.join(batch.to_string());
            batches.push((batch, fs::read(&path).map_err(file_fault(&path))?));
        }
        Ok(Some(Links { study, tokens, batches }))
    }

    pub(crate) fn import_links(
        &self,
        id: ReleaseId,
        dataset: DatasetId,
        Links { study, tokens, batches }: &Links,
    ) -> Result<(), CustodianError> {
        let folder = folder_of(&self.settings.folder, dataset, *study);
        for (batch, bytes) in batches {
            write_batch(&folder, *batch, bytes)?;
        }
        let tokens = tokens.iter().map(|(patient, token)| (patient, Some(*token)));
        Ok(self.store.set_tokens(LinkedRelease { id, dataset, study: *study }, tokens)?)
    }
}
