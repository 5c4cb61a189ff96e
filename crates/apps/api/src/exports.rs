//! Data that leave the country: the rule, the papers, and the counts of the year.

use axum::{
    extract::{Path, State},
    http::{HeaderMap, Uri},
    response::Response,
};
use medveil_ledger::{
    Event, FactValue, OrganisationId,
    state::export::{Filing, Outflow, Regime},
};
use medveil_protocol::{WithThisYear, build};

use crate::{app::App, lookup, payments::named, problem::Problem, query::bad_path};

/// Returns the rule of export.
pub(crate) async fn rule(
    State(app): State<App>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    lookup::get::<Regime>(&app, (), "current".to_owned(), &uri, &headers).await
}

/// Lists the papers of each exporter and recipient, in the order in which they were first filed.
pub(crate) async fn filings(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    let first = |event: &Event| {
        named(event, "filing").filter(|_| event.fact("version") == Some(&FactValue::Number(1)))
    };
    lookup::list_by_events::<Filing>(&app, &uri, &["export.filed"], first).await
}

/// Returns a member's count. `this_year` is zero if the count is that of an earlier year.
pub(crate) async fn outflow(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let member =
        OrganisationId::new(&id).map_err(|_| bad_path("the id", "an organisation's name"))?;
    let (tip, _) = app.node().engine().get(Vec::new()).await?;
    lookup::get_with::<Outflow, _>(&app, member, id, &uri, &headers, |count, _| {
        build!(WithThisYear { this_year: count.value.at(tip.time) })
    })
    .await
}
