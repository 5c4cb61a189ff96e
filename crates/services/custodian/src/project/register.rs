//! Stores the sealed [register](medveil_deid_core::delivery) that each delivery hands on to the
//! next, so that a patient keeps the same labels for the life of a project.

use medveil_deid_core::delivery::Sealed;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::receipt::Receipt;
use medveil_ledger::Versioned;
use medveil_ledger::state::release::Release;
use medveil_recoding::LocalRecoding;
use rusqlite::{OptionalExtension as _, params};

use super::DeliveryId;
use super::continuation::posted_before;
use super::precedent::{FormerRules, delivery_id};
use crate::custodian::Custodian;
use crate::error::JobError;
use crate::interrupt::Interrupt;
use crate::ledger::Ledger;
use crate::progress::Progress;
use crate::reason::Reason;
use crate::recovery::{LOST, held};
use crate::store::{Store, StoreError, integer, number};
use crate::vault::Vault;
use crate::versions::reading_tables;

/// It is added to older files, whose readers ignore it.
pub(crate) const TABLE: &str = "
    -- The sealed labels of a project's patients after a delivery, and the k that they meet.
    CREATE TABLE IF NOT EXISTS frozen_labels (
        release BLOB NOT NULL, version INTEGER NOT NULL, k INTEGER NOT NULL, sealed BLOB NOT NULL,
        PRIMARY KEY (release, version)
    );
";

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// The register that a delivery with classes of `k` must follow.
    pub(crate) fn register_before(
        &self,
        version: u64,
        progress: &Progress,
        (plan, k): (&Plan, u64),
    ) -> Result<Sealed, JobError> {
        let before = posted_before(&self.ledger, (progress.request, version), progress.dataset)?;
        let Some(before) = before else { return Ok(Sealed::default()) };
        let (frozen, register) = self.register_after(&before, plan)?;
        // A repeated request may need larger classes. Its delivery is then compared with the last.
        Ok(if k > frozen { Sealed::default() } else { register })
    }

    /// The register that a posted delivery has left, after the k that its labels meet.
    fn register_after(
        &self,
        posted: &Versioned<Release>,
        plan: &Plan,
    ) -> Result<(u64, Sealed), JobError> {
        let (id, last) = delivery_id(posted);
        let stored = self.store.frozen_labels((id, last))?;
        if let Some((version, k, register)) = &stored
            && !self.has_newcomers_since((id, *version), last)?
        {
            return Ok((*k, register.clone()));
        }

        // A restore has lost the register, or the delivery's engine has kept none.
        if let Some(receipt) = self.posted_receipt(posted) {
            return self.import_labels(posted, &receipt);
        }
        // If each delivery had labels of its own, none were promised to stay.
        if stored.is_none() && FormerRules::of(&posted.value, plan) < FormerRules::FrozenLabels {
            return Ok((0, Sealed::default()));
        }
        // A new run would give other labels, so the project waits for the operator.
        tracing::warn!("{}", lost_labels((id, last)));
        Err(held(LOST).into())
    }

    /// Whether a later version up to `last` has patients whom this one lacks. Others add no labels.
    pub(super) fn has_newcomers_since(
        &self,
        (id, version): DeliveryId,
        last: u64,
    ) -> Result<bool, JobError> {
        for later in version + 1..=last {
            if !self.store.members(id, later)?.is_subset(&self.store.members(id, version)?) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Stores the labels that a delivery's files show as its register.
    fn import_labels(
        &self,
        posted: &Versioned<Release>,
        receipt: &Receipt,
    ) -> Result<(u64, Sealed), JobError> {
        let delivery @ (id, number) = delivery_id(posted);
        let plan = receipt.plan().map_err(|_| lost_labels(delivery))?;
        let k = LocalRecoding::frozen_class_size(&plan).unwrap_or(0);
        let keys = self.release_keys(posted.value.request, posted.value.dataset)?;
        let study = keys.study(id, receipt.suite);
        let folder = self.release_folder(id, number);
        let job = reading_tables(&self.settings);
        let register = medveil_run::import_delivery((&folder, receipt), number, &study, &job);
        let register = register.ok_or_else(|| lost_labels(delivery))?;
        self.store.set_frozen_labels(delivery, k, &register)?;
        Ok((k, register))
    }
}

impl Store {
    /// The latest register of a release up to a version, after its own version and its k.
    pub(crate) fn frozen_labels(
        &self,
        (release, version): DeliveryId,
    ) -> Result<Option<(u64, u64, Sealed)>, StoreError> {
        let sql = "SELECT version, k, sealed FROM frozen_labels WHERE release = ?1 AND version <= \
                   ?2 ORDER BY version DESC LIMIT 1";
        let found = self.db.query_row(sql, params![release.0, integer(version)], |row| {
            Ok((number(row, 0)?, number(row, 1)?, Sealed::from_bytes(row.get(2)?)))
        });
        Ok(found.optional()?)
    }

    /// Stores the register after a delivery, in place of that of any earlier attempt.
    pub(crate) fn set_frozen_labels(
        &self,
        (release, version): DeliveryId,
        k: u64,
        register: &Sealed,
    ) -> Result<(), StoreError> {
        self.db.execute(
            "INSERT OR REPLACE INTO frozen_labels VALUES (?1, ?2, ?3, ?4)",
            params![release.0, integer(version), integer(k), register.as_bytes()],
        )?;

        // The one before stays, since this attempt may never be posted.
        let sql = "DELETE FROM frozen_labels WHERE release = ?1 AND version < \
                   (SELECT max(version) FROM frozen_labels WHERE release = ?1 AND version < ?2)";
        self.db.execute(sql, params![release.0, integer(version)])?;
        Ok(())
    }

    pub(crate) fn remove_frozen_labels(
        &self,
        (release, version): DeliveryId,
    ) -> Result<(), StoreError> {
        let sql = "DELETE FROM frozen_labels WHERE release = ?1 AND version = ?2";
        self.db.execute(sql, params![release.0, integer(version)])?;
        Ok(())
    }
}

fn lost_labels((release, version): DeliveryId) -> Reason {
    let fault = format!(
        "the labels of an earlier delivery are lost, and new ones would break k; restore a later \
         backup, put a copy of that delivery into `releases/{release}/{version}`, or recall the \
         release"
    );
    Reason::PlanRefused { fault }
}
