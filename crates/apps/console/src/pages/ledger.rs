//! The ledger itself: blocks, transactions and their outcome.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_protocol::{Block, BlockSummary, List, Outcome, Transaction};
use serde_json::Value;

use crate::{
    Console,
    parts::{self, Tone},
    visit::{Fault, Look, Visit, part},
    words,
};

/// Pages about something on the ledger end with its evidence.
pub(super) use super::evidence::panel as evidence;

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/ledger", get(blocks))
        .route("/blocks/{height}", get(block))
        .route("/transactions", get(transactions))
        .route("/transactions/{id}", get(transaction))
}

/// The number of rows of a list.
const ROWS: &str = "50";

/// The number of transactions that a block's page lists.
const LISTED: usize = 500;

async fn blocks(visit: Visit) -> Result<Response, Fault> {
    let cursor = visit.parameter("cursor").unwrap_or_default().to_owned();
    let (list, status) = futures::try_join!(
        visit.get::<List<BlockSummary>>(format!("blocks?limit={ROWS}{}", cursor_of(&cursor))),
        visit.status(),
    )?;
    let look = &*visit;
    let (tip, waiting) = (status.tip.as_ref(), status.mempool.transactions as u64);
    let columns = [
        (look.say("Height", "高度"), true),
        (look.say("Time", "时间"), false),
        (look.say("Transactions", "交易"), true),
        (look.say("Events", "事件"), true),
        (look.say("Hash", "哈希值"), false),
    ];
    let rows = list.items.iter().map(|block| {
        let height = block.height.to_string();
        vec![
            html! { a href={ "/blocks/" (height) } { (parts::number(block.height)) } },
            parts::time(block.time_ms),
            html! { (parts::number(block.transactions)) },
            html! { (parts::number(block.events)) },
            parts::id(&block.digest.to_string()),
        ]
    });
    let title = look.say("Ledger", "账本");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        p .lead {
            (look.say(
                "Every block is signed by a quorum of members, so no single member can alter it.",
                "每个区块均由法定多数成员签署，任何成员都无法单独更改其内容。"
            ))
        }
        (parts::figures([
            (
                look.say("Height", "高度"), parts::optional_number(tip.map(|tip| tip.height)),
                parts::time(tip.map(|tip| tip.time_ms))
            ),
            (
                look.say("Validators", "共识节点"),
                status.validators.len().to_string(),
                html! { (look.say("vote on each block", "参与区块表决")) }
            ),
            (
                look.say("Pending", "待确认"), parts::number(waiting),
                html! { (parts::noun(look, waiting, "transaction", "transactions", "笔交易")) }
            ),
        ]))
        p { a href="/transactions" { (look.say("All transactions", "全部交易")) } }
        (parts::table(look, look.say("Blocks", "区块"), &columns, rows))
        (parts::next(look, &list, &[]))
    }))
}

/// The parameter for a cursor, if there is one.
fn cursor_of(cursor: &str) -> String {
    if cursor.is_empty() { String::new() } else { format!("&cursor={}", part(cursor)) }
}

async fn block(visit: Visit, Path(height): Path<String>) -> Result<Response, Fault> {
    let block = visit.get::<Block>(format!("blocks/{}", part(&height))).await?;
    let look = &*visit;
    let title = format!("{} {height}", look.say("Block", "区块"));
    let ids = &block.transactions;
    let columns = [(look.say("Transaction", "交易"), false)];
    Ok(visit.page(title.clone()).body(html! {
        h1 { (title) }
        (parts::facts([
            (look.say("Time", "时间").to_owned(), parts::time(block.time_ms)),
            (look.say("Hash", "哈希值").to_owned(), parts::id(&block.digest.to_string())),
            (look.say("Transactions", "交易").to_owned(), html! { (ids.len()) }),
        ]))
        (parts::table(look, look.say("Transactions", "交易"), &columns,
        ids.iter().take(LISTED).map(|id| {
            vec![html! { a href={ "/transactions/" (id) } { code { (id) } } }]
        })))
        @if ids.len() > LISTED {
            p { (look.say(
                &format!("Only the first {LISTED} transactions are listed."),
                &format!("仅列出前 {LISTED} 笔交易。"),
            )) }
        }
        (evidence(look, &format!("/api/v1/blocks/{}", part(&height))))
    }))
}

async fn transactions(visit: Visit) -> Result<Response, Fault> {
    let mut query = vec![("limit", ROWS)];
    for name in ["organisation", "account", "action", "outcome", "cursor"] {
        query.extend(visit.parameter(name).map(|value| (name, value)));
    }
    let path: Vec<String> =
        query.iter().map(|(name, value)| format!("{name}={}", part(value))).collect();
    let list = visit.get::<List<Transaction>>(format!("transactions?{}", path.join("&"))).await?;
    let look = &*visit;
    let columns = [
        (look.say("Time", "时间"), false),
        (look.say("Action", "操作"), false),
        (look.say("Organisation", "机构"), false),
        (look.say("Outcome", "结果"), false),
        (look.say("Transaction", "交易"), false),
    ];
    let rows = list.items.iter().map(|item| {
        vec![
            parts::time(item.time_ms),
            html! { code { (item.action.name) } },
            parts::optional_link("organisation", item.organisation),
            outcome(look, Some(&item.outcome)),
            parts::link("transaction", &item.id),
        ]
    });
    let title = look.say("Transactions", "交易");
    let chosen = |name: &str| visit.parameter(name).unwrap_or_default().to_owned();
    let kept: Vec<(&str, &str)> =
        query.iter().copied().filter(|(name, _)| !matches!(*name, "limit" | "cursor")).collect();
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        form .filters action="/transactions" {
            label {
                (look.say(
                    "Organisation", "机构"
                )) input name="organisation" value=(chosen("organisation"));
            }
            label {
                (look.say(
                    "Action", "操作"
                )) input name="action" value=(chosen("action")) placeholder="dataset.register";
            }
            label {
                (look.say("Outcome", "结果"))
                select name="outcome" {
                    option value="" { (look.say("All", "全部")) }
                    @for (value, name) in [
                        ("applied", look.say("Applied", "已执行")),
                        ("refused", look.say("Refused", "被拒绝"))
                    ] {
                        option value=(value) selected[chosen("outcome") == value] { (name) }
                    }
                }
            }
            button { (look.say("Filter", "筛选")) }
        }
        (parts::table(look, title, &columns, rows))
        (parts::next(look, &list, &kept))
    }))
}

/// A label for the outcome of a transaction.
fn outcome(look: &Look, outcome: Option<&Outcome>) -> Html {
    match outcome.map(Outcome::refused) {
        Some(None) => parts::mark(Tone::Good, look.say("Applied", "已执行")),
        Some(Some(refused)) => html! {
            (parts::mark(Tone::Bad, look.say("Refused", "被拒绝"))) " "
            (words::reason(look, &refused.name))
        },
        None => parts::mark(Tone::Waiting, look.say("Pending", "待确认")),
    }
}

async fn transaction(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let found = visit.transaction(part(&id)).await?;
    let found = found.as_ref();
    let look = &*visit;
    let title = look.say("Transaction", "交易");
    let action = found.map(|found| &found.action);
    let result = found.map(|found| &found.outcome);
    let facts = result.and_then(|result| result.refused()?.facts.as_ref());
    let events = found.and_then(|found| found.events.as_ref());
    Ok(visit.page(title).body(html! {
        h1 { (title) " " (parts::id(&id)) }
        (parts::facts([
            (
                look.say("Action", "操作").to_owned(),
                html! { code { @if let Some(action) = action { (action.name) } } }
            ),
            (look.say("Outcome", "结果").to_owned(), outcome(look, result)),
            (
                look.say("Organisation", "机构").to_owned(),
                parts::optional_link("organisation", found.and_then(|found| found.organisation))
            ),
            (
                look.say("Account", "账户").to_owned(),
                parts::optional_link("account", found.and_then(|found| found.account))
            ),
            (look.say("Block", "区块").to_owned(), html! {
                @if let Some(height) = found.map(|found| found.height) {
                    a href={ "/blocks/" (height) } { (parts::number(height)) }
                }
            }),
            (look.say("Time", "时间").to_owned(), parts::time(found.map(|found| found.time_ms))),
        ]))
        @if let Some(facts) = facts.filter(|facts| facts.iter().next().is_some()) {
            h2 { (look.say("Grounds for refusal", "拒绝依据")) }
            (parts::recorded(look, facts))
        }
        h2 { (look.say("Parameters", "交易参数")) }
        (parts::facts(
            action.into_iter().flat_map(|action| &action.fields)
                .map(|(name, value)| (name.clone(), value_of(value)))
        ))
        @if let Some(events) = events.filter(|events| !events.is_empty()) {
            h2 { (look.say("Events", "相关事件")) }
            ul .events {
                @for event in events { li { span { (super::trail::sentence(look, event)) } } }
            }
        }
        (evidence(look, &format!("/api/v1/transactions/{}", part(&id))))
    }))
}

/// Any value of the API, for people who want to see all of it.
fn value_of(value: &Value) -> Html {
    html! {
        @match value {
            Value::Null => "–",
            Value::String(text) => (parts::id(text)),
            Value::Array(items) if items.iter().all(|item| !item.is_object()) => {
                @for (at, item) in items.iter().enumerate() { @if at > 0 { ", " } (value_of(item)) }
            }
            Value::Array(_) | Value::Object(_) => {
                pre { (serde_json::to_string_pretty(value).unwrap_or_default()) }
            }
            other => (other),
        }
    }
}
