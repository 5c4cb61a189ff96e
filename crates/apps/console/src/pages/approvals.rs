//! Everything that awaits an organisation's decision.

use axum::{Router, response::Response, routing::get};
use maud::html;
use medveil_ledger::{
    ObjectRef,
    state::{
        contract::{Contract, Standing},
        request::Request,
    },
    view::Step,
};
use medveil_protocol::{DutyKind, Record};

use super::{dossier, duties, requests::purposes, reviews, views};
use crate::{
    Console,
    actor::{self, Actor},
    names::Names,
    parts::{self, Tone},
    signing::unreadable,
    todo::{self, Todo},
    visit::{Fault, Visit},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/requests/waiting", get(page))
}

async fn waiting(visit: &Visit, actor: Option<&Actor>) -> Result<[Vec<Todo>; 4], Fault> {
    let Some(actor) = actor else { return Ok(Default::default()) };
    futures::try_join!(
        applications(visit, actor),
        renewals(visit, actor),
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
        look.say("Renewals", "项目续期"),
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
    let mut todos = Vec::new();
    for Record { id, value, created, .. } in pending {
        let object = ObjectRef::request(id.parse().map_err(|_| unreadable(visit))?);
        let view = views::find(visit, object, views::account(Some(actor))).await?;
        if view.offer(Step::Approve).is_some() && !dossier::is_count(visit, &id, &value).await {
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

async fn renewals(visit: &Visit, actor: &Actor) -> Result<Vec<Todo>, Fault> {
    if !actor.is_signed_in {
        return Ok(Vec::new());
    }
    duties::todos_of(visit, |kind| kind == DutyKind::Renewal).await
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
