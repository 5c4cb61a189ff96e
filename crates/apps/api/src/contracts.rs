//! The titles and plans of contracts.

use std::time::Duration;

use axum::{
    Extension,
    extract::{Path, Request, State},
    http::Uri,
    response::Response,
};
use medveil_ledger::{
    ObjectRef,
    state::{contract::Contract, dataset::Dataset},
};
use medveil_node::documents::{Bindings, DocumentError};
use medveil_protocol::{ContractPlan, ContractTitle, Empty, build, document::DocumentKind};

use crate::{
    access::{
        find,
        own_staff::{OwnStaff, own_custody},
        visitor::Reader,
    },
    app::App,
    custody::on_disk,
    problem::Problem,
    query::{Params, hex_id},
    reply,
};

/// How long a title may delay a page. A slower download completes in the background.
const TITLE_TIMEOUT: Duration = Duration::from_secs(2);
/// A plan of 1 MiB, quoted in JSON.
const MAX_PLAN_BODY: usize = 2 << 20;

pub(crate) async fn title(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let bindings = Bindings::read(app.node(), ObjectRef::contract(hex_id(&id)?)).await?;
    let digest = bindings.find(DocumentKind::Title).ok_or(DocumentError::Unknown)?.digest;
    let custody = app.custody().cloned().ok_or(DocumentError::Unavailable)?;
    let read = tokio::spawn(async move { custody.document(&bindings, digest).await });
    let Ok(Ok(document)) = tokio::time::timeout(TITLE_TIMEOUT, read).await else {
        return Err(DocumentError::Unavailable.into());
    };
    Ok(reply::json(&document?.decode::<ContractTitle>().ok_or(DocumentError::Unavailable)?))
}

/// Returns a contract's plan. One that comes from another member is stored here too.
pub(crate) async fn plan(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let absent = || Problem::of("object.not_found");
    let contract = find::<Contract>(&app, &hex_id(&id)?).await?.ok_or_else(absent)?;
    let plan = app.custody().ok_or_else(absent)?.plan(contract.terms.plan).await;
    let text = plan.and_then(|plan| String::from_utf8(plan).ok()).ok_or_else(absent)?;
    Ok(reply::json(&build!(ContractPlan { text })))
}

/// Returns the plan that was settled when a dataset was added.
pub(crate) async fn settled_plan(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let (id, absent) = (hex_id(&id)?, || Problem::of("object.not_found"));
    find::<Dataset>(&app, &id).await?.ok_or_else(absent)?;
    let Extension(reader) = reader.ok_or_else(|| Problem::of("access.sign_in"))?;
    let plans = own_custody(&app, reader)?.plans();
    let text = tokio::task::spawn_blocking(move || plans.settled(id)).await.ok().flatten();
    Ok(reply::json(&build!(ContractPlan { text: text.ok_or_else(absent)? })))
}

/// Stores a plan for a signed-in steward, whose browser cannot sign requests.
pub(crate) async fn store_plan(
    State(app): State<App>,
    Path(id): Path<String>,
    request: Request,
) -> Result<Response, Problem> {
    let OwnStaff { custody, body, .. } =
        OwnStaff::<ContractPlan>::read(&app, request, MAX_PLAN_BODY).await?;
    let (digest, plans) = (hex_id(&id)?, custody.plans());
    let is_stored = on_disk(move || plans.put(digest, body.text.as_bytes())).await?;
    is_stored.then(|| reply::json(&Empty::default())).ok_or_else(crate::plans::mismatch)
}
