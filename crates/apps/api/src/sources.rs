//! `GET /api/v1/sources`: whether the custodian of this node can read its datasets.

use axum::{extract::State, http::Uri, response::Response};
use medveil_protocol::{List, Source, build};

use crate::{app::App, problem::Problem, query::Params, reply};

/// Lists the sources in the order of `node.toml`.
pub(crate) async fn list(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let items = app.node().sources().into_iter().map(|source| {
        build!(Source {
            dataset: source.dataset,
            label: source.label,
            place: source.place.to_owned(),
            watched: source.is_watched,
            checked_ms: source.checked_ms,
            fault: source.fault
        })
    });
    Ok(reply::json(&List::new(items.collect(), None)))
}
