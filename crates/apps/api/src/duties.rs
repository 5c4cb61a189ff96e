//! `GET /api/v1/duties`: what waits for the account that is signed in.

use axum::{Extension, extract::State, http::Uri, response::Response};
use medveil_ledger::state::account::Account;
use medveil_node::duties::OpenDuty;
use medveil_protocol::{DutyKind, List};

use crate::{
    access::{find, visitor::Reader},
    app::App,
    problem::Problem,
    query::Params,
    reply,
    staff::signed_in,
};

/// Lists the duties, the most urgent first.
pub(crate) async fn list(
    State(app): State<App>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let id = signed_in(reader)?.account;
    let account = find::<Account>(&app, &id).await?.ok_or_else(|| Problem::of("access.sign_in"))?;
    let open = app.node().duties(app.custody(), |open| open.falls_to(id, &account)).await;
    let open = open.map_err(|_| Problem::of("node.not_ready"))?;
    Ok(reply::json(&List::new(open.into_iter().map(|open| open.duty).collect(), None)))
}

/// Lists the deletions and destructions that the account's organisation waits for.
pub(crate) async fn owed(
    State(app): State<App>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let own = signed_in(reader)?.organisation;
    let is_owed = |OpenDuty { duty, .. }: &OpenDuty| {
        matches!(duty.kind, DutyKind::Deletion | DutyKind::Destruction)
            && duty.requested_by == Some(own)
    };
    let open = app.node().duties(None, is_owed).await.map_err(|_| Problem::of("node.not_ready"))?;
    Ok(reply::json(&List::new(open.into_iter().map(|open| open.duty).collect(), None)))
}
