//! The hospital's patient index: which record numbers belong to one person.
//!
//! ```text
//!  identity numbers, names, birth dates --> `demographics` --+
//!                                                            +--> `index` --> `resolve`
//!  FHIR links, HL7 merges, further ids  --> `links` ---------+
//! ```
//!
//! The review of the consent register applies each refusal to all numbers of its person, so
//! whatever reads consents agrees. The index spans all datasets. It remembers numbers that have
//! left them, because a project may still deliver an older version.

mod demographics;
mod index;
mod links;
mod mapped_source;
mod resolve;

use std::collections::BTreeSet;
use std::path::Path;

pub(crate) use index::TABLES;
pub(crate) use mapped_source::MappedSource;
use medveil_ledger::{DatasetId, Slug};
use medveil_run::Source;
pub(crate) use resolve::Person;

use crate::common_model;
use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError};
use crate::interrupt::Interrupt;
use crate::ledger::Ledger;
use crate::record_patients::RecordPatients;
use crate::source::{Dataset, live};
use crate::vault::Vault;
use crate::versions::reading;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Indexes the new versions of all datasets. Returns whether each could be read.
    pub(crate) fn index_persons(&self) -> Result<bool, CustodianError> {
        let mut is_complete = true;
        for (id, (settings, _)) in &self.datasets {
            let label = settings.label;
            for (version, fingerprint, schema) in self.store.versions(label)? {
                if self.store.has_indexed_persons(label, version, &fingerprint)? {
                    continue;
                }
                match self.index_version(*id, &self.copy(settings, version), &schema) {
                    Ok(()) => self.store.note_indexed_persons(label, version, &fingerprint)?,
                    Err(JobError::Error(error)) => return Err(error),
                    Err(JobError::Reason(reason)) => {
                        tracing::warn!(%label, version, %reason, "cannot index the patients");
                        is_complete = false;
                    }
                }
            }
        }
        Ok(is_complete)
    }

    /// Indexes the identity numbers and merges in the `files` of a source, which its mapped tables
    /// no longer show.
    pub(crate) fn index_mapped_source(
        &mut self,
        label: Slug,
        source: &MappedSource<'_>,
        files: &[Source],
    ) -> Result<(), JobError> {
        let numbers = common_model::patient_numbers(source.tables)?;
        let filed = BTreeSet::from_iter(numbers.iter().flatten().map(String::as_str));
        let job = reading(source.tables, &self.settings)?;
        let mut records = filed.iter().map(|number| (*number, Default::default())).collect();
        source.read(&mut records, &job)?;
        // Under the bare label, the index of the mapped tables would replace these entries.
        self.store.set_demographics(&format!("{label}/source"), &records)?;
        if files.iter().any(|file| links::has_links(file.format)) {
            self.store.add_links(&links::read(files, &filed, &job)?)?;
        }
        self.review.invalidate();
        Ok(())
    }

    fn index_version(&self, id: DatasetId, copy: &Path, schema: &str) -> Result<(), JobError> {
        if !demographics::are_in(schema) {
            return Ok(());
        }
        let (settings, _) = self.dataset(id)?;
        let dataset = Dataset::read(copy, schema)?;
        let patients = RecordPatients::read(&dataset, &settings.patient)?;
        let records = demographics::read(&dataset, &patients)?;
        self.store.set_demographics(settings.label.as_str(), &records)?;
        if dataset.files.iter().any(|file| links::has_links(file.layout.format())) {
            let filed = records.into_keys().collect();
            let found = links::read(&live(copy)?, &filed, &reading(copy, &self.settings)?)?;
            self.store.add_links(&found)?;
        }
        let count = self.store.count_shared_identities()?;
        if count > 0 {
            tracing::warn!(count, "identity numbers occur with several names or birth dates");
        }
        Ok(())
    }
}
