//! Statistics, which go on while other things happen, and the people whose rows they read.

use std::path::Path;

use medveil_jobs::Query;
use medveil_ledger::action::{JobSubmit, RequestCancel};
use medveil_ledger::answer_rules::{AnswerPlan, AnswerRules, Preset};
use medveil_ledger::state::job::{Job, JobEnd, JobFault};
use medveil_ledger::terms::ReleaseModel;
use medveil_ledger::{Digest, Outcome, RequestId};
use medveil_vault::committee::OneTimeSecret;

use super::hospital::Hospital;
use super::projects::publish;
use super::reference::{Mode, Person, Reference};
use super::sources::System;
use crate::common::key;
use crate::world::{World, ask};

/// The member that asks for statistics.
const ASKER: u8 = 5;

pub struct Statistic {
    system: System,
    mode: Mode,
    request: RequestId,
    /// The people in the hospital's latest copy for it.
    people: Vec<Person>,
    /// Whether that copy is newer than the last check.
    is_copy_new: bool,
    /// Whether a restore has taken its keys.
    pub is_lost: bool,
}

/// How far a statistic has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    Open,
    Answered,
    Failed,
}

impl Statistic {
    pub fn submit(hospital: &Hospital, system: System, mode: Mode) -> Option<Self> {
        let rules =
            AnswerRules { preset: Preset::Cms, hospitals: 1, noise: false, patience_s: 600 };
        let contract = publish(hospital, system, mode, |terms| {
            terms.plan = AnswerPlan::Exact(rules).to_digest();
            terms.release = ReleaseModel::Enclave;
        });
        let text = format!("kind = 'table'\ntitle = 't'\nfrom = '{}'", system.marker().0);
        let question = Query::parse(&text).unwrap().to_json();
        let mut ask = ask(contract, [hospital.dataset(system)]);
        (ask.query, ask.epsilon) = (JobSubmit::query(&question), 0);
        let reader = Digest(OneTimeSecret::from_bytes(&[9; 32]).key().0);

        let mut chain = hospital.world.chain();
        let outcome = chain.submit(&key(ASKER), JobSubmit { ask, question, reader });
        (outcome == Outcome::Applied).then(|| Self {
            system,
            mode,
            request: RequestId(chain.last_transaction().0),
            people: Vec::new(),
            is_copy_new: false,
            is_lost: false,
        })
    }

    /// Looks at the working data in a custodian's folder, which end with the job.
    pub fn observe(&mut self, world: &World, folder: &Path) {
        let (attempt, table) = (self.job(world).attempt, self.system.marker().0);
        let path = format!("jobs/{}/{attempt}/tables/{table}.csv", self.request);
        let Ok(rows) = medveil_scratch::read(folder.join(path)) else { return };
        let rows = String::from_utf8(rows).unwrap();
        let people = Vec::from_iter(self.system.read(&rows).into_iter().map(|(_, person)| person));
        // A restore may bring an old copy back.
        self.is_copy_new |= people != self.people && !self.is_lost;
        self.people = people;
    }

    /// Checks that neither a new copy nor the answer has a forbidden person, and that no hold has
    /// ended the job.
    pub fn check(&mut self, world: &World, reference: &Reference) -> Stage {
        let job = self.job(world);
        let stage = match job.end {
            Some(JobEnd::Answered(_)) => Stage::Answered,
            Some(JobEnd::Failed(_)) => Stage::Failed,
            None if job.is_held() => {
                self.cancel(world);
                Stage::Answered
            }
            None => Stage::Open,
        };
        if std::mem::take(&mut self.is_copy_new) || stage == Stage::Answered {
            for person in &self.people {
                assert!(reference.may_release(*person, self.mode), "a statistic has {person}");
            }
        }
        for fault in job.dropped.values() {
            let is_excused = *fault == JobFault::FewPatients || self.is_lost;
            assert!(is_excused, "a statistic on {:?} fails with `{fault}`", self.system);
        }
        stage
    }

    pub fn cancel(&self, world: &World) {
        world.chain().submit(&key(ASKER), RequestCancel { request: self.request });
    }

    fn job(&self, world: &World) -> Job {
        world.chain().latest::<Job>(&self.request).unwrap().value
    }
}
