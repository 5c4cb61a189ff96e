//! The start page. It leads each visitor to what they came for.

use axum::{Router, response::Response, routing::get};
use maud::html;

use super::trail::{entries, newest};
use crate::{
    Console,
    visit::{Fault, Visit},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/", get(home))
}

async fn home(visit: Visit) -> Result<Response, Fault> {
    let status = visit.status().await?;
    let events = match newest(&visit, 8).await {
        Ok(events) => Some(events),
        // Not everybody may read the trail.
        Err(fault) if matches!(fault.problem.status, 401 | 403) => None,
        Err(fault) => return Err(fault),
    };
    let look = &*visit;
    let ways = [
        (
            "/wallet",
            look.say("I am a patient", "我是患者"),
            look.say(
                "See who used your data, and decide who may.",
                "查看谁使用了您的数据，并决定谁可以使用。",
            ),
        ),
        (
            "/datasets",
            look.say("I do research", "我从事研究"),
            look.say(
                "Find data, see the terms, ask for a release.",
                "查找数据、了解条件并提出申请。",
            ),
        ),
        (
            "/contracts",
            look.say("I look after data", "我管理数据"),
            look.say(
                "Contracts, requests and releases of your hospital.",
                "本院的合同、申请与数据发布。",
            ),
        ),
        (
            "/trail",
            look.say("I supervise", "我负责监管"),
            look.say("Follow every step, and check it for yourself.", "追踪每一步，并可自行核验。"),
        ),
        (
            "/node",
            look.say("I run a node", "我运维节点"),
            look.say("How the node and the network are.", "节点与网络的运行状况。"),
        ),
    ];
    let title = look.say("Medical data, used with permission", "医疗数据，经许可方可使用");
    let organisation = status.organisation.unwrap_or_default();
    Ok(visit.page(title).script("live.js").body(html! {
        p .kicker { (status.chain) " · " (organisation) }
        h1 { (title) }
        p .lead {
            (look.say(
                "Hospitals keep their data. A ledger that no member can change alone says who may \
                 use what, and every use leaves a trace.",
                "数据留在医院。谁可使用哪些数据由任何成员都无法单独更改的账本决定，\
                 每次使用均留有记录。"
            ))
        }
        ul .ways {
            @for (path, name, about) in ways {
                li { a href=(path) { strong { (name) } span { (about) } } }
            }
        }
        @if let Some(events) = events {
            h2 { (look.say("Now", "最新动态")) }
            (entries(look, &events, Some("")))
            p { a href="/trail" { (look.say("The whole trail", "完整轨迹")) } }
        }
    }))
}
