//! Tariffs, balances, settlements and patients' earnings.

use axum::{
    Extension,
    extract::{Path, State},
    http::{HeaderMap, Uri},
    response::Response,
};
use medveil_ledger::{
    AccountId, Canonical as _, ContractId, Digest, Event, FactValue,
    state::{book::Book, settlement::Settlement, tariff::Tariff},
};
use medveil_protocol::{BookBalance, Earning, Earnings, WithBook, build};

use crate::{
    access::visitor::Reader,
    app::App,
    lookup::{self, key_of, read},
    problem::Problem,
    proof::Wanted,
    query::{Params, hex_id},
    reply,
};

/// Lists tariffs, the newest first.
pub(crate) async fn tariffs(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    lookup::list_by_events::<Tariff>(&app, &uri, &["tariff.set"], contract_of).await
}

/// Returns the tariff of a contract. The book beside it is always the present one.
pub(crate) async fn tariff(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let contract: ContractId = hex_id(&id)?;
    let (_, values, _) = read(&app, vec![key_of(Book::key(&contract))], Wanted::Nothing).await?;
    let book = values.into_iter().next().flatten().map(|bytes| Book::decode(&bytes)).transpose();
    let book = book.map_err(|_| Problem::of("state.unreadable"))?.unwrap_or_default();
    lookup::get_with::<Tariff, _>(&app, contract, contract.to_string(), &uri, &headers, |_, _| {
        build!(WithBook { book: build!(BookBalance { payable: book.payable(), book }) })
    })
    .await
}

/// Lists settlements, the newest first.
pub(crate) async fn settlements(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    let id = |event: &Event| named(event, "settlement");
    lookup::list_by_events::<Settlement>(&app, &uri, &["settlement.closed"], id).await
}

/// Lists what a patient has earned, the newest first. This tells which releases the patient is in.
/// So it is not on the ledger, and of all who supervise only the patient's hospital may read it.
pub(crate) async fn earnings(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let (handle, node) = (hex_id::<AccountId>(&id)?, app.node());
    crate::patients::check_private(&app, handle, reader).await?;
    let found = node.earnings(handle).await.map_err(not_ready)?;
    let (known, found) = (found.is_some(), found.unwrap_or_default());
    let ids: Vec<Digest> = found.iter().map(|(id, _)| *id).collect();
    let settlements = node.latest_of::<Settlement>(&ids).await.map_err(not_ready)?;
    let mut items = Vec::with_capacity(found.len());
    for ((id, earning), settlement) in found.iter().zip(settlements) {
        // A node that was restored may be behind its custodian's file.
        let Some(settlement) = settlement.map(|found| found.value) else { continue };
        items.push(build!(Earning {
            settlement: *id,
            contract: settlement.contract,
            period: settlement.period,
            until_ms: settlement.until_ms,
            reward: settlement.reward,
            paid: settlement.paid.is_some(),
            fen: earning.fen,
            reference: earning.code()
        }));
    }
    items.sort_by_key(|item| std::cmp::Reverse(item.until_ms));
    let fen: u64 = items.iter().map(|item| item.fen).sum();
    Ok(reply::json(&build!(Earnings { known, fen, items, next: None })))
}

pub(crate) fn not_ready<E>(_: E) -> Problem {
    Problem::of("node.not_ready")
}

/// The contract that is the object of an event.
pub(crate) fn contract_of(event: &Event) -> Option<(ContractId, String)> {
    let contract = ContractId(event.object.id);
    Some((contract, contract.to_string()))
}

/// The id in a fact of an event.
pub(crate) fn named(event: &Event, fact: &str) -> Option<(Digest, String)> {
    let FactValue::Bytes(id) = event.fact(fact)? else { return None };
    Some((Digest(*id), hex::encode(id)))
}
