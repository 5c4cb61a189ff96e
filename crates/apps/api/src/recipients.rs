//! What each recipient has of the datasets of this node's hospital.

use axum::{extract::State, http::Uri, response::Response};
use medveil_ledger::OrganisationId;
use medveil_protocol::List;

use crate::{app::App, problem::Problem, query::Params, reply};

/// Lists the accounts of one recipient, or of all.
pub(crate) async fn list(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    let params = Params::read(&uri, &["organisation"])?;
    let recipient = params.parse::<OrganisationId>("organisation", "an organisation's name")?;
    let items = match app.custody() {
        Some(custody) => custody.recipient_accounts(recipient).await.map_err(|error| {
            tracing::warn!(%error, "cannot read the recipients' accounts");
            Problem::of("node.not_ready")
        })?,
        None => Vec::new(),
    };
    Ok(reply::json(&List::new(items, None)))
}
