//! Records the pseudonyms of each posted delivery, with their patients.
//!
//! They are read from the finished files, so they are what the recipient sees under any plan. The
//! private notes of the run lead from each released record to its patient.

use std::collections::BTreeSet;
use std::path::Path;

use medveil_deid_core::receipt::Receipt;
use medveil_ledger::state::release::Release;
use medveil_ledger::{DatasetId, ReleaseId, Versioned};

use super::comparison::{each_file, read_receipt};
use super::note::read_withdrawn;
use super::precedent::delivery_id;
use super::pseudonyms::Pseudonyms;
use super::withdrawn::{Alias, History};
use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError, file_fault};
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::layout::{Layout, SchemaFile};
use crate::ledger::{Ledger, version};
use crate::plans::by_record;
use crate::progress::{Cohort, Progress};
use crate::reason::Reason;
use crate::record_patients::RecordPatients;
use crate::release::Target;
use crate::run::Private;
use crate::source::Dataset;
use crate::vault::Vault;

/// What leads from the records of a delivery to their patients.
struct Origins {
    source: Dataset,
    patients: RecordPatients,
    private: Private,
    /// For each file of the source, the order in which it was released.
    orders: Vec<Option<medveil_table::Order>>,
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Records the posted deliveries of a release that are not recorded, as far as their files
    /// exist. This reads the source again, so a first delivery waits until somebody needs it.
    pub(crate) fn record_deliveries(&self, id: ReleaseId) -> Result<(), CustodianError> {
        for number in History::new(&self.store.db, id).unrecorded()? {
            let folder = self.release_folder(id, number);
            let Some(receipt) = read_receipt(&folder) else { continue };
            let Some(posted) = version::<Release>(&self.ledger, &id, number)? else { continue };
            let private = self.read_private(id, number);
            let aliases = match self.aliases(&posted.value, (&folder, &receipt), private) {
                Ok(aliases) => aliases,
                Err(JobError::Reason(_)) => continue,
                Err(JobError::Error(error)) => return Err(error),
            };
            let history = History::new(&self.store.db, id);
            history.record(number, &aliases, &read_withdrawn(&folder))?;
        }
        Ok(())
    }

    /// Records the pseudonyms of a posted delivery whose files are lost and cannot be repeated.
    ///
    /// Every engine gives a patient the same pseudonym, so another run shows them. It suppresses
    /// nobody: a list of deletions may name too many, but never too few.
    pub(crate) fn record_lost_delivery(
        &self,
        posted: &Versioned<Release>,
        mut cohort: Cohort,
        grant: &Grant,
    ) -> Result<(), JobError> {
        let (id, version) = delivery_id(posted);
        let Release { request, dataset, .. } = posted.value;
        let history = History::new(&self.store.db, id);
        if history.is_recorded(version)? {
            return Ok(());
        }
        if self.open_version(dataset, cohort.dataset_version).is_err() {
            cohort.dataset_version = self.current(dataset)?.0;
        }

        // If the custodian is killed, its next start removes this folder by its prefix.
        let scratch = tempfile::Builder::new().prefix("run-").tempdir_in(&self.settings.folder);
        let scratch = scratch.map_err(file_fault(&self.settings.folder))?;
        let selection = self.selection(request, &grant.request.ask)?;
        let target = Target {
            id,
            version,
            members: self.store.members(id, version)?,
            folder: scratch.path().join("release"),
            selection: selection.as_ref(),
            is_preview: false,
            posted_root: None,
        };
        let plan = self.due_plan(grant, id, (dataset, cohort.dataset_version), target.selection)?;
        let progress = Progress::new(request, dataset);
        let trial = self.run_plan(&target, &progress, cohort, (grant, &by_record(&plan)))?;

        let receipt = read_receipt(&target.folder).ok_or(Reason::Destroyed)?;
        let mut repeated = posted.value.clone();
        repeated.figures.dataset_version = cohort.dataset_version;
        let private = Ok(trial.result.private);
        let aliases = self.aliases(&repeated, (&target.folder, &receipt), private)?;
        Ok(history.record(version, &aliases, &BTreeSet::new())?)
    }

    /// The schema of a version of a dataset, or else of its latest one.
    pub(super) fn schema_of(
        &self,
        dataset: DatasetId,
        number: u64,
    ) -> Result<Vec<SchemaFile>, JobError> {
        let (settings, _) = self.dataset(dataset)?;
        let versions = self.store.versions(settings.label)?;
        let found = versions.iter().find(|(own, ..)| *own == number).or(versions.last());
        Ok(found.and_then(|(.., text)| SchemaFile::parse(text)).unwrap_or_default())
    }

    fn aliases(
        &self,
        posted: &Release,
        (folder, receipt): (&Path, &Receipt),
        private: Result<Private, JobError>,
    ) -> Result<BTreeSet<Alias>, JobError> {
        // The source of an old delivery may be gone. Its pseudonyms count all the same.
        let origins = match private.and_then(|private| self.origins(posted, receipt, private)) {
            Ok(origins) => Some(origins),
            Err(JobError::Reason(_)) => None,
            Err(error) => return Err(error),
        };

        let (settings, _) = self.dataset(posted.dataset)?;
        let schema = self.schema_of(posted.dataset, posted.figures.dataset_version)?;
        let finder = Pseudonyms::new(&schema, &settings.patient);
        let mut aliases = BTreeSet::new();
        let read = each_file(folder, finder, |file, pseudonyms| {
            let patients = origins.as_ref().and_then(|origins| origins.patients(file));
            let patients = patients.filter(|patients| patients.len() == pseudonyms.len());
            let mut patients = patients.unwrap_or_default().into_iter();
            for pseudonym in pseudonyms {
                let patient = patients.next().flatten().unwrap_or_default().to_owned();
                let pseudonym = pseudonym.filter(|pseudonym| !pseudonym.is_empty());
                aliases.extend(pseudonym.map(|pseudonym| Alias { pseudonym, patient }));
            }
        });
        read.ok_or(Reason::Destroyed)?;
        Ok(aliases)
    }

    fn origins(
        &self,
        posted: &Release,
        receipt: &Receipt,
        private: Private,
    ) -> Result<Origins, JobError> {
        let (settings, _) = self.dataset(posted.dataset)?;
        let source = self.open_version(posted.dataset, posted.figures.dataset_version)?;
        let patients = RecordPatients::read(&source, &settings.patient)?;

        let id = ReleaseId::derive(posted.request, posted.dataset);
        let keys = self.release_keys(posted.request, posted.dataset)?;
        let plan = receipt.plan().map_err(|_| Reason::Destroyed)?;
        let orders = source.files.iter().map(|file| keys.order(id, &plan, &file.name)).collect();
        Ok(Origins { source, patients, private, orders })
    }
}

impl Origins {
    /// The patient of each record of a released file.
    fn patients(&self, name: &str) -> Option<Vec<Option<&str>>> {
        let at = self.source.files.iter().position(|file| file.name == name)?;
        let records = self.records(name, at, self.source.files[at].layout);
        Some(records.into_iter().map(|record| self.patients.get(at, record)).collect())
    }

    /// The source's records in the order in which they were released.
    fn records(&self, name: &str, at: usize, layout: Layout) -> Vec<u64> {
        if layout.format().is_folder() {
            return self.private.images.clone();
        }
        let mut records = Vec::from_iter(self.private.kept(name));
        if let Some(order) = &self.orders[at] {
            records.sort_by_cached_key(|record| order.rank(*record));
        }
        records
    }
}
