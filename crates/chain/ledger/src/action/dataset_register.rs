//! `dataset.register`: registers the fingerprint of a dataset, or of its next version.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, DatasetId, ObjectRef, Slug};
use crate::refusal::{fact, refusals};
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::dataset::{Dataset, Fingerprint};
use crate::state::freeze::FreezeRefusal;

/// Commits the caller's organisation to a version of a dataset: its root, count, schema and level.
///
/// The data stays where it is. The root and the count bind every record and their order. The leaves
/// are keyed, so the fingerprint reveals nothing about the records.
///
/// # Rules
/// > DATA-1: a dataset is its owner's; its id is the digest of chain, owner and label.
/// >
/// > DATA-2: versions are numbered from 1 without gaps and never change; the caller says which one
/// > it is.
/// >
/// > DATA-3: a version differs from the one before and has records.
/// >
/// > DATA-4: a frozen dataset gets no new versions.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct DatasetRegister {
    /// The owner's name for the dataset. Labels are public, so they describe the kind of data and
    /// never a patient.
    pub label: Slug,
    /// The number of this version.
    pub version: u64,
    /// The fingerprint.
    pub fingerprint: Fingerprint,
}

refusals! {
    /// The reasons to refuse a dataset.
    pub enum DatasetRefusal in "dataset" {
        /// DATA-2: not the next version.
        Version { expected: u64, got: u64 } = "version",
            "expected version {expected}, got {got}", "版本号不连续";
        /// DATA-3: the same fingerprint again.
        Unchanged { version: u64 } = "unchanged",
            "the fingerprint is unchanged since version {version}", "指纹与上一版本相同";
        /// DATA-3: no records.
        Empty {} = "empty",
            "a dataset without records", "数据集没有记录";
    }
}

impl Execute for DatasetRegister {
    const SPEC: ActionSpec = ActionSpec {
        number: 30,
        name: "dataset.register",
        doc: Text {
            en: "registers the fingerprint of a dataset's version",
            zh: "登记数据集版本的指纹",
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff, Capacity::Custodian],
            roles: &[Role::Hospital, Role::Research, Role::PublicHealth, Role::Insurer],
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["DATA-1", "DATA-2", "DATA-3", "DATA-4"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        if self.fingerprint.count == 0 { Err(DatasetRefusal::Empty {}.into()) } else { Ok(()) }
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let organisation = call.caller.account.organisation;
        let dataset = DatasetId::derive(call.state.block().chain, organisation, self.label);
        let object = ObjectRef::dataset(dataset);
        let before = call.state.latest::<Dataset>(&dataset)?;
        let version = before.as_ref().map_or(0, |before| before.version);
        if self.version != version + 1 {
            return Err(DatasetRefusal::Version { expected: version + 1, got: self.version }.into());
        }
        if before.is_some_and(|before| before.value.fingerprint == self.fingerprint) {
            return Err(DatasetRefusal::Unchanged { version }.into());
        }
        if let Some(since) = call.state.frozen_since(&object)? {
            return Err(FreezeRefusal::Frozen { object, since }.into());
        }
        let fingerprint = self.fingerprint.clone();
        call.state.append_version(
            &dataset,
            version,
            Dataset { organisation, label: self.label, fingerprint },
        );
        call.emit(
            "dataset.registered",
            object,
            vec![
                fact("label", self.label),
                fact("version", self.version),
                fact("root", self.fingerprint.root),
                fact("count", self.fingerprint.count),
                fact("level", self.fingerprint.level),
                fact("suite", self.fingerprint.suite),
            ],
        );
        Ok(())
    }
}
