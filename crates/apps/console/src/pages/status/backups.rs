//! The node's backups: the age of the last one, and failed attempts.

use maud::{Html, html};
use medveil_protocol::{Backup, List};

use crate::{
    parts::{self, Tone},
    visit::{Fault, Look, Visit},
};

const MAX_AGE_MS: u64 = 7 * 86_400_000;

/// The history, newest first; `None` unless the visitor operates this node.
pub(super) async fn history(visit: &Visit) -> Result<Option<Vec<Backup>>, Fault> {
    if let Some(session) = visit.session().await?
        && session.organisation.map(|id| id.to_string()) != visit.status().await?.organisation
    {
        return Ok(None);
    }
    Ok(visit.allowed::<List<Backup>>("backups").await?.map(|list| list.items))
}

/// What needs the operator's attention, if anything.
pub(super) fn warning(look: &Look, history: &[Backup], now_ms: u64) -> Option<&'static str> {
    if history.first().is_some_and(|newest| newest.failure.is_some()) {
        return Some(look.say("The latest backup failed", "最近一次备份失败"));
    }
    match history.iter().find(|backup| backup.is_complete()) {
        None => Some(look.say("No backup is on record", "尚无备份记录")),
        Some(last) if now_ms.saturating_sub(last.started_ms) > MAX_AGE_MS => {
            Some(look.say("The last backup is over a week old", "已超过一周未备份"))
        }
        Some(last) if !last.has_recovery_key => {
            Some(look.say("The last backup has no recovery key", "最近一次备份未使用恢复密钥"))
        }
        Some(_) => None,
    }
}

pub(super) fn section(look: &Look, history: &[Backup], folder: &str, now_ms: u64) -> Html {
    let columns = [
        (look.say("Started", "开始时间"), false),
        (look.say("Destination", "保存位置"), false),
        (look.say("Result", "结果"), false),
    ];
    let rows = history.iter().map(|backup| {
        let destination = html! { bdi .name { (backup.destination) } };
        vec![parts::time(backup.started_ms), destination, result(look, backup)]
    });
    let title = look.say("Backups", "备份");
    html! {
        h2 #backup { (title) }
        @if let Some(warning) = warning(look, history, now_ms) { p .notice { (warning) } }
        @if let Some(last) = history.iter().find(|backup| backup.is_complete()) {
            p {
                (look.say("Last complete backup: ", "上次成功备份："))
                (parts::span(look, now_ms.saturating_sub(last.started_ms))) (look.say(" ago", "前"))
            }
        }
        @if !history.is_empty() { (parts::table(look, title, &columns, rows)) }
        details {
            summary { (look.say("How to back up and restore", "如何备份与恢复")) }
            p { (look.say(
                "Make a recovery key once, and keep it off the server. Then schedule the second \
                 command; the node keeps running. Never run two nodes with one key.",
                "请先生成恢复密钥，并保存在服务器之外；再定时执行第二条命令，无需停机。\
                 切勿用同一密钥运行两个节点。"
            )) }
            pre .said {
                "medveil node recovery-key --dir " (folder) " --out recovery.key\n"
                "medveil node backup --dir " (folder) " --out today.backup\n"
                "medveil node restore --from today.backup --recovery-key recovery.key --dir "
                (folder)
            }
        }
    }
}

fn result(look: &Look, backup: &Backup) -> Html {
    let (tone, word) = match (&backup.failure, backup.finished_ms, backup.height) {
        (Some(_), ..) => (Tone::Bad, look.say("failed", "失败")),
        (_, None, _) => (Tone::Waiting, look.say("running or interrupted", "进行中或已中断")),
        (.., None) => (Tone::Good, look.say("complete, without the chain", "成功（不含链数据）")),
        _ => (Tone::Good, look.say("complete", "成功")),
    };
    html! {
        (parts::mark(tone, word))
        @if let Some(why) = &backup.failure { " " (look.say(&why.detail, &why.detail_zh)) }
    }
}
