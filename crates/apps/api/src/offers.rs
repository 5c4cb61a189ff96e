//! Offers of proofs, and the keys with which hospitals sign credentials.

use axum::{
    extract::{Path, State},
    http::{HeaderMap, Uri},
    response::Response,
};
use medveil_ledger::{
    Digest, OrganisationId,
    state::{credential::CredentialKey, offer::Offer},
};

use crate::{app::App, lookup, problem::Problem, query::bad_path};

/// Lists offers, the newest first. `organisation` selects those that this organisation made.
pub(crate) async fn list(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    lookup::list_by_events::<Offer>(&app, &uri, &["proof.offered"], |event| {
        let id = Digest(event.object.id);
        Some((id, id.to_string()))
    })
    .await
}

/// Returns a hospital's key, with its last revocations.
pub(crate) async fn credential_key(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let hospital =
        OrganisationId::new(&id).map_err(|_| bad_path("the id", "an organisation's name"))?;
    lookup::get::<CredentialKey>(&app, hospital, id, &uri, &headers).await
}
