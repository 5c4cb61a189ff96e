//! Finds the labels that a recipient has from its other projects on the same dataset.
//!
//! Exact results join two projects although their pseudonyms differ, so their labels must not cut
//! across each other.
//!
//! | two projects share patients, and | result |
//! |---|---|
//! | both have frozen labels | the run continues those of the other, or stops |
//! | neither recodes | they promise no classes; the risk of the two is not measured together |
//! | otherwise, as after a lost register | a delivery that brings a shared patient stops |

use std::cmp::Reverse;
use std::collections::BTreeSet;

use medveil_deid_core::delivery::OtherStudy;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::study::Suite;
use medveil_ledger::state::destruction::Destruction;
use medveil_ledger::state::hosting::Hosting;
use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::{Request, Subject};
use medveil_ledger::{DatasetId, ObjectRef, OrganisationId, ReleaseId, Versioned};
use medveil_recoding::LocalRecoding;
use medveil_recoding::register::Register;
use medveil_run::recodes;
use rusqlite::{OptionalExtension as _, params};

use super::DeliveryId;
use super::continuation::continued_release;
use super::precedent::delivery_id;
use crate::custodian::Custodian;
use crate::error::JobError;
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, LedgerError, latest};
use crate::progress::Progress;
use crate::reason::Reason;
use crate::release::Target;
use crate::run::Held;
use crate::store::{Store, StoreError, integer};
use crate::vault::Vault;

/// It is added to older files, whose readers ignore it.
pub(crate) const TABLE: &str = "
    -- Whether the risk of a delivery covers the other projects of its recipient.
    CREATE TABLE IF NOT EXISTS covering (
        release BLOB NOT NULL, version INTEGER NOT NULL, covers INTEGER NOT NULL,
        PRIMARY KEY (release, version)
    ) WITHOUT ROWID;
";

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// What the recipient of a delivery holds beside the project's own register.
    pub(crate) fn other_projects(
        &self,
        target: &Target<'_>,
        progress: &Progress,
        (grant, plan): (&Grant, &Plan),
    ) -> Result<Held, JobError> {
        let Target { id, version, ref members, .. } = *target;
        let dataset = progress.dataset;
        let continued =
            continued_release(&self.ledger, &grant.request, &grant.obligations, dataset)?;
        let is_first = version == 1 && continued.is_none();
        let mut held = Held { register: None, others: Vec::new(), is_complete: true, is_first };
        if !self.hands_out_records(&grant.request)? {
            return Ok(held);
        }

        let before = match &continued {
            Some((release, posted)) if version == 1 => (*release, posted.version),
            _ => (id, version - 1),
        };
        let is_frozen = LocalRecoding::frozen_class_size(plan).is_some();
        for posted in self.latest_of_others(id, continued, dataset, grant.request.organisation)? {
            let (release, number) = delivery_id(&posted);
            if is_frozen && let Some(other) = self.continuable(&posted)? {
                held.others.push(other);
                continue;
            }

            // Patients who have left it are deleted at the recipient.
            let shared = members & &self.store.members(release, number)?;
            if shared.is_empty() {
                continue;
            }
            held.is_complete = false;
            let other_plan = self.posted_receipt(&posted).and_then(|receipt| receipt.plan().ok());
            let has_classes = recodes(plan) || other_plan.as_ref().is_none_or(recodes);
            if has_classes && !shared.is_subset(&self.store.members(before.0, before.1)?) {
                return Err(Reason::OtherProject.into());
            }
        }
        Ok(held)
    }

    /// The latest delivery of each other project whose records a recipient has, from the newest.
    fn latest_of_others(
        &self,
        own: ReleaseId,
        continued: Option<(ReleaseId, Versioned<Release>)>,
        dataset: DatasetId,
        recipient: OrganisationId,
    ) -> Result<Vec<Versioned<Release>>, JobError> {
        let project_of = |release, posted: &Versioned<Release>| -> Result<ReleaseId, JobError> {
            Ok(self.release_keys(posted.value.request, dataset)?.first_release(release))
        };
        let mut projects = BTreeSet::from([own]);
        if let Some((release, posted)) = &continued {
            projects.insert(project_of(*release, posted)?);
        }

        let given = self.store.given_versions(dataset.0, recipient, own)?;
        let mut all = Vec::new();
        for release in BTreeSet::from_iter(given.into_iter().map(|(release, _)| release)) {
            all.extend(latest::<Release>(&self.ledger, &release)?.map(|own| (release, own)));
        }
        all.sort_by_key(|(_, posted)| Reverse(posted.height));

        let mut held = Vec::new();
        for (release, posted) in all {
            // A repeated request's releases are one project, and the latest has all its labels.
            if projects.insert(project_of(release, &posted)?)
                && !self.has_destroyed(recipient, release)?
                && let Some(request) = latest::<Request>(&self.ledger, &posted.value.request)?
                && self.hands_out_records(&request.value)?
            {
                held.push(posted);
            }
        }
        Ok(held)
    }

    /// A referral is care for one known patient, and hosted records stay with their host.
    fn hands_out_records(&self, request: &Request) -> Result<bool, LedgerError> {
        Ok(request.ask.subject == Subject::Cohort
            && latest::<Hosting>(&self.ledger, &request.ask.contract)?.is_none())
    }

    /// The register of a delivery, if it has the labels of all its patients.
    fn continuable(&self, posted: &Versioned<Release>) -> Result<Option<OtherStudy>, JobError> {
        let (release, number) = delivery_id(posted);
        let Some((version, _, register)) = self.store.frozen_labels((release, number))? else {
            return Ok(None);
        };
        // No suite changes the key that seals a register.
        let keys = self.release_keys(posted.value.request, posted.value.dataset)?;
        let study = keys.study(release, Suite::International);

        // One that was read back from the files knows its patients only by that study's pseudonyms.
        let is_read_back = |own: Register| own.has_unidentified && own.memory.is_empty();
        let is_usable = !self.has_newcomers_since((release, version), number)?
            && !register.open(&study).is_none_or(is_read_back);
        Ok(is_usable.then_some(OtherStudy { study, register, recodes: true }))
    }

    /// Whether a recipient has attested that its copies of a release are destroyed.
    pub(crate) fn has_destroyed(
        &self,
        recipient: OrganisationId,
        release: ReleaseId,
    ) -> Result<bool, LedgerError> {
        let order = latest::<Destruction>(&self.ledger, &ObjectRef::release(release))?;
        Ok(order.is_some_and(|order| order.value.attested.contains_key(&recipient)))
    }
}

impl Store {
    /// Whether the risk of a delivery covers the recipient's other projects.
    pub(crate) fn covers_other_projects(
        &self,
        (release, version): DeliveryId,
    ) -> Result<bool, StoreError> {
        let sql = "SELECT covers FROM covering WHERE release = ?1 AND version = ?2";
        let found = self.db.query_row(sql, params![release.0, integer(version)], |row| row.get(0));
        Ok(found.optional()?.unwrap_or(false))
    }

    pub(crate) fn set_covers_other_projects(
        &self,
        (release, version): DeliveryId,
        covers: bool,
    ) -> Result<(), StoreError> {
        let sql = "INSERT OR REPLACE INTO covering VALUES (?1, ?2, ?3)";
        self.db.execute(sql, params![release.0, integer(version), covers])?;
        Ok(())
    }
}
