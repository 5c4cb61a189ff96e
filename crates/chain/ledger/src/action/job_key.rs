//! `job.key`: orders the key under which the hospitals of a job encrypt their counts.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, Digest, RequestId, Slug};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record;
use crate::state::job::{Job, JobRefusal, OpenJob};
use crate::state::key::{self, Key};
use crate::state::request::Request;
use crate::state::study::{Study, StudyTerms};
use crate::transaction::Body;
use crate::vocabulary::DataClass;

/// Begins the ceremony of a job's key. The key is that of a study with the job's id. This study
/// has no quotas, so nothing else can be done with it.
///
/// # Rules
/// > JOB-4: each step is a hospital's own, names the present attempt and round, and is decided
/// > again.
/// >
/// > SUM-1: a hospital orders the key of a job once, if the request has the class `genomics` and
/// > needs three hospitals. The end of the job closes the key.
///
/// See `docs/spec/jobs.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct JobKey {
    /// The job.
    pub job: RequestId,
    /// The attempt. Later attempts use the same key.
    pub attempt: u32,
}

impl JobKey {
    /// The id of the study that has the key of a job.
    pub fn study(job: RequestId) -> Digest {
        Digest(job.0)
    }

    /// Closes the key of a job that ends, if it has one. Members then erase their shares.
    pub(crate) fn close(call: &mut Call<'_, '_>, job: RequestId) -> Result<(), Halt> {
        let id = Self::study(job);
        let found = call.state.latest::<Study>(&id)?;
        let Some(mut found) = found.filter(|it| it.value.closed.is_none()) else { return Ok(()) };
        call.state.put_on_agenda(id, false)?;
        found.value.closed = Some(call.height());
        call.emit("study.closed", found.value.object(), vec![fact("study", found.value.label)]);
        call.state.append_version(&id, found.version, found.value);
        Ok(())
    }
}

impl Execute for JobKey {
    const SPEC: ActionSpec = ActionSpec {
        number: 270,
        name: "job.key",
        doc: Text {
            en: "orders the members' key for a job", zh: "请成员为联合计算任务生成密钥"
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Custodian],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["JOB-4", "SUM-1"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let open = OpenJob::read(call, self.job)?;
        let (obligations, _) = open.step(call, self.attempt, 0)?;
        let (id, request) = (Self::study(self.job), &open.request.value);
        if call.state.latest::<Study>(&id)?.is_some() {
            return Err(open.job.out_of_turn());
        }
        if !request.ask.classes.contains(&DataClass::Genomics) {
            return Err(JobRefusal::Class {}.into());
        }
        let (found, least) = (u64::from(open.job.least), medveil_quorum::FEWEST as u64);
        if found < least {
            return Err(JobRefusal::Hospitals { found, least }.into());
        }
        let label = Slug::new(&format!("job-{}", &self.job.to_string()[..16]));
        let mut study = Study::new(request.organisation, label.expect("20 letters of a slug"));
        study.granted = Some(StudyTerms {
            quotas: BTreeMap::new(),
            until_ms: obligations.until_ms,
            variants: Some(request.ask.query),
        });
        call.state.begin_ceremony(id, &mut study)?;
        call.emit("job.key-ordered", open.object(), vec![fact("study", study.label)]);
        call.state.create(&id, study);
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.extend([Job::head_key(&self.job), Request::head_key(&self.job)]);
        keys.extend([Study::head_key(&Self::study(self.job)), key::agenda()]);
    }
}
