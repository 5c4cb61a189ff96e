//! The plans of contracts, by digest. All members may read them.

use axum::{
    extract::{Path, Request, State},
    response::Response,
};

use crate::{
    app::App,
    custody::{UnsignedAnswer, not_allowed, on_disk, respond},
    problem::Problem,
    query::hex_id,
};

/// Returns a plan, from another member if necessary.
pub(crate) async fn get(
    State(app): State<App>,
    Path(id): Path<String>,
    request: Request,
) -> Response {
    respond(&app, request, |custody, _, _| async move { found(custody.plan(hex_id(&id)?).await) })
        .await
}

/// Returns a plan to another member's node, without asking further.
pub(crate) async fn stored(
    State(app): State<App>,
    Path(id): Path<String>,
    request: Request,
) -> Response {
    respond(&app, request, |custody, _, _| async move {
        let digest = hex_id(&id)?;
        let plan = tokio::task::spawn_blocking(move || custody.plans().get(digest)).await;
        found(plan.ok().flatten())
    })
    .await
}

/// Stores a plan from the node's own organisation.
pub(crate) async fn put(
    State(app): State<App>,
    Path(id): Path<String>,
    request: Request,
) -> Response {
    respond(&app, request, |custody, caller, body| async move {
        if caller.organisation != custody.organisation() {
            return Err(not_allowed(caller));
        }
        let digest = hex_id(&id)?;
        let is_stored = on_disk(move || custody.plans().put(digest, &body)).await?;
        is_stored.then(UnsignedAnswer::done).ok_or_else(mismatch)
    })
    .await
}

pub(crate) fn mismatch() -> Problem {
    Problem::of("request.malformed").detail("expected this digest's plan, of at most 1 MiB")
}

fn found(plan: Option<Vec<u8>>) -> Result<UnsignedAnswer, Problem> {
    plan.map(UnsignedAnswer::bytes)
        .ok_or_else(|| Problem::of("object.not_found").detail("no reachable member has this plan"))
}
