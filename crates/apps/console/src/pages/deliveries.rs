//! Approved releases that this node could not produce, with the cause and the remedy.

use axum::{Router, response::Response, routing::get};
use maud::{Html, html};
use medveil_protocol::{DatasetDelivery, DeliveryStatus, List, Record, RequestRecord, Source};
use serde::de::IgnoredAny;

use crate::{
    Console,
    parts::{self, Tone},
    visit::{Fault, Look, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/deliveries", get(list))
}

async fn list(visit: Visit) -> Result<Response, Fault> {
    let cursor = parts::text(visit.parameter("cursor").map(|at| format!("&cursor={}", part(at))));
    let (sources, requests) = futures::try_join!(
        visit.get::<List<Source>>("sources"),
        visit.get::<List<RequestRecord>>(format!("requests?limit=200{cursor}")),
    )?;
    let look = &*visit;
    // A dataset that is missing from the node's sources is itself a cause of failure.
    let own = visit.status().await?.organisation.unwrap_or_default();
    let path = format!("datasets?organisation={}", part(&own));
    let mut datasets: Vec<String> = sources.items.iter().map(|it| it.dataset.to_string()).collect();
    if !own.is_empty() {
        let registered = visit.all::<Record<IgnoredAny>>(&path, |_| true).await?;
        datasets.extend(registered.into_iter().map(|dataset| dataset.id));
    }
    let mut rows = Vec::new();
    for request in &requests.items {
        let all = request.delivery().into_iter().flat_map(|delivery| &delivery.datasets);
        let stuck =
            all.filter(|it| it.reason.is_some() && datasets.contains(&it.dataset.to_string()));
        rows.extend(stuck.map(|delivery| row(look, request, delivery)));
    }
    let columns = [
        (look.say("Application", "申请"), false),
        (look.say("Dataset", "数据集"), false),
        (look.say("Cause", "原因"), false),
        (look.say("What to do", "处理办法"), false),
    ];
    let title = look.say("Failed releases", "交付异常");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        p .lead { (look.say(
            "Approved applications for which this node could not produce a release.",
            "以下申请已获批准，但本节点未能生成发布包。"
        )) }
        @if rows.is_empty() {
            p .empty { (look.say("None found.", "未发现异常。")) }
        } @else { (parts::table(look, title, &columns, rows)) }
        @if requests.next.is_some() {
            p .note { (look.say("Each page checks 200 applications.", "每页检查 200 份申请。")) }
        }
        (parts::next(look, &requests, &[]))
        p .links { a href="/sources" { (look.say("Check the data sources", "检查数据源")) } }
    }))
}

fn row(look: &Look, request: &RequestRecord, delivery: &DatasetDelivery) -> Vec<Html> {
    let [code, en, zh] = [&delivery.reason, &delivery.detail, &delivery.detail_zh]
        .map(|text| text.as_deref().unwrap_or_default());
    let is_final = delivery.status == DeliveryStatus::Failed;
    let state = match is_final {
        true => parts::mark(Tone::Bad, look.say("failed", "已失败")),
        false => parts::mark(Tone::Waiting, look.say("will retry", "等待重试")),
    };
    vec![
        html! {
            (parts::link("request", &request.id))
            small { (parts::name("organisation", &request.value.organisation)) }
            small { (parts::created(request)) }
        },
        parts::link("dataset", &delivery.dataset),
        html! { (state) " " span title=(code) { (look.say(en, zh)) } },
        html! {
            (advice(look, code, is_final))
            @if let Some(remedy) = remedy(look, code) {
                small { (look.say("Advice to the applicant: ", "给申请方的建议：")) (remedy) }
            }
        },
    ]
}

fn advice(look: &Look, code: &str, is_final: bool) -> &'static str {
    match code.trim_start_matches("custodian.") {
        "source" | "source_changed" | "store_denied" | "store_unreachable" | "dataset_unknown" => {
            look.say("Repair or add the data source.", "请修复或添加数据源。")
        }
        "unconfirmed" => medveil_protocol::CONFIRM_DICTIONARY.in_language(look.language),
        "plan_unknown" => {
            look.say("Ask the contract's publisher for its plan.", "请向合同订立方索取方案。")
        }
        "plan_files" | "plan_failed" | "plan_knowledge" | "plan_refused" | "risk" | "empty"
        | "linkage_unfit" => look.say(
            "Ask the data steward to revise the plan. The applicant then applies again.",
            "请数据管理员调整方案，再由申请方重新申请。",
        ),
        "needed_column" => look.say(
            "The node's log names the column, and what would preserve it.",
            "节点日志列出了该列及保留它的办法。",
        ),
        "cohort_small" => look.say(
            "Wait for more consents, or ask the applicant to widen the cohort.",
            "请等待更多患者授权，或请申请方放宽入组条件。",
        ),
        "held" => {
            look.say("Check for freezes and withdrawn consents.", "请检查是否有冻结或授权撤回。")
        }
        "register_incomplete" | "history_missing" | "release_lost" => {
            look.say("Restore the node from a newer backup.", "请用较新的备份恢复节点。")
        }
        "unresolved_refusals" => look.say(
            "Ask the data steward to run `medveil consent holds`, and to resolve what it lists.",
            "请数据管理员运行 `medveil consent holds` 并处理所列记录。",
        ),
        "not_granted" | "destroyed" => look.say("No action is needed.", "无需处理。"),
        _ if is_final => {
            look.say("Ask the applicant to revise and reapply.", "请申请方修改后重新申请。")
        }
        _ => {
            look.say("If this persists, check the node's log.", "如长时间未恢复，请查看节点日志。")
        }
    }
}

/// How a new application can avoid a failure; `None` if only the hospital can help.
pub(super) fn remedy(look: &Look, code: &str) -> Option<&'static str> {
    let text = match code.trim_start_matches("custodian.") {
        "needed_column" | "plan_refused" | "risk" => look.say(
            "Widen the cohort, or request fewer demographic and diagnosis variables.",
            "请放宽入组条件，或少申请一些人口学和诊断变量。",
        ),
        "selection_columns" => look.say(
            "Request the same demographic variables as before, or none. Keep the precisions.",
            "人口学变量须与此前获得的相同，或完全不申请；精度也须不变。",
        ),
        "selection_needs" | "selection_plan" => look.say(
            "Ask for less precision, or widen the cohort.",
            "请降低所需精度，或放宽入组条件。",
        ),
        "selection_size" => look.say(
            "Widen narrow criteria, and omit any that nearly all patients meet.",
            "请放宽过严的条件，删去几乎人人满足的条件。",
        ),
        "differencing" => look.say(
            "Use your earlier release, or define a clearly different cohort.",
            "请使用此前的发布包，或改用差异明显的队列。",
        ),
        "selection_mismatch" | "selection_hidden" | "selection_combined" => look.say(
            "Count the patients first: the answer names the variable or criterion to change.",
            "请先估算患者数，结果会指出需要修改的变量或条件。",
        ),
        "epsilon" => look.say("Request a larger privacy budget.", "请申请更多隐私预算。"),
        _ => return None,
    };
    Some(text)
}
