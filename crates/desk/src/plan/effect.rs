//! The effect of a plan: risk and utility of the release, and each column before and after.

use std::collections::BTreeMap;

use maud::{Markup, html};
use medveil_deid::action::Change;
use medveil_web::Look;
use serde_json::Value;

use super::{
    Column, Plan, name_of,
    trial::{Rows, Trial, Tried},
};
use crate::{failure, parts, tools::Failed};

/// How many rows are shown at a time.
pub const SHOWN: usize = 3;

/// The view of a trial on a page.
pub struct Effect<'a> {
    pub look: &'a Look,
    pub plan: &'a Plan,
    pub trial: Option<&'a Trial>,
    pub rows: Option<&'a Rows>,
    /// The first row whose values are shown. Without it, none are.
    pub from: Option<usize>,
}

impl Effect<'_> {
    /// Risk and use of the release, as far as the rows tell.
    pub fn figures(&self, failed: Option<&Failed>) -> Markup {
        let look = self.look;
        let Some(trial) = self.trial else {
            return html! {
                @if let Some(failed) = failed {
                    div .notice role="alert" {
                        strong { (failure::title(look, failed)) }
                        (failure::explained(look, failed))
                    }
                }
            };
        };
        if let Some(failed) = &trial.refused {
            return html! {
                div .notice role="alert" {
                    strong {
                        (look.say("With this plan there would be no release", "按此方案将不予发布"))
                    }
                    (failure::explained(look, failed))
                    (part(look, trial))
                    p {
                        (look.say(
                            "Below is what the rules alone do.", "下方仅显示各规则本身的效果。"
                        ))
                    }
                }
            };
        }
        let risk = first(&trial.figures["risk"]);
        let percent = |value: &Value| match value.as_f64() {
            Some(share) => format!("{:.0} %", share * 100.0),
            None => "–".to_owned(),
        };
        let average = |when: &str| percent(&risk[when]["prosecutor"]["average"]["value"]);
        let is_identified = !parts::items(&risk["identified"]).is_empty();
        let after = if is_identified { "100 %".to_owned() } else { average("after") };
        let before = |figure: String| html! { (look.say("before: ", "之前：")) (figure) };
        let (all, left) = (parts::count(&risk["records"]), parts::count(&risk["released"]));
        let share = information_kept(first(&trial.figures["utility"]));
        html! {
            (parts::figures([
                (
                    look.say("Average risk to be found", "平均重标识风险"), after,
                    before(average("before"))
                ),
                (
                    look.say("Smallest group", "最小群体"),
                    parts::count(&risk["after"]["min_class"]),
                    before(parts::count(&risk["before"]["min_class"]))
                ),
                (
                    look.say("Rows released", "发布行数"), left,
                    html! { (look.say("of ", "共 ")) (all) }
                ),
                (
                    look.say("Information kept", "保留信息"), share,
                    html! { (look.say("of all columns", "全部列")) }
                ),
            ]))
            (part(look, trial))
        }
    }

    /// Shows the effect of the trial on a column.
    pub fn column(&self, column: &Column) -> Markup {
        let look = self.look;
        let Some(trial) = self.trial else { return html! {} };
        let utility = parts::items(&first(&trial.figures["utility"])["columns"]);
        let found = utility.iter().find(|it| it["column"] == column.name.as_str());
        html! {
            @if let Some(found) = found {
                p .effect {
                    (treatment(
                        look, found, Change::of(name_of(&self.plan.action(column))) == Change::Kept
                    ))
                }
            }
            @if let (Some(from), Some(rows)) = (self.from, self.rows) {
                @if let Some(at) = rows.columns.iter().position(|name| *name == column.name) {
                    ul .values {
                        @for (number, row) in rows.rows.iter().enumerate().skip(from - 1)
                            .take(SHOWN) {
                            li {
                                (pair(
                                    look, row.get(at), trial.rows.get(&(number + 1)), &column.name
                                ))
                            }
                        }
                    }
                }
            }
        }
    }
}

/// Warns of columns that identify people and are released as they are.
pub fn named_people(look: &Look, columns: &[String]) -> Markup {
    html! {
        @if !columns.is_empty() {
            p .notice {
                strong {
                    (look.say(
                        "These columns identify people, and stay as they are: ",
                        "以下列可直接识别个人，却原样保留："
                    ))
                }
                bdi { (columns.join(look.say(", ", "、"))) } (look.say(". ", "。"))
                (look.say(
                    "Remove or replace them, unless the recipient must know who the people are.",
                    "除非接收方必须知道患者身份，否则请删除或替换。"
                ))
            }
        }
    }
}

/// Says how much of the data was tried.
fn part(look: &Look, trial: &Trial) -> Markup {
    html! {
        p .note {
            @match trial.tried {
                Tried::All => (look.say("Tried on all rows.", "已在全部数据上试算。")),
                Tried::First(rows) => {
                    (look.say("Tried on the first ", "仅在前 ")) (parts::number(rows as u64))
                    (look.say(
                        " rows only. All rows together usually need less coarsening, and the \
                         release has figures of its own.",
                        " 行上试算。全部数据通常无需如此概括；发布时另有准确指标。"
                    ))
                },
                Tried::MadeUp(rows) => {
                    (look.say("Tried on ", "在虚构患者的 ")) (parts::number(rows as u64))
                    (look.say(
                        " visits of people who do not exist. Your own data will give other \
                         figures.",
                        " 次就诊上试算，真实数据的指标会有所不同。"
                    ))
                },
            }
        }
    }
}

/// A value before and after.
fn pair(
    look: &Look,
    before: Option<&String>,
    after: Option<&BTreeMap<String, String>>,
    column: &str,
) -> Markup {
    let blank = |value: Option<&String>| match value.map(String::as_str) {
        Some("") => html! { i { (look.say("empty", "空")) } },
        Some(value) => html! { bdi { (value) } },
        None => html! { i { (look.say("left out", "不发布")) } },
    };
    html! {
        span .before { (blank(before)) }
        span aria-label=(look.say("becomes", "变为")) { " → " }
        span .after {
            @match after {
                None => i { (look.say("row dropped", "整行舍弃")) },
                Some(row) => (blank(row.get(column))),
            }
        }
    }
}

/// Shows how a column was treated, and how much of its information is left.
fn treatment(look: &Look, column: &Value, is_kept: bool) -> Markup {
    let word = match column["treatment"].as_str().unwrap_or_default() {
        "kept" => look.say("kept", "保留"),
        "removed" => look.say("removed", "删除"),
        "replaced" => look.say("replaced", "替换"),
        // Not the rule has done this, but what the plan promises about the whole.
        "generalised" if is_kept => look.say("coarser, to hide people", "为隐藏个人而概括"),
        "generalised" => look.say("coarser", "已概括"),
        "shifted" => look.say("shifted", "已平移"),
        "noised" => look.say("with noise", "已加噪"),
        other => other,
    };
    let share = share(column);
    html! {
        span { (word) }
        @if column["treatment"] != "removed" {
            meter min="0" max="100" value=(format!("{:.0}", share * 100.0))
                aria-label=(look.say("information kept", "保留信息")) {}
            small { (format!("{:.0} %", share * 100.0)) }
        }
    }
}

/// The share of a column's information that is left. Chance may add a little.
fn share(column: &Value) -> f64 {
    column["entropy_kept"].as_f64().unwrap_or_default().clamp(0.0, 1.0)
}

/// The share of information that all columns keep on average.
pub fn information_kept(utility: &Value) -> String {
    let columns = parts::items(&utility["columns"]);
    match columns.len() {
        0 => "–".to_owned(),
        count => {
            let sum: f64 = columns.iter().map(share).sum();
            format!("{:.0} %", sum / count as f64 * 100.0)
        }
    }
}

/// The figures of the first file. They are listed by name.
pub fn first(figures: &Value) -> &Value {
    figures.as_object().and_then(|files| files.values().next()).unwrap_or(&Value::Null)
}
