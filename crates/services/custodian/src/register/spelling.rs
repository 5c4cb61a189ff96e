//! Searches a hospital's datasets for the spellings of ids.

use medveil_ledger::OrganisationId;
use medveil_persons::Spellings;

use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError};
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, Reader};
use crate::preview::read_only;
use crate::settings::Settings;
use crate::vault::Vault;

/// Searches the datasets of a hospital for ids, which must be in normal form.
///
/// # Errors
/// [`CustodianError`] if the custodian's files cannot be used.
pub fn search_spellings<'a>(
    settings: Settings,
    ledger: &dyn Reader,
    owner: OrganisationId,
    ids: impl IntoIterator<Item = &'a str>,
) -> Result<Spellings, CustodianError> {
    read_only(settings, ledger, owner)?.spellings(ids)
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Searches the latest version of each dataset for ids.
    pub(super) fn spellings<'a>(
        &self,
        ids: impl IntoIterator<Item = &'a str>,
    ) -> Result<Spellings, CustodianError> {
        let mut spellings = Spellings::wanting(ids);
        if spellings.is_empty() {
            return Ok(spellings);
        }
        for (id, (settings, _)) in &self.datasets {
            let version = self.store.versions(settings.label)?.last().map_or(0, |last| last.0);
            let dataset = self.open_version(*id, version);
            match dataset.and_then(|dataset| self.patients_of(*id, &dataset)) {
                Ok(tables) => tables.iter().for_each(|rows| {
                    spellings.add_table(rows.iter().flatten().map(String::as_str));
                }),
                Err(JobError::Reason(_)) => spellings.add_gap(),
                Err(JobError::Error(error)) => return Err(error),
            }
        }
        Ok(spellings)
    }
}
