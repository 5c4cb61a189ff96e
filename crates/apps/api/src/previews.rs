//! Previews of releases: for an owner before it signs a contract, and for a committee before it
//! votes.

use std::io;

use axum::{
    Extension,
    extract::{Path, Request, State},
    http::Uri,
    response::Response,
};
use medveil_ledger::{OrganisationId, RequestId, role::Capacity};
use medveil_node::{Custody, custody::Reviewers};
use medveil_protocol::DraftContract;

use crate::{
    access::{own_staff::OwnStaff, visitor::Reader},
    app::App,
    custody::{UnsignedAnswer, not_allowed, respond},
    problem::Problem,
    query::{Params, hex_id},
    reply,
};

const MAX_BODY: usize = 64 << 10;

/// Tries terms on this member's datasets.
pub(crate) async fn of_terms(
    State(app): State<App>,
    request: Request,
) -> Result<Response, Problem> {
    let OwnStaff { custody, body, .. } =
        OwnStaff::<DraftContract>::read(&app, request, MAX_BODY).await?;
    Ok(reply::json(&custody.preview_terms(body).await.map_err(failed)?))
}

/// Returns the previews of all owners to the committee and to the owners.
pub(crate) async fn of_request(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let id = hex_id(&id)?;
    crate::downloads::require::<medveil_ledger::state::request::Request>(&app, &id).await?;
    let Extension(Reader(session)) = reader.ok_or_else(|| Problem::of("access.sign_in"))?;
    let custody = app.custody().ok_or_else(|| Problem::of("custody.none"))?;
    let reviewers = reviewers(custody, id, session.organisation).await?;
    Ok(reply::json(&custody.collect_previews(id, &reviewers).await))
}

/// Returns this member's previews to the node of a committee member or another owner.
pub(crate) async fn for_member(
    State(app): State<App>,
    Path(id): Path<String>,
    request: Request,
) -> Response {
    respond(&app, request, |custody, caller, _| async move {
        if caller.capacity != Capacity::Custodian {
            return Err(not_allowed(caller));
        }
        let id = hex_id(&id)?;
        let reviewers = reviewers(&custody, id, caller.organisation).await?;
        Ok(UnsignedAnswer::json(&custody.preview_request(id, &reviewers).await.map_err(failed)?))
    })
    .await
}

/// The reviewers of a request, if `reader` is among them.
async fn reviewers(
    custody: &Custody,
    id: RequestId,
    reader: OrganisationId,
) -> Result<Reviewers, Problem> {
    let found = custody.reviewers(id).await.map_err(|_| Problem::of("node.not_ready"))?;
    let reviewers = found.ok_or_else(|| Problem::of("object.not_found"))?;
    if !reviewers.include(reader) {
        let detail = "only the committee and the data owners may read a preview";
        return Err(Problem::of("access.role").detail(detail));
    }
    Ok(reviewers)
}

fn failed(error: io::Error) -> Problem {
    tracing::warn!(%error, "a preview failed");
    Problem::of("custody.failed").detail("the preview failed; see the node's log")
}
