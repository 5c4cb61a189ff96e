//! `GET /api/v1/transactions` and `/api/v1/transactions/{id}`.
//!
//! Every account finds the ids of all transactions in blocks. But a transaction may be a patient's
//! consent, so those who do not supervise see the content of their own ones only. Of others they
//! see the kind of action and what became of it.

use axum::{
    Extension,
    extract::{Path, State},
    http::{HeaderMap, Uri},
    response::Response,
};
use medveil_chain::{Block, EntryKind};
use medveil_ledger::{AccountId, Canonical as _, Digest, OrganisationId, Receipt, Transaction};
use medveil_node::index::{Place, TransactionFilter, TransactionRow};
use medveil_protocol::{
    ActionFields, Facts, Outcome, Refused, Transaction as TransactionBody, Waiting, build,
};
use serde_json::{Map, Value};

use crate::{
    access::visitor::Reader,
    app::App,
    event_queries,
    finality::{TransactionState, find, until_final},
    problem::{Problem, chinese},
    proof::{self, Wanted},
    query::{Params, bad, hex_id},
    reply,
};

/// Lists transactions.
pub(crate) async fn list(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    let params = Params::read(
        &uri,
        &["account", "organisation", "action", "outcome", "from", "to", "limit", "cursor"],
    )?;
    let filter = TransactionFilter {
        account: params.parse::<AccountId>("account", "64 hexadecimal digits")?,
        organisation: params.parse::<OrganisationId>("organisation", "an organisation's name")?,
        action: match params.get("action") {
            Some(name) => Some(
                medveil_ledger::action::action(name)
                    .ok_or_else(|| bad("action", "an action such as `audit.notarise`"))?
                    .name
                    .to_owned(),
            ),
            None => None,
        },
        refused: match params.get("outcome") {
            None => None,
            Some("applied") => Some(false),
            Some("refused") => Some(true),
            Some(_) => return Err(bad("outcome", "`applied` or `refused`")),
        },
        times: params.times()?,
    };
    let page = params.page::<Place>()?;
    let rows = app.index(move |index| index.transactions(&filter, page)).await?;
    let last = rows.last().map(|row| row.place);
    Ok(reply::page(rows.iter().map(brief).collect(), page.limit, last))
}

/// Returns one transaction.
pub(crate) async fn get(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let params = Params::read(&uri, &["wait", "proof"])?;
    let wanted = Wanted::read(&params, &headers)?;
    let id: Digest = hex_id(&id)?;
    let found = match params.wait()? {
        Some(wait) => until_final(&app, id, wait, None).await?,
        None => find(&app, id).await?,
    };
    let row = match found {
        TransactionState::Final(row) => *row,
        TransactionState::Waiting => {
            return Ok(reply::json(&Waiting::new(id)));
        }
        TransactionState::Unknown => return Err(Problem::of("transaction.not_found")),
    };
    let block = app.node().engine().block(row.place.height).await;
    if let Some(Extension(reader)) = reader.filter(|reader| !reader.supervises()) {
        let action = block.as_ref().and_then(|block| transaction(block, row.place));
        let patients =
            action.map(|found| patients(&ActionFields::from(&found.body().action).fields));
        let patients = patients.unwrap_or_default();
        if !reader.owns(&app, row.account, row.organisation, &patients).await? {
            if wanted.is_wanted() {
                return Err(Problem::of("access.role")
                    .detail("the evidence would contain what another account has signed"));
            }
            let mut value = brief(&row);
            value.account = None;
            return Ok(reply::json(&value));
        }
    }
    let evidence = match (&block, wanted.is_wanted()) {
        (Some(block), true) => {
            let index = u32::from(row.place.index);
            let entries = [(EntryKind::Transaction, index), (EntryKind::Receipt, index)];
            Some(proof::entries(&app, block, entries).await?)
        }
        (None, true) => return Err(Problem::of("block.not_kept")),
        (_, false) => None,
    };
    let (first, count) = (Place { index: row.first_event, ..row.place }, row.events);
    let caused = app.index(move |index| index.events_at(first, count)).await?;
    let mut value = brief(&row);
    if let Some(block) = block {
        fill(&mut value, &block, row.place);
    }
    value.events = Some(event_queries::described(&app, &caused).await?);
    Ok(proof::answer(value, evidence, wanted))
}

/// The outcome of a transaction, with the facts of a refusal if its block is still kept.
pub(crate) async fn outcome(app: &App, row: &TransactionRow) -> Result<Outcome, Problem> {
    let Some(name) = &row.refusal else { return Ok(Outcome::Applied) };
    let block = app.node().engine().block(row.place.height).await;
    let receipt = block.as_ref().and_then(|block| receipt(block, row.place));
    let by_name = || Outcome::Refused(refused(name, None));
    Ok(receipt.map_or_else(by_name, |receipt| outcome_value(&receipt.outcome)))
}

/// The fields that the index contains.
fn brief(row: &TransactionRow) -> TransactionBody {
    build!(TransactionBody {
        id: row.id,
        height: row.place.height,
        index: row.place.index,
        time_ms: row.time_ms,
        account: Some(row.account),
        organisation: row.organisation,
        action: build!(ActionFields { name: row.action.clone(), fields: Map::new() }),
        outcome: row
            .refusal
            .as_deref()
            .map_or(Outcome::Applied, |name| Outcome::Refused(refused(name, None))),
        signer: None,
        nonce: None,
        expires: None,
        bytes: None,
        events: None
    })
}

/// Adds the fields that only the block contains: the action's fields, the signer, and the facts of
/// a refusal.
fn fill(value: &mut TransactionBody, block: &Block, place: Place) {
    if let Some(transaction) = transaction(block, place) {
        let body = transaction.body();
        value.action = (&body.action).into();
        value.signer = Some(body.signer);
        value.nonce = Some(body.nonce);
        value.expires = Some(body.expires);
        value.bytes = Some(transaction.encoded_len());
    }
    if let Some(receipt) = receipt(block, place) {
        value.outcome = outcome_value(&receipt.outcome);
    }
}

fn transaction(block: &Block, place: Place) -> Option<Transaction> {
    Transaction::decode(block.body().transactions.get(usize::from(place.index))?).ok()
}

/// The patients that an action names.
fn patients(fields: &Map<String, Value>) -> Vec<AccountId> {
    let named = fields.iter().flat_map(|(name, value)| match value {
        Value::String(id) if name == "patient" => id.parse().into_iter().collect(),
        Value::Object(fields) => patients(fields),
        _ => Vec::new(),
    });
    named.collect()
}

fn receipt(block: &Block, place: Place) -> Option<Receipt> {
    Receipt::decode(block.body().receipts.get(usize::from(place.index))?).ok()
}

/// An outcome, with the facts of a refusal.
pub(crate) fn outcome_value(outcome: &medveil_ledger::Outcome) -> Outcome {
    match outcome {
        medveil_ledger::Outcome::Applied => Outcome::Applied,
        medveil_ledger::Outcome::Refused(refusal) => {
            Outcome::Refused(refused(&refusal.name, Some(refusal.facts.as_slice().into())))
        }
    }
}

pub(crate) fn refused(name: &str, facts: Option<Facts>) -> Refused {
    let title_zh = chinese(name).map(str::to_owned);
    build!(Refused { name: name.to_owned(), title_zh, facts })
}
