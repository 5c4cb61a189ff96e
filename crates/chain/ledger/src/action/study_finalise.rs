//! `study.finalise`: fixes the contributions whose sum members decrypt.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, Digest, OrganisationId};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::key::Key;
use crate::state::study::{Study, StudyRefusal, check_hospitals};
use crate::state::{Record, Versioned};
use crate::transaction::Body;

/// Fixes the contributions of an association study. This happens once, since the difference of two
/// sums would be the counts of a hospital.
///
/// # Rules
/// > STU-8: the sponsor finalises once, with the contributions of all hospitals of the terms.
///
/// See `docs/spec/jobs.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct StudyFinalise {
    /// The study.
    pub study: Digest,
    /// The hospitals, each with the digest of the file that the sponsor has checked.
    pub files: BTreeMap<OrganisationId, Digest>,
}

impl Execute for StudyFinalise {
    const SPEC: ActionSpec = ActionSpec {
        number: 227,
        name: "study.finalise",
        doc: Text {
            en: "fixes the counts whose sum is decrypted", zh: "确定参与合计并解密的计数"
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["STU-8"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(check_hospitals(self.files.len(), true)?)
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let Versioned { version, value: mut study, .. } = call.state.study(&self.study)?;
        let organisation = call.caller.account.organisation;
        if organisation != study.sponsor {
            return Err(StudyRefusal::NotYours { organisation }.into());
        }
        let terms = study.in_force(call.now_ms())?;
        if let Some(since) = study.finalised {
            return Err(StudyRefusal::Finalised { since }.into());
        }
        for (&organisation, file) in &self.files {
            if study.contributions.get(&organisation).is_none_or(|it| it.file != *file) {
                return Err(StudyRefusal::Contribution { organisation }.into());
            }
        }
        // Each hospital has approved the others among which its counts are hidden.
        if let Some(&organisation) = terms.quotas.keys().find(|it| !self.files.contains_key(it)) {
            return Err(StudyRefusal::LeftOut { organisation }.into());
        }
        study.finalised = Some(call.height());
        let people: u64 = study.contributions.values().map(|it| it.people).sum();
        let facts = vec![
            fact("study", study.label),
            fact("hospitals", self.files.len()),
            fact("people", people),
        ];
        call.emit("study.finalised", study.object(), facts);
        call.state.append_version(&self.study, version, study);
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.push(Study::head_key(&self.study));
    }
}
