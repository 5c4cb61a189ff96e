//! `GET /api/v1/sandboxes`: sandboxes that regulators run.

use axum::{
    extract::{Path, State},
    http::{HeaderMap, Uri},
    response::Response,
};
use medveil_ledger::{
    ContractId, ObjectRef,
    state::{budget::Budget, sandbox::Supervision},
};
use medveil_protocol::{WithRecords, build};

use crate::{
    app::App,
    lookup::{self, VersionQuery, look_up},
    payments::contract_of,
    problem::Problem,
    proof::Wanted,
    query::hex_id,
};

/// Lists sandboxes, the newest first.
pub(crate) async fn list(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    lookup::list_by_events::<Supervision>(&app, &uri, &["sandbox.opened"], contract_of).await
}

/// Returns the sandbox of a contract, with the number of records that it has released by now.
pub(crate) async fn get(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let contract: ContractId = hex_id(&id)?;
    let object = ObjectRef::contract(contract);
    let budget = look_up::<Budget>(&app, &object, VersionQuery::Latest, Wanted::Nothing).await?;
    let records = budget.version.map_or(0, |budget| budget.value.records);
    let id = contract.to_string();
    lookup::get_with::<Supervision, _>(&app, contract, id, &uri, &headers, |_, _| {
        build!(WithRecords { records })
    })
    .await
}
