//! The section about the study's analyses. Only the steward's report has it.

use maud::{Html, html};
use medveil_deid_core::utility::{Fitted, Regression};

use super::figure::percent;
use super::{name, say, words};
use crate::Document;

pub(super) fn section(document: &Document) -> Html {
    html! {
        @if !document.workload.is_empty() {
            section {
                @for (file, result) in &document.workload {
                    h3 { (name(file)) }
                    ul { @for line in result.lines() { li { (words(&line)) } } }
                    @for regression in &result.report.regression { (coefficients(regression)) }
                }
            }
        }
    }
}

fn coefficients(regression: &Regression) -> Html {
    let written = |fit: Fitted| format!("{:.4} ± {:.4}", fit.estimate, fit.standard_error);
    html! { div .scroll tabindex="0" { table {
        caption {
            (name(&regression.outcome))
            (say(": coefficients ± standard error; categories are numbered by frequency",
                "：系数 ± 标准误；类别按频数编号"))
        }
        thead { tr {
            th scope="col" { (say("Predictor", "自变量")) }
            th .n scope="col" { (say("Before", "处理前")) }
            th .n scope="col" { (say("After", "处理后")) }
            th .n scope="col" { (say("Overlap of 95 % intervals", "95% 置信区间重叠")) }
        } }
        tbody { @for term in &regression.coefficients { tr {
            th scope="row" { (name(&term.column)) @if let Some(rank) = term.level { " #" (rank) } }
            td .n { (written(term.raw)) }
            td .n { (term.released.map_or_else(|| "–".to_owned(), written)) }
            td .n { (percent(term.overlap)) }
        } } }
    } } }
}
