//! The patients whom a recipient must delete, or who have left a linked study. Reading them needs
//! no grant in force.

use axum::{
    Extension,
    extract::{Path, Request, State},
    http::Uri,
    response::Response,
};
use medveil_ledger::{
    Digest, ObjectRef, ReleaseId,
    role::Capacity,
    state::{
        account::Account,
        destruction::Destruction,
        hosting::Hosting,
        project::{Deliveries, Project},
        release::Release,
        request,
        study::Study,
    },
};
use medveil_protocol::{DeletionList, DeletionListRequest, build};

use crate::{
    access::{find, visitor::Reader},
    app::App,
    custody::{UnsignedAnswer, not_allowed, respond},
    downloads::{attachment, authorise, require},
    problem::Problem,
    query::{Params, hex_id},
    reply,
};

/// Returns the list, with what the ledger has ordered.
pub(crate) async fn get(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    Ok(reply::json(&read(&app, hex_id(&id)?, reader).await?))
}

/// Returns the pseudonyms as a file like the one in a delivery.
pub(crate) async fn file(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let pseudonyms = read(&app, hex_id(&id)?, reader).await?.pseudonyms.ok_or_else(unavailable)?;
    let lines = String::from_iter(pseudonyms.iter().flat_map(|line| [line.as_str(), "\n"]));
    Ok(attachment(LIST_FILE, medveil_custodian::project::WITHDRAWN, lines))
}

/// Returns the list of one of this member's releases to its recipient's node.
pub(crate) async fn for_member(
    State(app): State<App>,
    Path(id): Path<String>,
    request: Request,
) -> Response {
    let ledger = app.clone();
    respond(&app, request, |custody, caller, body| async move {
        let id: ReleaseId = hex_id(&id)?;
        let release = require::<Release>(&ledger, &id).await?;
        let recipient = recipient(&ledger, &release).await?.organisation;
        if (caller.capacity, caller.organisation) != (Capacity::Custodian, recipient)
            || release.organisation != custody.organisation()
        {
            return Err(not_allowed(caller));
        }
        let wanted = serde_json::from_slice::<DeletionListRequest>(&body);
        let key = wanted.map_err(|_| Problem::of("request.malformed"))?.key;
        let sealed = custody.sealed_deletion_list(id, key).await;
        Ok(UnsignedAnswer::bytes(sealed.ok_or_else(unavailable)?))
    })
    .await
}

/// Returns this hospital's withdrawals from a linked study to the node of another. Only one that
/// has had patients evaluated for the study has a use for them.
pub(crate) async fn of_study(
    State(app): State<App>,
    Path(id): Path<String>,
    request: Request,
) -> Response {
    let ledger = app.clone();
    respond(&app, request, |custody, caller, body| async move {
        let id: Digest = hex_id(&id)?;
        let study = require::<Study>(&ledger, &id).await?;
        if caller.capacity != Capacity::Custodian || !study.spent.contains_key(&caller.organisation)
        {
            return Err(not_allowed(caller));
        }
        let wanted = serde_json::from_slice::<DeletionListRequest>(&body);
        let key = wanted.map_err(|_| Problem::of("request.malformed"))?.key;
        let sealed = custody.sealed_withdrawals(id, key).await;
        Ok(UnsignedAnswer::bytes(sealed.ok_or_else(unavailable)?))
    })
    .await
}

async fn read(
    app: &App,
    id: ReleaseId,
    reader: Option<Extension<Reader>>,
) -> Result<DeletionList, Problem> {
    let release = require::<Release>(app, &id).await?;
    let Some(Extension(Reader(session))) = &reader else {
        return Err(Problem::of("access.sign_in"));
    };

    // The list is for those to whom the duty falls.
    let request = recipient(app, &release).await?;
    let project = find::<Project>(app, &release.request).await?;
    let team = project.unwrap_or_else(|| Project::new(&request)).team;
    let (signed_in, owner) = (session.account, release.organisation);
    let account = require::<Account>(app, &signed_in).await?;
    let is_responsible = account.capacity == Capacity::Administrator || team.contains(&signed_in);
    if account.organisation != request.organisation || !is_responsible {
        let detail = "only the project's team and the recipient's administrators may read this";
        return Err(Problem::of("access.role").detail(detail));
    }
    let custody = authorise(app, reader, signed_in, &[owner])?;

    // The orders are read first, so that the list covers them.
    let deliveries = find::<Deliveries>(app, &id).await?;
    let delivery = deliveries.and_then(|found| found.deletions.into_keys().next_back());
    let must_destroy = find::<Destruction>(app, &ObjectRef::release(id)).await?.is_some();
    let pseudonyms = custody.deletion_list(id).await;
    Ok(build!(DeletionList { release: id, owner, pseudonyms, delivery, must_destroy }))
}

/// The request of a release. A hosted team gets no pseudonyms, and its host needs no list.
async fn recipient(app: &App, release: &Release) -> Result<request::Request, Problem> {
    let request = require::<request::Request>(app, &release.request).await?;
    if find::<Hosting>(app, &request.ask.contract).await?.is_some() {
        return Err(Problem::of("access.role").detail("the host deletes withdrawn patients"));
    }
    Ok(request)
}

fn unavailable() -> Problem {
    Problem::of("custody.absent").detail("the owner's node gave no complete list")
}

pub(crate) const LIST_FILE: &str = "text/plain; charset=utf-8";
