//! Access control: the data that each kind of visitor may read.
//!
//! | visitor | recognised by | may read |
//! |---|---|---|
//! | the [operator] | a local request with the token from the node's folder | everything |
//! | an account of the ledger | a [session](sessions) from its key or [oidc] | what its roles may |
//! | anybody else | - | what is public |
//!
//! With `[api] open = true`, everybody is treated like the operator. Transactions need
//! no session, because their signatures authorise them.
//!
//! `endpoints` says for each endpoint which of these levels it has. What a patient may read depends
//! on the path, too: it must be about the patient or about somebody whose guardian the patient is.
//! A consent is about its patient, and a request with its releases about who asks, about the one
//! patient whose data it is for, and about the committee that decides on it. An event is one's own
//! if a list that one may read has it. [`patients`] says which requests and releases a wallet sees.

mod committees;
pub(crate) mod level;
pub(crate) mod oidc;
pub(crate) mod operator;
pub(crate) mod origin;
pub(crate) mod own_staff;
mod patients;
pub(crate) mod rate;
mod same_origin;
pub(crate) mod sessions;
pub(crate) mod sign_in;
pub(crate) mod visitor;

use axum::http::{Uri, request::Parts};
use medveil_ledger::{
    AccountId, ConsentId, Digest, FactValue, ObjectRef, OrganisationId, ReleaseId, RequestId,
    state::{
        Record,
        consent::Consent,
        contract::Contract,
        patient::Patient,
        release::Release,
        request::{Request, Subject},
    },
};
use medveil_node::index::{EventFilter, Page, Place};

use crate::{app::App, endpoints::ENDPOINTS, problem::Problem, query::Params};
use level::{Level, Role};
use sessions::Session;
use visitor::{Reader, Visitor};

impl Reader {
    /// Whether the account may read everything on the ledger.
    pub(crate) fn supervises(&self) -> bool {
        Level::Supervisor.admits(self.0.roles)
    }

    /// Whether the account may read a request for data. One about a single patient has their
    /// handle, so among the members it is for those who ask, decide or supervise.
    pub(crate) async fn sees(&self, app: &App, id: RequestId) -> Result<bool, Problem> {
        if self.supervises() {
            return Ok(true);
        }
        if self.0.roles.has(Role::Patient) {
            return patients::concerns(app, &self.0, id).await;
        }
        let request = find::<Request>(app, &id).await?;
        Ok(request.is_none_or(|request| request.ask.subject == Subject::Cohort)
            || is_about(app, &self.0, "request", &id.to_string()).await?)
    }

    /// Whether something is the account's own: done by its organisation or by a patient for whom
    /// the account acts, or about such a patient.
    pub(crate) async fn owns(
        &self,
        app: &App,
        account: AccountId,
        organisation: Option<OrganisationId>,
        patients: &[AccountId],
    ) -> Result<bool, Problem> {
        let is_member = !self.0.roles.has(Role::Patient);
        if is_member && organisation == Some(self.0.organisation) {
            return Ok(true);
        }
        for id in patients.iter().chain([&account]) {
            if acts_for(app, &self.0, *id).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Recognises a visitor.
pub(crate) async fn recognise(app: &App, request: &Parts) -> Result<Visitor, Problem> {
    // Somebody who has signed in is that account, also at this machine.
    let token = sessions::token(&request.headers);
    if let Some(token) = token
        && let Some(session) = app.sessions().get(app, token).await?
    {
        return Ok(Visitor::Account(session));
    }
    Ok(if app.is_open() || app.operator().admits(request) {
        Visitor::Trusted
    } else if token.is_some() {
        Visitor::Expired
    } else {
        Visitor::Public
    })
}

/// Checks that a visitor may make a request. `endpoint` is its place in [`ENDPOINTS`].
pub(crate) async fn check(
    app: &App,
    visitor: &Visitor,
    endpoint: usize,
    request: &Parts,
) -> Result<(), Problem> {
    if !same_origin::may_write(&request.method, &request.headers) {
        return Err(Problem::of("access.other_origin"));
    }
    // A path that does not exist says so to everybody.
    let Some(endpoint) = ENDPOINTS.get(endpoint) else { return Ok(()) };
    let session = match visitor {
        Visitor::Trusted => return Ok(()),
        // Browsers send the cookie of an old session also to sign in again.
        Visitor::Public | Visitor::Expired if endpoint.level.is_public() => return Ok(()),
        Visitor::Public => return Err(Problem::of("access.sign_in")),
        Visitor::Expired => return Err(Problem::of("access.session_over")),
        Visitor::Account(session) => session,
    };
    if endpoint.level.admits(session.roles)
        || endpoint.level.admits_own() && is_own(app, session, &request.uri).await?
        || endpoint.level == Level::Concerned
            && patients::may_ask(app, session, &request.uri).await?
    {
        return Ok(());
    }
    let needed = endpoint.level.roles().map(|role| role.name()).collect::<Vec<_>>().join(", ");
    Err(Problem::of("access.role").detail(format!("this is for: {needed}")))
}

/// Whether a request is about the visitor alone: the account itself, a patient for whom it is a
/// guardian, or its own organisation.
async fn is_own(app: &App, session: &Session, uri: &Uri) -> Result<bool, Problem> {
    let path = uri.path().strip_prefix("/api/v1/").or(uri.path().strip_prefix("/fhir/"));
    let mut parts = path.unwrap_or_default().split('/');
    let kind = match parts.next() {
        Some("accounts" | "patients") => Some("account"),
        Some("consents" | "Consent") => Some("consent"),
        Some("audits") => parts.next(),
        Some("events" | "decisions") => match (parts.next(), parts.next()) {
            (Some(height), Some(index)) => {
                let Ok(place) = format!("{height}:{index}").parse() else { return Ok(false) };
                return is_own_event(app, session, place).await;
            }
            _ => None,
        },
        _ => None,
    };
    if let (Some(kind), Some(id)) = (kind, parts.next()) {
        return is_about(app, session, kind, id).await;
    }
    // A list is about the visitor if everything that narrows it is the visitor's own.
    let mut is_narrow = false;
    // The views in FHIR call a handle `patient`, and may write it as a reference.
    for name in ["account", "patient"] {
        if let Some(person) = Params::first(uri, name) {
            let id = person.rsplit('/').next().unwrap_or_default();
            is_narrow = is_about(app, session, "account", id).await?;
            if !is_narrow {
                return Ok(false);
            }
        }
    }
    // `about` and `object` name an object as `KIND/ID`.
    for name in ["about", "object"] {
        let object = Params::first(uri, name);
        let object = object.as_deref().and_then(|object| object.split_once('/'));
        if let Some((kind, id)) = object {
            let is_own = is_about(app, session, kind, id).await?;
            if !is_own && matches!(kind, "account" | "patient" | "consent") {
                return Ok(false);
            }
            is_narrow |= is_own;
        }
    }
    let organisation = Params::first(uri, "organisation");
    let is_member = !session.roles.has(Role::Patient);
    let of_own = organisation.is_some_and(|name| name == session.organisation.to_string());
    let of_notices =
        path == Some("events") && Params::first(uri, "kind").as_deref() == Some(NOTICE);
    Ok(is_narrow || (is_member || of_notices) && of_own)
}

/// The kind of events that a hospital addresses to all its patients.
const NOTICE: &str = "incident.notified";

/// Whether an event is the visitor's own: done by them or their organisation, or about what is
/// theirs.
async fn is_own_event(app: &App, session: &Session, place: Place) -> Result<bool, Problem> {
    let Some(row) = app.index(move |index| index.event(place)).await? else { return Ok(false) };
    let event = row.event;
    let is_addressed = !session.roles.has(Role::Patient) || event.kind == NOTICE;
    if is_addressed && event.organisation == Some(session.organisation) {
        return Ok(true);
    }
    let mut named = vec![event.object.to_string()];
    named.extend(event.actor.map(|actor| format!("account/{actor}")));
    let ids = event.facts.iter().filter(|fact| matches!(fact.value, FactValue::Bytes(_)));
    let ids =
        ids.filter(|fact| ["patient", "consent", "request", "release"].contains(&&*fact.name));
    named.extend(ids.map(|fact| format!("{}/{}", fact.name, fact.value)));
    for name in &named {
        let (kind, id) = name.split_once('/').unwrap_or_default();
        if is_about(app, session, kind, id).await? {
            return Ok(true);
        }
    }
    // Only the transaction of a refused request names its patient. The index knows that.
    let about = Some(ObjectRef::account(session.account));
    let filter = EventFilter { about, ..EventFilter::default() };
    let before = Place { index: place.index.saturating_add(1), ..place };
    let page = Page { before: Some(before), limit: 1 };
    let rows = app.index(move |index| index.event_list(&filter, page)).await?;
    Ok(rows.first().is_some_and(|row| row.place == place))
}

/// Whether an object is about the visitor: a patient for whom the visitor acts, or the visitor's
/// own organisation as the one that asks for data or decides on it.
async fn is_about(app: &App, session: &Session, kind: &str, id: &str) -> Result<bool, Problem> {
    let is_member = !session.roles.has(Role::Patient);
    if kind == "organisation" {
        return Ok(is_member && id == session.organisation.as_str());
    }
    let Ok(Digest(id)) = id.parse() else { return Ok(false) };
    let request = match kind {
        "account" | "patient" => return acts_for(app, session, AccountId(id)).await,
        "consent" => {
            return match find::<Consent>(app, &ConsentId(id)).await? {
                Some(consent) => acts_for(app, session, consent.patient).await,
                None => Ok(false),
            };
        }
        "request" => RequestId(id),
        "release" => match find::<Release>(app, &ReleaseId(id)).await? {
            Some(release) => release.request,
            None => return Ok(false),
        },
        _ => return Ok(false),
    };
    let Some(request) = find::<Request>(app, &request).await? else { return Ok(false) };
    match request.ask.subject {
        Subject::Patient { patient, .. } if !is_member => acts_for(app, session, patient).await,
        _ if !is_member => Ok(false),
        _ if request.organisation == session.organisation => Ok(true),
        _ => {
            let contract = find::<Contract>(app, &request.ask.contract).await?;
            let committee = contract.map(|contract| contract.terms.approvals.committee);
            Ok(committee.is_some_and(|committee| committee.contains(&session.organisation)))
        }
    }
}

pub(crate) async fn find<R: Record>(app: &App, id: &R::Id) -> Result<Option<R>, Problem> {
    let found = app.node().latest::<R>(id).await;
    Ok(found.map_err(|_| Problem::of("node.not_ready"))?.map(|found| found.value))
}

/// Whether the visitor is this account, or a guardian of this patient.
pub(crate) async fn acts_for(app: &App, session: &Session, id: AccountId) -> Result<bool, Problem> {
    if id == session.account {
        return Ok(true);
    }
    let patient = find::<Patient>(app, &id).await?;
    Ok(patient.is_some_and(|patient| patient.guardians.iter().any(|it| *it == session.account)))
}
