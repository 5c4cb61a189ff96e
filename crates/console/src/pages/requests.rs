//! Requests for data, and how they were decided.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Markup, html};
use medveil_ledger::{
    action::RequestCancel,
    state::{
        contract::Contract,
        job::Job,
        request::{Ask, Request, RequestStatus, Subject},
    },
};
use medveil_protocol::{DeliveryStatus, Event, List, Record, RequestRecord};

use super::{ballot, dossier, ledger::evidence, progress, trail::entries};
use crate::{
    Console,
    actor::{self, Actor},
    fields,
    names::Names,
    parts::{self, Tone},
    signing::{self, Asked, unreadable},
    visit::{Fault, Look, Visit, part},
    words,
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/requests", get(requests))
        .route("/requests/{id}", get(request))
        .route("/requests/{id}/cancel", get(cancel))
}

/// Why a request was refused or has ended.
fn reason(status: &RequestStatus) -> Option<&str> {
    match status {
        RequestStatus::Refused { reason, .. } | RequestStatus::Ended { reason, .. } => Some(reason),
        _ => None,
    }
}

/// How a request was decided, and why its releases wait or have failed.
fn status(look: &Look, request: &RequestRecord) -> Markup {
    let (status, delivery) = (&request.value.status, request.delivery());
    let progress = delivery.map(|delivery| delivery.status);
    let has_failed = progress == Some(DeliveryStatus::Failed);
    let reason = reason(status).filter(|_| !has_failed);
    let (tone, word) = match status {
        RequestStatus::Granted(_) if has_failed => {
            (Tone::Bad, look.say("granted, release failed", "已批准，发布失败"))
        }
        RequestStatus::Granted(_) if progress == Some(DeliveryStatus::Waiting) => {
            (Tone::Waiting, look.say("granted, release waiting", "已批准，等待发布"))
        }
        RequestStatus::Granted(_) => (Tone::Good, look.say("granted", "已批准")),
        RequestStatus::Refused { .. } => (Tone::Bad, look.say("refused", "被拒绝")),
        RequestStatus::Ended { .. } if has_failed => {
            (Tone::Bad, look.say("release failed", "发布失败"))
        }
        RequestStatus::Ended { .. } => (Tone::Waiting, look.say("ended", "已终止")),
        RequestStatus::Cancelled { .. } => (Tone::Plain, look.say("taken back", "已撤销")),
        RequestStatus::Pending => (Tone::Waiting, look.say("being decided", "审批中")),
    };
    html! {
        (parts::mark(tone, word))
        @if let Some(reason) = reason { " " span .reason { (words::reason(look, reason)) } }
        @for dataset in delivery.iter().flat_map(|delivery| &delivery.datasets) {
            @if let (Some(en), Some(zh)) = (&dataset.detail, &dataset.detail_zh) {
                " " span .reason { (look.say(en, zh)) }
            }
        }
    }
}

async fn requests(visit: Visit) -> Result<Response, Fault> {
    let cursor = visit.parameter("cursor").map(|cursor| format!("&cursor={}", part(cursor)));
    let list = visit
        .get::<List<RequestRecord>>(format!("requests?limit=50{}", cursor.unwrap_or_default()))
        .await?;
    let names = Names::ask(&visit).await?;
    let ids = list.items.iter().map(|item| item.id.as_str()).collect();
    let titles = dossier::titles(&visit, ids).await;
    let look = &*visit;
    let columns = [
        (look.say("Asked", "申请时间"), false),
        (look.say("By", "申请机构"), false),
        (look.say("For what", "用途"), false),
        (look.say("Decision", "裁决"), false),
        (look.say("Request", "申请"), false),
    ];
    let rows = list.items.iter().zip(titles).map(|(item, title)| {
        let value = &item.value;
        vec![
            parts::created(item),
            names.link(value.organisation),
            html! { (title) (purposes(look, value)) },
            status(look, item),
            parts::link("request", &item.id),
        ]
    });
    let title = look.say("Requests", "申请");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        p .lead {
            (look.say(
                "The ledger decides each request by its contract and the patients' consents, and \
                 gives the reason.",
                "账本依据合同与患者授权裁决每项申请，并说明理由。"
            ))
        }
        p .links { a href="/requests/waiting" { (look.say("Waiting for a vote", "待审批")) } }
        (parts::table(look, title, &columns, rows))
        (parts::next(look, &list, &[]))
    }))
}

pub(super) fn purposes(look: &Look, value: &Request) -> String {
    let purposes = value.ask.purposes.iter().map(|purpose| purpose.name());
    purposes.map(|purpose| words::purpose(look, purpose)).collect::<Vec<_>>().join(", ")
}

async fn request(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let found = visit.get::<RequestRecord>(format!("requests/{}", part(&id))).await?;
    let events = visit
        .allowed::<List<Event>>(format!("events?limit=50&about=request/{}", part(&id)))
        .await?;
    let names = Names::ask(&visit).await?;
    let datasets = super::datasets::links(&visit, &names, &found.value.ask.datasets).await?;
    let contract = found.value.ask.contract;
    let contract = visit.get::<Record<Contract>>(format!("contracts/{contract}")).await?;
    let actor = Actor::find(&visit, visit.parameter(actor::CHOSEN).unwrap_or_default()).await?;
    let is_patient = visit.session().await?.is_some_and(|session| session.roles == ["patient"]);
    let dossier = dossier::section(&visit, &names, &id).await;
    let is_job = visit.find::<Record<Job>>(format!("jobs/{}", part(&id))).await?.is_some();
    let look = &*visit;
    let (value, ask) = (&found.value, &found.value.ask);
    let title = look.say("Request", "申请");
    let history = events.as_ref().map_or(&[][..], |events| &events.items);
    let next = progress::panel(&visit, &names, &found, history).await?;
    let submitted = history.iter().find(|event| event.kind == "request.submitted");
    let asked = submitted.map(|event| event.time_ms);
    let classes = ask.classes.iter().map(|class| class.name());
    let classes: Vec<String> = classes.map(|class| words::class(look, class)).collect();
    Ok(visit.page(title).script("research.js").body(html! {
        p .kicker { (names.link(value.organisation)) }
        h1 { (title) (look.say(": ", "：")) (purposes(look, value)) }
        p { (status(look, &found)) }
        @if !is_patient { (dossier) }
        @if is_job {
            p .links {
                a href={ "/jobs/" (part(&id)) } {
                    (look.say("The question and how far it is", "查看问题及进度"))
                }
            }
        }
        // A job releases no data, and its request ends with the answer.
        @let has_next = !is_job
            || matches!(value.status, RequestStatus::Pending | RequestStatus::Refused { .. });
        @if has_next && !is_patient && actor.as_ref().is_none_or(
            |actor| value.organisation == actor.organisation
        ) {
            (next)
        }
        (ballot::section(look, &names, &id, value, &contract.value.terms, actor.as_ref()))
        (parts::facts([
            (look.say("Contract", "合同").to_owned(), html! {
                a href={ "/contracts/" (ask.contract) } {
                    bdi { (contract.value.label) }
                }
            }),
            (
                look.say("Asked by", "申请账户").to_owned(),
                parts::link("account", &value.requester)
            ),
            (look.say("Classes of data", "数据类别").to_owned(), html! { (classes.join(", ")) }),
            (look.say("About", "涉及对象").to_owned(), html! {
                @if ask.subject == Subject::Cohort { (look.say("a group of patients", "一组患者")) }
                @else { (look.say("one patient", "一名患者")) }
            }),
            (
                look.say("Commercial", "商业用途").to_owned(),
                html! {
                    (
                        if ask.commercial {
                            look.say("yes", "是")
                        } else {
                            look.say("no", "否")
                        }
                    )
                }
            ),
            (
                look.say("Asked", "申请时间").to_owned(),
                parts::time(asked.or(found.time_ms))
            ),
        ].into_iter().chain(weighed(look, ask))))
        h2 { (look.say("Data", "数据")) }
        (datasets)
        @if let RequestStatus::Granted(grant) = &value.status {
            h2 { (look.say("What was granted", "批准内容")) }
            (parts::facts([
                (look.say("Until", "有效期至").to_owned(), parts::time(grant.until_ms)),
                (
                    look.say("Risk at most", "风险上限").to_owned(),
                    html! { (f64::from(grant.max_risk_ppm) / 10_000.0) " %" }
                ),
                (
                    look.say("Patients at least", "最少患者数").to_owned(),
                    html! { (parts::number(grant.min_cohort)) }
                ),
                (
                    look.say("Decided at block", "裁决区块").to_owned(),
                    html! { (parts::number(grant.decided_at)) }
                ),
            ]))
        }
        @if !value.votes.is_empty() {
            h2 { (look.say("Committee", "委员会")) }
            ul {
                @for (member, approve) in &value.votes {
                    li {
                        (names.link(*member)) " "
                        @if *approve { (parts::mark(Tone::Good, look.say("for", "赞成"))) }
                        @else { (parts::mark(Tone::Bad, look.say("against", "反对"))) }
                    }
                }
            }
        }
        @if let Some(events) = events {
            h2 { (look.say("What happened", "经过")) }
            (entries(look, &events.items, None))
        }
        (evidence(look, &format!("/api/v1/requests/{}", part(&id))))
    }))
}

/// The facts that a committee weighs besides the data: the privacy budget and the ethics approval.
pub(super) fn weighed(look: &Look, ask: &Ask) -> [(String, Markup); 2] {
    [
        (
            look.say("Privacy budget asked for", "申请的隐私预算").to_owned(),
            html! {
                (fields::decimal(ask.epsilon))
            },
        ),
        (
            look.say("Approval of the ethics committee", "伦理委员会批件").to_owned(),
            html! {
                @match ask.ethics {
                    Some(digest) => (parts::id(&digest.to_string())),
                    None => (look.say("none", "无")),
                }
            },
        ),
    ]
}

/// Asks for the signature that takes a request back.
async fn cancel(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let found = visit.get::<Record<Request>>(format!("requests/{}", part(&id))).await?;
    let look = &*visit;
    let value = &found.value;
    let is_released = !value.released.is_empty();
    let asked = Asked {
        title: look.say("Take this request back", "撤销此申请"),
        words: html! {
            p .sentence { (purposes(look, value)) }
            p { (look.say(
                "The request ends for ever, and nobody releases data for it any more. You can \
                 apply again.",
                "此申请将永久终止，不再据此发布数据。您可以重新申请。"
            )) }
            p {
                @if is_released { (look.say(
                    "Data were already released, so its privacy budget stays spent.",
                    "数据已发布，已用的隐私预算不予退还。"
                )) } @else { (look.say(
                    "Nothing was released yet, so its privacy budget is given back.",
                    "尚未发布数据，隐私预算将予退还。"
                )) }
            }
        },
        // Only the account that has asked can take it back.
        signers: vec![value.requester],
        back: format!("/requests/{}", part(&id)),
        at_once: false,
    };
    let request = id.parse().map_err(|_| unreadable(&visit))?;
    signing::ask(&visit, RequestCancel { request }, asked).await
}
