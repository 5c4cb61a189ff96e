//! Notes the copy of a version, and puts it on the ledger.

use medveil_ledger::action::dataset_update::Changes;
use medveil_ledger::action::{DatasetRegister, DatasetUpdate};
use medveil_ledger::state::dataset::{Dataset as Registered, Fingerprint};
use medveil_ledger::state::parameters::Parameters;
use medveil_ledger::state::trail::TrailEntry;
use medveil_ledger::{Action, DatasetId, Outcome, Slug};

use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError};
use crate::files::remove;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, latest};
use crate::reason::Reason;
use crate::settings::DatasetSettings;
use crate::source::live;
use crate::vault::Vault;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Registers the copy of a version, and notes it.
    pub(super) fn register(
        &mut self,
        id: DatasetId,
        settings: &DatasetSettings,
        version: u64,
    ) -> Result<(), JobError> {
        let (fingerprint, schema) = match self.inspect(id, settings, version) {
            Ok(found) => found,
            // An unreadable copy is removed, since the source may be repaired.
            Err(stop) => {
                remove(&self.copy(settings, version))?;
                return Err(stop);
            }
        };
        // The version is noted before it is registered. So a version on the ledger always has its
        // copy here.
        self.note_version(settings, version, &fingerprint, &schema)?;
        self.post_version(id, settings.label, version, fingerprint)
    }

    /// Puts a noted version on the ledger, with its changes if the rules in force take them.
    pub(crate) fn post_version(
        &self,
        id: DatasetId,
        label: Slug,
        version: u64,
        fingerprint: Fingerprint,
    ) -> Result<(), JobError> {
        let mut action =
            Action::from(DatasetRegister { label, version, fingerprint: fingerprint.clone() });
        if let Some(before) = latest::<Registered>(&self.ledger, &id)? {
            let (count, count_before) = (fingerprint.count, before.value.fingerprint.count);
            let changes = self.store.changes(label, version)?;
            let changes =
                changes.filter(|changes| changes.count_before(count) == Some(count_before));
            let rules =
                latest::<Parameters>(&self.ledger, &())?.map_or(1, |found| found.value.rules);
            let update = changes.map(|changes| {
                Action::from(DatasetUpdate {
                    label,
                    version,
                    fingerprint: fingerprint.clone(),
                    changes,
                })
            });
            match update.filter(|update| update.spec().edition() <= rules) {
                Some(update) => action = update,
                None if changes.is_none_or(|changes| changes.is_unusual(count)) => {
                    self.announce_unusual(id, before.height)?;
                }
                None => {}
            }
        }
        let Outcome::Refused(refusal) = self.act(action)? else { return Ok(()) };
        // It may have been registered before the custodian was stopped.
        match crate::ledger::version::<Registered>(&self.ledger, &id, version)? {
            Some(found) if found.value.fingerprint == fingerprint => Ok(()),
            _ => Err(Reason::Ledger { name: refusal.name.into_owned() }.into()),
        }
    }

    /// Notes on a dataset's audit log that its next version is unusual, unless that was done after
    /// the height of the latest one.
    fn announce_unusual(&self, id: DatasetId, height: u64) -> Result<(), CustodianError> {
        let note = Changes::unusual_note(id);
        let is_noted = latest::<TrailEntry>(&self.ledger, &note.object)?.is_some_and(|entry| {
            entry.height > height
                && (entry.value.organisation, entry.value.details)
                    == (self.ledger.organisation(), note.details)
        });
        if !is_noted {
            self.act(note)?;
        }
        Ok(())
    }

    /// Verifies and notes the copy of an earlier version, if the operator has put it back or
    /// another version has the same records. `restored` is the schema that custody has kept.
    pub(crate) fn adopt_copy(
        &self,
        id: DatasetId,
        version: u64,
        restored: Option<String>,
    ) -> Result<(), JobError> {
        let registered = crate::ledger::version::<Registered>(&self.ledger, &id, version)?;
        let Some(registered) = registered else { return Ok(()) };
        if self.has_copy(id, version)? {
            return Ok(());
        }
        let (settings, fingerprint) = (self.dataset(id)?.0, &registered.value.fingerprint);
        if restored.is_some() {
            self.share_equal_copy(settings, version, fingerprint)?;
        }
        if !self.copy(settings, version).exists() {
            return Ok(());
        }

        self.seal_copies(settings, &self.copy(settings, version))?;
        self.seal_names(settings, version)?;
        let Some(schema) = self.matching_schema(id, settings, version, fingerprint, restored)?
        else {
            let label = settings.label;
            tracing::warn!(%label, version, "a copy is useless without its registered schema");
            return Ok(());
        };
        Ok(self.note_version(settings, version, fingerprint, &schema)?)
    }

    pub(crate) fn has_copy(&self, id: DatasetId, version: u64) -> Result<bool, CustodianError> {
        let Some((settings, _)) = self.datasets.get(&id) else { return Ok(false) };
        Ok(self.store.versions(settings.label)?.iter().any(|(noted, ..)| *noted == version))
    }

    /// Gives a version the files of another with the same root. A program that infers another
    /// schema has registered the same records again.
    fn share_equal_copy(
        &self,
        settings: &DatasetSettings,
        version: u64,
        wanted: &Fingerprint,
    ) -> Result<(), JobError> {
        for (other, noted, _) in self.store.versions(settings.label)? {
            let noted = serde_json::from_str::<Fingerprint>(&noted);
            if noted.is_ok_and(|noted| noted.root == wanted.root) {
                let equal = self.copy(settings, other);
                return self.copy_source(settings, version, &live(&equal)?, Some(&equal));
            }
        }
        Ok(())
    }

    pub(crate) fn note_version(
        &self,
        settings: &DatasetSettings,
        version: u64,
        fingerprint: &Fingerprint,
        schema: &str,
    ) -> Result<(), CustodianError> {
        let print = serde_json::to_string(fingerprint).expect("a fingerprint has string keys only");
        note_beside_key(settings, schema);
        Ok(self.store.add_version(settings.label, version, &print, schema)?)
    }
}

/// Lets `deid` with the dataset's key and label give its receipt the registered root.
pub(crate) fn note_beside_key(dataset: &DatasetSettings, schema: &str) {
    let label = dataset.label;
    if let Err(error) = medveil_run::note_registration(&dataset.key, label.as_str(), schema) {
        tracing::warn!(%label, %error, "cannot note the label beside the dataset's key");
    }
}
