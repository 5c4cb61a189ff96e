//! `export.declare`: says how many patients of the next delivery have not been exported this year.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::border::declaration_key;
use crate::call::{Call, Halt};
use crate::encoding::Canonical as _;
use crate::id::{ChainId, Digest, ObjectRef, ReleaseId};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::release::ReleaseRefusal;

/// Declares the patients that the next version of a release would export for the first time in a
/// year. Only the owner knows who is in a cohort.
///
/// It comes before the version is posted, so that no access finds the version without it. Until
/// then the recipient can still fetch the present version, which is why there are two numbers.
///
/// # Rules
/// > EXP-7: before it posts a later version, the owner declares how many of its patients are in no
/// > version that has left this year. An access to that version counts only them.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ExportDeclare {
    /// The release.
    pub release: ReleaseId,
    /// The number of its next version.
    pub version: u64,
    /// The root of that version.
    pub root: Digest,
    /// The year, in Beijing.
    pub year: u64,
    /// The patients who are in no version that has left in that year.
    pub persons: u64,
    /// The same, if the present version leaves too.
    pub persons_after_present: u64,
}

impl Execute for ExportDeclare {
    const SPEC: ActionSpec = ActionSpec {
        number: 511,
        name: "export.declare",
        doc: Text {
            en: "says how many patients of the next delivery have not been exported this year",
            zh: "申报下一次交付中本年度尚未出境的人数",
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Custodian],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["EXP-7"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let release = call.state.release(&self.release)?;
        let (dataset, organisation) = (release.value.dataset, release.value.organisation);
        if organisation != call.caller.account.organisation {
            return Err(ReleaseRefusal::NotOwner { dataset, organisation }.into());
        }
        let expected = release.version + 1;
        if self.version != expected {
            return Err(ReleaseRefusal::Version { expected, got: self.version }.into());
        }

        call.state.write(declaration_key(self.release, self.version), self.encode());
        call.emit(
            "export.declared",
            ObjectRef::release(self.release),
            vec![
                fact("version", self.version),
                fact("year", self.year),
                fact("persons", self.persons),
                fact("persons_after_present", self.persons_after_present),
            ],
        );
        Ok(())
    }
}
