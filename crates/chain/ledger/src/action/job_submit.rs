//! `job.submit`: submits a federated query.

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::{ActionSpec, Execute, RequestSubmit};
use crate::Text;
use crate::answer_rules::{AnswerPlan, Circumstance, FEWEST_TOGETHER, fewest_patients};
use crate::call::{Call, Halt};
use crate::id::{ChainId, Digest, ObjectRef, RequestId};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record;
use crate::state::contract::ContractRefusal;
use crate::state::dataset::Dataset;
use crate::state::exposure::{self, Exposure};
use crate::state::job::{Job, JobQuestion, JobRefusal, MAX_QUESTION};
use crate::state::key::Key;
use crate::state::request::Ask;
use crate::transaction::Body;
use crate::vocabulary::DataClass;

/// Makes a request as `request.submit` does, for an answer instead of records. The committee, the
/// budgets and freezes apply as to every request.
///
/// # Rules
/// > JOB-1: a job is a request under a contract with rules for answers, and its query is the
/// > SHA-256 of its question.
/// >
/// > JOB-2: it names one dataset of each hospital, none of the recipient, and as many hospitals as
/// > the rules ask for: one, or at least three.
/// >
/// > JOB-3: the minimum number of patients behind a figure follow from the contract's risk and the
/// > circumstances.
///
/// See `docs/spec/jobs.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct JobSubmit {
    /// The use and the datasets.
    pub ask: Ask,
    /// The question. It stays on the ledger, so it must not name a patient.
    pub question: String,
    /// A one-time X25519 key of the requester, to which the answer is sealed.
    pub reader: Digest,
}

/// The level of the most sensitive datasets.
const HIGHEST_LEVEL: u8 = 5;

impl JobSubmit {
    /// The query of a request with this question.
    pub fn query(question: &str) -> Digest {
        Digest(Sha256::digest(question).into())
    }

    /// The circumstances that the request itself states.
    fn circumstances(&self) -> BTreeSet<Circumstance> {
        let ask = &self.ask;
        let commercial = ask.commercial || ask.purposes.iter().any(|one| one.is_commercial());
        let sensitive = [DataClass::Genomics, DataClass::Restricted];
        let stated = [
            (commercial, Circumstance::Commercial),
            (ask.abroad.is_some(), Circumstance::Abroad),
            (sensitive.iter().any(|class| ask.classes.contains(class)), Circumstance::Sensitive),
        ];
        stated.into_iter().filter_map(|(holds, one)| holds.then_some(one)).collect()
    }
}

impl Execute for JobSubmit {
    const SPEC: ActionSpec = ActionSpec {
        number: 200,
        name: "job.submit",
        doc: Text {
            en: "asks a question that hospitals answer together", zh: "提交联合计算任务"
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff, Capacity::Custodian],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["JOB-1", "JOB-2", "JOB-3"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        if self.question.len() > MAX_QUESTION || self.ask.query != Self::query(&self.question) {
            let (bytes, max) = (self.question.len() as u64, MAX_QUESTION as u64);
            return Err(JobRefusal::Question { bytes, max }.into());
        }
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let terms = call.state.contract(&self.ask.contract)?.value.terms;
        let plan = AnswerPlan::in_force(call.state, &terms)?.ok_or(JobRefusal::Contract {})?;
        let rules = plan.rules();
        if rules.noise && self.ask.epsilon == 0 {
            return Err(JobRefusal::Noise {}.into());
        }
        let recipient = call.caller.account.organisation;
        let exposure = |dataset| Exposure::head_key(&exposure::id(recipient, dataset));
        call.state.request_keys(self.ask.datasets.iter().copied().map(exposure))?;
        let (mut hospitals, mut circumstances) = (BTreeMap::new(), self.circumstances());
        for dataset in self.ask.datasets.iter().copied() {
            let found = call.state.latest::<Dataset>(&dataset)?;
            let found = found.ok_or(ContractRefusal::UnknownDataset { dataset })?.value;
            let organisation = found.organisation;
            if organisation == recipient || hospitals.insert(organisation, dataset).is_some() {
                return Err(JobRefusal::Datasets { organisation }.into());
            }
            if found.fingerprint.level.number() == HIGHEST_LEVEL {
                circumstances.insert(Circumstance::Sensitive);
            }
            if call.state.exposure(recipient, dataset)?.releases > 0 {
                circumstances.insert(Circumstance::HasRecords);
            }
        }
        let least = match hospitals.len() {
            1 => rules.hospitals,
            _ => rules.hospitals.max(FEWEST_TOGETHER),
        };
        if hospitals.len() < usize::from(least) {
            let (found, least) = (hospitals.len() as u64, least.into());
            return Err(JobRefusal::Hospitals { found, least }.into());
        }
        RequestSubmit { ask: self.ask.clone() }.execute(call)?;

        let id = RequestId(call.transaction.0);
        let fewest = fewest_patients(terms.max_risk_ppm, &circumstances);
        let mut facts = vec![
            fact("query", self.ask.query),
            fact("hospitals", hospitals.len()),
            fact("preset", plan.preset()),
            fact("fewest", fewest),
        ];
        if !circumstances.is_empty() {
            let names: Vec<&str> = circumstances.iter().map(|one| one.name()).collect();
            facts.push(fact("circumstances", names.join(" ")));
        }
        let job = Job {
            reader: self.reader,
            rules,
            fewest,
            circumstances,
            least,
            hospitals,
            dropped: BTreeMap::new(),
            attempt: 1,
            round: 0,
            joined: BTreeMap::new(),
            combiner: None,
            have_combined: BTreeSet::new(),
            call: None,
            shares: BTreeMap::new(),
            due_ms: None,
            end: None,
        };
        call.state.create(&id, job);
        call.state.create(&id, JobQuestion { text: self.question.clone() });
        call.emit("job.submitted", ObjectRef::request(id), facts);
        Ok(())
    }

    fn reads(&self, body: &Body, keys: &mut Vec<Key>) {
        RequestSubmit { ask: self.ask.clone() }.reads(body, keys);
    }
}
