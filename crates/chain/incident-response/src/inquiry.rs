//! Searches the audit log for an incident, and collects the evidence.
//!
//! The node's lists say where to look. What is found there is taken from evidence files alone.

use std::collections::{BTreeMap, BTreeSet};

use medveil_evidence::{Subject, Value as Record};
use medveil_incidents::{Case, Dossier, Impact, Records};
use medveil_ledger::state::dataset::Dataset;
use medveil_ledger::state::proposal::Proposal;
use medveil_ledger::state::release::Release;
use medveil_ledger::{
    AccessId, AccountId, Genesis, IncidentId, ObjectKind, ObjectRef, OrganisationId, ReleaseId,
};
use medveil_protocol::Event;
use medveil_words::{Language, Words};
use serde::de::DeserializeOwned;

use crate::frontend::{Api, invalid_id, newest, refused};
use crate::response::{RECENT, target};

/// The maximum number of items that are read of one list.
const MAX_ITEMS: usize = 10_000;

/// The maximum number of transactions of the past in a time line, and of the response.
const MAX_ACTS: usize = 200;

/// The number of releases whose requests and contracts are in a time line.
const MAX_HISTORIES: usize = 20;

/// The daily work of nodes, which tells nothing about an incident.
const ROUTINE: &[&str] = &["committee.posted", "custody.partial-posted"];

/// Transactions by the place of their first event.
type Acts = BTreeMap<(u64, u64), String>;

/// An inquiry into an incident.
pub struct Inquiry<'a, A> {
    api: &'a A,
    genesis: &'a Genesis,
    pub dossier: Dossier,
    pub records: Records,
    asked: BTreeSet<String>,
    /// The acts that led to the incident, and those of the response.
    past: Acts,
    response: Acts,
}

impl<'a, A: Api> Inquiry<'a, A> {
    pub fn new(api: &'a A, genesis: &'a Genesis, language: Language) -> Self {
        Inquiry {
            api,
            genesis,
            dossier: Dossier::new(language),
            records: Records::default(),
            asked: BTreeSet::new(),
            past: Acts::new(),
            response: Acts::new(),
        }
    }

    /// Finds what an incident affects. Acts of an account after the height `safe_from` are its own.
    pub fn find(
        &mut self,
        incident: Option<IncidentId>,
        case: Option<&Case>,
        safe_from: Option<u64>,
    ) -> Result<(ObjectRef, Impact), A::Error> {
        (self.dossier.incident, self.dossier.case) = (incident, case.cloned());
        let mut about = None;
        if let Some(id) = incident {
            self.prove(format!("incidents/{id}"))?;
            about = self.records.incident(id).map(|incident| incident.object);
        }
        if let Some(access) = about.filter(|object| object.kind == ObjectKind::Access) {
            self.access(AccessId(access.id))?;
        }
        let about = about.map(|object| Dossier::focus(object, &self.records));
        let focus = case
            .map(|case| case.object)
            .or(about)
            .ok_or_else(|| refused(self.api, "there is no such incident", "该事件不存在"))?;
        let since = case.and_then(|case| case.since_ms);
        self.follow(focus, since, safe_from.unwrap_or(u64::MAX))?;
        let affected = Impact::find(focus, &self.records, self.dossier.incomplete);
        let recipients = affected.data.releases.iter().map(|exposure| exposure.recipient);
        let viewers = affected.referrals.iter().map(|opened| opened.recipient);
        let named = affected.owners().into_iter().chain(recipients).chain(viewers);
        self.name(named.chain(case.map(|case| case.organisation)).collect())?;
        Ok((focus, affected))
    }

    fn follow(&mut self, focus: ObjectRef, since: Option<u64>, until: u64) -> Result<(), A::Error> {
        let from = since.unwrap_or(0);
        match (focus.kind, focus.as_organisation()) {
            (ObjectKind::Account, _) => {
                let id = AccountId(focus.id);
                self.prove(format!("accounts/{id}"))?;
                self.uses(&format!("account={id}&from={from}"), until)?;
                self.referrals(focus, from, until)?;
                let acts =
                    self.list::<Event>(&format!("events?account={id}&from={from}"), false)?;
                note(&mut self.past, acts.iter().filter(|event| event.height <= until));
            }
            (_, Some(name)) => {
                // Whenever it got them, it may have had its copies still.
                self.uses(&format!("organisation={name}"), until)?;
                self.referrals(focus, 0, until)?;
                for item in self.list::<medveil_protocol::Record<Release>>(
                    &format!("releases?organisation={name}"),
                    true,
                )? {
                    self.release(self.parse(&item.id)?, None)?;
                }
                for item in self.list::<medveil_protocol::Record<Dataset>>(
                    &format!("datasets?organisation={name}"),
                    true,
                )? {
                    self.need(format!("datasets/{}", item.id))?;
                }
                if since.is_some() {
                    let acts = self
                        .list::<Event>(&format!("events?organisation={name}&from={from}"), false)?;
                    note(&mut self.past, &acts);
                }
            }
            (ObjectKind::Contract, _) => {
                self.prove(format!("contracts/{}", hex::encode(focus.id)))?;
                self.referrals(focus, from, until)?;
                let path = format!("events?kind=request.submitted&about={focus}");
                for request in self.list::<Event>(&path, true)? {
                    self.accesses(&format!("about={}&from={from}", request.object), until)?;
                }
            }
            (ObjectKind::Custody, _) => self.custody_object(&hex::encode(focus.id))?,
            _ => self.release(ReleaseId(focus.id), None)?,
        }
        Ok(())
    }

    /// The openings of referrals that mention an object, with the accounts on both sides.
    fn referrals(&mut self, about: ObjectRef, from_ms: u64, until: u64) -> Result<(), A::Error> {
        let mut seen = BTreeSet::new();
        let path = format!("events?kind=care.opened&about={about}&from={from_ms}");
        let events = self.list::<Event>(&path, true)?;
        for event in events.iter().rev().filter(|event| event.height <= until) {
            note(&mut self.past, [event]);
            let viewer = event.facts.text("viewer");
            // One opening proves that the viewer saw the patient.
            if seen.insert((event.object, viewer)) {
                self.need(format!("transactions/{}", text(event.transaction)))?;
                self.need(format!("accounts/{}", text(event.actor)))?;
                self.need(format!("accounts/{}", text(viewer)))?;
            }
        }
        Ok(())
    }

    /// The accesses and requests for keys that a filter of events selects.
    fn uses(&mut self, filter: &str, until: u64) -> Result<(), A::Error> {
        self.accesses(filter, until)?;
        let mut seen = BTreeSet::new();
        let events =
            self.list::<Event>(&format!("events?kind=custody.key-requested&{filter}"), true)?;
        for event in events.iter().rev().filter(|event| event.height <= until) {
            note(&mut self.past, [event]);
            let object = event.object.to_string();
            if seen.insert(object.clone()) {
                self.need(format!("key-requests/{}", text(event.transaction)))?;
                self.custody_object(object.trim_start_matches("custody/"))?;
            }
        }
        Ok(())
    }

    fn accesses(&mut self, filter: &str, until: u64) -> Result<(), A::Error> {
        let mut seen = BTreeSet::new();
        let events = self.list::<Event>(&format!("events?kind=access.granted&{filter}"), true)?;
        for event in events.iter().rev().filter(|event| event.height <= until) {
            note(&mut self.past, [event]);
            // One access proves that a version got out.
            if seen.insert((event.facts.text("release"), event.facts.number("version"))) {
                self.access(self.parse(&text(event.transaction))?)?;
            }
        }
        Ok(())
    }

    fn access(&mut self, id: AccessId) -> Result<(), A::Error> {
        self.need(format!("accesses/{id}"))?;
        let found = self.records.latest(Subject::Access(id)).map(|period| period.value.clone());
        match found {
            Some(Record::Access(access)) => self.release(access.release, Some(access.version)),
            _ => {
                self.dossier.incomplete = true;
                Ok(())
            }
        }
    }

    /// An object in custody, and the release that it holds.
    fn custody_object(&mut self, id: &str) -> Result<(), A::Error> {
        self.need(format!("custody/{id}"))?;
        let found = self.records.latest(Subject::Custody(self.parse(id)?));
        let Some(Record::Custody(kept)) = found.map(|period| &period.value) else { return Ok(()) };
        let path = format!("releases?organisation={}", kept.organisation);
        for item in self.list::<medveil_protocol::Record<Release>>(&path, true)? {
            if text(item.value.figures.custody) == id {
                self.release(self.parse(&item.id)?, None)?;
            }
        }
        Ok(())
    }

    /// A release with its request, in one version or in all.
    fn release(&mut self, id: ReleaseId, version: Option<u64>) -> Result<(), A::Error> {
        self.need(format!("releases/{id}"))?;
        let Some(request) = self.records.release(id).map(|release| release.request) else {
            return Ok(());
        };
        self.need(format!("requests/{request}"))?;
        if self.records.holder(id).is_none() {
            self.host(id)?;
        }
        let latest = self.records.latest(Subject::Release(id)).map_or(0, |period| period.version);
        for version in version.map_or(1..=latest, |version| version..=version) {
            if self.records.version(Subject::Release(id), version).is_none() {
                self.need(format!("releases/{id}?version={version}"))?;
            }
        }
        Ok(())
    }

    /// Proves who hosts a release, if anybody does.
    fn host(&mut self, id: ReleaseId) -> Result<(), A::Error> {
        let path = format!("events?kind=release.posted&object=release/{id}");
        let posted = self.list::<Event>(&path, false)?;
        let Some(event) = posted.first().filter(|it| it.facts.text("member").is_some()) else {
            return Ok(());
        };
        if self.prove(format!("events/{}/{}", event.height, event.index))? {
            return Ok(());
        }

        // The block is pruned, but an access stays in the state.
        let path = format!("events?kind=access.granted&about=release/{id}");
        let accesses = self.list::<Event>(&path, false)?;
        accesses
            .first()
            .map_or(Ok(()), |it| self.need(format!("accesses/{}", text(it.transaction))))
    }

    /// Adds the transactions of the time line, with the accounts that signed them.
    pub fn tell(&mut self, focus: ObjectRef, affected: &Impact) -> Result<(), A::Error> {
        let mut past = BTreeSet::from([format!("object={focus}")]);
        for exposure in affected.data.releases.iter().take(MAX_HISTORIES) {
            past.insert(format!("about={}", ObjectRef::release(exposure.release)));
            past.insert(format!("object={}", ObjectRef::contract(exposure.contract)));
            let request = self.records.release(exposure.release).map(|release| release.request);
            past.extend(request.map(|id| format!("object={}", ObjectRef::request(id))));
        }
        for filter in past {
            let events = self.list::<Event>(&format!("events?{filter}"), false)?;
            note(&mut self.past, &events);
        }
        let incident = self.dossier.incident;
        let reported = incident.and_then(|id| self.records.incident(id));
        let mut named: BTreeSet<_> =
            reported.iter().flat_map(|found| [found.liable, found.organisation]).collect();
        let liable = reported.map(|found| ObjectRef::organisation(found.liable));
        let case = self.dossier.case.clone();
        let about = incident.map(ObjectRef::incident).or(case.as_ref().map(Case::drill_object));
        let mut response: Vec<String> =
            about.iter().map(|about| format!("object={about}")).collect();
        // An organisation may read its own notes where it may not read the others.
        response.extend(
            about
                .zip(case)
                .map(|(about, case)| format!("object={about}&organisation={}", case.organisation)),
        );
        for item in self.list::<medveil_protocol::Record<Proposal>>("proposals", false)? {
            let object = target(&item.value.measure);
            if object == Some(focus) || (object.is_some() && object == liable) {
                response.push(format!("object=proposal/{}", item.id));
            }
        }
        for filter in response {
            let events = self.list::<Event>(&format!("events?{filter}"), false)?;
            note(&mut self.response, &events);
        }
        let mut all = BTreeSet::new();
        let mut wanted = Vec::from_iter(incident.map(|id| id.to_string()));
        for acts in [&self.past, &self.response] {
            all.extend(acts.values().cloned());
            wanted.extend(acts.values().skip(acts.len().saturating_sub(MAX_ACTS)).cloned());
        }
        for id in wanted {
            self.prove(format!("transactions/{id}"))?;
        }
        let shown = self.records.acts().map(|act| act.id.to_string()).collect();
        self.dossier.left_out = all.difference(&shown).count() as u64;
        let signers: BTreeSet<_> = self.records.acts().map(|act| act.body.account).collect();
        for id in signers {
            self.prove(format!("accounts/{id}"))?;
            named.extend(self.records.account(id).map(|account| account.organisation));
        }
        self.name(named)
    }

    fn parse<T: std::str::FromStr>(&self, id: &str) -> Result<T, A::Error> {
        id.parse().map_err(|_| invalid_id(self.api))
    }

    fn name(&mut self, organisations: BTreeSet<OrganisationId>) -> Result<(), A::Error> {
        organisations.iter().try_for_each(|name| self.prove(format!("members/{name}")).map(drop))
    }

    /// The items of a list, newest first. If a `vital` one is cut or hidden, more may be affected.
    fn list<T: DeserializeOwned>(&mut self, path: &str, vital: bool) -> Result<Vec<T>, A::Error> {
        let limit = if vital { MAX_ITEMS } else { RECENT };
        let (items, more) = newest(self.api, path, limit)?;
        self.dossier.incomplete |= vital && more;
        Ok(items)
    }

    /// Adds evidence without which more may be affected than is found.
    fn need(&mut self, path: String) -> Result<(), A::Error> {
        if !self.asked.contains(&path) && !self.prove(path)? {
            self.dossier.incomplete = true;
        }
        Ok(())
    }

    /// Adds the evidence under a path, once. Returns whether the node gave it now.
    fn prove(&mut self, path: String) -> Result<bool, A::Error> {
        let answer = match self.asked.insert(path.clone()) {
            true => self.api.evidence(&path),
            false => return Ok(false),
        };
        let file = match answer {
            // The account may not see it, or the node does not have the block any more.
            Err(error) if A::is_refusal(&error) => return Ok(false),
            other => other?,
        };
        let reading = medveil_evidence::read(&file, self.genesis).map_err(|error| {
            let Words { en, zh } = error.words();
            let en = format!("the node's evidence is invalid: {en}");
            refused(self.api, en, format!("节点提供的证据无效：{zh}"))
        })?;
        self.records.add(&reading);
        self.dossier.exhibits.push(file);
        Ok(true)
    }
}

/// Notes the transactions of events.
fn note<'e>(acts: &mut Acts, events: impl IntoIterator<Item = &'e Event>) {
    for event in events {
        let is_routine = ROUTINE.iter().any(|kind| event.kind == *kind);
        if let Some(id) = event.transaction.filter(|_| !is_routine) {
            acts.insert((event.height, event.index.into()), id.to_string());
        }
    }
}

fn text(value: Option<impl ToString>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}
