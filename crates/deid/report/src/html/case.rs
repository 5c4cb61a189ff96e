//! The section about the case for which the plan was strengthened.

use maud::{Html, html};

use super::figure::count;
use super::{say, text};
use crate::Report;

/// The section. It is empty if the plan was run as it is written.
pub(super) fn section(report: &Report) -> Html {
    let Some(case) = &report.case else { return html! {} };
    let (before, k) = (case.k_before, case.k);
    let percent = f64::from(case.max_risk_ppm) / 10_000.0;
    html! { section {
        p { @if k > before {
            (say(
                &format!("The smallest class was raised from {before} to {k} for this release. The \
                    rest of the plan is as the contract names it."),
                &format!("本次发布的最小等价类由 {before} 提高到 {k}。方案的其余内容与合同约定一\
                    致。"),
            ))
        } @else {
            (say(
                &format!("Nothing was changed: the plan's smallest class of {k} is enough for this \
                    case."),
                &format!("未作改动：方案规定的最小等价类 {k} 已满足本次情形。"),
            ))
        } }
        table {
            caption { (say("Required class size", "本次情形要求的等价类大小")) }
            tbody {
                tr {
                    th scope="row" { (say(
                        &format!("The contract allows a risk of {percent} %"),
                        &format!("合同允许的风险为 {percent}%"),
                    )) }
                    td .n { (count(case.by_threshold())) }
                }
                @for circumstance in &case.circumstances { tr {
                    th scope="row" { (text(circumstance.title())) }
                    td .n { "+" (count(case.step())) }
                } }
                tr { th scope="row" { (say("Total", "合计")) } td
                    .n { (count(case.demanded())) } }
            }
        }
        p .note { (say(
            "Each circumstance adds half of the class that the contract's risk gives. This is a \
             convention, not a measurement.",
            "每种情形在合同风险对应的等价类大小上再加一半。这是约定，而非测量结果。",
        )) }
    } }
}
