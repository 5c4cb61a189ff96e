//! Registers the latest copy again, with the same records but other names or classes.

use medveil_ledger::DatasetId;
use medveil_ledger::action::dataset_update::Changes;

use crate::classes::corrections::Corrections;
use crate::conversion::{Conversion, has_telling_name};
use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError};
use crate::files::remove;
use crate::interrupt::Interrupt;
use crate::layout::SchemaFile;
use crate::ledger::Ledger;
use crate::settings::{DatasetSettings, Place};
use crate::source::live;
use crate::vault::Vault;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Registers the latest copy again, converted, if a release would show names that could
    /// identify: those of partition folders, or of patients' own files.
    pub(super) fn register_renamed(
        &mut self,
        id: DatasetId,
        settings: &DatasetSettings,
    ) -> Result<(), JobError> {
        let Some((version, _, schema)) = self.store.versions(settings.label)?.pop() else {
            return Ok(());
        };
        let files = SchemaFile::parse(&schema).unwrap_or_default();
        if !files.iter().any(has_telling_name) {
            return Ok(());
        }
        let (copy, scratch) = (self.copy(settings, version), &self.settings.folder.clone());
        let source = Conversion {
            dataset: settings,
            input: &copy,
            sources: &live(&copy)?,
            dictionary: &Default::default(),
            naming: Some(&self.dataset(id)?.1),
            scratch,
        };
        let Some(converted) = source.all()? else { return Ok(()) };
        self.begin_derived_version(settings, version + 1)?;
        self.copy_converted(&source, Some(&converted), version + 1, Some(&copy))?;
        self.register(id, settings, version + 1)
    }

    /// Clears the place of a version that has the records of the one before. An interrupted export
    /// may have left its copy and its changes there.
    fn begin_derived_version(
        &self,
        settings: &DatasetSettings,
        version: u64,
    ) -> Result<(), CustodianError> {
        remove(&self.copy(settings, version))?;
        self.store.inherit_losses(settings.label, version)?;
        Ok(self.store.set_changes(settings.label, version, Some(Changes::default()))?)
    }

    /// Registers the latest copy again if the steward's classes have changed.
    pub(super) fn reclassify(
        &mut self,
        id: DatasetId,
        settings: &DatasetSettings,
        corrections: &Corrections,
    ) -> Result<(), JobError> {
        let Some((version, _, schema)) = self.store.versions(settings.label)?.pop() else {
            return Ok(());
        };
        if corrections.apply(&schema)? == schema {
            return Ok(());
        }
        let before = self.copy(settings, version);
        let from_copy = DatasetSettings { path: Place::Folder(before.clone()), ..settings.clone() };
        self.begin_derived_version(settings, version + 1)?;
        self.copy_source(&from_copy, version + 1, &live(&before)?, Some(&before))?;
        self.register(id, settings, version + 1)
    }
}
