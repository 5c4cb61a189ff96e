//! The section about the search: the level of each column, and the reasons.

use maud::{Html, html};
use medveil_deid_core::rounding::RoundingSteps;
use medveil_deid_core::search::SearchedColumn;

use super::figure::{count, stepped};
use super::{name, say, text, words};
use crate::{Generalised, LocalRecoding, Report};

/// The section. It is empty if no table was searched.
pub(super) fn section(report: &Report) -> Html {
    let searched = report.files.iter().filter_map(|file| Some((file, file.search.as_ref()?)));
    html! {
        @if searched.clone().next().is_some() {
            section {
                @for (file, search) in searched {
                    h3 { (name(&file.path)) }
                    ul { @for reason in &search.why { li { (words(reason)) } } }
                    @if search.found.changed() {
                        @let step = RoundingSteps::of(file.records_in).step();
                        @let step = (!report.exact).then_some(step);
                        @match LocalRecoding::new(&search.found) {
                            Some(local) => (recoded(search, local, step)),
                            None => (levels(search, step)),
                        }
                    }
                    (models(search, report.exact))
                }
            }
        }
    }
}

fn recoded(search: &Generalised, local: LocalRecoding<'_>, step: Option<f64>) -> Html {
    html! { div .scroll tabindex="0" { table {
        caption { (say("Recoding after the rules. A loss of 100 % means every cell is suppressed.",
            "规则处理后的重编码。损失 100% 表示全部单元格被抑制。")) }
        thead { tr {
            th scope="col" { (say("Column", "列")) }
            th scope="col" { (say("Treatment", "处理")) }
            th .n scope="col" { (say("Loss", "损失")) }
        } }
        tbody { @for column in &search.found.columns { tr {
            th scope="row" { (name(&column.column)) }
            td { (local.treatment(&column.column).map_or_else(|| say("unchanged", "未变"), text)) }
            td .n { (loss(column, step)) }
        } } }
    } } }
}

fn levels(search: &Generalised, step: Option<f64>) -> Html {
    let exact = step.is_none();
    html! { div .scroll tabindex="0" { table {
        caption { (say(
            "Levels and losses by column. Level 0 is what the rules release; the highest level \
             merges all values.",
            "各列的层级与损失。第 0 级为规则的输出，最高级将所有取值合并为一。",
        )) }
        thead { tr {
            th scope="col" { (say("Column", "列")) }
            th scope="col" { (say("Hierarchy", "泛化层次")) }
            th .n scope="col" { (say("Level", "层级")) }
            @if exact { th .n scope="col" { (say("Distinct values", "不同取值数")) } }
            th .n scope="col" { (say("Loss", "损失")) }
        } }
        tbody { @for column in &search.found.columns { (level(column, step)) } }
    } } }
}

fn level(column: &SearchedColumn, step: Option<f64>) -> Html {
    let exact = step.is_none();
    html! { tr {
        th scope="row" { (name(&column.column)) }
        td { @if column.hierarchy.is_empty() { "–" } @else { (name(&column.hierarchy)) } }
        td .n { (column.level) " / " (column.highest) }
        @if exact { td .n { (count(column.values)) " → " (count(column.labels)) } }
        td .n { (loss(column, step)) }
    } }
}

fn loss(column: &SearchedColumn, step: Option<f64>) -> String {
    let is_unchanged = column.level == 0 && column.loss == 0.0;
    if is_unchanged && step.is_some() { "–".to_owned() } else { stepped(column.loss, step) }
}

fn models(search: &Generalised, exact: bool) -> Html {
    let without = &search.found.without_attribute;
    html! {
        @if !search.found.models.is_empty() {
            div .scroll tabindex="0" { table {
                caption { (say("Privacy models",
                    "隐私模型")) }
                thead { tr {
                    th scope="col" { (say("Required", "要求")) }
                    th .n scope="col" { (say("Achieved", "实测")) }
                    @if exact { th .n scope="col" { (say("Records dropped", "剔除记录数")) } }
                } }
                tbody { @for model in &search.found.models { tr {
                    th scope="row" { (name(&model.model)) }
                    // Rounding turns a small risk or distance into 0.
                    @let achieved = model.achieved.filter(|figure| exact || *figure > 1.0);
                    td .n { (achieved.map_or_else(|| "–".to_owned(), written)) }
                    @if exact { td .n { (count(model.violating)) } }
                } } }
            } }
        }
        @if !without.is_empty() {
            p .note { (say("Without a sensitive attribute in the release: ",
                "发布数据中无相应敏感属性：")) (name(&without.join(", "))) }
        }
    }
}

/// A whole number without decimals, any other with four.
fn written(figure: f64) -> String {
    if figure.fract() == 0.0 { format!("{figure:.0}") } else { format!("{figure:.4}") }
}
