//! `study.approve`: a hospital agrees to the terms of a study.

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

/// Approves the terms that wait. Each evaluation lets a hospital look one person up among the
/// pseudonyms of all, so every hospital approves the quotas of all.
///
/// # Rules
/// > STU-2: terms are granted when all their hospitals have approved them; the first grant begins
/// > the ceremony.
///
/// See `docs/spec/jobs.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct StudyApprove {
    /// The study.
    pub study: Digest,
    /// The revision whose terms the hospital has read.
    pub revision: u64,
}

impl Execute for StudyApprove {
    const SPEC: ActionSpec = ActionSpec {
        number: 221,
        name: "study.approve",
        doc: Text { en: "approves the terms of a study", zh: "批准研究的条款" },
        authority: Authority {
            capacities: &[Capacity::Administrator],
            roles: &[Role::Hospital],
            key: KeyUse::Master,
            while_frozen: false,
        },
        rules: &["STU-2"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let Versioned { version, value: mut study, .. } = call.state.study(&self.study)?;
        if self.revision != study.revision {
            return Err(
                StudyRefusal::Revision { expected: study.revision, got: self.revision }.into()
            );
        }
        let organisation = call.caller.account.organisation;
        if !study.proposed.as_mut().is_some_and(|(_, awaiting)| awaiting.remove(&organisation)) {
            return Err(StudyRefusal::NotAwaited { organisation }.into());
        }
        let mut facts = vec![fact("study", study.label), fact("revision", study.revision)];
        call.emit("study.approved", study.object(), facts.clone());
        if let Some((terms, _)) = study.proposed.take_if(|(_, awaiting)| awaiting.is_empty()) {
            facts.extend([fact("quota", terms.total()), fact("until_ms", terms.until_ms)]);
            call.emit("study.granted", study.object(), facts);
            if study.granted.replace(terms).is_none() {
                call.state.begin_ceremony(self.study, &mut study)?;
            }
        }
        call.state.append_version(&self.study, version, study);
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.push(Study::head_key(&self.study));
    }
}
