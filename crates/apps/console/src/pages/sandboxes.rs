//! Sandboxes: how much of their bounds is used, who takes part, and the regulator's steps.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_ledger::{
    action::SandboxEnrol,
    state::sandbox::{Finding, Supervision},
};
use medveil_protocol::{Event, List, Record, SandboxRecord};

use super::{ledger::evidence, settlements::label, trail};
use crate::{
    Console,
    actor::Actor,
    names::Names,
    parts::{self, Tone},
    signing::{self, Asked, unreadable},
    visit::{Fault, Look, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/sandboxes", get(list))
        .route("/sandboxes/{id}", get(sandbox))
        .route("/sandboxes/{id}/enrol", get(enrol))
}

fn state(look: &Look, sandbox: &Supervision) -> Html {
    match sandbox.end.as_ref().map(|end| end.finding) {
        None => parts::mark(Tone::Waiting, look.say("in progress", "试点中")),
        Some(Finding::Passed) => parts::mark(Tone::Good, look.say("passed", "已通过")),
        Some(_) => parts::mark(Tone::Bad, look.say("failed", "未通过")),
    }
}

async fn list(visit: Visit) -> Result<Response, Fault> {
    let cursor = visit.parameter("cursor").map(|cursor| format!("&cursor={}", part(cursor)));
    let list = visit
        .get::<List<Record<Supervision>>>(format!(
            "sandboxes?limit=50{}",
            cursor.unwrap_or_default()
        ))
        .await?;
    let (look, names) = (&*visit, Names::ask(&visit).await?);
    let mut rows = Vec::new();
    for item in &list.items {
        let (label, value) = (label(&visit, &item.id).await?, &item.value);
        rows.push(vec![
            html! {
                a href={ "/sandboxes/" (part(&item.id)) } { bdi { (label) } }
            },
            names.link(value.regulator),
            parts::day(value.bounds.until_ms),
            state(look, value),
        ]);
    }
    let columns = [
        (look.say("Contract", "合同"), false),
        (look.say("Regulator", "监管机构"), false),
        (look.say("Until", "截止日期"), false),
        (look.say("Status", "状态"), false),
    ];
    let title = look.say("Sandboxes", "监管沙盒");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        p .lead { (look.say(
            "A sandbox pilots a new use of data, with limits on participants, records and time. \
             A regulator admits the participants and decides the outcome.",
            "新的数据用途先在沙盒中试行：机构少、数据量小、期限短，由监管机构准入并作出结论。"
        )) }
        (parts::table(look, title, &columns, rows))
        (parts::next(look, &list, &[]))
    }))
}

async fn sandbox(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let id = part(&id).to_string();
    let found = visit.get::<SandboxRecord>(format!("sandboxes/{id}")).await?;
    let (label, names) = (label(&visit, &found.id).await?, Names::ask(&visit).await?);
    let events =
        visit.allowed::<List<Event>>(format!("events?about=contract/{id}&limit=50")).await?;
    let actor = Actor::find(&visit, "").await?;
    let (look, value) = (&*visit, &found.value);
    let runs_it =
        value.end.is_none() && actor.is_some_and(|actor| value.regulator == actor.organisation);
    let columns = [
        (look.say("Organisation", "机构"), false),
        (look.say("Status", "状态"), false),
        (look.say("Grants", "获批申请"), true),
        (look.say("Releases", "发布包"), true),
        (look.say("Accesses", "访问"), true),
    ];
    let rows = value.participants.iter().map(|(member, one)| {
        let state = html! {
            @if one.enrolled {
                span {
                    (parts::mark(Tone::Good, look.say("enrolled", "已加入")))
                    @if runs_it {
                        " " a href={
                            "/sandboxes/" (id) "/enrol?remove=1&member="
                            (member)
                        } {
                            (look.say("Remove", "移出"))
                        }
                    }
                }
            } @else { (parts::mark(Tone::Plain, look.say("removed", "已移出"))) }
        };
        let counts =
            [one.grants, one.releases, one.accesses].map(|count| html! { (parts::number(count)) });
        [names.link(*member), state].into_iter().chain(counts).collect::<Vec<_>>()
    });
    let taken =
        value.participants.iter().filter(|(_, one)| one.enrolled || one.grants != 0).count();
    let (bounds, who) = (&value.bounds, look.say("Participants", "参与机构"));
    let fact = |en, zh, value: Html| (look.say(en, zh).to_owned(), value);
    Ok(visit.page(label.clone()).body(html! {
        p .kicker { (look.say("Sandbox", "监管沙盒")) }
        h1 { bdi { (label) } }
        (parts::facts([
            fact("Status", "状态", state(look, value)),
            fact("Contract", "合同", parts::link("contract", &found.id)),
            fact("Regulator", "监管机构", names.link(value.regulator)),
            fact(
                "Places taken", "已用名额",
                html! { (taken) " / " (parts::number(bounds.participants)) }
            ),
            fact(
                "Records released", "已交付记录",
                html! { (parts::number(found.extra.records)) " / " (parts::number(bounds.records)) }
            ),
            fact("Until", "截止日期", parts::time(bounds.until_ms)),
            fact("Pilot plan hash", "试行方案摘要", parts::id(&value.plan.to_string())),
            fact(
                "Report hash", "报告摘要",
                parts::id(&value.end.as_ref().map_or("–".to_owned(), |end| end.report.to_string()))
            ),
        ]))
        h2 { (who) }
        (parts::table(look, who, &columns, rows))
        @if runs_it {
            form method="get" action={ "/sandboxes/" (id) "/enrol" } {
                label {
                    (look.say("Organisation", "机构")) " "
                    select name="member" {
                        @for (member, name) in names.all() { option value=(member) { (name) } }
                    }
                }
                " " button { (look.say("Enrol", "加入沙盒")) }
            }
            p {
                (look.say("To write the report and end the sandbox: ", "生成报告并结束沙盒："))
                code { "medveil sandbox report" } ", " code { "medveil sandbox end" }
            }
        }
        @if let Some(events) = events {
            h2 { (look.say("Recent activity", "最近动态")) }
            (trail::entries(look, &events.items, None))
        }
        (evidence(look, &format!("/api/v1/sandboxes/{id}")))
    }))
}

/// Asks for the regulator's signature under an enrolment or a removal.
async fn enrol(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let found = visit.get::<SandboxRecord>(format!("sandboxes/{}", part(&id))).await?;
    let back = format!("/sandboxes/{}", part(&id));
    let Some(Ok(organisation)) = visit.parameter("member").map(str::parse) else {
        return Ok(signing::leave(&visit, &back));
    };
    let actor = Actor::for_action(&visit, "sandbox.enrol").await?;
    let (label, names) = (label(&visit, &found.id).await?, Names::ask(&visit).await?);
    let contract = id.parse().map_err(|_| unreadable(&visit))?;
    let action =
        SandboxEnrol { contract, organisation, enrolled: visit.parameter("remove").is_none() };
    let (title, about) = match action.enrolled {
        true => (
            visit.say("Enrol", "加入沙盒"),
            visit.say("It can then apply under this contract.", "该机构可依据本合同申请数据。"),
        ),
        false => (
            visit.say("Remove", "移出"),
            visit.say(
                "It can no longer apply for or access the data.",
                "该机构此后的申请与访问均将被拒绝。",
            ),
        ),
    };
    let words = html! {
        p .sentence { bdi { (label) } ": " bdi { (names.of(action.organisation.as_str())) } }
        p { (about) }
    };
    let asked = Asked { title, words, signers: actor.accounts, back, at_once: false };
    signing::ask(&visit, action, asked).await
}
