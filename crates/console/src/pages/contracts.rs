//! Contracts, and their terms in plain words.

use std::collections::BTreeSet;

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Markup, html};
use medveil_ledger::{
    state::contract::{Contract, Standing},
    terms::{ConsentMode, OnWithdrawal, Terms},
};
use medveil_protocol::{Event, List, Record};

use super::{ledger::evidence, standing};
use crate::{
    Console,
    actor::{self, Actor},
    names::Names,
    parts::{self, Tone},
    signing::unreadable,
    visit::{Fault, Look, Visit, part},
    words,
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/contracts", get(contracts)).route("/contracts/{id}", get(contract))
}

/// Whether a contract is open.
pub(super) fn state(look: &Look, value: &Contract) -> Markup {
    let waits = !value.awaiting.is_empty();
    match value.standing {
        _ if waits => parts::mark(Tone::Waiting, look.say("awaits signatures", "等待会签")),
        Standing::Open => parts::mark(Tone::Good, look.say("open", "开放")),
        Standing::Frozen => parts::mark(Tone::Waiting, look.say("frozen", "已冻结")),
        Standing::Closed => parts::mark(Tone::Bad, look.say("closed", "已关闭")),
    }
}

/// Words of a vocabulary, with commas.
fn list(words: &BTreeSet<impl ToString>, name: impl Fn(&str) -> String) -> String {
    let names = words.iter().map(|word| name(&word.to_string()));
    names.collect::<Vec<_>>().join(", ")
}

/// For what, and by whom, data may be used: the first sentence about a contract.
pub(super) fn purpose_and_recipients(look: &Look, names: &Names, terms: &Terms) -> Markup {
    let recipients = &terms.recipients;
    let roles = list(recipients.roles(), |role| words::role(look, role));
    html! {
        (look.say("For ", "用途："))
        strong { (list(&terms.purposes, |purpose| words::purpose(look, purpose))) }
        (look.say(" by ", "；使用者："))
        (roles)
        @if !recipients.organisations().is_empty() {
            " " (names.links(recipients.organisations()))
        }
        (look.say(".", "。"))
        @if terms.commercial {
            " " (look.say("Commercial use is allowed.", "允许商业使用。"))
        }
    }
}

async fn contracts(visit: Visit) -> Result<Response, Fault> {
    let cursor = visit.parameter("cursor").map(|cursor| format!("&cursor={}", part(cursor)));
    let list = visit
        .get::<List<Record<Contract>>>(format!("contracts?limit=50{}", cursor.unwrap_or_default()))
        .await?;
    let names = Names::ask(&visit).await?;
    let look = &*visit;
    let columns = [
        (look.say("Contract", "合同"), false),
        (look.say("Published by", "发布机构"), false),
        (look.say("For what", "用途"), false),
        (look.say("State", "状态"), false),
        (look.say("Until", "有效期至"), false),
    ];
    let rows = list.items.iter().map(|item| {
        let (id, value) = (item.id.clone(), &item.value);
        let terms = &value.terms;
        vec![
            html! {
                a href={ "/contracts/" (part(&id)) } { bdi { (value.label) } }
            },
            names.link(item.organisation()),
            html! { (self::list(&terms.purposes, |purpose| words::purpose(look, purpose))) },
            state(look, value),
            parts::day(terms.term.until_ms),
        ]
    });
    let title = look.say("Contracts", "合同");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        p .lead {
            (look.say(
                "A contract says what data may be used for, by whom and how. The ledger enforces \
                 it on every request.",
                "合同规定数据可用于何种目的、由谁使用及如何使用，每项申请均由账本强制执行。"
            ))
        }
        p .links {
            a href="/requests" { (look.say("Requests", "申请")) }
            a href="/requests/waiting" { (look.say("Waiting for a vote", "待审批")) }
            a href="/releases" { (look.say("Releases", "数据发布")) }
            a href="/jobs" { (look.say("Questions", "联合计算")) }
            a href="/settlements" { (look.say("Settlements", "结算")) }
            a href="/sandboxes" { (look.say("Sandboxes", "监管沙盒")) }
            a href="/exports" { (look.say("Export", "数据出境")) }
            a href="/contracts/new" { (look.say("Publish a contract", "发布合同")) }
        }
        (parts::table(look, title, &columns, rows))
        (parts::next(look, &list, &[]))
    }))
}

async fn contract(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let found = visit.get::<Record<Contract>>(format!("contracts/{}", part(&id))).await?;
    let names = Names::ask(&visit).await?;
    let datasets = super::datasets::links(&visit, &names, &found.value.terms.datasets).await?;
    let requests = visit
        .allowed::<List<Event>>(format!(
            "events?limit=100&kind=request.submitted&about=contract/{}",
            part(&id)
        ))
        .await?;
    let actor = Actor::find(&visit, visit.parameter(actor::CHOSEN).unwrap_or_default()).await?;
    let (value, terms) = (&found.value, &found.value.terms);
    let contract = found.id.parse().map_err(|_| unreadable(&visit))?;
    let steps = match &actor {
        Some(actor) => standing::section(&visit, contract, value, actor).await?,
        None => html! {},
    };
    let tariff = super::settlements::of_contract(&visit, &id).await?;
    let look = &*visit;
    let label = value.label.to_string();
    let requests = requests.unwrap_or_default();
    Ok(visit.page(label.clone()).body(html! {
        p .kicker { (names.link(value.organisation)) }
        h1 { bdi { (label) } }
        p { (state(look, value)) }
        @if !value.awaiting.is_empty() {
            p {
                (look.say("Not signed yet by", "尚未会签：")) " "
                (names.links(&value.awaiting))
            }
        }
        (self::terms(look, &names, terms))
        (tariff)
        @if value.standing == Standing::Open { (standing::links(look, contract, actor.as_ref())) }
        @if let Some(policy) = &value.policy {
            h2 { (look.say("Policy", "策略")) }
            p {
                (look.say(
                    "It forbids some of what the terms allow:", "策略禁止条款允许的部分用途："
                ))
            }
            pre .said { (policy) }
        }
        h2 { (look.say("Data", "数据")) }
        (datasets)
        @if actor.as_ref().is_none_or(
            |actor| !actor.is_signed_in || standing::is_theirs(value, actor)
        ) {
            h2 { (look.say("Look after this contract", "管理此合同")) }
            (actor::choice(look, &names, actor.as_ref()))
            (steps)
        }
        @if let Some(actor) = actor.as_ref().filter(
            |it| value.organisation == it.organisation
        ) {
            p {
                a href=(super::publication::place(value, actor)) {
                    (look.say("Write other terms", "修订条款"))
                }
            }
        }
        @if !requests.items.is_empty() {
            h2 { (look.say("Requests", "申请")) }
            (super::trail::entries(look, &requests.items, None))
        }
        (evidence(look, &format!("/api/v1/contracts/{}", part(&id))))
    }))
}

/// The terms of a contract in plain words.
pub(super) fn terms(look: &Look, names: &Names, terms: &Terms) -> Markup {
    html! {
        p .lead { (purpose_and_recipients(look, names, terms)) }
        ul .terms { @for term in sentences(look, names, terms) { li { (term) } } }
    }
}

/// The terms of a contract, one sentence each.
fn sentences(look: &Look, names: &Names, terms: &Terms) -> Vec<Markup> {
    let mut said = vec![html! {
        (look.say("Classes of data: ", "数据类别："))
        (list(&terms.classes, |class| words::class(look, class))) (look.say(".", "。"))
    }];
    said.push(match terms.consent {
        ConsentMode::Required => html! {
            (look.say("Only data of patients who have agreed. ", "仅限已授权患者的数据。"))
            @match terms.on_withdrawal {
                OnWithdrawal::Destroy => (
                    look.say(
                        "When one withdraws, what was released is destroyed.",
                        "患者撤回后，已发布的数据须销毁。"
                    )
                ),
                _ => (
                    look.say(
                        "When one withdraws, a new version without them replaces the release.",
                        "患者撤回后，以不含其数据的新版本替换。"
                    )
                ),
            }
        },
        ConsentMode::OptOut => html! {
            (look.say(
                "Data of all patients who have not objected.", "包含所有未反对的患者的数据。"
            ))
        },
        ConsentMode::Waiver { .. } => html! {
            (look.say("The law permits this use without consent.", "依法无需患者授权。"))
        },
    });
    said.push(html! {
        (look.say("De-identified by the plan ", "去标识化方案："))
        (parts::id(&terms.plan.to_string()))
        (look.say("; nobody may be found with a risk above ", "；重标识风险不超过 "))
        (f64::from(terms.max_risk_ppm) / 10_000.0) " %"
        (look.say(", and at least ", "，每次发布至少 ")) (parts::number(terms.min_cohort))
        (parts::noun(
            look, u64::from(terms.min_cohort), " patient is in each release.",
            " patients are in each release.", " 名患者。"
        ))
    });
    if terms.epsilon.total > 0 {
        said.push(html! {
            (look.say("Privacy budget: epsilon ", "隐私预算：总 ε 为 "))
            (terms.epsilon.total as f64 / 1e6)
            (look.say(" in all, ", "，每次申请 "))
            (terms.epsilon.per_request as f64 / 1e6)
            (look.say(" a request.", "。"))
        });
    }
    let committee = terms.approvals.committee.iter();
    said.push(match terms.approvals.needed {
        0 => html! { (look.say("Decided at once, by the terms alone.", "符合条件即自动批准。")) },
        needed => html! {
            (needed) (look.say(" of ", " 票同意方可批准，委员会："))
            (names.links(committee)) (look.say(" must approve each request.", "。"))
        },
    });
    let price = terms.price.fen;
    if price > 0 {
        said.push(html! {
            (look.say("Price: ¥ ", "价格：¥ ")) (format!("{:.2}", price as f64 / 100.0))
            (look.say(" a request.", "／次。"))
        });
    }
    said.push(html! {
        (look.say("From ", "有效期：")) (parts::day(terms.term.from_ms))
        (look.say(" to ", " 至 ")) (parts::day(terms.term.until_ms))
        (look.say("; each use lasts ", "；每次授权 "))
        (parts::span(look, terms.term.access_ms))
        (look.say(", and the data are destroyed within ", "，期满后 "))
        (parts::span(look, terms.term.destroy_ms))
        (look.say(" after that.", "内销毁。"))
    });
    said
}
