//! `study.name-reader`: names a key to which members seal their part of a study's sums.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, Digest};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record;
use crate::state::key::Key;
use crate::state::study::{Evaluation, Study, StudyRefusal};
use crate::transaction::Body;

/// Names a one-time key of the sponsor. Members seal their answers to it, so a node that passes
/// them on cannot decrypt the sums, even with all the hospitals' files.
///
/// # Rules
/// > SUM-2: the sponsor of a finalised study names the keys to which members seal their answers.
///
/// See `docs/spec/jobs.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct StudyNameReader {
    /// The study.
    pub study: Digest,
    /// A one-time X25519 key.
    pub reader: Digest,
}

impl StudyNameReader {
    /// The id of the [`Evaluation`] that records it.
    pub fn id(&self) -> Digest {
        Digest::of("medveil/study-reader/1", &[&self.study.0, &self.reader.0])
    }
}

impl Execute for StudyNameReader {
    const SPEC: ActionSpec = ActionSpec {
        number: 271,
        name: "study.name-reader",
        doc: Text {
            en: "names the key that opens a study's sums", zh: "指定可打开研究合计的密钥"
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["SUM-2"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let study = call.state.study(&self.study)?.value;
        let organisation = call.caller.account.organisation;
        if organisation != study.sponsor {
            return Err(StudyRefusal::NotYours { organisation }.into());
        }
        study.in_force(call.now_ms())?;
        if study.finalised.is_none() {
            return Err(StudyRefusal::NotFinalised {}.into());
        }
        if call.state.latest::<Evaluation>(&self.id())?.is_some() {
            return Err(StudyRefusal::Repeated { batch: self.reader }.into());
        }
        call.state.create(&self.id(), Evaluation { organisation, count: 0 });
        let facts = vec![fact("study", study.label), fact("reader", self.reader)];
        call.emit("study.reader-named", study.object(), facts);
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.extend([Study::head_key(&self.study), Evaluation::head_key(&self.id())]);
    }
}
