//! `dataset.update`: registers the next version of a dataset, with the counts of its changes.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, AuditNotarise, DatasetRegister, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, DatasetId, Digest, ObjectRef, Slug};
use crate::refusal::{fact, refusals};
use crate::state::dataset::{Dataset, Fingerprint};
use crate::state::trail::{Reason, Step};

/// Registers a later version of a dataset, and states how it differs from the one before.
///
/// # Rules
/// > DATA-5: an update registers a version by DATA-1 to DATA-4. Its counts lead from the number of
/// > records of the version before to its own.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct DatasetUpdate {
    /// The owner's name for the dataset.
    pub label: Slug,
    /// The number of this version.
    pub version: u64,
    /// The fingerprint.
    pub fingerprint: Fingerprint,
    /// The differences from the version before.
    pub changes: Changes,
}

/// The differences between two versions of a dataset.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    BorshSerialize,
    BorshDeserialize,
    Serialize,
    Deserialize,
)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Changes {
    /// The number of new records.
    pub added: u64,
    /// The number of records that have other values.
    pub changed: u64,
    /// The number of records that are gone.
    pub removed: u64,
    /// The number of columns that tables have gained.
    pub columns_added: u64,
    /// The number of columns that tables have lost.
    pub columns_removed: u64,
    /// Whether unchanged records come in another order.
    pub reordered: bool,
}

impl Changes {
    /// The number of records before these changes, if there are `count` after them. `None` if the
    /// counts cannot be right.
    pub fn count_before(&self, count: u64) -> Option<u64> {
        let kept = count.checked_sub(self.added).filter(|kept| *kept >= self.changed)?;
        kept.checked_add(self.removed)
    }

    /// Whether a regulator should be warned: a column is lost, or at least five records and more
    /// than 5 % of all were changed or removed. No rule of the ledger depends on this.
    pub fn is_unusual(&self, count: u64) -> bool {
        let edited = self.changed.saturating_add(self.removed);
        let before = self.count_before(count).unwrap_or(0);
        self.columns_removed > 0 || edited >= 5 && edited > before / 20
    }

    /// The note with which an owner announces an unusual version whose counts it cannot post.
    pub fn unusual_note(dataset: DatasetId) -> AuditNotarise {
        AuditNotarise {
            object: ObjectRef::dataset(dataset),
            step: Step::Correct,
            reason: Reason::Operations,
            details: Digest::of("medveil/unusual-version/1", &[&dataset.0]),
        }
    }
}

refusals! {
    /// The reasons to refuse an update, in addition to those of a registration.
    pub enum UpdateRefusal in "update" {
        /// DATA-5: the counts do not lead from the version before to this one.
        Counts { before: u64, after: u64 } = "counts",
            "the counts of changes do not lead from {before} records to {after}",
            "变更计数与前后版本的记录数不符";
    }
}

impl DatasetUpdate {
    fn registration(&self) -> DatasetRegister {
        let Self { label, version, fingerprint, .. } = self.clone();
        DatasetRegister { label, version, fingerprint }
    }
}

impl Execute for DatasetUpdate {
    const SPEC: ActionSpec = ActionSpec {
        number: 450,
        name: "dataset.update",
        doc: Text {
            en: "registers a dataset's next version, with the counts of its changes",
            zh: "登记数据集的下一版本及其变更计数",
        },
        authority: DatasetRegister::SPEC.authority,
        rules: &["DATA-5"],
    };

    fn verify(&self, chain: ChainId) -> Result<(), Halt> {
        self.registration().verify(chain)
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let organisation = call.caller.account.organisation;
        let dataset = DatasetId::derive(call.state.block().chain, organisation, self.label);
        let latest = call.state.latest::<Dataset>(&dataset)?;
        let before = latest.map_or(0, |latest| latest.value.fingerprint.count);
        self.registration().execute(call)?;
        let (changes, after) = (self.changes, self.fingerprint.count);
        if changes.count_before(after) != Some(before) {
            return Err(UpdateRefusal::Counts { before, after }.into());
        }
        call.emit(
            "dataset.updated",
            ObjectRef::dataset(dataset),
            vec![
                fact("version", self.version),
                fact("added", changes.added),
                fact("changed", changes.changed),
                fact("removed", changes.removed),
                fact("columns_added", changes.columns_added),
                fact("columns_removed", changes.columns_removed),
                fact("reordered", changes.reordered),
            ],
        );
        Ok(())
    }
}
