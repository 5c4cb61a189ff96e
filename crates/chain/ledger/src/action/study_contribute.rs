//! `study.contribute`: a hospital commits to its encrypted counts.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, Digest};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::key::Key;
use crate::state::study::{Contribution, Study, StudyRefusal};
use crate::state::{Record, Versioned};
use crate::transaction::Body;

/// Commits a hospital to the file of its encrypted counts. Members add no other counts in its name.
///
/// # Rules
/// > STU-7: a hospital of an association study contributes the counts of no more people than its
/// > quota, and may replace them until the study is finalised.
///
/// See `docs/spec/jobs.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct StudyContribute {
    /// The study.
    pub study: Digest,
    /// The contribution.
    pub contribution: Contribution,
}

impl Execute for StudyContribute {
    const SPEC: ActionSpec = ActionSpec {
        number: 226,
        name: "study.contribute",
        doc: Text {
            en: "commits a hospital to its encrypted counts", zh: "登记医院的加密计数"
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff, Capacity::Custodian],
            roles: &[Role::Hospital],
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["STU-7"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        let (people, max) = (self.contribution.people, Contribution::MAX_PEOPLE);
        if (1..=max).contains(&people) {
            return Ok(());
        }
        Err(StudyRefusal::People { people, max }.into())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let Versioned { version, value: mut study, .. } = call.state.study(&self.study)?;
        let organisation = call.caller.account.organisation;
        let Contribution { people, file, .. } = self.contribution;
        study.takes_counts(organisation, people, call.now_ms())?;
        study.spent.insert(organisation, people);
        study.contributions.insert(organisation, self.contribution);
        let facts = vec![fact("study", study.label), fact("people", people), fact("file", file)];
        call.emit("study.contributed", study.object(), facts);
        call.state.append_version(&self.study, version, study);
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.push(Study::head_key(&self.study));
    }
}
