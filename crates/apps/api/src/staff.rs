//! The staff directory. It needs a signature or a session, so names stay private on an open node.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError},
};

use axum::{
    Extension,
    extract::{Path, Request, State},
    http::Uri,
    response::Response,
};
use medveil_ledger::{
    AccountId, OrganisationId,
    role::{Capacity, Role},
    state::{account::Account, organisation::Organisation},
};
use medveil_protocol::{Empty, List, Person, StaffAccount, build};

use crate::{
    access::{find, level, sessions::Session, visitor::Reader},
    app::App,
    body,
    custody::{UnsignedAnswer, not_allowed, on_disk, respond},
    problem::Problem,
    query::{Params, bad_path, hex_id},
    reply,
};

/// Names whose accounts await a signature. They reach the directory only once the same organisation
/// has opened the account, so abandoned forms leave nothing on disk.
#[derive(Default)]
pub(crate) struct PendingNames(Mutex<Pending>);

type Pending = BTreeMap<OrganisationId, Vec<(AccountId, Person)>>;

impl PendingNames {
    const PER_ORGANISATION: usize = 16;

    fn add(&self, organisation: OrganisationId, id: AccountId, person: Person) {
        let mut all = self.lock();
        let names = all.entry(organisation).or_default();
        names.insert(0, (id, person));
        names.truncate(Self::PER_ORGANISATION);
    }

    fn get(&self, organisation: OrganisationId, id: AccountId) -> Option<Person> {
        let all = self.lock();
        let (_, person) = all.get(&organisation)?.iter().find(|(account, _)| *account == id)?;
        Some(person.clone())
    }

    fn lock(&self) -> MutexGuard<'_, Pending> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Lists an organisation's staff, for their colleagues and for regulators.
pub(crate) async fn list(
    State(app): State<App>,
    Path(id): Path<String>,
    request: Request,
) -> Response {
    let app = &app;
    respond(app, request, |_, caller, _| async move {
        let organisation = id.parse().map_err(|_| bad_path("the id", "an organisation"))?;
        let employer = find::<Organisation>(app, &caller.organisation).await?;
        let is_regulator = employer.is_some_and(|employer| employer.role == Role::Regulator);
        if caller.organisation != organisation && !is_regulator {
            return Err(not_allowed(caller));
        }
        Ok(UnsignedAnswer::json(&List::new(accounts(app, organisation).await?, None)))
    })
    .await
}

/// Records an account's holder, for an administrator of its organisation.
pub(crate) async fn put(
    State(app): State<App>,
    Path(id): Path<String>,
    request: Request,
) -> Response {
    let app = &app;
    respond(app, request, |_, caller, body| async move {
        let id: AccountId = hex_id(&id)?;
        let is_colleague = find::<Account>(app, &id).await?.is_some_and(|account| {
            account.organisation == caller.organisation && account.capacity != Capacity::Patient
        });
        if caller.capacity != Capacity::Administrator || !is_colleague {
            return Err(not_allowed(caller));
        }
        let person = parse(&body)?;
        store(app, caller.organisation, id, person).await.map(|()| UnsignedAnswer::done())
    })
    .await
}

/// Like [`list`], with a session. Defaults to the reader's own organisation.
pub(crate) async fn list_in_session(
    State(app): State<App>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    let chosen = Params::read(&uri, &["organisation"])?.parse("organisation", "an organisation")?;
    let session = signed_in(reader)?;
    let organisation = chosen.unwrap_or(session.organisation);
    if organisation != session.organisation && !session.roles.has(level::Role::Regulator) {
        return Err(Problem::of("access.role").detail("this is for colleagues and regulators"));
    }
    Ok(reply::json(&List::new(accounts(&app, organisation).await?, None)))
}

/// Like [`put`], with a session. A name may precede its account, which the browser opens next.
pub(crate) async fn post(
    State(app): State<App>,
    Path(id): Path<String>,
    reader: Option<Extension<Reader>>,
    request: Request,
) -> Result<Response, Problem> {
    let (parts, body) = request.into_parts();
    let body = body::read(&app, false, &parts.headers, body, 8 << 10).await?;
    Params::read(&parts.uri, &[])?;
    let (id, person, session) = (hex_id(&id)?, parse(&body.bytes)?, signed_in(reader)?);
    let account = find::<Account>(&app, &id).await?;
    let employer = account.as_ref().map_or(session.organisation, |account| account.organisation);
    require_administrator(&app, &session, employer).await?;
    if account.is_none() && person.login.is_none() {
        app.pending_names().add(employer, id, person);
        return Ok(reply::json(&Empty::default()));
    }
    if account.is_none_or(|account| account.capacity == Capacity::Patient) {
        return Err(invalid("this is not a staff account"));
    }
    // Otherwise a single sign-on session could grant itself another account.
    let directory = app.node().staff();
    let known = on_disk(move || directory.people()).await?.remove(&id).unwrap_or_default();
    if known.login != person.login && !session.is_from_key() {
        return Err(Problem::of("access.role").detail("sign in with your key to change a login"));
    }
    store(&app, employer, id, person).await?;
    Ok(reply::json(&Empty::default()))
}

pub(crate) fn signed_in(reader: Option<Extension<Reader>>) -> Result<Session, Problem> {
    reader.map(|Extension(Reader(session))| session).ok_or_else(|| Problem::of("access.sign_in"))
}

/// Refuses everybody but the administrators of an organisation who are not frozen.
pub(crate) async fn require_administrator(
    app: &App,
    session: &Session,
    organisation: OrganisationId,
) -> Result<(), Problem> {
    let account = find::<Account>(app, &session.account).await?.filter(|account| {
        (account.organisation, account.capacity) == (organisation, Capacity::Administrator)
            && account.frozen.is_none()
    });
    let detail = "this is for the organisation's administrators";
    account.map(drop).ok_or_else(|| Problem::of("access.role").detail(detail))
}

fn invalid(detail: &'static str) -> Problem {
    Problem::of("request.malformed").detail(detail)
}

fn parse(body: &[u8]) -> Result<Person, Problem> {
    let person = serde_json::from_slice(body).ok().filter(|person: &Person| {
        person.name.iter().chain(&person.login).all(|text| Person::is_valid_text(text))
    });
    let person = person.ok_or_else(|| invalid("a name or login has 1 to 200 characters"))?;
    if !person.email.as_deref().is_none_or(Person::is_valid_email) {
        return Err(invalid("invalid e-mail address"));
    }
    Ok(person)
}

async fn store(
    app: &App,
    employer: OrganisationId,
    id: AccountId,
    person: Person,
) -> Result<(), Problem> {
    if let Some(login) = &person.login {
        // The provider vouches only for the staff of the node's own organisation.
        if app.custody().is_none_or(|custody| custody.organisation() != employer) {
            return Err(invalid("a login can be set only at the organisation's own node"));
        }
        if with_login(app, |other| other == login).await?.iter().any(|(other, _)| *other != id) {
            return Err(invalid("another open account has this login"));
        }
    }
    let directory = app.node().staff();
    on_disk(move || directory.set(id, person)).await
}

/// The open accounts with this login.
pub(crate) async fn with_login(
    app: &App,
    is_login: impl Fn(&str) -> bool,
) -> Result<Vec<(AccountId, Account)>, Problem> {
    let (directory, mut found) = (app.node().staff(), Vec::new());
    for (id, person) in on_disk(move || directory.people()).await? {
        if person.login.as_deref().is_some_and(&is_login)
            && let Some(account) = find::<Account>(app, &id).await?
            && account.closed.is_none()
        {
            found.push((id, account));
        }
    }
    Ok(found)
}

/// The organisation's accounts without its patients, by capacity and name.
async fn accounts(app: &App, organisation: OrganisationId) -> Result<Vec<StaffAccount>, Problem> {
    let directory = app.node().staff();
    let mut people = on_disk(move || directory.people()).await?;
    let mut ids = app.index(move |index| index.staff_accounts(organisation.as_str())).await?;
    // An index that began with a snapshot lacks older accounts.
    ids.extend(people.keys());
    ids.sort();
    ids.dedup();
    let records = app.node().latest_of::<Account>(&ids).await;
    let records = records.map_err(|_| Problem::of("node.not_ready"))?;
    let mut staff = Vec::new();
    for (id, record) in ids.into_iter().zip(records) {
        let Some(account) = record.map(|record| record.value) else { continue };
        if account.capacity != Capacity::Patient && account.organisation == organisation {
            let mut person = people.remove(&id);
            if person.is_none()
                && let Some(pending) = app.pending_names().get(organisation, id)
            {
                store(app, organisation, id, pending.clone()).await?;
                person = Some(pending);
            }
            let may_invite = crate::front_desk::may_invite(app, organisation, id).await?;
            staff.push(build!(StaffAccount {
                account: id,
                capacity: account.capacity,
                keys: account.keys.iter().map(|(key, _)| *key).collect(),
                closed: account.closed,
                frozen: account.frozen,
                may_invite,
                person: person.unwrap_or_default()
            }));
        }
    }
    staff.sort_by(|a, b| (a.capacity, &a.person.name).cmp(&(b.capacity, &b.person.name)));
    Ok(staff)
}
