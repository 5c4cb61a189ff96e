//! Everything that awaits an organisation's decision.

use std::collections::{BTreeMap, btree_map::Entry};

use axum::{Router, response::Response, routing::get};
use maud::html;
use medveil_ledger::state::{
    contract::{Contract, Standing},
    request::Request,
};
use medveil_protocol::Record;

use super::{ballot, dossier, requests::purposes, reviews};
use crate::{
    Console,
    actor::{self, Actor},
    names::Names,
    parts::{self, Tone},
    todo::{self, Todo},
    visit::{Fault, Visit},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/requests/waiting", get(page))
}

async fn waiting(visit: &Visit, actor: Option<&Actor>) -> Result<[Vec<Todo>; 3], Fault> {
    let Some(actor) = actor else { return Ok(Default::default()) };
    futures::try_join!(
        applications(visit, actor),
        contracts(visit, actor),
        reviews::todos(visit, actor)
    )
    .map(Into::into)
}

async fn page(visit: Visit) -> Result<Response, Fault> {
    let (look, names) = (&*visit, Names::ask(&visit).await?);
    let actor = Actor::find(&visit, visit.parameter(actor::CHOSEN).unwrap_or_default()).await?;
    let lists = waiting(&visit, actor.as_ref()).await?;
    let small = reviews::small_selections(&visit).await?;
    let headings = [
        look.say("Applications", "数据申请"),
        look.say("Contracts to countersign", "待会签的合同"),
        look.say("Query results to review", "待审核的查询结果"),
    ];
    let title = look.say("Approvals", "审批");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        (actor::choice(look, &names, actor.as_ref()))
        @if actor.is_some() && lists.iter().all(Vec::is_empty) {
            p .empty { (look.say("Nothing is waiting for your decision.", "暂无待审批事项。")) }
        }
        @for (heading, todos) in headings.iter().zip(&lists) {
            @if !todos.is_empty() { (todo::section(look, heading, todos)) }
        }
        (small)
    }))
}

async fn applications(visit: &Visit, actor: &Actor) -> Result<Vec<Todo>, Fault> {
    let pending = visit.all::<Record<Request>>("requests?status=pending", |_| true).await?;
    let (mut todos, mut contracts) = (Vec::new(), BTreeMap::new());
    for Record { id, value, created, .. } in pending {
        let contract = value.ask.contract;
        if let Entry::Vacant(entry) = contracts.entry(contract) {
            entry.insert(visit.get::<Record<Contract>>(format!("contracts/{contract}")).await?);
        }
        if ballot::is_awaited(&value, &contracts[&contract].value.terms, actor)
            && !dossier::is_count(visit, &id, &value).await
        {
            todos.push(Todo {
                title: parts::name("request", &id),
                detail: html! {
                    (parts::name("organisation", &value.organisation)) " · "
                    (purposes(visit, &value))
                },
                href: actor.at(&format!("/requests/{id}")),
                state: parts::mark(Tone::Waiting, visit.say("to decide", "待审批")),
                time_ms: created.map(|created| created.time_ms),
            });
        }
    }
    Ok(todos)
}

async fn contracts(visit: &Visit, actor: &Actor) -> Result<Vec<Todo>, Fault> {
    let is_awaited = |found: &Record<Contract>| {
        found.value.standing != Standing::Closed && actor.is_among(&found.value.awaiting)
    };
    let todo = |found: Record<Contract>| Todo {
        title: parts::name("contract", &found.id),
        detail: parts::name("organisation", &found.value.organisation),
        href: actor.at(&format!("/contracts/{}/change/countersign", found.id)),
        state: parts::mark(Tone::Waiting, visit.say("to countersign", "待会签")),
        time_ms: found.time_ms,
    };
    Ok(visit.all("contracts", is_awaited).await?.into_iter().map(todo).collect())
}
