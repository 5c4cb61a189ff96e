//! Downloads a release: the applicant signs an access, and the node decrypts it into a ZIP file.
//! A view-only release is shown instead.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_ledger::{
    ObjectRef, ReleaseId,
    action::AccessRequest,
    state::{
        access::Access,
        release::Release,
        request::{Request, Subject},
    },
    view::{Stage, Step},
};
use medveil_protocol::{DownloadKeys, Empty, Record, View, care::ViewedRelease};

use super::views;
use crate::{
    Console,
    actor::Actor,
    names::Names,
    parts,
    reasons::explain,
    signing::{self, Asked, unreadable},
    visit::{Fault, Look, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/releases/{id}/download", get(download))
}

fn label(look: &Look, is_view_only: bool) -> &'static str {
    match is_view_only {
        true => look.say("View the records", "查看病历"),
        false => look.say("Download data", "下载数据"),
    }
}

/// The button if the ledger would grant an access. A recipient learns why a usable release waits.
pub(super) fn offer(
    look: &Look,
    names: &Names,
    (release, view): (ReleaseId, &View),
    request: &Request,
) -> Html {
    let is_usable = matches!(view.stage, Stage::Delivered | Stage::DeletionDue);
    let is_for_others = |name: &str| {
        ["access.not_yours", "authority.", "hosting."].iter().any(|it| name.starts_with(it))
    };
    html! {
        @match view.refusal(Step::Fetch) {
            None if view.offer(Step::Fetch).is_some() => {
                a .button href={ "/releases/" (release) "/download" } {
                    (label(look, request.ask.subject != Subject::Cohort))
                }
            }
            Some(reason) if is_usable && !is_for_others(&reason.name) => {
                span .reason { (explain(look, names, reason)) }
            }
            _ => {}
        }
    }
}

async fn download(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    if let Some(access) = visit.parameter("signed") {
        return ready(&visit, access).await;
    }
    let actor = Actor::for_action(&visit, "access.request").await?;
    let owner = visit.get::<Record<Release>>(format!("releases/{}", part(&id))).await?;
    let release: ReleaseId = id.parse().map_err(|_| unreadable(&visit))?;
    let back = format!("/releases/{release}");
    let view = views::find(&visit, ObjectRef::release(release), views::account(Some(&actor)));
    let view = view.await?;
    if view.offer(Step::Fetch).is_none() {
        return views::refusal(&visit, &view, Step::Fetch, &back).await;
    }
    let is_view_only = is_view_only(&visit, &owner.value).await?;
    let (look, owner) = (&*visit, owner.value.organisation);
    let title = label(look, is_view_only);
    let alternative = html! {
        details {
            summary { (look.say("Decrypt on your own computer instead", "改为在本机解密")) }
            pre .said { "medveil release fetch " (release) " --out release --account KEY" }
        }
    };
    let path = format!("releases/{release}/download-keys");
    let DownloadKeys { version, keys, .. } = match visit.post(path, Empty::default()).await {
        Err(fault) if fault.problem.code == "download.other_node" => {
            return Ok(visit.page(title).status(403).body(html! {
                h1 { (title) }
                p .notice {
                    (look.say("This node may not see these data. ", "本节点无权接触这些数据。"))
                    (look.text(&fault.problem.title)) (look.say(": ", "："))
                    (parts::link("organisation", &owner))
                }
                (alternative)
            }));
        }
        keys => keys?,
    };
    let words = html! {
        p .sentence { (parts::name("release", &release)) }
        p { (look.say(
            "The contract and the patients' consents are checked again. Your access is recorded in \
             the audit log, and charged if the contract has a price.",
            "系统将再次核验合同和患者授权。本次访问会记入审计日志；合同约定收费的，将按约计费。"
        )) }
        (alternative)
        (signing::continue_at(&format!("{back}/download?signed=")))
    };
    let asked = Asked { title, words, signers: actor.accounts, back, at_once: false };
    signing::ask(&visit, AccessRequest { release, version, keys }, asked).await
}

/// Only view-only contracts have requests about one patient (DEC-4).
async fn is_view_only(visit: &Visit, release: &Release) -> Result<bool, Fault> {
    let request = visit.allowed::<Record<Request>>(format!("requests/{}", release.request)).await?;
    Ok(request.is_some_and(|request| request.value.ask.subject != Subject::Cohort))
}

async fn viewed(visit: &Visit, access: &str) -> Result<Response, Fault> {
    let release = visit.get::<ViewedRelease>(format!("accesses/{}/view", part(access))).await?;
    let (look, now_ms) = (&**visit, visit.tip().await?.1.time_ms);
    let title = look.say("De-identified records", "去标识化病历");
    Ok(visit.page(title).body(html! {
        p .care-unprinted { (look.say("These records are view only.", "该病历仅供查看。")) }
        article .care {
            p .care-stamp {
                (look.say("Dates may be shifted · ", "日期可能已平移 · "))
                (parts::name("account", &parts::text(look.viewer.account.as_ref())))
                " · " (parts::time(now_ms))
            }
            h1 { (title) }
            p .notice role="alert" { (look.text(&ViewedRelease::WARNING)) }
            @for file in &release.files {
                h2 { bdi { (file.name) } }
                pre .said {
                    (file.text.as_deref().unwrap_or(look.say("Cannot be shown.", "无法显示。")))
                }
            }
        }
    }))
}

async fn ready(visit: &Visit, id: &str) -> Result<Response, Fault> {
    let access = visit.get::<Record<Access>>(format!("accesses/{}", part(id))).await?.value;
    let release = visit.get::<Record<Release>>(format!("releases/{}", access.release)).await?;
    if is_view_only(visit, &release.value).await? {
        return viewed(visit, id).await;
    }
    let title = visit.say("Your download is ready", "数据已可下载");
    Ok(visit.page(title).body(html! {
        p .kicker { (parts::link("release", &access.release)) }
        h1 { (title) }
        p { (visit.say(
            "The ZIP file contains the data, a receipt and a report. Read report.html first: it \
             shows which variables were generalised or removed.",
            "压缩包内含数据、回执和报告。请先阅读 report.html，了解哪些变量已被泛化或删除。"
        )) }
        p {
            a .button download href={ "/api/v1/accesses/" (part(id)) "/zip" } {
                (visit.say("Save ZIP file", "保存压缩包"))
            }
        }
        p { (visit.say("Access ends on ", "使用期限至 ")) (parts::day(access.until_ms)) }
        p .note {
            (visit.say(
                "This link expires within 15 minutes. If the download fails, ",
                "链接最长 15 分钟内有效。如下载失败，请"
            ))
            a href={ "/releases/" (access.release) "/download" } {
                (visit.say("start again", "重新获取"))
            }
            (visit.say(".", "。"))
        }
    }))
}
