//! Earlier events that later ones refer to: requests, datasets, and keys that members still owe.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_ledger::{
    AccountId, Action, CustodyId, DatasetId, Digest, Event, FactValue, ObjectKind, ObjectRef,
    OrganisationId, ReleaseId, RequestId, Slug,
    action::{
        AccessRequest, AuditNotarise, CustodyRequestKey, JobSubmit, ReleasePost, RequestSubmit,
    },
    extension::Extension,
    state::request::{Ask, Subject},
    state::trail::{Reason, Step},
};

use crate::{
    act::{Act, ActKind, Asked, short},
    alert::Place,
    watch::Entry,
};

/// The most requests, and the most datasets, that are remembered.
const MAX: usize = 1 << 16;

/// The most requests for keys that are followed at once.
const MAX_KEYS: usize = 4096;

/// The time in which members give their partial keys.
const KEY_TIME_MS: u64 = 15 * 60_000;

/// Refusals for what somebody asks for. Others are no fault of theirs, or mistakes of form.
const SUBSTANTIAL: [&str; 16] = [
    "decision.recipient",
    "decision.purpose",
    "decision.class",
    "decision.dataset",
    "decision.commercial",
    "decision.condition",
    "decision.export",
    "decision.other_hospital",
    "decision.no_consent",
    "decision.denied",
    "decision.coverage",
    "decision.epsilon",
    "decision.committee",
    "decision.policy",
    "decision.policy_permits",
    "decision.rate",
];

/// Refusals for the sake of the patient whose data are asked for.
const OF_PATIENT: [&str; 3] = ["decision.other_hospital", "decision.no_consent", "decision.denied"];

/// The requests, datasets and key requests remembered from earlier events.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct Memory {
    requests: BTreeMap<RequestId, Requested>,
    /// The same requests, the oldest first.
    order: VecDeque<RequestId>,
    datasets: BTreeMap<DatasetId, (OrganisationId, Slug)>,
    keys: VecDeque<KeyAsked>,
}

/// A request for the data of a group.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
struct Requested {
    account: AccountId,
    organisation: OrganisationId,
    asked: Asked,
}

/// A request for a key, and the members that have not answered it.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
struct KeyAsked {
    request: Digest,
    at: Place,
    time_ms: u64,
    missing: BTreeSet<OrganisationId>,
    is_answered: bool,
}

impl Memory {
    /// The name of a dataset, if its registration was seen.
    pub(crate) fn label(&self, dataset: &DatasetId) -> Option<Slug> {
        self.datasets.get(dataset).map(|(_, label)| *label)
    }

    /// The partial keys that are missing at a time. None counts if no member has answered: then
    /// something else is wrong.
    pub(crate) fn overdue(&mut self, time_ms: u64) -> Vec<Act> {
        let mut acts = Vec::new();
        while let Some(asked) = self.keys.front() {
            let is_late = time_ms.saturating_sub(asked.time_ms) >= KEY_TIME_MS;
            if !is_late && self.keys.len() <= MAX_KEYS {
                break;
            }
            let Some(asked) = self.keys.pop_front() else { break };
            if is_late && asked.is_answered {
                acts.extend(asked.missing.into_iter().map(|member| Act {
                    organisation: Some(member),
                    ..Act::new(ActKind::MissingPartial, asked.at, time_ms)
                }));
            }
        }
        acts
    }

    /// Reads the acts from an event, and remembers the facts that later events need.
    pub(crate) fn acts(&mut self, entry: &Entry<'_>, time_ms: u64) -> Vec<Act> {
        let Entry { at, event, action } = *entry;
        let act = |kind| Act {
            account: event.actor,
            organisation: event.organisation,
            ..Act::new(kind, at, time_ms)
        };
        match (event.kind.as_ref(), action) {
            ("dataset.registered", _) => {
                if let (Some(owner), Some(FactValue::Text(label))) =
                    (event.organisation, event.fact("label"))
                    && let Ok(label) = Slug::new(label)
                    && self.datasets.len() < MAX
                {
                    self.datasets.insert(DatasetId(event.object.id), (owner, label));
                }
                Vec::new()
            }
            (
                "request.submitted",
                Some(
                    Action::RequestSubmit(RequestSubmit { ask })
                    | Action::JobSubmit(JobSubmit { ask, .. }),
                ),
            ) => {
                let kind = match ask.subject {
                    Subject::Patient { .. } => ActKind::LookUp,
                    Subject::Cohort => {
                        self.remember(event, ask);
                        ActKind::Application
                    }
                };
                vec![about(act(kind), ask)]
            }
            // The patient's hospital signs an opening, but the viewer is the one who looks.
            ("care.opened", Some(action)) => {
                let Some(Extension::CareOpen(opening)) = action.extension() else {
                    return Vec::new();
                };
                let look_up = Act { account: Some(opening.viewer), ..act(ActKind::LookUp) };
                // Rules ignore the contract's revision.
                member(event, "member", about(look_up, &opening.ask(0)))
            }
            ("request.refused", _) if is_reason(event, &["decision.committee"]) => {
                self.of_request(event.object.id, ActKind::Refusal, at, time_ms)
            }
            (
                "transaction.refused",
                Some(
                    Action::RequestSubmit(RequestSubmit { ask })
                    | Action::JobSubmit(JobSubmit { ask, .. }),
                ),
            ) => {
                let mut acts = Vec::new();
                if is_reason(event, &SUBSTANTIAL) {
                    acts.push(about(act(ActKind::Refusal), ask));
                }
                if is_reason(event, &OF_PATIENT) {
                    acts.push(about(act(ActKind::RefusedLookUp), ask));
                }
                acts
            }
            ("transaction.refused", Some(Action::ReleasePost(post))) => {
                let kind = if is_reason(event, &["release.differencing"]) {
                    ActKind::Difference
                } else if is_reason(event, &["release.cohort_small"]) {
                    ActKind::TooFew
                } else {
                    return Vec::new();
                };
                self.of_request(post.request.0, kind, at, time_ms)
            }
            ("release.posted", Some(Action::ReleasePost(post))) => self.released(post, at, time_ms),
            // It counts for the member that notes it, so none can accuse another one.
            ("audit.notarised", Some(Action::AuditNotarise(note)))
                if *note == lost_shard(CustodyId(note.object.id)) =>
            {
                vec![act(ActKind::LostShard)]
            }
            ("audit.notarised", _) => self.noted(event, at, time_ms),
            ("access.granted", Some(Action::AccessRequest(AccessRequest { keys, .. }))) => {
                self.ask_for_key(event, at, time_ms, keys.keys().copied().collect());
                vec![act(ActKind::Access)]
            }
            ("audit.challenged", _) => vec![act(ActKind::Access)],
            ("custody.key-requested", Some(Action::CustodyRequestKey(request))) => {
                let CustodyRequestKey { keys, .. } = request;
                self.ask_for_key(event, at, time_ms, keys.keys().copied().collect());
                Vec::new()
            }
            ("custody.partial-posted", _) => {
                if let (Some(FactValue::Bytes(request)), Some(member)) =
                    (event.fact("request"), event.organisation)
                    && let Some(asked) = self.keys.iter_mut().find(|it| it.request.0 == *request)
                {
                    asked.is_answered |= asked.missing.remove(&member);
                }
                Vec::new()
            }
            ("custody.partial-reported", _) => {
                member(event, "member", Act::new(ActKind::BadPartial, at, time_ms))
            }
            ("incident.opened", Some(Action::AuditVerdict(_))) => {
                member(event, "liable", Act::new(ActKind::FailedRelease, at, time_ms))
            }
            ("destruction.attested", _) if is_text(event, "in_time", &["false"]) => {
                vec![act(ActKind::LateDestruction)]
            }
            ("patient.recovery-asked", _) => {
                let patient = Some(AccountId(event.object.id));
                vec![Act { patient, ..act(ActKind::PatientKey) }]
            }
            _ => Vec::new(),
        }
    }

    fn remember(&mut self, event: &Event, ask: &Ask) {
        let (Some(account), Some(organisation)) = (event.actor, event.organisation) else { return };
        let request = RequestId(event.object.id);
        let asked = Asked::from_ask(ask);
        if self.requests.insert(request, Requested { account, organisation, asked }).is_none() {
            self.order.push_back(request);
        }
        if self.order.len() > MAX
            && let Some(oldest) = self.order.pop_front()
        {
            self.requests.remove(&oldest);
        }
    }

    /// Something that became of a request. It counts for the one who asked.
    fn of_request(&self, request: [u8; 32], kind: ActKind, at: Place, time_ms: u64) -> Vec<Act> {
        let found = self.requests.get(&RequestId(request));
        let act = found.map(|requested| Act {
            account: Some(requested.account),
            organisation: Some(requested.organisation),
            asked: requested.asked.clone(),
            patients: Some(0),
            ..Act::new(kind, at, time_ms)
        });
        act.into_iter().collect()
    }

    /// The first version of a release to a group. Later ones only refresh it.
    fn released(&self, post: &ReleasePost, at: Place, time_ms: u64) -> Vec<Act> {
        let figures = &post.figures;
        if post.version != 1 {
            return Vec::new();
        }
        let count = |kind, patients| {
            let acts = self.of_request(post.request.0, kind, at, time_ms).into_iter();
            acts.map(move |act| Act {
                patients: Some(patients),
                asked: Asked { datasets: vec![post.dataset], ..act.asked },
                ..act
            })
        };
        let difference = [figures.added, figures.removed].into_iter().filter(|it| *it > 0).min();
        let differs = difference.into_iter().flat_map(|it| count(ActKind::Difference, it));
        count(ActKind::Release, figures.patients).chain(differs).collect()
    }

    /// A note of the owner's custodian says why there is no release. Its digest shows which reason
    /// it is.
    fn noted(&self, event: &Event, at: Place, time_ms: u64) -> Vec<Act> {
        let Some(FactValue::Bytes(details)) = event.fact("details") else { return Vec::new() };
        if event.object.kind != ObjectKind::Request {
            return Vec::new();
        }
        let request = RequestId(event.object.id);
        let Some(requested) = self.requests.get(&request) else { return Vec::new() };
        let reasons = [
            ("custodian.differencing", ActKind::Difference),
            ("custodian.cohort_small", ActKind::TooFew),
            ("custodian.selection_size", ActKind::TooFew),
        ];
        // Nobody else's note counts, so that no member can accuse another one.
        let own = |dataset: &&DatasetId| match self.datasets.get(dataset) {
            Some((owner, _)) => event.organisation == Some(*owner),
            None => true,
        };
        let kind = requested.asked.datasets.iter().filter(own).find_map(|dataset| {
            let release = ReleaseId::derive(request, *dataset);
            let is_it = |(name, _): &&(&str, ActKind)| reason_digest(name, release).0 == *details;
            reasons.iter().find(is_it).map(|(_, kind)| *kind)
        });
        kind.map_or_else(Vec::new, |kind| self.of_request(request.0, kind, at, time_ms))
    }

    fn ask_for_key(
        &mut self,
        event: &Event,
        at: Place,
        time_ms: u64,
        missing: BTreeSet<OrganisationId>,
    ) {
        if let Some(request) = event.transaction.filter(|_| !missing.is_empty()) {
            self.keys.push_back(KeyAsked { request, at, time_ms, missing, is_answered: false });
        }
    }
}

/// The digest with which a custodian notes why it makes no first version of a release.
/// `medveil_custodian::reason_digest` defines it; a test of the node compares the two.
pub fn reason_digest(name: &str, release: ReleaseId) -> Digest {
    let parts = [name.as_bytes(), &release.0, &1u64.to_be_bytes()];
    Digest::of("medveil/custodian-reason/1", &parts)
}

/// The note with which a member says that its shard of an object was damaged or lost.
pub fn lost_shard(object: CustodyId) -> AuditNotarise {
    AuditNotarise {
        object: ObjectRef::custody(object),
        step: Step::Incident,
        reason: Reason::Operations,
        details: Digest::of("medveil/lost-shard/1", &[&object.0]),
    }
}

impl Act {
    pub(crate) fn new(kind: ActKind, at: Place, time_ms: u64) -> Self {
        let (account, organisation, patient, patients) = (None, None, None, None);
        let asked = Asked::default();
        Self { kind, at, time_ms, account, organisation, patient, asked, patients }
    }
}

impl Asked {
    /// Summarises a request. Its query is left out: it is salted, so it differs each time.
    fn from_ask(ask: &Ask) -> Self {
        let words = (
            ask.contract,
            &ask.purposes,
            &ask.classes,
            ask.commercial,
            &ask.undertakings,
            (ask.ethics, ask.abroad, &ask.datasets),
        );
        let bytes = borsh::to_vec(&words).expect("writing into memory does not fail");
        Self {
            datasets: ask.datasets.iter().copied().collect(),
            classes: ask.classes.iter().copied().collect(),
            wording: short(Digest::of("medveil/alert-wording/1", &[&bytes])),
        }
    }
}

fn about(act: Act, ask: &Ask) -> Act {
    let patient = match ask.subject {
        Subject::Patient { patient, .. } => Some(patient),
        Subject::Cohort => None,
    };
    Act { patient, asked: Asked::from_ask(ask), patients: patient.map(|_| 1), ..act }
}

/// An act of the member that a fact names.
fn member(event: &Event, name: &str, act: Act) -> Vec<Act> {
    let Some(FactValue::Text(member)) = event.fact(name) else { return Vec::new() };
    let organisation = OrganisationId::new(member).ok();
    organisation.map(|_| Act { organisation, ..act }).into_iter().collect()
}

fn is_reason(event: &Event, names: &[&str]) -> bool {
    is_text(event, "reason", names)
}

fn is_text(event: &Event, fact: &str, texts: &[&str]) -> bool {
    matches!(event.fact(fact), Some(FactValue::Text(text)) if texts.contains(&text.as_ref()))
}
