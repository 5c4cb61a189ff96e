//! Stores the sealed [register](medveil_deid_core::delivery) that each delivery hands on to the
//! next, so that a patient keeps the same labels for the life of a project.

use medveil_deid_core::delivery::Sealed;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::rules::Rules;
use medveil_table::LocalRecoding;
use rusqlite::{OptionalExtension as _, params};

use super::DeliveryId;
use super::continuation::predecessor;
use crate::custodian::Custodian;
use crate::error::JobError;
use crate::interrupt::Interrupt;
use crate::ledger::Ledger;
use crate::progress::Progress;
use crate::reason::Reason;
use crate::store::{Store, StoreError, integer, number};
use crate::vault::Vault;

/// It is added to older files, whose readers ignore it.
pub(crate) const TABLE: &str = "
    -- The sealed labels of a project's patients after a delivery, and the k that they meet.
    CREATE TABLE IF NOT EXISTS frozen_labels (
        release BLOB NOT NULL, version INTEGER NOT NULL, k INTEGER NOT NULL, sealed BLOB NOT NULL,
        PRIMARY KEY (release, version)
    );
";

/// The number of a release's registers that are kept, to rebuild a challenged delivery.
const KEPT: u64 = 8;

/// The k of a plan, if its deliveries freeze their labels.
pub(crate) fn frozen_class_size(plan: &Plan) -> Option<u64> {
    LocalRecoding::frozen_class_size(plan).filter(|_| Rules::of_plan(plan).freezes_labels)
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// The register that a delivery with classes of `k` must follow.
    pub(crate) fn register_before(
        &self,
        (id, version): DeliveryId,
        progress: &Progress,
        k: u64,
    ) -> Result<Sealed, JobError> {
        let (id, last) = match version {
            1 => match predecessor(&self.ledger, progress.request, progress.dataset)? {
                Some((continued, posted)) => (continued, posted.version),
                None => return Ok(Sealed::default()),
            },
            _ => (id, version - 1),
        };
        let Some((stored, frozen, register)) = self.store.frozen_labels((id, last))? else {
            return Err(lost_labels());
        };
        // A restore may have lost later registers. Deliveries without newcomers added no labels.
        for lost in stored + 1..=last {
            if !self.store.members(id, lost)?.is_subset(&self.store.members(id, stored)?) {
                return Err(lost_labels());
            }
        }
        // A repeated request may need larger classes. Its delivery is then compared with the last.
        Ok(if k > frozen { Sealed::default() } else { register })
    }
}

impl Store {
    /// The latest register of a release up to a version, after its own version and its k.
    fn frozen_labels(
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
        self.remove_frozen_labels((release, version.saturating_sub(KEPT)))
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

fn lost_labels() -> JobError {
    let fault = "the labels of an earlier delivery are lost, and new ones would break k; restore a \
                 later backup, or recall the release";
    Reason::PlanRefused { fault: fault.into() }.into()
}
