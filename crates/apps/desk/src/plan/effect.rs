//! The effect of a plan: risk and utility of the release, and each column before and after.

use std::collections::BTreeMap;

use maud::{Html, html};
use medveil_report::percentage;
use medveil_web::Look;
use serde_json::Value;

use super::{
    Column, Plan,
    trial::{Rows, Trial},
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
    pub fn figures(&self, failed: Option<&Failed>) -> Html {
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
                        (look.say("This plan would be refused", "按此方案无法生成发布包"))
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
            Some(share) => format!("{} %", percentage(share, 0)),
            None => "–".to_owned(),
        };
        let average = |when: &str| percent(&risk[when]["prosecutor"]["average"]["value"]);
        let is_identified = !parts::items(&risk["identified"]).is_empty();
        let after = if is_identified { "100 %".to_owned() } else { average("after") };
        let before = |figure: String| html! { (look.say("before: ", "处理前：")) (figure) };
        let (all, left) = (parts::count(&risk["records"]), parts::count(&risk["released"]));
        let share = information_kept(first(&trial.figures["utility"]));
        html! {
            (parts::figures([
                (
                    look.say("Average re-identification risk", "平均重标识风险"), after,
                    before(average("before"))
                ),
                (
                    look.say("Smallest group", "最小等价类"),
                    parts::count(&risk["after"]["min_class"]),
                    before(parts::count(&risk["before"]["min_class"]))
                ),
                (
                    look.say("Rows released", "输出行数"), left,
                    html! { (look.say("of ", "共 ")) (all) }
                ),
                (
                    look.say("Information retained", "信息保留率"), share,
                    html! { (look.say("in the column that loses most", "按损失最大的一列计")) }
                ),
            ]))
            (part(look, trial))
        }
    }

    /// Shows the effect of the trial on a column.
    pub fn column(&self, column: &Column) -> Html {
        let look = self.look;
        let Some(trial) = self.trial else { return html! {} };
        let utility = parts::items(&first(&trial.figures["utility"])["columns"]);
        let found = utility.iter().find(|it| it["column"] == column.name.as_str());
        html! {
            @if let Some(found) = found {
                p .effect { (treatment(look, found)) }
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
pub fn named_people(look: &Look, columns: &[String]) -> Html {
    html! {
        @if !columns.is_empty() {
            p .notice {
                strong {
                    (look.say(
                        "These direct identifiers are released unchanged: ",
                        "以下直接标识符未经处理："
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
fn part(look: &Look, trial: &Trial) -> Html {
    html! {
        p .note {
            (look.say("Previewed on ", "预览基于 ")) (parts::number(trial.tried as u64))
            (look.say(
                " synthetic visits. Figures for your own data will differ.",
                " 条模拟就诊记录，真实数据的指标会有所不同。"
            ))
        }
    }
}

/// A value before and after.
fn pair(
    look: &Look,
    before: Option<&String>,
    after: Option<&BTreeMap<String, String>>,
    column: &str,
) -> Html {
    let blank = |value: Option<&String>| match value.map(String::as_str) {
        Some("") => html! { i { (look.say("empty", "空")) } },
        Some(value) => html! { bdi { (value) } },
        None => html! { i { (look.say("left out", "不纳入")) } },
    };
    html! {
        span .before { (blank(before)) }
        span aria-label=(look.say("becomes", "变为")) { " → " }
        span .after {
            @match after {
                None => i { (look.say("row dropped", "整行删除")) },
                Some(row) => (blank(row.get(column))),
            }
        }
    }
}

/// Shows how a column was treated, and how much of its information is left.
fn treatment(look: &Look, column: &Value) -> Html {
    let treatment = match column["treatment"].as_str().unwrap_or_default() {
        "kept" if column["changed"].as_f64() > Some(0.0) => "generalised",
        other => other,
    };
    html! {
        span { (treatment_name(look, treatment)) }
        @if treatment != "removed" { (meter(look, share(column))) }
    }
}

fn treatment_name<'a>(look: &Look, treatment: &'a str) -> &'a str {
    match treatment {
        "kept" => look.say("Unchanged", "未改动"),
        "screened" => look.say("Some cells changed or removed", "部分单元格已修改或删除"),
        "cleaned" => look.say("Cleaned", "已清理"),
        "removed" => look.say("Removed", "已删除"),
        "replaced" => look.say("Replaced", "已替换"),
        "generalised" => look.say("Generalised", "已泛化"),
        "shifted" => look.say("Shifted", "已平移"),
        "noised" => look.say("Noise added", "已加噪"),
        other => other,
    }
}

/// The share of information that a column retains.
fn meter(look: &Look, share: f64) -> Html {
    let share = share.clamp(0.0, 1.0).abs();
    html! {
        meter min="0" max="100" value=(format!("{:.0}", share * 100.0))
            aria-label=(look.say("Information retained", "信息保留率")) {}
        small { (percentage(share, 0)) (look.say(" % of the information", " % 的信息量")) }
    }
}

/// The share of a column's information that is left. Chance may add a little.
fn share(column: &Value) -> f64 {
    column["entropy_kept"].as_f64().unwrap_or_default().clamp(0.0, 1.0)
}

/// The share of information that is left in the released column which loses most.
pub fn information_kept(utility: &Value) -> String {
    let columns = parts::items(&utility["columns"]).iter();
    let released =
        columns.filter(|it| it["treatment"] != "removed" && it["entropy_kept"].is_number());
    let least = released.map(share).reduce(f64::min);
    least.map_or_else(|| "–".to_owned(), |share| format!("{} %", percentage(share, 0)))
}

/// The figures of the first file. They are listed by name.
pub fn first(figures: &Value) -> &Value {
    figures.as_object().and_then(|files| files.values().next()).unwrap_or(&Value::Null)
}
