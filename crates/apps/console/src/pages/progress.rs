//! The state of an application, and the applicant's next step.

use maud::{Html, html};
use medveil_ledger::{
    ReleaseId,
    state::{
        job::Job,
        request::{Request, RequestStatus},
    },
};
use medveil_protocol::{DeliveryStatus, Event, List, Record, RequestRecord};

use super::{application, deliveries, downloads, jobs, requests::purposes};
use crate::{
    names::Names,
    parts::{self, Tone},
    reasons::{Reason, explain},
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
                Some(job) => jobs::state(visit, &job.value, &request.value.status),
                None => state(visit, &request),
            },
            time_ms: request.time_ms,
        });
    }
    Ok(todos)
}

fn state(look: &Look, request: &RequestRecord) -> Html {
    let delivery = request.delivery().map(|delivery| delivery.status);
    let (tone, text) = match (&request.value.status, delivery) {
        (_, Some(DeliveryStatus::Failed)) => (Tone::Bad, look.say("release failed", "交付失败")),
        (RequestStatus::Granted(_), Some(DeliveryStatus::Released)) => {
            (Tone::Good, look.say("ready to download", "可下载"))
        }
        (status, _) => return decision(look, status),
    };
    parts::mark(tone, text)
}

pub(super) fn decision(look: &Look, status: &RequestStatus) -> Html {
    let (tone, text) = match status {
        RequestStatus::Pending => (Tone::Waiting, look.say("awaiting approval", "待审批")),
        RequestStatus::Granted(_) => (Tone::Waiting, look.say("in preparation", "准备中")),
        RequestStatus::Refused { .. } => (Tone::Bad, look.say("refused", "未获批准")),
        RequestStatus::Ended { .. } => (Tone::Plain, look.say("ended", "已终止")),
        RequestStatus::Cancelled { .. } => (Tone::Plain, look.say("withdrawn", "已撤回")),
    };
    parts::mark(tone, text)
}

/// The applicant's part of a request's page. With `research.js`, the page follows changes.
pub(super) async fn panel(
    visit: &Visit,
    names: &Names,
    request: &RequestRecord,
    events: &[Event],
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
    let is_applicant = super::projects::may_use(visit, id, value).await?;
    let is_hosted = super::hosting::find(visit, value.ask.contract).await?.is_some();
    let is_waiting = value.released.len() < value.ask.datasets.len();
    let remedies = remedies(look, request);
    let stage =
        if value.status == RequestStatus::Pending { 1 } else { 3 - usize::from(is_waiting) };
    Ok(html! {
        section .panel #progress data-poll=[is_waiting.then_some("reload")] {
            (stages(look, stage))
            @if stage > 1 { (releases(look, id, value, is_applicant && !is_hosted)) }
            (remedies)
            @if !parts::is_empty(&remedies) { (apply_again(look, request)) }
            @if is_waiting && parts::is_empty(&remedies) {
                p { (look.say(
                    "Nothing more is needed from you. This page updates by itself.",
                    "您暂时无需操作，本页会自动更新进度。"
                )) }
            }
            @if is_applicant {
                p { a href={ "/requests/" (id) "/cancel" } {
                    (look.say("Withdraw application", "撤回申请"))
                } }
            }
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

fn releases(look: &Look, id: &str, request: &Request, is_applicant: bool) -> Html {
    html! {
        @for dataset in request.ask.datasets.iter() {
            p .delivery {
                @if let (Ok(id), true) = (id.parse(), request.released.contains(dataset)) {
                    @let release = ReleaseId::derive(id, *dataset).to_string();
                    span { (look.say("Release: ", "发布包：")) (parts::link("release", &release)) }
                    @if is_applicant { (downloads::button(look, &release, Some(request))) }
                } @else {
                    (parts::name("dataset", dataset))
                    (parts::mark(Tone::Waiting, look.say("not delivered yet", "尚未交付")))
                }
            }
        }
    }
}
