//! The verdict on a posted release and all that left, for its parties and for regulators.

use axum::{
    Extension,
    extract::{Path, Request, State},
    http::Uri,
    response::Response,
};
use medveil_ledger::{OrganisationId, ReleaseId, role::Capacity, state::release::Release};
use medveil_node::Custody;
use medveil_protocol::ReleaseStatement;

use crate::{
    access::visitor::Reader,
    app::App,
    custody::{UnsignedAnswer, not_allowed, respond},
    downloads::require,
    problem::Problem,
    query::{Params, hex_id},
    reply,
};

/// Returns the statement, from the owner's node if necessary. A trusted visitor reads as the node's
/// own member.
pub(crate) async fn get(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let id = hex_id(&id)?;
    let release = require::<Release>(&app, &id).await?;
    let custody = app.custody().ok_or_else(|| Problem::of("custody.none"))?;
    let reader =
        reader.map_or(custody.organisation(), |Extension(Reader(session))| session.organisation);
    Ok(reply::json(&read(custody, id, &release, reader).await?))
}

/// Returns the statement on one of this member's releases to another member's node.
pub(crate) async fn for_member(
    State(app): State<App>,
    Path(id): Path<String>,
    request: Request,
) -> Response {
    let ledger = app.clone();
    respond(&app, request, |custody, caller, _| async move {
        let id = hex_id(&id)?;
        let release = require::<Release>(&ledger, &id).await?;
        if caller.capacity != Capacity::Custodian || release.organisation != custody.organisation()
        {
            return Err(not_allowed(caller));
        }
        Ok(UnsignedAnswer::json(&read(&custody, id, &release, caller.organisation).await?))
    })
    .await
}

async fn read(
    custody: &Custody,
    id: ReleaseId,
    release: &Release,
    reader: OrganisationId,
) -> Result<ReleaseStatement, Problem> {
    let may_read = custody.may_read_statement(release, reader).await;
    if !may_read.map_err(|_| Problem::of("node.not_ready"))? {
        let detail = "only regulators and the parties may read the statement on a cohort";
        return Err(Problem::of("access.role").detail(detail));
    }
    let statement = custody.statement(id).await;
    statement
        .ok_or_else(|| Problem::of("object.not_found").detail("the owner's node gave no statement"))
}
