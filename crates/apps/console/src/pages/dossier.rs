//! The application of a request and the reasons for votes, as parts of its pages.

use std::time::Duration;

use maud::{Html, html};
use medveil_ledger::{
    Digest,
    state::{job::JobQuestion, parameters::Parameters, request::Request},
};
use medveil_protocol::{Application, Dossier, Record, document::DocumentKind};

use crate::{
    names::Names,
    parts,
    visit::{Fault, Look, Visit, part},
};

/// Whether a request is only a feasibility count, which needs no decision.
pub(super) async fn is_count(visit: &Visit, id: &str, request: &Request) -> bool {
    if !DocumentKind::Selection.matches(request.ask.query) {
        return false;
    }
    let dossier = tokio::time::timeout(Duration::from_secs(1), read(visit, id)).await;
    let criteria = dossier.ok().and_then(|dossier| dossier.ok()??.criteria);
    criteria.is_some_and(|criteria| super::application::cohort::is_count(&criteria))
}

/// The statistical query of a request, if it has one.
pub(super) async fn question(visit: &Visit, id: &str) -> Result<Html, Fault> {
    let found = visit.allowed::<Record<JobQuestion>>(format!("jobs/{}/question", part(id))).await?;
    Ok(html! {
        @if let Some(question) = found {
            h2 { (visit.say("The query", "查询内容")) }
            (super::jobs::in_words(visit, &question.value.text))
        }
    })
}

/// The ethics approval that a request names. `dossier.js` compares files with its digest.
pub(super) fn ethics(look: &Look, digest: Option<Digest>) -> Html {
    let Some(digest) = digest else { return html! { (look.say("None", "无")) } };
    html! {
        div data-ethics=(digest) data-found=(look.say("Matches ", "与此文件一致："))
            data-missing=(look.say("No matching file", "未找到一致的文件")) {
            span role="status" { (look.say("Declared by the applicant", "申请方已声明")) }
            details .more {
                @let label = look.say("Compare with my copy", "与本地文件比对");
                summary { (label) }
                input type="file" aria-label=(label);
            }
        }
    }
}

pub(super) async fn section(visit: &Visit, names: &Names, id: &str) -> Html {
    let look = &**visit;
    let unavailable = html! { p .notice { (look.say(
        "Some documents are unavailable. Try again before you vote.",
        "部分申请材料暂时无法取得，请稍后重试再审批。"
    )) } };
    let dossier = match read(visit, id).await {
        Ok(dossier) => dossier.unwrap_or_default(),
        Err(fault) if matches!(fault.problem.status, 401 | 403) => {
            return html! { p .note { (look.say(
                "Only the applicant, the data owners and the committee can read an application, \
                 after signing in at one of their nodes.",
                "申请书仅供申请方、数据持有方和委员会在其节点登录后查阅。"
            )) } };
        }
        Err(_) => return unavailable,
    };
    html! {
        @if !dossier.unavailable.is_empty() { (unavailable) }
        @if let Some(found) = &dossier.application { (application(look, id, found)) }
        @if dossier.filed_late {
            p .notice { (look.say("Filed after voting began.", "申请书在投票开始后才提交。")) }
        }
        @if let Some(criteria) = &dossier.criteria {
            h2 { (look.say("Cohort criteria", "入组条件")) }
            (super::application::cohort::describe(look, criteria))
            @if !are_criteria_enforced(visit).await {
                p .notice { (look.say(
                    "Until the members adopt rules 3, an older node may ignore these criteria.",
                    "成员采用第 3 版规则之前，旧版节点可能忽略这些条件。"
                )) }
            }
        }
        @for vote in &dossier.votes {
            @if let Some(reason) = &vote.reason {
                p {
                    (names.link(vote.organisation))
                    @if vote.approve { (look.say(" approved:", "已批准，意见：")) }
                    @else { (look.say(" refused:", "已驳回，意见：")) }
                }
                p .said.authored { bdi { (reason) } }
            }
        }
    }
}

fn application(look: &Look, id: &str, application: &Application) -> Html {
    let text = |text: &str| html! { bdi .authored { (text) } };
    let files = html! {
        @if application.documents.is_empty() { (look.say("none", "无")) }
        @for file in &application.documents {
            a data-attachment download=(file.name)
                href={ "/api/v1/requests/" (part(id)) "/documents/" (file.digest) "?content=1" } {
                bdi { (file.name) }
            }
            br;
        }
    };
    html! {
        section .panel {
            h2 { (look.say("Aim", "研究目的")) }
            p { (text(&application.aim)) }
            (parts::facts([
                (look.say("Investigator", "课题负责人").into(), text(&application.investigator)),
                (look.say("Documents", "附件").into(), files),
            ]))
        }
    }
}

async fn are_criteria_enforced(visit: &Visit) -> bool {
    let parameters = visit.get::<Record<Parameters>>("parameters/current").await;
    parameters.is_ok_and(|parameters| parameters.value.rules >= 3)
}

async fn read(visit: &Visit, id: &str) -> Result<Option<Dossier>, Fault> {
    visit.find(format!("requests/{}/dossier", part(id))).await
}
