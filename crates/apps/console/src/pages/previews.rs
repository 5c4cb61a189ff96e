//! What the releases under a contract would be: for its owners before they sign, and for its
//! committee before it votes.

use maud::{Markup, html};
use medveil_ledger::{
    ContractId,
    state::request::{Request, RequestStatus},
    terms::Terms,
};
use medveil_protocol::{DraftContract, PreviewVerdict, Previews, ReleasePreview, build};

use super::releases::percent;

use crate::{
    names::Names,
    parts,
    visit::{Look, Visit, part},
};

/// The preview of this node's datasets. Only its own staff get one.
pub(super) async fn before_signing(
    visit: &Visit,
    names: &Names,
    contract: ContractId,
    terms: &Terms,
) -> Markup {
    let draft = build!(DraftContract { contract, terms: terms.clone() });
    let previews = visit.post::<Previews>("previews", draft).await;
    section(visit, names, &previews.unwrap_or_default(), terms, true)
}

/// The previews of a pending application. Only its committee and the data owners get them.
pub(super) async fn before_voting(
    visit: &Visit,
    names: &Names,
    id: &str,
    request: &Request,
    terms: &Terms,
) -> Markup {
    if request.status != RequestStatus::Pending {
        return html! {};
    }
    let previews = visit.get::<Previews>(format!("requests/{}/previews", part(id))).await;
    section(visit, names, &previews.unwrap_or_default(), terms, false)
}

fn section(
    look: &Look,
    names: &Names,
    previews: &Previews,
    terms: &Terms,
    is_exact: bool,
) -> Markup {
    let Previews { datasets, pending, unavailable, .. } = previews;
    if datasets.is_empty() && !pending && unavailable.is_empty() {
        return html! {};
    }
    html! {
        section #release-preview {
            h2 { (look.say("Trial run", "试运行结果")) }
            @for preview in datasets {
                @let summary = preview.summary(is_exact);
                p .notice[preview.verdict == PreviewVerdict::Fails] {
                    (parts::link("dataset", &preview.dataset)) (look.say(": ", "："))
                    bdi { (look.say(&summary.en, &summary.zh)) }
                    @if let Some(advice) = preview.advice() { br; (look.text(&advice)) }
                }
                (figures(look, preview, terms, is_exact))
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
            @if *pending {
                p .note { (look.say(
                    "The plan is still being tried on the data. Reload for the result.",
                    "正在用数据试运行方案，请稍后刷新查看结果。"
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

/// The size of the cohort and its risk, each beside what the contract demands.
fn figures(look: &Look, preview: &ReleasePreview, terms: &Terms, is_exact: bool) -> Markup {
    let qualifier = |en, zh| if is_exact { "" } else { look.say(en, zh) };
    let size = match (preview.patients, preview.below) {
        (Some(count), _) => format!("{}{}", qualifier("about ", "约 "), parts::number(count)),
        (None, Some(least)) => format!("{}{least}", look.say("probably under ", "可能不足 ")),
        (None, None) => return html! {},
    };
    let obstacle = preview.obstacle.as_ref().map(|obstacle| obstacle.reason.as_str());
    let risk = match preview.risk_ppm {
        Some(risk) => format!("{}{}", qualifier("at most ", "不超过 "), percent(risk)),
        None if obstacle == Some("custodian.risk") => look.say("too high", "超过上限").to_owned(),
        None => look.say("not measured", "未测量").to_owned(),
    };
    let least =
        html! { (look.say("the contract needs at least ", "合同要求至少 ")) (terms.min_cohort) };
    let limit =
        html! { (look.say("the contract allows ", "合同上限 ")) (percent(terms.max_risk_ppm)) };
    parts::figures([
        (look.say("Cohort size", "队列人数"), size, least),
        (look.say("Re-identification risk", "重标识风险"), risk, limit),
    ])
}
