//! `GET /api/v1/jobs`: federated queries and their encrypted answers.

use axum::{
    extract::{Path, State},
    http::{Uri, header::CONTENT_TYPE},
    response::{IntoResponse as _, Response},
};
use medveil_ledger::{
    Event, RequestId,
    state::job::{Job, JobEnd},
};
use medveil_node::custody::{MessageError, PeerError};

use crate::{
    app::App,
    lookup,
    problem::Problem,
    query::{Params, bad_path, hex_id},
};

/// Lists jobs, the newest first. `organisation` selects those that this organisation asked for.
pub(crate) async fn list(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    lookup::list_by_events::<Job>(&app, &uri, &["job.submitted"], job_of).await
}

/// Lists the jobs that a hospital has joined, the newest first.
pub(crate) async fn joined(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
) -> Result<Response, Problem> {
    let hospital = id.parse().map_err(|_| bad_path("the id", "an organisation's name"))?;
    let params = Params::read(&uri, &["from", "to", "limit", "cursor"])?;
    lookup::list_by_events_of::<Job>(&app, &params, Some(hospital), &["job.joined"], job_of).await
}

pub(crate) fn job_of(event: &Event) -> Option<(RequestId, String)> {
    let id = RequestId(event.object.id);
    Some((id, id.to_string()))
}

/// Returns the answer of a job from its combiner. Only the requester can open it.
pub(crate) async fn answer(
    State(app): State<App>,
    Path(id): Path<String>,
) -> Result<Response, Problem> {
    let id: RequestId = hex_id(&id)?;
    let job = app.node().latest::<Job>(&id).await.map_err(|error| refused(&error.into()))?;
    let Some(JobEnd::Answered(answered)) = job.and_then(|job| job.value.end) else {
        return Err(Problem::of("object.not_found").detail("no such job has been answered"));
    };
    let custody = app.custody().ok_or_else(|| Problem::of("custody.none"))?;
    let _turn = app.limits().transfer(false).await?;
    let sealed = custody.job_message(id, answered.message).await.map_err(|it| refused(&it))?;
    Ok(([(CONTENT_TYPE, "application/octet-stream")], sealed).into_response())
}

pub(crate) fn refused(error: &MessageError) -> Problem {
    let code = match error {
        MessageError::Absent | MessageError::Peer(PeerError::Refused { status: 404, .. }) => {
            "custody.absent"
        }
        MessageError::Read(_) => "node.not_ready",
        MessageError::Peer(_) => "custody.failed",
    };
    Problem::of(code).detail(error.to_string())
}
