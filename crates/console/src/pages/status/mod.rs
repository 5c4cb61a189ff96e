//! The node and the network, for those who run them.

mod checks;
mod minutes;

use axum::{Router, response::Response, routing::get};
use chrono::Utc;
use maud::{Markup, html};
use medveil_ledger::{
    OrganisationId,
    state::parameters::{Parameter, Parameters},
};
use medveil_protocol::{NodeStatus, Record};

use self::checks::Health;
use crate::{
    Console,
    names::Names,
    parts::{self, Tone},
    visit::{Fault, Look, Visit},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/node", get(node))
}

async fn node(visit: Visit) -> Result<Response, Fault> {
    let now_ms = u64::try_from(Utc::now().timestamp_millis()).unwrap_or_default();
    let (status, parameters, names, minutes, health) = futures::try_join!(
        visit.get::<NodeStatus>("status"),
        visit.get::<Record<Parameters>>("parameters/current"),
        Names::ask(&visit),
        minutes::ask(&visit, now_ms),
        async { Ok(Health::new(visit.health().await)) },
    )?;
    let look = &*visit;
    let title = look.say("This node", "本节点");
    let NodeStatus { report: status, indexed, .. } = status;
    let (peers, waiting) = (&status.peers, status.mempool.transactions as u64);
    let heard = peers.iter().filter(|peer| peer.silent_ms.is_some_and(|ms| ms < 10_000));
    let heard = heard.count();
    let tip = status.tip.as_ref().map_or(0, |tip| tip.height);
    let behind = tip.saturating_sub(indexed);
    let columns = [
        (look.say("Member", "成员"), false),
        (look.say("Address", "地址"), false),
        (look.say("Block", "区块"), true),
        (look.say("Last heard", "最近消息"), true),
        (look.say("State", "状态"), false),
    ];
    let rows = status.validators.iter().map(|seat| {
        let peer = peers.iter().find(|peer| peer.key == seat.key);
        let is_self = seat.key == status.key;
        let height = if is_self { Some(tip) } else { peer.and_then(|it| it.height) };
        let silent = peer.and_then(|peer| peer.silent_ms);
        vec![
            names.link(seat.organisation.as_deref().and_then(|id| OrganisationId::new(id).ok())),
            html! { code { (seat.address.as_deref().unwrap_or_default()) } },
            html! { (parts::optional_number(height)) },
            html! { (silent.map_or("–".to_owned(), |ms| format!("{} s", ms / 1000))) },
            match (is_self, height, silent) {
                (true, ..) => parts::mark(Tone::Good, look.say("this node", "本节点")),
                (_, Some(height), _) if height + 10 < tip => {
                    parts::mark(Tone::Waiting, look.say("behind", "落后"))
                }
                (_, _, Some(silent)) if silent < 10_000 => {
                    parts::mark(Tone::Good, look.say("heard", "正常"))
                }
                _ => parts::mark(Tone::Bad, look.say("silent", "无消息")),
            },
        ]
    });
    Ok(visit.page(title).script("figures.js").body(html! {
        p .kicker {
            (status.chain) " · " (look.say("version", "版本")) " "
            (status.version)
        }
        h1 { (title) ": " (names.of(status.organisation.as_deref().unwrap_or_default())) }
        (verdict(look, &health))
        (parts::figures([
            (
                look.say("Block", "区块高度"), parts::number(tip),
                parts::time(status.tip.as_ref().map(|tip| tip.time_ms))
            ),
            (
                look.say("Validators", "验证者"),
                status.validators.len().to_string(),
                html! {
                    (heard) " "
                    (parts::noun(
                        look, heard as u64, "other is heard", "others are heard", "个其他节点在线"
                    ))
                }
            ),
            (
                look.say("Waiting", "等待中"), parts::number(waiting),
                html! { (parts::noun(look, waiting, "transaction", "transactions", "笔交易")) }
            ),
            (
                look.say("Lists behind by", "列表落后"), parts::number(behind),
                html! { (parts::noun(look, behind, "block", "blocks", "个区块")) }
            ),
        ]))
        h2 { (look.say("What the node watches", "节点自检")) }
        (checks::table(look, &health))
        @if !minutes.is_empty() {
            h2 { (look.say("The last minutes", "最近几分钟")) }
            (minutes::pictures(look, &minutes))
        }
        h2 { (look.say("Network", "网络")) }
        (parts::table(look, look.say("Validators", "验证者"), &columns, rows))
        (backup(look, status.organisation.as_deref().unwrap_or_default()))
        h2 { (look.say("Parameters in force", "当前参数")) }
        (parts::facts(Parameter::ALL.iter().map(|parameter| {
            (parameter.to_string(), html! { (parts::number(parameters.value.get(*parameter))) })
        })))
        p .links {
            a href="/proposals" { (look.say("Votes", "议案与表决")) }
            a href="/metrics" { (look.say("Figures for Prometheus", "Prometheus 指标")) }
        }
    }))
}

/// The answer to what an operator asks first.
fn verdict(look: &Look, health: &Health) -> Markup {
    let faults = health.faults();
    html! {
        p {
            @match (health.is_ready, faults) {
                (true, 0) => (
                    parts::mark(
                        Tone::Good,
                        look.say(
                            "You can rely on this node, and nothing needs care soon",
                            "节点可用，近期无需处理"
                        )
                    )
                ),
                (true, _) => (
                    parts::mark(
                        Tone::Waiting,
                        look.say(
                            "You can rely on this node now, but something needs care soon",
                            "节点目前可用，但有事项需尽快处理"
                        )
                    )
                ),
                (false, _) => (
                    parts::mark(
                        Tone::Bad, look.say("This node cannot be relied on now", "节点当前不可用")
                    )
                ),
            }
        }
    }
}

/// How to make a backup, and how to begin from one.
fn backup(look: &Look, folder: &str) -> Markup {
    html! {
        h2 #backup { (look.say("Backup", "备份")) }
        p { (look.say(
            "The node does not know when you made the last backup. Back up the keys, the settings \
             and the custodian's private folder. Nobody else has them. The chain itself comes from \
             the other members.",
            "节点不记录上次备份的时间。请备份密钥、设置和托管程序的私有目录，其他成员没有这些内容；\
             链本身可从其他成员取得。"
        )) }
        details {
            summary { (look.say("Make a backup", "创建备份")) }
            p { (look.say("The node keeps running. Store the backup as safely as the keys: it has \
                           patients' data.",
                          "无需停止节点。备份含有密钥和患者数据，须妥善保管。")) }
            pre .said {
                "medveil node backup --dir " (folder) " --out today.backup"
            }
        }
        details {
            summary { (look.say("Begin again from a backup", "从备份恢复")) }
            p { (look.say("Never run two nodes with one key.", "切勿用同一密钥运行两个节点。")) }
            pre .said {
                "medveil node restore --from today.backup --dir " (folder) "\n"
                "medveil node run --dir " (folder)
            }
        }
    }
}
