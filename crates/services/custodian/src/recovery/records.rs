//! What the private database knows of a release up to one version.
//!
//! It covers all earlier versions, since members destroy their shards once they are replaced. So
//! the latest version alone gives the list of deletions, and all that later deliveries must follow.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::delivery::Sealed;
use medveil_ledger::state::release::Release;

use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError};
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, version};
use crate::linkage::export::Links;
use crate::membership::Cohorts;
use crate::project::continuation::posted_before;
use crate::project::precedent::delivery_id;
use crate::project::removals::StudyRemovals;
use crate::project::withdrawn::{History, RecordedAliases};
use crate::project::{Delivery, DeliveryId};
use crate::store::Given;
use crate::vault::Vault;

/// It is stored, so the order of its fields and of theirs must not change.
#[derive(BorshSerialize, BorshDeserialize)]
pub(super) struct DatabaseRecords {
    /// The versions whose patients are known, in the order of `cohorts`.
    versions: Vec<u64>,
    cohorts: Cohorts,
    /// The pseudonyms of the earlier versions.
    aliases: RecordedAliases,
    removals: StudyRemovals,
    labels: Option<FrozenLabels>,
    /// What the deliveries up to the one before have settled, as JSON. The receipt has the rest.
    precedent: Option<(DeliveryId, String)>,
    links: Option<Links>,
}

#[derive(BorshSerialize, BorshDeserialize)]
struct FrozenLabels {
    version: u64,
    k: u64,
    register: Vec<u8>,
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// The records of a delivery that is about to be posted.
    pub(super) fn export_records(
        &self,
        delivery: Delivery,
        grant: &Grant,
    ) -> Result<DatabaseRecords, CustodianError> {
        let (id, number) = delivery.id();
        let mut versions = Vec::new();
        for version in 1..=number {
            if version == number || self.store.is_posted(id, version)? {
                versions.push(version);
            }
        }

        let mut precedent = None;
        if let Some(before) =
            posted_before(&self.ledger, (delivery.request, number), delivery.dataset)?
            && let Some(settled) = self.store.precedent(delivery_id(&before))?
        {
            precedent = Some((delivery_id(&before), serde_json::json!(settled).to_string()));
        }
        let labels = self.store.frozen_labels((id, number))?.map(|(version, k, register)| {
            FrozenLabels { version, k, register: register.as_bytes().to_vec() }
        });
        Ok(DatabaseRecords {
            cohorts: Cohorts::read(&self.store.db, id, &versions)?,
            versions,
            aliases: History::new(&self.store.db, id).export()?,
            removals: self.store.export_removals((id, number))?,
            labels,
            precedent,
            links: self.export_links(id, delivery.dataset, grant)?,
        })
    }

    /// Adds the records of a posted delivery, except its [cohorts](Self::import_cohorts). Doing so
    /// again changes nothing.
    pub(super) fn import_records(
        &self,
        delivery: Delivery,
        records: &DatabaseRecords,
    ) -> Result<(), JobError> {
        let (id, _) = delivery.id();
        for number in &records.versions {
            if let Some(posted) = version::<Release>(&self.ledger, &id, *number)? {
                self.discard_attempt(&posted)?;
            }
        }

        History::new(&self.store.db, id).import(&records.aliases)?;
        self.store.import_removals(self.dataset(delivery.dataset)?.0.label, &records.removals)?;
        if let Some(FrozenLabels { version, k, register }) = &records.labels {
            let register = Sealed::from_bytes(register.clone());
            self.store.set_frozen_labels((id, *version), *k, &register)?;
        }
        if let Some((before, text)) = &records.precedent {
            let settled = serde_json::from_str(text);
            let settled = settled.map_err(|error| CustodianError::Job(error.to_string()))?;
            self.store.set_precedent(*before, &settled)?;
        }
        if let Some(links) = &records.links {
            self.import_links(id, delivery.dataset, links)?;
        }
        Ok(())
    }

    /// Notes the versions as posted, with their patients.
    pub(super) fn import_cohorts(
        &mut self,
        delivery: Delivery,
        records: &DatabaseRecords,
        grant: &Grant,
    ) -> Result<(), CustodianError> {
        let (release, _) = delivery.id();
        for (position, &version) in records.versions.iter().enumerate() {
            if !self.store.is_posted(release, version)? {
                let given =
                    Given { release, version, patients: records.cohorts.patients_at(position) };
                self.store.set_members(&given, delivery.dataset.0, grant.request.organisation)?;
                self.store.set_posted(release, version)?;
            }
        }
        Ok(())
    }
}
