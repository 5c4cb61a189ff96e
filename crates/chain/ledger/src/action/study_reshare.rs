//! `study.reshare`: starts a resharing of a study's key.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, Digest};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record;
use crate::state::Versioned;
use crate::state::key::Key;
use crate::state::study::{Study, StudyRefusal};
use crate::transaction::Body;

/// Begins a ceremony among the members that have a seat now. It shares the study's key again, or
/// makes it if the ceremonies so far have failed.
///
/// # Rules
/// > STU-3: a member with a seat begins the next ceremony when the last has ended.
///
/// See `docs/spec/jobs.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct StudyReshare {
    /// The study.
    pub study: Digest,
    /// The number of the new ceremony.
    pub ceremony: u64,
}

impl Execute for StudyReshare {
    const SPEC: ActionSpec = ActionSpec {
        number: 222,
        name: "study.reshare",
        doc: Text {
            en: "begins a new sharing of a study's key", zh: "重新分发研究密钥的份额"
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Custodian],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["STU-3"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let Versioned { version, value: mut study, .. } = call.state.study(&self.study)?;
        let organisation = call.caller.account.organisation;
        if !call.state.validators()?.value.has(organisation) {
            return Err(StudyRefusal::NoSeat { organisation }.into());
        }
        let (number, last) = (self.ceremony, study.ceremonies);
        if call.state.last_ceremony(self.study, &study)?.ceremony.is_running() || number != last + 1
        {
            return Err(StudyRefusal::Ceremony { number, last }.into());
        }
        call.state.begin_ceremony(self.study, &mut study)?;
        let facts = vec![fact("study", study.label), fact("ceremony", number)];
        call.emit("study.ceremony-begun", study.object(), facts);
        call.state.append_version(&self.study, version, study);
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.push(Study::head_key(&self.study));
    }
}
