//! The node and the network, for those who run them.

mod backups;
mod checks;
mod minutes;

use axum::{Router, response::Response, routing::get};
use maud::{Html, html};
use medveil_ledger::{
    OrganisationId,
    state::parameters::{Parameter, Parameters},
};
use medveil_protocol::{NodeStatus, Record, VoterState, Voting, internal::now_ms};

use self::checks::Health;
use super::changes::{parameter_name, parameter_value};
use crate::{
    Console,
    names::Names,
    parts::{self, Tone},
    todo::Todo,
    visit::{Fault, Look, Visit},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/node", get(node))
}

async fn node(visit: Visit) -> Result<Response, Fault> {
    let now_ms = now_ms();
    let history = backups::history(&visit).await?;
    let (status, parameters, names, minutes, health) = futures::try_join!(
        visit.get::<NodeStatus>("status"),
        visit.get::<Record<Parameters>>("parameters/current"),
        Names::ask(&visit),
        minutes::ask(&visit, now_ms),
        async { Ok(Health::new(visit.health().await)) },
    )?;
    let look = &*visit;
    let title = look.say("Node status", "节点状态");
    let NodeStatus { report: status, indexed, voting, .. } = status;
    let (peers, waiting) = (&status.peers, status.mempool.transactions as u64);
    let heard = peers.iter().filter(|peer| peer.silent_ms.is_some_and(|ms| ms < 10_000));
    let heard = heard.count();
    let tip = status.tip.as_ref().map_or(0, |tip| tip.height);
    let behind = tip.saturating_sub(indexed);
    let columns = [
        (look.say("Member", "成员"), false),
        (look.say("Address", "地址"), false),
        (look.say("Block", "区块"), true),
        (look.say("Last contact", "最近通信"), true),
        (look.say("Status", "状态"), false),
    ];
    let rows = status.validators.iter().map(|seat| {
        let peer = peers.iter().find(|peer| peer.key == seat.key);
        let is_self = seat.key == status.key;
        let height = if is_self { Some(tip) } else { peer.and_then(|it| it.height) };
        let silent = peer.and_then(|peer| peer.silent_ms);
        let unheard = if is_self { look.say("this node", "本节点") } else { "–" };
        vec![
            names.link(seat.organisation.as_deref().and_then(|id| OrganisationId::new(id).ok())),
            html! { code { (seat.address.as_deref().unwrap_or_default()) } },
            html! { (parts::optional_number(height)) },
            html! { (silent.map_or(unheard.to_owned(), |ms| format!("{} s", ms / 1000))) },
            voter_mark(look, voting.as_ref().and_then(|voting| voting.state_of(&seat.key))),
        ]
    });
    Ok(visit.page(title).script("figures.js").body(html! {
        p .kicker {
            (status.chain) " · " (look.say("version", "版本")) " "
            (status.version)
        }
        h1 { (title) }
        p .lead { bdi { (names.of(status.organisation.as_deref().unwrap_or_default())) } }
        (verdict(look, &health))
        @if let Some(voting) = &voting { (tolerance(look, voting)) }
        (parts::figures([
            (
                look.say("Block", "区块高度"), parts::number(tip),
                parts::time(status.tip.as_ref().map(|tip| tip.time_ms))
            ),
            (
                look.say("Validators", "验证节点"),
                status.validators.len().to_string(),
                html! {
                    (heard) " "
                    (parts::noun(
                        look, heard as u64, "peer online", "peers online", "个其他节点在线"
                    ))
                }
            ),
            (
                look.say("Pending", "待上链"), parts::number(waiting),
                html! { (parts::noun(look, waiting, "transaction", "transactions", "笔交易")) }
            ),
            (
                look.say("Index lag", "索引延迟"), parts::number(behind),
                html! { (parts::noun(look, behind, "block", "blocks", "个区块")) }
            ),
        ]))
        h2 { (look.say("Health checks", "健康检查")) }
        (checks::table(look, &health))
        @if let Some(history) = history {
            @let folder = status.organisation.as_deref().unwrap_or_default();
            (backups::section(look, &history, folder, now_ms))
        }
        @if !minutes.is_empty() {
            h2 { (look.say("Last 15 minutes", "最近 15 分钟")) }
            (minutes::pictures(look, &minutes))
        }
        h2 { (look.say("Network", "网络")) }
        (parts::table(look, look.say("Validators", "验证节点"), &columns, rows))
        h2 { (look.say("Consortium parameters", "联盟参数")) }
        (parts::facts(Parameter::ALL.iter().map(|parameter| {
            let value = parameter_value(look, *parameter, parameters.value.get(*parameter));
            (parameter_name(look, *parameter).to_owned(), value)
        })))
        p .links {
            a href="/proposals" { (look.say("Proposals", "议案")) }
            a href="/metrics" { (look.say("Prometheus metrics", "Prometheus 指标")) }
        }
    }))
}

fn voter_mark(look: &Look, state: Option<VoterState>) -> Html {
    match state {
        Some(VoterState::Voting) => parts::mark(Tone::Good, look.say("voting", "投票中")),
        Some(VoterState::NotVoting) => parts::mark(Tone::Waiting, look.say("not voting", "未投票")),
        Some(VoterState::Offline) => parts::mark(Tone::Bad, look.say("offline", "离线")),
        None => html! { "–" },
    }
}

/// Says how many more failures the chain can bear.
fn tolerance(look: &Look, voting: &Voting) -> Html {
    html! {
        p {
            (look.say("Validators that vote: ", "正在投票的验证节点："))
            (voting.voting) "/" (voting.validators.len()) (look.say(". ", "。"))
            @if voting.voting < voting.needed {
                strong { (look.say("That is too few for a block.", "票数不足，无法出块。")) }
            } @else if voting.spare == 0 {
                strong {
                    (look.say("If one more stops, the chain halts.", "再有一个停止就无法出块。"))
                }
            } @else {
                (look.say("Further failures that the chain can bear: ", "还可容忍的故障节点数："))
                (voting.spare) (look.say(".", "。"))
            }
        }
    }
}

fn verdict(look: &Look, health: &Health) -> Html {
    let (tone, text) = match (health.is_ready, health.faults()) {
        (true, 0) => (Tone::Good, look.say("The node is healthy", "节点运行正常")),
        (true, _) => {
            (Tone::Waiting, look.say("Running, but needs attention", "运行中，有事项待处理"))
        }
        (false, _) => (Tone::Bad, look.say("The node is not ready", "节点当前不可用")),
    };
    html! { p { (parts::mark(tone, text)) } }
}

/// The node's overdue backups and the warnings that are not duties, for its own operators.
pub(super) async fn todos(visit: &Visit) -> Result<Vec<Todo>, Fault> {
    let Some(history) = backups::history(visit).await? else { return Ok(Vec::new()) };
    let todo = |title: &str, href: &str| Todo {
        title: html! { (title) },
        detail: html! {},
        href: href.to_owned(),
        state: parts::mark(Tone::Waiting, visit.say("needs attention", "待处理")),
        time_ms: None,
    };
    let mut todos = Vec::new();
    let mut notices = visit.health().await.1;
    notices.retain(|notice| medveil_protocol::DutyKind::for_warning(&notice.reason).is_none());
    for notice in notices {
        let (text, page) = checks::describe(visit, &notice);
        todos.push(todo(text, page.unwrap_or("/node")));
    }
    let warning = backups::warning(visit, &history, now_ms());
    todos.extend(warning.map(|warning| todo(warning, "/node#backup")));
    Ok(todos)
}
