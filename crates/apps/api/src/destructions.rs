//! `GET /api/v1/destructions`: orders of destruction, and the members that have attested it.

use axum::{
    extract::{Path, State},
    http::{HeaderMap, Uri},
    response::Response,
};
use medveil_ledger::{ObjectRef, state::destruction::Destruction};
use medveil_protocol::List;

use crate::{
    app::App,
    downloads::require,
    lookup,
    problem::Problem,
    query::{Params, bad_path},
    reply,
};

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
    let object = object(&kind, &id)?;
    lookup::get::<Destruction>(&app, object, object.to_string(), &uri, &headers).await
}

/// Lists who has attested a destruction, and tells nodes from people.
pub(crate) async fn attestations(
    State(app): State<App>,
    Path((kind, id)): Path<(String, String)>,
    uri: Uri,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let object = object(&kind, &id)?;
    require::<Destruction>(&app, &object).await?;
    let all = app.node().attestations(object).await.map_err(|_| Problem::of("node.not_ready"))?;
    Ok(reply::json(&List::new(all, None)))
}

fn object(kind: &str, id: &str) -> Result<ObjectRef, Problem> {
    let object = format!("{kind}/{id}").parse();
    object.map_err(|_| bad_path("the object", "`KIND/ID`, such as `release/HEX`"))
}
