//! `GET /api/v1/sources`: whether the custodian of this node can read its datasets.

use axum::{extract::State, http::Uri, response::Response};
use serde_json::{Value, json};

use crate::{app::App, problem::Problem, query::Params, reply};

/// Lists the sources in the order of `node.toml`.
pub(crate) async fn list(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let items = app.node().sources().into_iter().map(|source| {
        json!({
            "dataset": source.dataset,
            "label": source.label,
            "place": source.place,
            "watched": source.is_watched,
            "checked_ms": source.checked_ms,
            "fault": source.fault,
        })
    });
    Ok(reply::json(&json!({ "items": items.collect::<Vec<Value>>(), "next": null })))
}
