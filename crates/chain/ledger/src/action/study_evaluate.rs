//! `study.evaluate`: a hospital requests the OPRF evaluation of a batch.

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
use crate::state::study::{Evaluation, Study, StudyRefusal, evaluation_id};
use crate::transaction::Body;

/// Takes a batch from the hospital's quota. The ledger gets its size and the digest of its blinded
/// elements, which say nothing about patients. Members evaluate only such batches.
///
/// # Rules
/// > STU-5: a hospital asks for batches of 1 to 16,384 elements, each once, within its quota and
/// > the study's time.
///
/// See `docs/spec/jobs.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct StudyEvaluate {
    /// The study.
    pub study: Digest,
    /// The digest of the blinded elements.
    pub batch: Digest,
    /// Their number.
    pub count: u64,
}

impl Execute for StudyEvaluate {
    const SPEC: ActionSpec = ActionSpec {
        number: 224,
        name: "study.evaluate",
        doc: Text {
            en: "takes a batch of evaluations from a hospital's quota",
            zh: "从医院的配额中申请一批求值",
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff, Capacity::Custodian],
            roles: &[Role::Hospital],
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["STU-5"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        let (count, max) = (self.count, medveil_quorum::MAX_BATCH as u64);
        if (1..=max).contains(&count) {
            Ok(())
        } else {
            Err(StudyRefusal::Batch { count, max }.into())
        }
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let Versioned { version, value: mut study, .. } = call.state.study(&self.study)?;
        // Under the key of an association study, an evaluation would decrypt a hospital's counts.
        if study.in_force(call.now_ms())?.variants.is_some() {
            return Err(StudyRefusal::Kind {}.into());
        }
        if study.key.is_none() {
            return Err(StudyRefusal::NoKey {}.into());
        }
        let id = evaluation_id(self.study, self.batch);
        if call.state.latest::<Evaluation>(&id)?.is_some() {
            return Err(StudyRefusal::Repeated { batch: self.batch }.into());
        }
        let organisation = call.caller.account.organisation;
        let (count, left) = (self.count, study.left(organisation));
        if count > left {
            return Err(StudyRefusal::Quota { count, left }.into());
        }
        *study.spent.entry(organisation).or_default() += count;
        let facts =
            vec![fact("study", study.label), fact("count", count), fact("left", left - count)];
        call.emit("study.evaluation-granted", study.object(), facts);
        call.state.create(&id, Evaluation { organisation, count });
        call.state.append_version(&self.study, version, study);
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.push(Study::head_key(&self.study));
        keys.push(Evaluation::head_key(&evaluation_id(self.study, self.batch)));
    }
}
