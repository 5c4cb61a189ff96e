//! Applications for data, and their decisions.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_deid_core::loss::Loss;
use medveil_ledger::{
    AccountId, ObjectRef,
    action::RequestCancel,
    answer_rules::AnswerPlan,
    state::{
        contract::Contract,
        job::Job,
        request::{Request, RequestStatus, Subject},
    },
    terms::Terms,
    view::{Stage, Step},
};
use medveil_protocol::{DeliveryStatus, DutyKind, Event, List, Record, RequestRecord};

use super::{ballot, contracts, dossier, ledger::evidence, progress, trail::entries, views};
use crate::{
    Console,
    actor::{self, Actor},
    fields,
    names::Names,
    parts::{self, Tone},
    signing::{self, Asked, unreadable},
    titles,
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

/// The stage of a request, and whether its releases wait or have failed.
pub(super) fn mark(look: &Look, request: &RequestRecord) -> Html {
    let progress = request.delivery().map(|delivery| delivery.status);
    let (tone, word) = match (request.extra.stage, progress) {
        (Some(Stage::Approved), Some(DeliveryStatus::Failed)) => {
            (Tone::Bad, look.say("approved, release failed", "已批准，交付失败"))
        }
        (Some(Stage::Approved), Some(DeliveryStatus::Waiting)) => {
            (Tone::Waiting, look.say("approved, release delayed", "已批准，等待交付"))
        }
        (Some(Stage::Ended), Some(DeliveryStatus::Failed)) => {
            (Tone::Bad, look.say("release failed", "交付失败"))
        }
        (stage, _) => return views::mark(look, stage),
    };
    parts::mark(tone, word)
}

/// The same with the causes. The applicant's panel explains a refusal itself.
fn status(look: &Look, request: &RequestRecord, is_explained: bool) -> Html {
    let delivery = request.delivery();
    let has_failed = delivery.is_some_and(|delivery| delivery.status == DeliveryStatus::Failed);
    let reason = reason(&request.value.status).filter(|_| !has_failed && !is_explained);
    html! {
        (mark(look, request))
        @if let Some(reason) = reason { " " span .reason { (words::reason(look, reason)) } }
        @for dataset in delivery.iter().flat_map(|delivery| &delivery.datasets) {
            @if let (Some(en), Some(zh)) = (&dataset.detail, &dataset.detail_zh) {
                " " span .reason { (look.say(en, zh)) }
            }
        }
    }
}

/// The account whose steps are shown. A visitor without a session may hold the applicant's key.
pub(super) fn acting_account(
    look: &Look,
    request: &Request,
    actor: Option<&Actor>,
) -> Option<AccountId> {
    let is_anonymous = look.viewer.trusted && look.viewer.account.is_none();
    match actor {
        Some(actor) if actor.is_signed_in || actor.organisation != request.organisation => {
            views::account(Some(actor))
        }
        _ => is_anonymous.then_some(request.requester),
    }
}

async fn requests(visit: Visit) -> Result<Response, Fault> {
    let cursor = visit.parameter("cursor").map(|cursor| format!("&cursor={}", part(cursor)));
    let list = visit
        .get::<List<RequestRecord>>(format!("requests?limit=50{}", cursor.unwrap_or_default()))
        .await?;
    let names = Names::ask(&visit).await?;
    let look = &*visit;
    let columns = [
        (look.say("Application", "申请"), false),
        (look.say("Applicant", "申请机构"), false),
        (look.say("Purpose", "用途"), false),
        (look.say("Status", "状态"), false),
        (look.say("Submitted", "提交时间"), false),
    ];
    let rows = list.items.iter().map(|item| {
        vec![
            parts::link("request", &item.id),
            names.link(item.value.organisation),
            html! { (purposes(look, &item.value)) },
            status(look, item, false),
            parts::created(item),
        ]
    });
    let title = look.say("Applications", "申请");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        (parts::table(look, title, &columns, rows))
        (parts::next(look, &list, &[]))
    }))
}

pub(super) fn purposes(look: &Look, value: &Request) -> String {
    contracts::list(look, &value.ask.purposes, words::purpose)
}

async fn request(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let found = visit.get::<RequestRecord>(format!("requests/{}", part(&id))).await?;
    let (look, id, value) = (&*visit, &found.id, &found.value);
    let events = format!("events?limit=50&about=request/{id}");
    let history = visit.allowed::<List<Event>>(events).await?.unwrap_or_default().items;
    let names = Names::ask(&visit).await?;
    let datasets = super::datasets::links(&visit, &names, &value.ask.datasets).await?;
    let contract =
        visit.get::<Record<Contract>>(format!("contracts/{}", value.ask.contract)).await?;
    let assumptions = contracts::assumptions(&visit, &contract).await?;
    let actor = Actor::find(&visit, visit.parameter(actor::CHOSEN).unwrap_or_default()).await?;
    let job = visit.find::<Record<Job>>(format!("jobs/{id}")).await?.map(|job| job.value);

    let object = ObjectRef::request(id.parse().map_err(|_| unreadable(&visit))?);
    let account = acting_account(look, value, actor.as_ref());
    let view = views::with_duties(&visit, object, account).await?;

    let is_staff = !look.viewer.has("patient");
    let is_applicant = actor.as_ref().is_none_or(|actor| actor.organisation == value.organisation);
    // An approved query continues on its own page.
    let has_progress = job.is_none()
        || matches!(value.status, RequestStatus::Pending | RequestStatus::Refused { .. });
    let progress = if is_staff && is_applicant && has_progress {
        progress::panel(&visit, &names, &found, &history, (&view, account)).await?
    } else {
        html! {}
    };
    let project = match is_staff {
        true => super::projects::section(&visit, (id, value), &contract.value.terms, &view).await?,
        false => html! {},
    };
    let dossier = dossier::section(&visit, &names, id).await;
    let outlook = super::application::before_approval(&visit, id, value).await;
    let terms = &contract.value.terms;
    let previews = super::previews::before_voting(&visit, &names, id, value, terms).await;
    let has_budget = value.ask.epsilon > 0 && may_add_noise(&visit, value, terms).await;
    // These hold only digests. The status above says what they mean.
    let (notes, history): (Vec<_>, Vec<_>) =
        history.into_iter().partition(|event| event.kind == "audit.notarised");
    let question = dossier::question(&visit, id).await?;
    let oversight = super::freezes::actions(&visit, object).await?;
    let page = visit.page(titles::of(&visit, &object.to_string()).await);
    Ok(page.script("research.js").script("dossier.js").body(html! {
        p .kicker { (names.link(value.organisation)) }
        h1 { (parts::name("request", id)) }
        @match &job {
            Some(job) => p {
                (super::jobs::state(look, job, Some(view.stage))) " "
                a href={ "/jobs/" (id) } { (look.say("Open the query", "查看统计查询")) }
            },
            None => p { (status(look, &found, !parts::is_empty(&progress))) },
        }
        (views::obstacle(look, &names, &view))
        // The ballot names those who have yet to vote.
        (views::duties(look, view.duties.iter().filter(|duty| duty.kind != DutyKind::Application)))
        (progress)
        (project)
        @if is_staff { (dossier) (outlook) (previews) (question) }
        h2 { (look.say("Requested data", "申请内容")) }
        (datasets)
        (facts(look, &names, value, has_budget))
        (assumptions)
        @if is_staff {
            (ballot::section(look, &names, (id, value), terms, actor.as_ref(), &view))
        }
        @if !history.is_empty() {
            h2 { (look.say("History", "办理记录")) }
            (entries(look, &history, None))
        }
        @if !notes.is_empty() {
            details {
                summary { (look.say("Processing records", "处理过程存证")) " (" (notes.len()) ")" }
                (entries(look, &notes, None))
            }
        }
        (oversight)
        (evidence(look, &format!("/api/v1/requests/{id}")))
    }))
}

/// Whether a request may spend its privacy budget. A plan that releases exact records does not.
async fn may_add_noise(visit: &Visit, request: &Request, terms: &Terms) -> bool {
    if AnswerPlan::parse(terms.plan).is_some() {
        return true;
    }
    let plan = super::catalogue::plan(visit, request.ask.contract, terms).await.ok().flatten();
    plan.is_none_or(|plan| {
        plan.rules.iter().any(|rule| Loss::of_parameters(&rule.action.parameters()).is_some())
    })
}

fn facts(look: &Look, names: &Names, request: &Request, has_budget: bool) -> Html {
    let ask = &request.ask;
    let flag = |is: bool| {
        html! { @if is { (look.say(
            "Yes",
            "是"
        )) } @else { (look.say("No", "否")) } }
    };
    let classes = contracts::list(look, &ask.classes, words::class);
    let mut facts = vec![
        (look.say("Contract", "合同"), parts::link("contract", &ask.contract)),
        (look.say("Applicant", "申请人"), parts::name("account", &request.requester)),
        (look.say("Purpose", "用途"), html! { (purposes(look, request)) }),
        (look.say("Types of data", "数据类别"), html! { (classes) }),
        (look.say("Commercial use", "商业用途"), flag(ask.commercial)),
        (look.say("Transfer abroad", "数据出境"), flag(ask.abroad.is_some())),
        (look.say("Ethics approval", "伦理批件"), dossier::ethics(look, ask.ethics)),
    ];
    if has_budget {
        facts.push((
            look.say("Privacy budget (ε)", "隐私预算（ε）"),
            html! { (fields::decimal(ask.epsilon)) },
        ));
    }
    if ask.subject != Subject::Cohort {
        facts.push((look.say("Scope", "范围"), html! { (look.say("One patient", "单个患者")) }));
    }
    for (approve, label) in
        [(true, look.say("Approved by", "批准方")), (false, look.say("Refused by", "驳回方"))]
    {
        let votes = request.votes.iter().filter(|(_, vote)| **vote == approve);
        let voters = Vec::from_iter(votes.map(|(voter, _)| voter));
        facts.extend((!voters.is_empty()).then(|| (label, names.links(voters))));
    }
    if let RequestStatus::Granted(grant) = &request.status {
        let risk = fields::decimal(u64::from(grant.max_risk_ppm) * 100);
        facts.extend([
            (look.say("Access until", "使用期限至"), parts::time(grant.until_ms)),
            (look.say("Maximum re-identification risk", "重标识风险上限"), html! { (risk) " %" }),
            (look.say("Minimum number of patients", "最少患者数"), html! { (grant.min_cohort) }),
        ]);
    }
    parts::facts(facts.into_iter().map(|(label, value)| (label.to_owned(), value)))
}

/// Asks for the signature that withdraws an application.
async fn cancel(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let found = visit.get::<Record<Request>>(format!("requests/{}", part(&id))).await?;
    let request = found.id.parse().map_err(|_| unreadable(&visit))?;
    let (look, back) = (&*visit, format!("/requests/{request}"));
    let account = acting_account(look, &found.value, Actor::find(&visit, "").await?.as_ref());
    let view = views::find(&visit, ObjectRef::request(request), account).await?;
    let Some(consequences) = view.offer(Step::Withdraw) else {
        return views::refusal(&visit, &view, Step::Withdraw, &back).await;
    };
    let asked = Asked {
        title: look.say("Withdraw the application", "撤回申请"),
        words: html! {
            p .sentence { (parts::name("request", &request)) }
            p { (look.say("No more data will be released for it.", "撤回后不再据此交付数据。")) }
            (views::consequences(look, consequences))
        },
        signers: Vec::from_iter(account),
        back,
        at_once: false,
    };
    signing::ask(&visit, RequestCancel { request }, asked).await
}
