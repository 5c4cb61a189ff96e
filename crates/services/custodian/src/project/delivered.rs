//! Records the pseudonyms of each posted delivery, with their patients.
//!
//! They are read from the finished files, so they are what the recipient sees under any plan. The
//! private notes of the run lead from each released record to its patient.

use std::collections::BTreeSet;
use std::path::PathBuf;

use medveil_deid_core::receipt::Receipt;
use medveil_ledger::state::release::Release;
use medveil_ledger::{DatasetId, ReleaseId};

use super::Delivery;
use super::comparison::{each_file, read_receipt};
use super::note::read_withdrawn;
use super::pseudonyms::Pseudonyms;
use super::withdrawn::{Alias, History};
use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError};
use crate::interrupt::Interrupt;
use crate::layout::{Layout, SchemaFile};
use crate::ledger::{Ledger, version};
use crate::reason::Reason;
use crate::record_patients::RecordPatients;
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
    /// exist. A first delivery waits until somebody needs it.
    pub(crate) fn record_deliveries(&self, id: ReleaseId) -> Result<(), CustodianError> {
        let history = History::new(&self.store.db, id);
        for number in history.unrecorded()? {
            let Some(posted) = version::<Release>(&self.ledger, &id, number)? else { continue };
            let noted = medveil_scratch::read(self.aliases_path(id, number)).ok();
            let aliases = match noted.and_then(|bytes| borsh::from_slice(&bytes).ok()) {
                Some(aliases) => Some(aliases),
                None => self.find_aliases(Delivery::posted(&posted))?,
            };
            if let Some(aliases) = aliases {
                history.record(
                    number,
                    &aliases,
                    &read_withdrawn(&self.release_folder(id, number)),
                )?;
            }
        }
        Ok(())
    }

    /// The sealed file of a delivery's pseudonyms, which are found before it is posted.
    pub(crate) fn aliases_path(&self, id: ReleaseId, number: u64) -> PathBuf {
        self.releases(id).join(format!("{number}.aliases"))
    }

    /// Reads the pseudonyms from a delivery's files; `None` if those are missing or damaged.
    pub(crate) fn find_aliases(
        &self,
        delivery: Delivery,
    ) -> Result<Option<BTreeSet<Alias>>, CustodianError> {
        match self.aliases(delivery) {
            Ok(aliases) => Ok(Some(aliases)),
            Err(JobError::Reason(_)) => Ok(None),
            Err(JobError::Error(error)) => Err(error),
        }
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

    fn aliases(&self, delivery: Delivery) -> Result<BTreeSet<Alias>, JobError> {
        let (id, number) = delivery.id();
        let folder = &self.release_folder(id, number);
        let receipt = read_receipt(folder).ok_or(Reason::Destroyed)?;
        // The source of an old delivery may be gone. Its pseudonyms count all the same.
        let origins = match self.origins(delivery, &receipt) {
            Ok(origins) => Some(origins),
            Err(JobError::Reason(_)) => None,
            Err(error) => return Err(error),
        };

        let (settings, _) = self.dataset(delivery.dataset)?;
        let schema = self.schema_of(delivery.dataset, delivery.dataset_version)?;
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

    fn origins(&self, delivery: Delivery, receipt: &Receipt) -> Result<Origins, JobError> {
        let (id, number) = delivery.id();
        let (settings, _) = self.dataset(delivery.dataset)?;
        let source = self.open_version(delivery.dataset, delivery.dataset_version)?;
        let patients = RecordPatients::read(&source, &settings.patient)?;
        let private = match self.read_private(id, number) {
            Err(JobError::Reason(_)) => {
                all_records_of(&self.store.members(id, number)?, &source, &patients)
            }
            notes => notes?,
        };

        let keys = self.release_keys(delivery.request, delivery.dataset)?;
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

/// Stands in for lost notes with all the records that a delivery can have had. A released file
/// with as many records has exactly these, and only such a file gets its patients.
fn all_records_of(
    members: &BTreeSet<String>,
    source: &Dataset,
    patients: &RecordPatients,
) -> Private {
    let mut private = Private::default();
    for (at, file) in source.files.iter().enumerate() {
        let runs = patients.runs(at);
        let possible = runs.filter(|(_, patient)| patient.is_none_or(|id| members.contains(id)));
        private.given.insert(file.name.clone(), possible.flat_map(|(run, _)| run).collect());
    }
    private
}
