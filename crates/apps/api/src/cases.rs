//! Incident response: an organisation's statements, and the patients that it must write to.
//!
//! Both need a session. Neither an open node nor the operator's token replaces one.

use axum::{
    Extension,
    extract::{Path, Request, State},
    http::Uri,
    response::Response,
};
use medveil_incidents::{Case, is_referral_notice};
use medveil_ledger::{
    AccountId, Digest, ObjectRef, ReleaseId,
    state::{account::Account, release::Release},
};
use medveil_node::{
    cases::Rejection,
    index::{EventFilter, Page},
};
use medveil_protocol::{CaseFile, CaseRevision, List};

use crate::{
    access::{find, sessions::Session, visitor::Reader},
    app::App,
    body,
    custody::on_disk,
    payments::named,
    problem::Problem,
    query::{Params, hex_id},
    reply,
    staff::{require_administrator, signed_in},
};

const MAX_BODY: usize = 64 << 10;

pub(crate) async fn list(
    State(app): State<App>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let session = signed_in(reader)?;
    let cases = app.node().cases(session.organisation);
    let mut items = on_disk(move || cases.list()).await?;
    items.retain(|file| visible(&session, file).is_some());
    Ok(reply::json(&List::new(items, None)))
}

pub(crate) async fn get(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let (id, session) = (hex_id(&id)?, signed_in(reader)?);
    let file = stored(&app, &session, id).await?.filter(|file| visible(&session, file).is_some());
    Ok(reply::json(&file.ok_or_else(|| Problem::of("object.not_found"))?))
}

/// Opens a case, or revises its statement.
pub(crate) async fn post(
    State(app): State<App>,
    reader: Option<Extension<Reader>>,
    request: Request,
) -> Result<Response, Problem> {
    let (parts, body) = request.into_parts();
    let body = body::read(&app, false, &parts.headers, body, MAX_BODY).await?;
    Params::read(&parts.uri, &[])?;
    let session = signed_in(reader)?;
    let invalid = || Problem::of("request.malformed").detail("expected a valid statement");
    let mut revision: CaseRevision = serde_json::from_slice(&body.bytes).map_err(|_| invalid())?;
    let case = Case::parse(&revision.statement).ok().filter(|it| !it.drill).ok_or_else(invalid)?;
    revision.statement = case.to_json();
    let id = Digest::of("medveil/case/1", &[&case.salt.0]);
    let is_same = |file| visible(&session, &file).is_some_and(|old| old.object == case.object);
    if case.organisation != session.organisation
        || !stored(&app, &session, id).await?.is_none_or(is_same)
    {
        return Err(Problem::of("access.role").detail("this is not your case"));
    }
    let cases = app.node().cases(session.organisation);
    match on_disk(move || cases.save(id, session.account, revision)).await? {
        Ok(file) => Ok(reply::json(&file)),
        Err(Rejection::Outdated) => Err(Problem::of("case.outdated")),
        Err(_) => Err(Problem::of("case.full")),
    }
}

/// Lists a release's patients for an administrator of its owner.
///
/// The owner must first have notified them on the ledger. A stolen session or key therefore cannot
/// fetch hospital ids unnoticed.
pub(crate) async fn patients(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    let version = Params::read(&uri, &["version"])?.parse("version", "a number")?.unwrap_or(1);
    let id: ReleaseId = hex_id(&id)?;
    let release = find::<Release>(&app, &id).await?;
    let owner = release.ok_or_else(|| Problem::of("object.not_found"))?.organisation;
    let session = signed_in(reader)?;
    require_administrator(&app, &session, owner).await?;
    let filter = EventFilter {
        kind: Some("incident.notified".to_owned()),
        about: Some(ObjectRef::release(id)),
        ..EventFilter::default()
    };
    let notices =
        app.index(move |index| index.event_list(&filter, Page { before: None, limit: 1 }));
    if notices.await?.is_empty() {
        return Err(Problem::of("case.not_notified"));
    }
    let node = app.node().clone();
    let patients = on_disk(move || node.release_patients(id, version)).await?;
    if patients.is_empty() {
        return Err(Problem::of("object.not_found").detail("only the owner's node has this list"));
    }
    let account = session.account;
    tracing::info!(%account, release = %id, version, "a list of affected patients was read");
    Ok(reply::json(&patients))
}

/// Names a patient whose referral an incident affects, on the same terms as [`patients`].
pub(crate) async fn record_number(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let handle: AccountId = hex_id(&id)?;
    let patient = find::<Account>(&app, &handle).await?;
    let hospital = patient.ok_or_else(|| Problem::of("object.not_found"))?.organisation;
    let session = signed_in(reader)?;
    require_administrator(&app, &session, hospital).await?;
    let filter = EventFilter {
        kind: Some("audit.notarised".to_owned()),
        organisation: Some(hospital),
        object: Some(ObjectRef::account(handle)),
        ..EventFilter::default()
    };
    let newest = Page { before: None, limit: 500 };
    let notes = app.index(move |index| index.event_list(&filter, newest)).await?;
    let mut details = notes.iter().filter_map(|row| named(&row.event, "details"));
    if !details.any(|(details, _)| is_referral_notice(details)) {
        return Err(Problem::of("case.not_notified"));
    }
    let node = app.node().clone();
    let Some(number) = on_disk(move || node.record_number(handle)).await? else {
        return Err(Problem::of("object.not_found").detail("only the hospital's node knows it"));
    };
    tracing::info!(account = %session.account, "an affected patient's record number was read");
    Ok(reply::json(&number))
}

async fn stored(app: &App, session: &Session, id: Digest) -> Result<Option<CaseFile>, Problem> {
    let cases = app.node().cases(session.organisation);
    on_disk(move || cases.get(id)).await
}

/// The statement, unless it is a colleague's case about the reader's own key, which a thief holds.
fn visible(session: &Session, file: &CaseFile) -> Option<Case> {
    let case = Case::parse(&file.latest.statement).ok()?;
    (file.author == session.account || case.object != ObjectRef::account(session.account))
        .then_some(case)
}
