//! The records and transactions that evidence files prove.

use std::collections::BTreeMap;

use medveil_evidence::{Period, Reading, Statement, Subject, Value};
use medveil_ledger::state::account::Account;
use medveil_ledger::state::incident::Incident;
use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::Request;
use medveil_ledger::{
    AccountId, Body, Digest, FactValue, IncidentId, OrganisationId, Outcome, ReleaseId, RequestId,
};

/// A final transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Act {
    /// The number of the evidence file that proves it, from 1.
    pub exhibit: usize,
    pub id: Digest,
    /// The height of its block.
    pub height: u64,
    /// The time of its block.
    pub time_ms: u64,
    /// The signed body of the transaction: the account and its action.
    pub body: Body,
    /// The outcome of the transaction.
    pub outcome: Outcome,
}

/// All that some evidence files prove.
#[derive(Clone, Debug, Default)]
pub struct Records {
    /// The versions of each object by number, each with its exhibit.
    versions: BTreeMap<Subject, BTreeMap<u64, (usize, Period)>>,
    acts: BTreeMap<(u64, u32), Act>,
    holders: BTreeMap<ReleaseId, OrganisationId>,
    exhibits: usize,
}

impl Records {
    /// Adds what the next evidence file proves.
    pub fn add(&mut self, reading: &Reading) {
        self.exhibits += 1;
        let exhibit = self.exhibits;
        for statement in &reading.statements {
            match statement {
                Statement::History(history) => {
                    let known = self.versions.entry(history.subject).or_default();
                    for period in &history.versions {
                        known.entry(period.version).or_insert_with(|| (exhibit, period.clone()));
                        if let Value::Access(access) = &period.value {
                            self.holders.insert(access.release, access.organisation);
                        }
                    }
                }
                Statement::Transaction { index, id, body: Some(body), outcome: Some(outcome) } => {
                    let (height, time_ms) = (reading.at.height, reading.at.time_ms);
                    let (id, body, outcome) = (*id, (**body).clone(), outcome.clone());
                    let act = Act { exhibit, id, height, time_ms, body, outcome };
                    self.acts.insert((height, *index), act);
                }
                Statement::Event { event, .. } if event.kind == "release.posted" => {
                    if let Some(FactValue::Text(host)) = event.fact("member")
                        && let Ok(host) = OrganisationId::new(host)
                    {
                        self.holders.insert(ReleaseId(event.object.id), host);
                    }
                }
                _ => {}
            }
        }
    }

    /// The transactions, oldest first.
    pub fn acts(&self) -> impl Iterator<Item = &Act> {
        self.acts.values()
    }

    /// The newest known version of every object.
    pub fn all(&self) -> impl Iterator<Item = (Subject, &Value)> {
        let known = self.versions.keys();
        known.filter_map(|subject| Some((*subject, &self.latest(*subject)?.value)))
    }

    /// The newest known version of an object.
    pub fn latest(&self, subject: Subject) -> Option<&Period> {
        self.versions.get(&subject)?.values().next_back().map(|(_, period)| period)
    }

    /// One version of an object.
    pub fn version(&self, subject: Subject, version: u64) -> Option<&Period> {
        self.versions.get(&subject)?.get(&version).map(|(_, period)| period)
    }

    /// The number of the evidence file with the newest known version of an object.
    pub fn exhibit(&self, subject: Subject) -> Option<usize> {
        self.versions.get(&subject)?.values().next_back().map(|(exhibit, _)| *exhibit)
    }

    pub fn account(&self, id: AccountId) -> Option<&Account> {
        let Value::Account(account) = &self.latest(Subject::Account(id))?.value else {
            return None;
        };
        Some(account)
    }

    pub fn incident(&self, id: IncidentId) -> Option<&Incident> {
        let Value::Incident(incident) = &self.latest(Subject::Incident(id))?.value else {
            return None;
        };
        Some(incident)
    }

    /// The newest known version of a release.
    pub fn release(&self, id: ReleaseId) -> Option<&Release> {
        let Value::Release(release) = &self.latest(Subject::Release(id))?.value else {
            return None;
        };
        Some(release)
    }

    /// The organisation that gets a release, if an access or its posting names one. Under a hosted
    /// contract, that is not the applicant.
    pub fn holder(&self, id: ReleaseId) -> Option<OrganisationId> {
        self.holders.get(&id).copied()
    }

    pub fn request(&self, id: RequestId) -> Option<&Request> {
        let Value::Request(request) = &self.latest(Subject::Request(id))?.value else {
            return None;
        };
        Some(request)
    }

    /// The full name of an organisation, or its short one if that is not known.
    pub fn name(&self, organisation: OrganisationId) -> String {
        match self.latest(Subject::Organisation(organisation)).map(|period| &period.value) {
            Some(Value::Organisation(found)) => found.name.to_string(),
            _ => organisation.to_string(),
        }
    }
}
