//! Downloads a release: the applicant signs an access, and the node decrypts it into a ZIP file.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Markup, html};
use medveil_ledger::{
    ReleaseId,
    action::AccessRequest,
    state::{access::Access, release::Release},
};
use medveil_protocol::{DownloadKeys, Empty, Record};

use crate::{
    Console,
    actor::Actor,
    parts,
    signing::{self, Asked, unreadable},
    visit::{Fault, Look, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/releases/{id}/download", get(download))
}

pub(super) fn button(look: &Look, release: &str) -> Markup {
    html! {
        a .button href={ "/releases/" (part(release)) "/download" } {
            (look.say("Download data", "下载数据"))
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
    let (look, owner) = (&*visit, owner.value.organisation);
    let title = look.say("Download data", "下载数据");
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
    let back = format!("/releases/{release}");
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

async fn ready(visit: &Visit, id: &str) -> Result<Response, Fault> {
    let access = visit.get::<Record<Access>>(format!("accesses/{}", part(id))).await?.value;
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
