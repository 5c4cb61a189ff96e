//! Projects: their teams and renewals, what a delivery has changed, and deletions to confirm.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_ledger::{
    Action,
    action::{DeliveryAttest, ProjectOrder, ProjectRenew},
    id::RequestId,
    role::Capacity,
    state::{
        account::Account,
        parameters::Parameters,
        project::{Deliveries, PROJECT_RULES, Project},
        request::{Request, RequestStatus, Subject},
    },
    terms::Terms,
};
use medveil_protocol::Record;

use crate::{
    Console,
    actor::Actor,
    parts,
    signing::{self, Asked, unreadable},
    visit::{Fault, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/requests/{id}/order", get(order))
        .route("/requests/{id}/renew", get(renew))
        .route("/requests/{id}/renewal", get(approve_renewal))
        .route("/releases/{id}/deletion", get(attest))
}

/// The project of a request for a cohort, once the members have adopted projects.
async fn find(visit: &Visit, id: &str, request: &Request) -> Result<Option<Project>, Fault> {
    let parameters = visit.get::<Record<Parameters>>("parameters/current").await?;
    if parameters.value.rules < PROJECT_RULES || request.ask.subject != Subject::Cohort {
        return Ok(None);
    }
    let found = visit.allowed::<Record<Project>>(format!("requests/{id}/project")).await?;
    Ok(Some(found.map_or_else(|| Project::new(request), |found| found.value)))
}

/// Whether the visitor may use a request. A visitor without a session may hold any key.
pub(super) async fn may_use(visit: &Visit, id: &str, request: &Request) -> Result<bool, Fault> {
    let Some(session) = visit.session().await? else { return Ok(true) };
    let own = session.account.filter(|_| session.organisation == Some(request.organisation));
    let Some(account) = own else { return Ok(false) };
    let Some(project) = find(visit, id, request).await? else {
        return Ok(account == request.requester);
    };
    let found = visit.allowed::<Record<Account>>(format!("accounts/{account}")).await?;
    Ok(project.team.contains(&account)
        || found.is_some_and(|found| found.value.capacity == Capacity::Administrator))
}

/// The team, the schedule and the renewal of a granted request, with the visitor's next steps.
pub(super) async fn section(
    visit: &Visit,
    id: &str,
    request: &Request,
    terms: &Terms,
) -> Result<Html, Fault> {
    let is_granted = matches!(request.status, RequestStatus::Granted(_));
    let project = find(visit, id, request).await?.filter(|_| is_granted);
    let Some(project) = project.filter(|_| !request.released.is_empty()) else {
        return Ok(html! {});
    };
    let actor = Actor::find(visit, "").await?;
    let may_ask = actor.is_some() && terms.price.fen == 0 && may_use(visit, id, request).await?;
    let may_approve = actor.zip(project.renewal.as_ref()).is_some_and(|(actor, approvals)| {
        actor.is_among(&terms.approvals.committee) && !actor.is_among(approvals)
    });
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
    let button = |step: &str, en, zh| {
        html! { a .button href={ "/requests/" (id) "/" (step) } { (visit.say(en, zh)) } " " }
    };
    Ok(html! {
        h2 { (visit.say("Project", "项目")) }
        (hosted)
        (parts::facts(facts))
        p {
            @if may_ask { (button("order", "Get the latest data", "获取最新数据")) }
            @if may_ask && project.renewal.is_none() { (button("renew", "Renew", "续期")) }
            @if may_approve { (button("renewal", "Approve the renewal", "批准续期")) }
        }
    })
}

/// What the latest delivery of a release has changed, and the deletion that is still open.
pub(super) async fn changes(
    visit: &Visit,
    release: &str,
    is_user: bool,
    knows: medveil_words::Text,
) -> Result<Html, Fault> {
    let found =
        visit.allowed::<Record<Deliveries>>(format!("releases/{release}/deliveries")).await?;
    let Some(Deliveries { number, patients, risk_ppm, deletions, .. }) = found.map(|one| one.value)
    else {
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
        @if let Some(due_ms) = deletions.values().min() {
            p .notice {
                (visit.say(
                    "The recipient must delete this hospital's rows of the patients in \
                     delivery-withdrawn.lst by ",
                    "接收方须删除 delivery-withdrawn.lst 所列患者在该医院的记录，截止时间："
                ))
                (parts::time(*due_ms))
            }
            @if is_user {
                p {
                    a .button href={ "/api/v1/releases/" (release) "/deletions/file" } {
                        (visit.say("Get the list of patients", "获取患者名单"))
                    }
                    " "
                    a .button href={ "/releases/" (release) "/deletion" } {
                        (visit.say("Confirm the deletion", "确认已删除"))
                    }
                }
            }
        }
    })
}

/// The request in an address. The node explains what is wrong with an unknown one.
async fn existing(visit: &Visit, id: &str) -> Result<RequestId, Fault> {
    let found = visit.get::<Record<Request>>(format!("requests/{}", part(id))).await?;
    found.id.parse().map_err(|_| unreadable(visit))
}

async fn order(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let action = ProjectOrder { project: existing(&visit, &id).await? };
    let title = visit.say("Get the latest data", "获取最新数据");
    let text = visit.say(
        "Each hospital will make a delivery of its latest records, with the same pseudonyms.",
        "各医院将按最新记录生成一次交付，假名保持不变。",
    );
    ask(&visit, action.into(), ("request", &id), title, text).await
}

async fn renew(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let project = existing(&visit, &id).await?;
    let text = visit.say(
        "A new access period begins once the committee, if there is one, has approved.",
        "合同设有审批委员会的，经其批准后开始新的使用期限；否则立即开始。",
    );
    let action = ProjectRenew { project, approve: false }.into();
    ask(&visit, action, ("request", &id), visit.say("Renew", "续期"), text).await
}

async fn approve_renewal(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let project = existing(&visit, &id).await?;
    let text = visit.say(
        "Your organisation agrees to a new access period for this project.",
        "本机构同意该项目开始新的使用期限。",
    );
    let action = ProjectRenew { project, approve: true }.into();
    ask(&visit, action, ("request", &id), visit.say("Approve the renewal", "批准续期"), text).await
}

async fn attest(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let path = format!("releases/{}/deliveries", part(&id));
    let found = visit.get::<Record<Deliveries>>(path).await?.value;
    let number = found.deletions.into_keys().fold(found.number, u64::max);
    let action = DeliveryAttest { release: id.parse().map_err(|_| unreadable(&visit))?, number };
    let en = format!(
        "You declare that your organisation has deleted the patients withdrawn up to delivery \
         {number} from every copy, including backups."
    );
    let zh =
        format!("您声明本机构已从全部副本（包括备份）中删除截至第 {number} 次交付撤回的患者。");
    let title = visit.say("Confirm the deletion", "确认已删除");
    ask(&visit, action.into(), ("release", &id), title, visit.say(&en, &zh)).await
}

/// Asks for the signature under an action on a request or a release.
async fn ask(
    visit: &Visit,
    action: Action,
    (kind, id): (&str, &str),
    title: &str,
    text: &str,
) -> Result<Response, Fault> {
    let signers = Actor::for_action(visit, action.spec().name).await?.accounts;
    let words = html! { p .sentence { (parts::name(kind, &id)) } p { (text) } };
    let back = format!("/{kind}s/{}", part(id));
    signing::ask(visit, action, Asked { title, words, signers, back, at_once: false }).await
}
