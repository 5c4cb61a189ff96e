//! What the releases under a contract would be: for its owners before they sign, and for its
//! committee before it votes.

use maud::{Html, html};
use medveil_deid_core::plan::Knowledge;
use medveil_ledger::ContractId;
use medveil_ledger::state::request::{Request, RequestStatus};
use medveil_ledger::terms::Terms;
use medveil_protocol::{
    CONFIRM_DICTIONARY, DraftContract, PreviewVerdict, Previews, ReleasePreview, build,
};
use medveil_report::{Statement, knowledge};

use super::releases::{assuming, percent};
use super::statement::{self, Handover};
use crate::names::Names;
use crate::parts;
use crate::visit::{Look, Visit, part};

/// The preview of this node's datasets. Only its own staff get one.
pub(super) async fn before_signing(
    visit: &Visit,
    names: &Names,
    contract: ContractId,
    terms: &Terms,
) -> Html {
    let draft = build!(DraftContract { contract, terms: terms.clone() });
    let previews = visit.post::<Previews>("previews", draft).await;
    let recipient = match super::hosting::find(visit, contract).await {
        Ok(Some(hosting)) => names.of(hosting.host.as_str()).to_owned(),
        _ => visit.say("Each approved applicant", "每个获批的申请方").to_owned(),
    };
    let handover = Handover {
        recipient,
        purpose: super::contracts::list(visit, &terms.purposes, crate::words::purpose),
    };
    section(visit, names, &previews.unwrap_or_default(), terms, &handover, true)
}

/// The previews of a pending application. Only its committee and the data owners get them.
pub(super) async fn before_voting(
    visit: &Visit,
    names: &Names,
    id: &str,
    request: &Request,
    terms: &Terms,
) -> Html {
    if request.status != RequestStatus::Pending {
        return html! {};
    }
    let previews = visit.get::<Previews>(format!("requests/{}/previews", part(id))).await;
    let host = super::hosting::holder(visit, request).await.ok();
    let handover = Handover::for_request(visit, names, request, host);
    let previews = previews.unwrap_or_default();
    let hosting = super::hosting::find(visit, request.ask.contract).await.ok().flatten();
    html! {
        @if let Some(hosting) = &hosting { (super::hosting::terms(visit, hosting)) }
        (section(visit, names, &previews, terms, &handover, false))
        (super::recipients::section(visit, &previews.accounts))
    }
}

fn section(
    look: &Look,
    names: &Names,
    previews: &Previews,
    terms: &Terms,
    handover: &Handover,
    is_exact: bool,
) -> Html {
    let Previews { datasets, pending, unavailable, queries, .. } = previews;
    if datasets.is_empty() && queries.is_empty() && !pending && unavailable.is_empty() {
        return html! {};
    }
    let is_tried = |preview: &ReleasePreview| preview.verdict != PreviewVerdict::Untried;
    html! {
        section #release-preview {
            h2 { (look.say("Trial run", "试运行结果")) }
            @if !is_exact && datasets.iter().any(is_tried) { p .note { (look.say(
                "With criteria or row filters, the trial uses random patients; the release may \
                 differ.",
                "若设有入组条件或行筛选，试运行使用随机抽取的患者，实际发布的结果可能不同。"
            )) } }
            @for preview in datasets {
                @let summary = preview.summary(is_exact);
                p .notice[preview.verdict == PreviewVerdict::Fails || preview.lacks_dictionary()] {
                    (parts::link("dataset", &preview.dataset)) (look.say(": ", "："))
                    bdi { (look.say(&summary.en, &summary.zh)) }
                    @if let Some(advice) = preview.advice() { br; (look.text(&advice)) }
                    @if preview.lacks_dictionary() { br; (look.text(&CONFIRM_DICTIONARY)) }
                }
                @let stated = read_statement(preview);
                (figures(look, preview, stated.as_ref(), terms, is_exact))
                @if let Some(stated) = &stated {
                    @if !is_tried(preview) { p { strong { (look.text(&Statement::UNTRIED)) } } }
                    (statement::section(look, stated, Some(handover)))
                    @if !is_exact && is_tried(preview) { p .note { (look.say(
                        "Risks are rounded up. If the application has criteria, risks and columns \
                         are the most that any cohort could have, so that they reveal no patient.",
                        "风险已向上取整。若申请设有入组条件，所示风险和列是任何队列可能达到的上限，\
                         以免泄露个别患者的信息。"
                    )) } }
                }
                @if !preview.lost_columns.is_empty() {
                    details open[!is_exact] {
                        summary {
                            (look.say(
                                "Columns that lose most of their detail", "丢失大部分信息的列"
                            ))
                        }
                        @for (file, columns) in &preview.lost_columns {
                            p .name { bdi { (file) ": " (columns.join(", ")) } }
                        }
                    }
                }
            }
            @for trial in queries {
                @let summary = trial.summary();
                p .notice[trial.fault.is_some() || trial.below.is_some()] {
                    (parts::link("dataset", &trial.dataset)) (look.say(": ", "："))
                    (look.say(&summary.en, &summary.zh))
                    @if let Some(advice) = trial.advice() { br; (look.text(&advice)) }
                }
            }
            @if *pending {
                p .note { (look.say(
                    "The trial is still running. Reload for the result.",
                    "正在试运行，请稍后刷新查看结果。"
                )) }
            }
            @if !unavailable.is_empty() {
                p .note {
                    (look.say("No answer from ", "以下机构未答复：")) (names.links(unavailable))
                }
            }
        }
    }
}

/// Without the number of lost columns, if the page names them.
fn read_statement(preview: &ReleasePreview) -> Option<Statement> {
    let mut stated = statement::decode(preview.statement.as_ref()?)?;
    if stated.conclusion.lost_columns == preview.lost_columns.values().flatten().count() {
        stated.conclusion.lost_columns = 0;
    }
    Some(stated)
}

/// The size of the cohort and its risk, each beside what the contract demands.
fn figures(
    look: &Look,
    preview: &ReleasePreview,
    stated: Option<&Statement>,
    terms: &Terms,
    is_exact: bool,
) -> Html {
    let qualifier = |en, zh| if is_exact { "" } else { look.say(en, zh) };
    let size = match (preview.patients, preview.below) {
        (Some(count), _) => format!("{}{}", qualifier("about ", "约 "), parts::number(count)),
        (None, Some(least)) => format!("{}{least}", look.say("probably under ", "可能不足 ")),
        (None, None) => return html! {},
    };
    let obstacle = preview.obstacle.as_ref().map(|obstacle| obstacle.reason.as_str());
    let risk = match preview.risk_ppm.or(stated.map(|_| terms.max_risk_ppm)) {
        Some(risk) => format!("{}{}", qualifier("at most ", "不超过 "), percent(risk)),
        None if obstacle == Some("custodian.risk") => look.say("too high", "超过上限").to_owned(),
        None => look.say("not measured", "未测量").to_owned(),
    };
    let least =
        html! { (look.say("the contract needs at least ", "合同要求至少 ")) (terms.min_cohort) };
    let knows = stated.map_or(Knowledge::NamedColumns, |stated| stated.conclusion.knows);
    let limit = html! {
        (assuming(look, knowledge(knows)))
        (look.say("; the contract allows ", "；合同上限 ")) (percent(terms.max_risk_ppm))
    };
    parts::figures([
        (look.say("Cohort size", "队列人数"), size, least),
        (look.say("Re-identification risk", "重标识风险"), risk, limit),
    ])
}
