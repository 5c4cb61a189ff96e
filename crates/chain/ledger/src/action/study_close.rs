//! `study.close`: closes a study permanently.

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

/// Closes a study. Members then erase their shares, and nobody can compute another of its
/// pseudonyms.
///
/// # Rules
/// > STU-6: the sponsor or any hospital of the granted terms closes a study, forever.
///
/// See `docs/spec/jobs.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct StudyClose {
    /// The study.
    pub study: Digest,
}

impl Execute for StudyClose {
    const SPEC: ActionSpec = ActionSpec {
        number: 225,
        name: "study.close",
        doc: Text {
            en: "closes a study, whose key is then erased",
            zh: "关闭研究，其密钥随即销毁",
        },
        authority: Authority {
            capacities: &[Capacity::Administrator],
            roles: Role::ALL,
            key: KeyUse::Master,
            while_frozen: false,
        },
        rules: &["STU-6"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let Versioned { version, value: mut study, .. } = call.state.study(&self.study)?;
        let organisation = call.caller.account.organisation;
        if organisation != study.sponsor && !study.has(organisation) {
            return Err(StudyRefusal::NotYours { organisation }.into());
        }
        call.state.put_on_agenda(self.study, false)?;
        study.closed = Some(call.height());
        call.emit("study.closed", study.object(), vec![fact("study", study.label)]);
        call.state.append_version(&self.study, version, study);
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.push(Study::head_key(&self.study));
    }
}
