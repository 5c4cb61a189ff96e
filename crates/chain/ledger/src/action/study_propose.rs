//! `study.propose`: proposes a study, or other terms of it.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, Slug};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record;
use crate::state::key::Key;
use crate::state::organisation::{Organisation, Status};
use crate::state::study::{
    MAX_HOSPITALS, Study, StudyRefusal, StudyTerms, check_hospitals, study_id,
};
use crate::transaction::Body;

/// Proposes the terms of a study of the caller's organisation. Granted terms stay in force until
/// all hospitals have approved the new ones.
///
/// # Rules
/// > STU-1: terms name 2 to 64 hospitals with their quotas; later terms name all hospitals of the
/// > granted ones.
/// >
/// > STU-7: the sponsor of an association is not one of its hospitals.
///
/// See `docs/spec/jobs.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct StudyPropose {
    /// The sponsor's name for the study.
    pub label: Slug,
    /// The terms.
    pub terms: StudyTerms,
}

impl Execute for StudyPropose {
    const SPEC: ActionSpec = ActionSpec {
        number: 220,
        name: "study.propose",
        doc: Text {
            en: "proposes a study, with a quota for each hospital",
            zh: "提出研究及各医院的配额",
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff],
            roles: Role::ALL,
            key: KeyUse::Master,
            while_frozen: false,
        },
        rules: &["STU-1", "STU-7"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(check_hospitals(self.terms.quotas.len(), self.terms.variants.is_some())?)
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let sponsor = call.caller.account.organisation;
        let id = study_id(call.state.block().chain, sponsor, self.label);
        let (version, mut study) = match call.state.latest::<Study>(&id)? {
            Some(_) => call.state.study(&id).map(|found| (found.version, found.value))?,
            None => (0, Study::new(sponsor, self.label)),
        };
        let (until_ms, now_ms) = (self.terms.until_ms, call.now_ms());
        if until_ms <= now_ms {
            return Err(StudyRefusal::Over { until_ms, now_ms }.into());
        }
        if self.terms.variants.is_some() && self.terms.quotas.contains_key(&sponsor) {
            return Err(StudyRefusal::Sponsor { organisation: sponsor }.into());
        }
        for &organisation in self.terms.quotas.keys().filter(|it| !study.has(**it)) {
            let found = call.state.organisation_in(organisation, &[Status::Active])?;
            if found.value.role != Role::Hospital {
                return Err(StudyRefusal::NoHospital { organisation }.into());
            }
        }
        // A hospital's patients stay under the key, so it keeps its say in every later quota.
        let mut granted = study.granted.iter().flat_map(|terms| terms.quotas.keys());
        if let Some(&organisation) = granted.find(|it| !self.terms.quotas.contains_key(it)) {
            return Err(StudyRefusal::LeftOut { organisation }.into());
        }
        if study.granted.as_ref().is_some_and(|terms| terms.variants != self.terms.variants) {
            return Err(StudyRefusal::Kind {}.into());
        }
        study.revision += 1;
        study.proposed = Some((self.terms.clone(), self.terms.quotas.keys().copied().collect()));
        let facts = vec![
            fact("study", study.label),
            fact("revision", study.revision),
            fact("hospitals", self.terms.quotas.len()),
            fact("quota", self.terms.total()),
        ];
        call.emit("study.proposed", study.object(), facts);
        call.state.append_version(&id, version, study);
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.extend(self.terms.quotas.keys().take(MAX_HOSPITALS).map(Organisation::head_key));
    }
}
