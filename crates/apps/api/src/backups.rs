//! `GET /api/v1/backups`: the recent backups of this node.

use axum::{Extension, extract::State, http::Uri, response::Response};
use medveil_protocol::List;

use crate::{
    access::visitor::Reader, app::App, custody::on_disk, problem::Problem, query::Params, reply,
};

/// Lists them, newest first. Other members get an empty list, since entries name local paths.
pub(crate) async fn list(
    State(app): State<App>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let (node, own) = (app.node().clone(), app.custody().map(|custody| custody.organisation()));
    let items = match reader {
        Some(Extension(Reader(session))) if Some(session.organisation) != own => Vec::new(),
        _ => on_disk(move || node.backups()).await?,
    };
    Ok(reply::json(&List::new(items, None)))
}
