//! `study.post`: a message of a study's distributed key generation.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_quorum::ceremony::MessageError;
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::bounded::OpaqueBytes;
use crate::call::{Call, Halt};
use crate::encoding::Canonical as _;
use crate::id::{ChainId, Digest};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record;
use crate::state::Versioned;
use crate::state::key::{self, Key};
use crate::state::study::{
    PHASE_MS, Study, StudyCeremony, StudyRefusal, ceremony_id, member, organisation_of,
};
use crate::transaction::Body;

/// Posts a member's message in a ceremony, or ends a phase whose time is over. Every node checks
/// the message's proofs, so the key in the study's record needs no further trust.
///
/// # Rules
/// > STU-4: each member posts once in a phase; a phase ends with its last message, or after 30
/// > seconds when a member says so; a dealer of a bad piece is named.
///
/// See `docs/spec/jobs.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct StudyPost {
    /// The study.
    pub study: Digest,
    /// The number of the ceremony.
    pub ceremony: u64,
    /// The message. Without one, the phase ends.
    pub message: Option<OpaqueBytes<1, 16_384>>,
}

impl Execute for StudyPost {
    const SPEC: ActionSpec = ActionSpec {
        number: 223,
        name: "study.post",
        doc: Text {
            en: "says something in the ceremony of a study's key",
            zh: "发布研究密钥的生成消息",
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Custodian],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["STU-4"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let Versioned { version, value: mut study, .. } = call.state.study(&self.study)?;
        let StudyCeremony { mut ceremony, mut until_ms } =
            call.state.last_ceremony(self.study, &study)?;
        let (number, last) = (self.ceremony, study.ceremonies);
        if number != last || !ceremony.is_running() {
            return Err(StudyRefusal::Ceremony { number, last }.into());
        }
        let organisation = call.caller.account.organisation;
        if !ceremony.seats().contains(&member(organisation)) {
            return Err(StudyRefusal::NoSeat { organisation }.into());
        }
        call.state.put_on_agenda(self.study, true)?;
        let (phase, guilty, now_ms) = (ceremony.phase(), ceremony.guilty().clone(), call.now_ms());
        match &self.message {
            Some(message) => ceremony.take(member(organisation), message.as_ref()).map_err(
                |error| match error {
                    MessageError::NotAwaited => StudyRefusal::NotAwaited { organisation },
                    MessageError::Invalid => StudyRefusal::Message { organisation },
                },
            )?,
            None if now_ms < until_ms => {
                return Err(StudyRefusal::Early { until_ms, now_ms }.into());
            }
            None => ceremony.proceed(),
        }
        let (object, facts) =
            (study.object(), vec![fact("study", study.label), fact("ceremony", number)]);
        let with = |more: &[_]| [&facts[..], more].concat();
        for dealer in ceremony.guilty().difference(&guilty).filter_map(organisation_of) {
            call.emit("study.dealer-caught", object, with(&[fact("member", dealer)]));
        }
        if let Some(key) = ceremony.key() {
            let more = [
                fact("key", key.public),
                fact("holders", key.holders.len()),
                fact("threshold", key.threshold),
            ];
            call.emit("study.key-shared", object, with(&more));
            study.key = Some((number, key));
            call.state.append_version(&self.study, version, study);
        } else if !ceremony.is_running() {
            call.emit("study.ceremony-failed", object, facts);
        } else if ceremony.phase() != phase {
            until_ms = now_ms.saturating_add(PHASE_MS);
        }
        let key = key::study_ceremony(&ceremony_id(self.study, number));
        call.state.write(key, StudyCeremony { ceremony, until_ms }.encode());
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.push(Study::head_key(&self.study));
        keys.push(key::study_ceremony(&ceremony_id(self.study, self.ceremony)));
        keys.push(key::agenda());
    }
}
