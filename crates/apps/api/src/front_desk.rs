//! The front desk: paper forms and invitations. Even lookups are posted, so that record numbers
//! stay out of URLs. The node signs for the hospital, and logs which account asked it to.

use std::io;

use axum::{
    extract::{Request, State},
    http::header,
    response::Response,
};
use medveil_ledger::{
    AccountId, ObjectRef, OrganisationId,
    role::Capacity,
    state::{account::Account, parameters::Parameters, trail::TrailEntry},
};
use medveil_protocol::{
    Empty, build,
    choices::FormWithdrawal,
    front_desk::{FormUndo, MAY_INVITE, PaperForm, PatientInvitation, PatientLookup},
};

use crate::{
    access::{
        acts_for, find,
        level::Role,
        own_staff::{OwnStaff, signed_in},
    },
    app::App,
    problem::Problem,
    reply,
};

const MAX_BODY: usize = 8 << 10;
/// The first edition of the ledger's rules with `consent.record`.
const REGISTER_RULES: u64 = 3;

pub(crate) async fn lookup(State(app): State<App>, request: Request) -> Result<Response, Problem> {
    let OwnStaff { custody, account, body } =
        OwnStaff::<PatientLookup>::read(&app, request, MAX_BODY).await?;
    let file = served(custody.front_desk(account, move |desk| desk.look_up(&body)).await)?;
    tracing::info!(%account, card = ?file.card, "front desk: patient lookup");
    Ok(reply::json(&file))
}

pub(crate) async fn record(State(app): State<App>, request: Request) -> Result<Response, Problem> {
    let OwnStaff { custody, account, body } =
        OwnStaff::<PaperForm>::read(&app, request, MAX_BODY).await?;
    require_register(&app).await?;
    let outcome = custody.front_desk(account, move |desk| {
        desk.record(&body).inspect(|outcome| {
            tracing::info!(%account, recorded = outcome.recorded, "front desk: form submitted");
        })
    });
    Ok(reply::json(&served(outcome.await)?))
}

pub(crate) async fn undo(State(app): State<App>, request: Request) -> Result<Response, Problem> {
    let OwnStaff { custody, account, body } =
        OwnStaff::<FormUndo>::read(&app, request, MAX_BODY).await?;
    let file = custody.front_desk(account, move |desk| {
        let is_undone = desk.undo(&body.record, body.decision)?;
        tracing::info!(%account, is_undone, "front desk: undo of a form requested");
        is_undone.then(|| desk.file(&body.record)).transpose()
    });
    Ok(reply::json(&served(file.await)?.ok_or_else(|| Problem::of("front_desk.no_undo"))?))
}

/// Records a withdrawal that the patient or a guardian has asked for.
pub(crate) async fn withdraw(
    State(app): State<App>,
    request: Request,
) -> Result<Response, Problem> {
    let (session, body) = signed_in::<FormWithdrawal>(&app, request, MAX_BODY).await?;
    if !session.roles.has(Role::Patient) || !acts_for(&app, &session, body.patient).await? {
        return Err(
            Problem::of("access.role").detail("this is for the patient and their guardians")
        );
    }
    let custody = app.custody().filter(|custody| custody.organisation() == session.organisation);
    let custody = custody.ok_or_else(|| Problem::of("access.own_node"))?;
    let is_found =
        custody.front_desk(session.account, move |desk| desk.withdraw(body.patient, body.decision));
    if !served(is_found.await)? {
        return Err(Problem::of("object.not_found"));
    }
    tracing::info!(account = %session.account, "a paper consent was withdrawn online");
    Ok(reply::json(&Empty::default()))
}

pub(crate) async fn invite(State(app): State<App>, request: Request) -> Result<Response, Problem> {
    let host = request.headers().get(header::HOST).and_then(|host| host.to_str().ok());
    let origins = &app.node().rules().genesis().relying_party.origins;
    let page = format!("{}/wallet", patient_origin(origins, host.unwrap_or_default()));
    let OwnStaff { custody, account, body } =
        OwnStaff::<PatientLookup>::read(&app, request, MAX_BODY).await?;
    if !may_invite(&app, custody.organisation(), account).await? {
        return Err(Problem::of("front_desk.not_authorised"));
    }
    let invitation =
        served(custody.front_desk(account, move |desk| desk.invite(&body.record)).await)?;
    let (code, until_ms) = invitation.ok_or_else(|| Problem::of("front_desk.no_invitation"))?;
    tracing::info!(%account, "front desk: enrolment code issued");
    let code = code.text().as_str().to_owned().into();
    Ok(reply::json(&build!(PatientInvitation { code, page, until_ms })))
}

pub(crate) async fn cancel(State(app): State<App>, request: Request) -> Result<Response, Problem> {
    let OwnStaff { custody, account, body } =
        OwnStaff::<PatientLookup>::read(&app, request, MAX_BODY).await?;
    if !may_invite(&app, custody.organisation(), account).await? {
        return Err(Problem::of("front_desk.not_authorised"));
    }
    require_register(&app).await?;
    let file = custody.front_desk(account, move |desk| {
        let is_cancelled = desk.cancel_code(&body.record)?;
        tracing::info!(%account, is_cancelled, "front desk: cancellation of a code requested");
        is_cancelled.then(|| desk.file(&body.record)).transpose()
    });
    Ok(reply::json(&served(file.await)?.ok_or_else(|| Problem::of("front_desk.no_code"))?))
}

async fn require_register(app: &App) -> Result<(), Problem> {
    if find::<Parameters>(app, &()).await?.is_none_or(|found| found.rules < REGISTER_RULES) {
        return Err(Problem::of("front_desk.rules"));
    }
    Ok(())
}

/// A code's holder can act as the patient, so only administrators and their delegates get one.
pub(crate) async fn may_invite(
    app: &App,
    hospital: OrganisationId,
    id: AccountId,
) -> Result<bool, Problem> {
    let is_active = |account: Account| account.closed.is_none() && account.frozen.is_none();
    if let Some(account) = administrator(app, hospital, id).await? {
        return Ok(is_active(account));
    }
    let (object, unready) = (ObjectRef::account(id), |_| Problem::of("node.not_ready"));
    let last = app.node().latest::<TrailEntry>(&object).await.map_err(unready)?;
    // Any member can write to an audit log, so other people's notes are skipped.
    for number in (1..=last.map_or(0, |last| last.version)).rev() {
        let note = app.node().version::<TrailEntry>(&object, number).await.map_err(unready)?;
        let Some(note) = note.map(|note| note.value) else { break };
        if let Some(author) = administrator(app, hospital, note.actor).await? {
            return Ok(note.details == MAY_INVITE && is_active(author));
        }
    }
    Ok(false)
}

async fn administrator(
    app: &App,
    hospital: OrganisationId,
    id: AccountId,
) -> Result<Option<Account>, Problem> {
    let account = find::<Account>(app, &id).await?;
    Ok(account.filter(|it| (it.organisation, it.capacity) == (hospital, Capacity::Administrator)))
}

/// An origin at which passkeys work. Staff may reach the node under an internal name.
fn patient_origin<'a>(origins: &'a [String], host: &str) -> &'a str {
    let is_here = |origin: &&String| origin.split_once("://").is_some_and(|(_, at)| at == host);
    let first = || origins.iter().find(|origin| origin.starts_with("http"));
    origins.iter().find(is_here).or_else(first).map_or("", String::as_str)
}

fn served<T>(result: io::Result<Option<T>>) -> Result<T, Problem> {
    let result = result.map_err(|error| {
        tracing::warn!(%error, "front desk: request failed");
        Problem::of("front_desk.failed")
    });
    result?.ok_or_else(|| Problem::of("front_desk.no_dataset"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invitations_never_point_at_an_unlisted_host() {
        let origins = ["https://a.example.cn", "https://b.example.cn"].map(str::to_owned);
        assert_eq!(patient_origin(&origins, "b.example.cn"), origins[1]);
        assert_eq!(patient_origin(&origins, "intranet:8080"), origins[0]);
    }
}
