//! `GET /api/v1/destructions`: orders of destruction, and the members that have attested it.

use axum::{
    extract::{Path, State},
    http::{HeaderMap, Uri},
    response::Response,
};
use medveil_ledger::{ObjectRef, state::destruction::Destruction};

use crate::{app::App, lookup, problem::Problem, query::bad_path};

/// Lists orders, the newest first. `organisation` selects those that this organisation gave.
pub(crate) async fn list(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    lookup::list_by_events::<Destruction>(&app, &uri, &["destruction.ordered"], |event| {
        Some((event.object, event.object.to_string()))
    })
    .await
}

/// Returns the order to destroy one object.
pub(crate) async fn get(
    State(app): State<App>,
    Path((kind, id)): Path<(String, String)>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let object: ObjectRef = format!("{kind}/{id}")
        .parse()
        .map_err(|_| bad_path("the object", "`KIND/ID`, such as `release/HEX`"))?;
    lookup::get::<Destruction>(&app, object, object.to_string(), &uri, &headers).await
}
