//! The state of an application, and the applicant's next step.

use maud::{Html, html};
use medveil_ledger::{
    AccountId, ObjectRef, ReleaseId,
    state::{job::Job, request::RequestStatus},
    view::{Stage, Step},
};
use medveil_protocol::{DeliveryStatus, Event, List, Record, RequestRecord, View};

use super::{
    application, deliveries, downloads, jobs,
    requests::{self, purposes},
    views,
};
use crate::{
    names::Names,
    parts::{self, Tone},
    reasons::{Reason, explain},
    signing::unreadable,
    todo::Todo,
    visit::{Fault, Look, Visit},
};

/// The visitor's recent applications and queries.
pub(super) async fn todos(visit: &Visit) -> Result<Vec<Todo>, Fault> {
    let session = visit.session().await?.and_then(|it| it.account.zip(it.organisation));
    let Some((account, organisation)) = session else { return Ok(Vec::new()) };
    let list = format!("requests?limit=100&organisation={organisation}");
    let mut requests = visit.get::<List<RequestRecord>>(list).await?.items;
    requests.retain(|Record { value, .. }| {
        value.requester == account && !matches!(value.status, RequestStatus::Cancelled { .. })
    });
    requests.truncate(20);
    let mut todos = Vec::new();
    for request in requests {
        let job = visit.find::<Record<Job>>(format!("jobs/{}", request.id)).await?;
        todos.push(Todo {
            title: parts::name("request", &request.id),
            detail: html! { (purposes(visit, &request.value)) },
            href: format!("/{}/{}", if job.is_some() { "jobs" } else { "requests" }, request.id),
            state: match job {
                Some(job) => jobs::state(visit, &job.value, request.extra.stage),
                None => state(visit, &request),
            },
            time_ms: request.time_ms,
        });
    }
    Ok(todos)
}

fn state(look: &Look, request: &RequestRecord) -> Html {
    let delivery = request.delivery().map(|delivery| delivery.status);
    let (tone, text) = match (request.extra.stage, delivery) {
        (Some(Stage::Approved), Some(DeliveryStatus::Released)) => {
            (Tone::Good, look.say("ready to download", "可下载"))
        }
        (Some(Stage::Approved), Some(DeliveryStatus::Preparing) | None) => {
            (Tone::Waiting, look.say("in preparation", "准备中"))
        }
        _ => return requests::mark(look, request),
    };
    parts::mark(tone, text)
}

/// The applicant's part of a request's page. With `research.js`, the page follows changes.
pub(super) async fn panel(
    visit: &Visit,
    names: &Names,
    request: &RequestRecord,
    events: &[Event],
    (view, account): (&View, Option<AccountId>),
) -> Result<Html, Fault> {
    let (look, id, value) = (&**visit, &request.id, &request.value);
    let counts = application::counts(visit, id).await?;
    if !parts::is_empty(&counts) {
        return Ok(counts);
    }
    if matches!(value.status, RequestStatus::Cancelled { .. }) {
        return Ok(apply_again(look, request));
    }
    if let RequestStatus::Refused { reason, .. } | RequestStatus::Ended { reason, .. } =
        &value.status
    {
        let event = events.iter().find(|event| event.facts.text("reason") == Some(reason.as_str()));
        let facts = event.map(|event| event.facts.clone()).unwrap_or_default();
        return Ok(html! { section .panel {
            p { (explain(look, names, Reason { name: reason, facts })) }
            (remedies(look, request))
            (apply_again(look, request))
        } });
    }
    let withdrawal = html! {
        @if view.offer(Step::Withdraw).is_some() {
            p { a href={ "/requests/" (id) "/cancel" } {
                (look.say("Withdraw application", "撤回申请"))
            } }
        }
    };
    let releases = releases(visit, names, request, account).await?;
    if !matches!(view.stage, Stage::AwaitingApproval | Stage::Approved) {
        return Ok(html! { section .panel {
            @if !value.released.is_empty() { (releases) }
            @if view.stage == Stage::ContractAmended { (apply_again(look, request)) }
            (withdrawal)
        } });
    }
    let is_waiting = value.released.len() < value.ask.datasets.len();
    let remedies = remedies(look, request);
    let stage =
        if value.status == RequestStatus::Pending { 1 } else { 3 - usize::from(is_waiting) };
    Ok(html! {
        section .panel #progress data-poll=[is_waiting.then_some("reload")] {
            (stages(look, stage))
            @if stage > 1 { (releases) }
            (remedies)
            @if !parts::is_empty(&remedies) { (apply_again(look, request)) }
            @if is_waiting && parts::is_empty(&remedies) {
                p { (look.say(
                    "Nothing more is needed from you. This page updates by itself.",
                    "您暂时无需操作，本页会自动更新进度。"
                )) }
            }
            (withdrawal)
        }
    })
}

/// Opens the form with this application's content.
fn apply_again(look: &Look, request: &RequestRecord) -> Html {
    let href = format!("/contracts/{}/apply?copy={}", request.value.ask.contract, request.id);
    html! { p { a .button href=(href) { (look.say("Apply again", "重新申请")) } } }
}

/// What the applicant can do about each release that has failed.
fn remedies(look: &Look, request: &RequestRecord) -> Html {
    let all = request.delivery().into_iter().flat_map(|delivery| &delivery.datasets);
    let ask_owner = look.say(
        "Contact the hospital's data steward before you apply again.",
        "请先联系医院的数据管理员，再重新申请。",
    );
    html! {
        @for failed in all.filter(|it| it.status == DeliveryStatus::Failed) {
            @let code = failed.reason.as_deref().unwrap_or_default();
            p .notice {
                (parts::link("dataset", &failed.dataset)) (look.say(": ", "："))
                (deliveries::remedy(look, code).unwrap_or(ask_owner))
            }
        }
    }
}

/// The four stages of an application; `current` counts from 0.
pub(super) fn stages(look: &Look, current: usize) -> Html {
    let names = [
        look.say("Submitted", "提交"),
        look.say("Approval", "审批"),
        look.say("Processing", "医院处理"),
        look.say("Ready", "完成"),
    ];
    html! {
        ol .stages aria-label=(look.say("Progress", "进度")) {
            @for (at, name) in names.into_iter().enumerate() {
                li .reached[at <= current] aria-current=[(at == current).then_some("step")] {
                    (name)
                }
            }
        }
    }
}

async fn releases(
    visit: &Visit,
    names: &Names,
    request: &RequestRecord,
    account: Option<AccountId>,
) -> Result<Html, Fault> {
    let (look, value) = (&**visit, &request.value);
    let id = request.id.parse().map_err(|_| unreadable(visit))?;
    let mut lines = Vec::new();
    for dataset in value.ask.datasets.iter() {
        let release = ReleaseId::derive(id, *dataset);
        lines.push(if value.released.contains(dataset) {
            let view = views::find(visit, ObjectRef::release(release), account).await?;
            html! {
                span { (look.say("Release: ", "发布包：")) (parts::link("release", &release)) }
                (downloads::offer(look, names, (release, &view), value))
            }
        } else {
            html! {
                (parts::name("dataset", dataset))
                (parts::mark(Tone::Waiting, look.say("not delivered yet", "尚未交付")))
            }
        });
    }
    Ok(html! { @for line in lines { p .delivery { (line) } } })
}
