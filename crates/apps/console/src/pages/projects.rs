//! Projects: their teams, orders and renewals, and what a delivery has changed.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_ledger::{
    Action, ObjectRef, Text,
    action::{ProjectOrder, ProjectRefuseRenewal, ProjectRenew},
    id::RequestId,
    state::{
        parameters::Parameters,
        project::{Deliveries, PROJECT_RULES, Project},
        request::{Request, RequestStatus, Subject},
    },
    terms::Terms,
    view::Step,
};
use medveil_protocol::{Record, View};

use super::views;
use crate::{
    Console,
    actor::Actor,
    parts,
    signing::{self, Asked, unreadable},
    visit::{Fault, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/requests/{id}/order", get(|visit, id| ask(visit, id, &ORDER)))
        .route("/requests/{id}/renew", get(|visit, id| ask(visit, id, &RENEW)))
        .route("/requests/{id}/renewal", get(|visit, id| ask(visit, id, &APPROVE)))
        .route("/requests/{id}/no-renewal", get(|visit, id| ask(visit, id, &REFUSE)))
}

/// The button and the signing page of a step.
struct Button {
    step: Step,
    /// The last part of its address.
    path: &'static str,
    name: Text,
    about: Text,
    action: fn(RequestId) -> Action,
}

const ORDER: Button = Button {
    step: Step::Order,
    path: "order",
    name: Text::new("Get the latest data", "获取最新数据"),
    about: Text::new(
        "Each hospital will make a delivery of its latest records, with the same pseudonyms.",
        "各医院将按最新记录生成一次交付，假名保持不变。",
    ),
    action: |project| ProjectOrder { project }.into(),
};

const RENEW: Button = Button {
    step: Step::Renew,
    path: "renew",
    name: Text::new("Renew", "续期"),
    about: Text::new(
        "A new access period begins once the committee, if there is one, has approved.",
        "合同设有审批委员会的，经其批准后开始新的使用期限；否则立即开始。",
    ),
    action: |project| ProjectRenew { project, approve: false }.into(),
};

const APPROVE: Button = Button {
    step: Step::ApproveRenewal,
    path: "renewal",
    name: Text::new("Approve the renewal", "批准续期"),
    about: Text::new(
        "Your organisation agrees to a new access period for this project.",
        "本机构同意该项目开始新的使用期限。",
    ),
    action: |project| ProjectRenew { project, approve: true }.into(),
};

const REFUSE: Button = Button {
    step: Step::RefuseRenewal,
    path: "no-renewal",
    name: Text::new("Refuse the renewal", "驳回续期"),
    about: Text::new(
        "Your organisation is against a new access period. The present one runs to its end.",
        "本机构不同意开始新的使用期限，现有期限不受影响。",
    ),
    action: |project| ProjectRefuseRenewal { project }.into(),
};

/// The project of a request for a cohort, once the members have adopted projects.
async fn find(visit: &Visit, id: &str, request: &Request) -> Result<Option<Project>, Fault> {
    let parameters = visit.get::<Record<Parameters>>("parameters/current").await?;
    if parameters.value.rules < PROJECT_RULES || request.ask.subject != Subject::Cohort {
        return Ok(None);
    }
    let found = visit.allowed::<Record<Project>>(format!("requests/{id}/project")).await?;
    Ok(Some(found.map_or_else(|| Project::new(request), |found| found.value)))
}

/// The team, the schedule and the renewal of a granted request, with the visitor's next steps.
pub(super) async fn section(
    visit: &Visit,
    (id, request): (&str, &Request),
    terms: &Terms,
    view: &View,
) -> Result<Html, Fault> {
    let is_granted = matches!(request.status, RequestStatus::Granted(_));
    let project = find(visit, id, request).await?.filter(|_| is_granted);
    let Some(project) = project.filter(|_| !request.released.is_empty()) else {
        return Ok(html! {});
    };
    let hosted = super::hosting::section(visit, id).await?;
    let team =
        html! { @for account in &project.team { div { (parts::name("account", account)) } } };
    let mut facts = vec![(visit.say("Team", "项目组"), team)];
    if let Some(schedule) = project.schedule {
        facts.push((
            visit.say("Delivered every", "交付间隔"),
            html! { (parts::span(visit, schedule.every_ms)) },
        ));
    }
    if let Some(approvals) = &project.renewal {
        let count = html! { (approvals.len()) " / " (terms.approvals.needed) };
        facts.push((visit.say("Approvals of the renewal", "续期已获批准数"), count));
    }
    let facts = facts.into_iter().map(|(label, value)| (label.to_owned(), value));
    Ok(html! {
        h2 { (visit.say("Project", "项目")) }
        (hosted)
        (parts::facts(facts))
        p .next {
            @for button in [&ORDER, &RENEW, &APPROVE, &REFUSE] {
                @if view.offer(button.step).is_some() {
                    a .button .danger[button.step == Step::RefuseRenewal]
                        href={ "/requests/" (id) "/" (button.path) } { (visit.text(&button.name)) }
                }
            }
        }
    })
}

/// What the latest delivery of a release has changed.
pub(super) async fn changes(visit: &Visit, release: &str, knows: Text) -> Result<Html, Fault> {
    let found =
        visit.allowed::<Record<Deliveries>>(format!("releases/{release}/deliveries")).await?;
    let Some(Deliveries { number, patients, risk_ppm, .. }) = found.map(|one| one.value) else {
        return Ok(html! {});
    };
    let facts = [
        (visit.say("Patients added", "新增患者"), parts::number(patients.added)),
        (
            visit.say("Patients with changed records", "记录有变更的患者"),
            parts::number(patients.changed),
        ),
        (visit.say("Patients withdrawn", "撤回的患者"), parts::number(patients.withdrawn)),
        (
            visit.say("Risk of all deliveries together", "历次交付的综合风险"),
            format!(
                "{} · {}",
                super::releases::percent(risk_ppm),
                super::releases::assuming(visit, knows)
            ),
        ),
    ];
    let facts = facts.map(|(label, value)| (label.to_owned(), html! { (value) }));
    Ok(html! {
        // A deletion may be ordered before any delivery is described.
        @if number > 0 {
            h2 { (visit.say("Delivery ", "第 ")) (number) (visit.say("", " 次交付")) }
            (parts::facts(facts))
        }
    })
}

/// Asks for the signature under a step, if the ledger would accept it.
async fn ask(visit: Visit, Path(id): Path<String>, button: &Button) -> Result<Response, Fault> {
    // The node explains what is wrong with an unknown request.
    let found = visit.get::<Record<Request>>(format!("requests/{}", part(&id))).await?;
    let project: RequestId = found.id.parse().map_err(|_| unreadable(&visit))?;
    let (action, back) = ((button.action)(project), format!("/requests/{project}"));
    let actor = Actor::for_action(&visit, action.spec().name).await?;

    let view = views::find(&visit, ObjectRef::request(project), views::account(Some(&actor)));
    let view = view.await?;
    let Some(consequences) = view.offer(button.step) else {
        return views::refusal(&visit, &view, button.step, &back).await;
    };
    let words = html! {
        p .sentence { (parts::name("request", &project)) }
        p { (visit.text(&button.about)) }
        (views::consequences(&visit, consequences))
    };
    let (title, signers) = (visit.text(&button.name), actor.accounts);
    signing::ask(&visit, action, Asked { title, words, signers, back, at_once: false }).await
}
