//! `GET /api/v1/status` and `/api/v1/genesis`.

use axum::{
    extract::State,
    http::{Uri, header},
    response::{IntoResponse as _, Response},
};
use medveil_protocol::{NodeStatus, build};

use crate::{app::App, problem::Problem, query::Params, reply};

/// Returns the node's status.
pub(crate) async fn get(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    // The index is read first, so that it is never ahead of the tip.
    let progress = app.node().index().progress().borrow().clone();
    let report = app.node().report().await.ok_or_else(|| Problem::of("node.stopped"))?;
    if let Some(tip) = &report.tip {
        app.note_read(tip.height);
    }
    let voting = app.node().voting().await;
    Ok(reply::json(&build!(NodeStatus {
        report,
        genesis_digest: app.node().chain_genesis().digest().to_string(),
        indexed: progress.height,
        indexed_since: progress.since,
        voting
    })))
}

/// Returns the genesis file.
pub(crate) async fn genesis(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let text = app.node().rules().genesis().to_toml();
    Ok(([(header::CONTENT_TYPE, "text/plain; charset=utf-8")], text).into_response())
}
