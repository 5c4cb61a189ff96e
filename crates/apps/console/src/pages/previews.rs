//! What the releases under a contract would be: for its owners before they sign, and for its
//! committee before it votes.

use maud::{Markup, html};
use medveil_ledger::{
    ContractId,
    state::request::{Request, RequestStatus},
    terms::Terms,
};
use medveil_protocol::{DraftContract, PreviewVerdict, Previews, build};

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
    section(visit, names, &previews.unwrap_or_default(), true)
}

/// The previews of a pending application. Only its committee and the data owners get them.
pub(super) async fn before_voting(
    visit: &Visit,
    names: &Names,
    id: &str,
    request: &Request,
) -> Markup {
    if request.status != RequestStatus::Pending {
        return html! {};
    }
    let previews = visit.get::<Previews>(format!("requests/{}/previews", part(id))).await;
    section(visit, names, &previews.unwrap_or_default(), false)
}

fn section(look: &Look, names: &Names, previews: &Previews, is_exact: bool) -> Markup {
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
                @if !preview.lost_columns.is_empty() {
                    details {
                        summary {
                            (look.say(
                                "Columns that lose most of their detail", "丢失大部分信息的列"
                            ))
                        }
                        @for (file, columns) in &preview.lost_columns {
                            p { bdi { (file) ": " (columns.join(", ")) } }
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
