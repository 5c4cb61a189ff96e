//! Output checking: held answers, and queries that selected too few patients.

use axum::{
    Extension,
    extract::{Path, State},
    http::Uri,
    response::Response,
};
use medveil_ledger::{RequestId, state::job::Job};
use medveil_protocol::List;

use crate::{
    access::visitor::Reader,
    app::App,
    jobs::job_of,
    lookup,
    problem::Problem,
    query::{Params, hex_id},
    reply,
};

/// Lists the jobs whose answers have been held, once for each review, the newest first.
pub(crate) async fn list(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    let params = Params::read(&uri, &["from", "to", "limit", "cursor"])?;
    lookup::list_by_events_of::<Job>(&app, &params, None, &["job.held"], job_of).await
}

/// Returns a held answer to an account of the node's own hospital.
pub(crate) async fn held(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let id: RequestId = hex_id(&id)?;
    let job = app.node().latest::<Job>(&id).await.map_err(not_ready)?;
    let Some(job) = job.map(|job| job.value).filter(Job::is_held) else {
        return Err(Problem::of("object.not_found").detail("no such job has a held answer"));
    };
    let custody = app.custody().ok_or_else(|| Problem::of("custody.none"))?;
    // An open node trusts every visitor, the requester included, so a session is always required.
    let Extension(Reader(session)) = reader.ok_or_else(|| Problem::of("access.sign_in"))?;
    if session.organisation != custody.organisation() {
        return Err(Problem::of("access.role").detail("review at your own hospital's node"));
    }
    let held = custody.held_answer(id, job).await.map_err(not_ready)?;
    let absent = || Problem::of("custody.absent").detail("this node has not received the answer");
    Ok(reply::json(&held.ok_or_else(absent)?))
}

/// Lists the recipients who selected too few patients in jobs of the node's own hospital. Other
/// organisations get an empty list, since they may be among these recipients.
pub(crate) async fn small(
    State(app): State<App>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let visitor = reader.map(|Extension(Reader(session))| session.organisation);
    let own = app.custody().filter(|custody| visitor.is_none_or(|id| id == custody.organisation()));
    let items = match own {
        Some(custody) => custody.small_selections().await.map_err(not_ready)?,
        None => Vec::new(),
    };
    Ok(reply::json(&List::new(items, None)))
}

fn not_ready<E>(_: E) -> Problem {
    Problem::of("node.not_ready")
}
