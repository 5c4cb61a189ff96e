//! The sources of this node's datasets, and what to do about their errors.

use axum::{Router, response::Response, routing::get};
use maud::{Html, html};
use medveil_ledger::state::dataset::Dataset;
use medveil_protocol::{List, Record, Source};

use crate::{
    Console,
    parts::{self, Tone},
    visit::{Fault, Look, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/sources", get(list))
}

async fn list(visit: Visit) -> Result<Response, Fault> {
    let list = visit.get::<List<Source>>("sources").await?;
    let look = &*visit;
    let mut rows = Vec::new();
    for source in &list.items {
        let (id, label) = (source.dataset.to_string(), source.label.to_string());
        let registered = visit.find::<Record<Dataset>>(format!("datasets/{}", part(&id))).await?;
        rows.push(vec![
            html! {
                @if registered.is_some() { (parts::link("dataset", &id)) }
                @else { bdi { (label) } }
            },
            place(look, source),
            html! { @if let Some(dataset) = &registered { (parts::number(dataset.version)) } },
            html! {
                @if let Some(dataset) = &registered {
                    (parts::number(dataset.value.fingerprint.count))
                }
            },
            html! { @if source.checked_ms.is_some() { (parts::time(source.checked_ms)) } },
            state(look, source),
        ]);
    }
    let columns = [
        (look.say("Dataset", "数据集"), false),
        (look.say("Source", "来源"), false),
        (look.say("Version", "版本"), true),
        (look.say("Records", "记录数"), true),
        (look.say("Checked", "检查时间"), false),
        (look.say("Status", "状态"), false),
    ];
    let title = look.say("Data sources", "数据源");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        p .lead { (look.say(
            "This node produces releases and answers queries from these sources, and monitors \
             them continuously.",
            "本节点从以下数据源生成发布包、完成统计查询，并持续监测其状态。"
        )) }
        @if rows.is_empty() {
            p .empty {
                (look.say(
                    "This node has no data sources yet.",
                    "本节点尚未配置数据源。"
                ))
            }
        } @else {
            (parts::table(look, title, &columns, rows))
        }
        p {
            (look.say(
                "To inspect or add a source, run ",
                "如需查看数据源的内容或添加数据源，请在存放文件的机器上运行 "
            ))
            code { "medveil desk" }
            (look.say(" on the machine that has the files.", "。"))
        }
    }))
}

fn place(look: &Look, source: &Source) -> Html {
    html! {
        (match source.place.as_str() {
            "bucket" => look.say("bucket", "存储桶"),
            "database" => look.say("database", "数据库"),
            "pacs" => "PACS",
            "fhir" => look.say("FHIR server", "FHIR 服务器"),
            _ => look.say("files", "文件"),
        })
        @if source.watched {
            (look.say(", exports are registered", "，每次导出自动登记"))
        }
    }
}

fn state(look: &Look, source: &Source) -> Html {
    let Some(fault) = source.fault.as_deref() else {
        return match source.checked_ms.is_none() {
            true => parts::mark(Tone::Waiting, look.say("checking", "检查中")),
            false => parts::mark(Tone::Good, look.say("OK", "正常")),
        };
    };
    let advice = match fault {
        "custodian.source_changed" => look.say(
            "It differs from the registered version. Restore it, or run `medveil dataset accept`.",
            "数据源与已登记的版本不符。请恢复原状，或运行 `medveil dataset accept`。",
        ),
        "custodian.source_incomplete" => look.say(
            "The export is cut off or much smaller. Export again, or run `medveil dataset accept`.",
            "导出的数据被截断或大幅减少。请重新导出，或运行 `medveil dataset accept`。",
        ),
        "custodian.source_unclassified" => look.say(
            "A new column needs a data class. `medveil dataset accept --dry-run` names it.",
            "新增的列尚无数据类别。`medveil dataset accept --dry-run` 可列出这些列。",
        ),
        "custodian.source_renumbered" => look.say(
            "Its patient ids now belong to other people. See `medveil dataset accept --dry-run`.",
            "其患者编号现已属于他人。详见 `medveil dataset accept --dry-run`。",
        ),
        "custodian.source_unsteady" => look.say(
            "It changed while being read. The node will retry.",
            "读取期间数据发生变化，节点将重试。",
        ),
        "custodian.store_denied" => {
            look.say("It rejects the node's credentials.", "数据源认证失败，请检查凭据。")
        }
        "custodian.store_unreachable" => {
            look.say("It is unreachable. The node will retry.", "数据源无响应，节点将重试。")
        }
        _ => look.say("See the node's log for details.", "出错位置与原因见节点日志。"),
    };
    html! {
        span {
            (parts::mark(Tone::Bad, look.say("not updated", "未更新"))) " " (advice) " "
            code { (fault) }
        }
    }
}
