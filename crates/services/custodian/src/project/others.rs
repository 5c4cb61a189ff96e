//! Finds the labels that a recipient has from its other projects on the same dataset.
//!
//! Exact results join two projects although their pseudonyms differ, so a new one must keep those
//! labels, or is refused.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::delivery::OtherStudy;
use medveil_deid_core::study::Suite;
use medveil_ledger::state::destruction::Destruction;
use medveil_ledger::state::release::Release;
use medveil_ledger::{ObjectRef, OrganisationId, ReleaseId};
use rusqlite::{OptionalExtension as _, params};

use super::DeliveryId;
use super::continuation::continued_release;
use crate::custodian::Custodian;
use crate::error::JobError;
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, LedgerError, latest};
use crate::progress::Progress;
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
        (id, version): (ReleaseId, u64),
        progress: &Progress,
        grant: &Grant,
    ) -> Result<Held, JobError> {
        let (dataset, recipient) = (progress.dataset, grant.request.organisation);
        let continued =
            continued_release(&self.ledger, &grant.request, &grant.obligations, dataset)?;
        let mut projects = BTreeSet::from([id]);
        if let Some((release, posted)) = &continued {
            projects
                .insert(self.release_keys(posted.value.request, dataset)?.first_release(*release));
        }

        let mut posted = Vec::new();
        let last = BTreeMap::from_iter(self.store.given_versions(dataset.0, recipient, id)?);
        for (release, version) in last {
            posted.extend(
                latest::<Release>(&self.ledger, &release)?.map(|own| (release, version, own)),
            );
        }
        posted.sort_by_key(|(.., own)| Reverse(own.height));

        let (mut others, mut is_complete) = (Vec::new(), true);
        for (release, version, own) in posted {
            // A repeated request's releases are one project, and the latest has all its labels.
            let keys = self.release_keys(own.value.request, dataset)?;
            if !projects.insert(keys.first_release(release)) {
                continue;
            }
            if self.has_destroyed(recipient, release)? {
                continue;
            }
            let frozen = self.store.frozen_labels((release, version))?;
            is_complete &= frozen.is_some();
            // No suite changes the key that seals a register.
            let study = keys.study(release, Suite::International);
            others.extend(frozen.map(|(.., register)| OtherStudy {
                study,
                register,
                recodes: true,
            }));
        }
        let is_first = version == 1 && continued.is_none();
        Ok(Held { register: None, others, is_complete, is_first })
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
