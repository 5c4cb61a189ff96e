//! The fields of a statistical query. A script hides those that the chosen analysis does not use.

use maud::{Html, html};
use medveil_words::Text;

use super::{
    Offer, analyses,
    criteria::{self, Choice, select},
    text_area, variables,
};
use crate::{
    fields::{Checked, Field},
    visit::Look,
};

pub(super) fn section(look: &Look, offer: &Offer, checked: &Checked<'_>) -> Html {
    let is_offered = |(name, ..): &Choice| {
        *name == "custom" || offer.has_variables() && (*name == "summary" || !offer.needs_noise())
    };
    let mut choices = Vec::from_iter(ANALYSES.into_iter().filter(is_offered));
    if checked.form.has(analyses::ADDED) {
        choices.insert(0, (analyses::NONE, Text::new("No further analysis", "不再添加")));
    }
    html! {
        section #add .panel {
            h2 { (look.say("Query", "查询内容")) }
            p .note { (look.say(
                "You receive statistics; the records stay in the hospitals. All members can read \
                 the query and its title, so do not mention any individual.",
                "您将获得统计结果，原始记录不出院。\
                 查询内容及研究名称对全体成员可见，请勿写入个人信息。"
            )) }
            (analyses::fields(look, checked))
            (select(look, checked, "analysis", look.say("Analysis", "分析方法"), &choices))
            @if offer.has_variables() { (variable_fields(look, offer, checked)) }
            @else { (variables::missing(look)) }
            (offer.variables.unavailable(look))
            div data-analyses="custom" {
                (text_area(checked, "source", look.say("Query (TOML)", "查询定义（TOML）")))
            }
        }
    }
}

/// The name of a choice of `analysis`.
pub(super) fn method(look: &Look, analysis: &str) -> String {
    let (_, name) = ANALYSES.into_iter().find(|(key, _)| *key == analysis).unwrap_or(ANALYSES[0]);
    look.text(&name).to_owned()
}

fn variable_fields(look: &Look, offer: &Offer, checked: &Checked<'_>) -> Html {
    let one = |name, en, zh| offer.variables.select(look, checked, name, look.say(en, zh));
    let many = |name, en, zh| offer.variables.checks(look, checked, name, look.say(en, zh));
    let line = |name, label, about| checked.text(&Field { name, label, about, ..Field::default() });
    html! {
        div data-analyses="regression survival" { div .fields {
            (one("outcome", "Outcome", "结局变量"))
            (line("event", look.say("Event values", "表示事件发生的取值"), look.say(
                "Leave empty for linear regression.", "线性回归无需填写。"
            )))
        } }
        div data-analyses="survival" { div .fields {
            (one("time", "Follow-up time, or start date", "随访时长或起始日期"))
            (one("until", "End date (with a start date)", "终止日期（与起始日期配合）"))
        } }
        div data-analyses="summary table-one survival" {
            (group(look, offer, checked, "group", look.say("Group by", "分组变量")))
        }
        div data-analyses="summary" {
            (group(look, offer, checked, "subgroup", look.say("Then by", "第二分组变量")))
        }
        div data-analyses="summary table-one" {
            @let legend = look.say("Continuous variables (mean ± SD)", "连续变量（均值 ± 标准差）");
            (offer.variables.numeric().checks(look, checked, "measure", legend))
            @if offer.needs_noise() {
                (line("range", look.say("Lowest and highest value", "取值下限与上限"), look.say(
                    "Such as 4, 14. Other values are clamped.", "如 4，14。超出范围的按边界值计。"
                )))
            }
        }
        div data-analyses="table-one" {
            (many("category", "Categorical variables (n, %)", "分类变量（例数、百分比）"))
        }
        div data-analyses="regression survival" { (many("predictor", "Predictors", "自变量")) }
        div data-analyses="summary table-one regression survival" {
            (criteria::fields(look, &offer.variables, checked, true))
        }
    }
}

fn group(look: &Look, offer: &Offer, checked: &Checked<'_>, name: &str, label: &str) -> Html {
    html! {
        div .fields {
            (offer.variables.select(look, checked, name, label))
            @let grouping = format!("{name}-by");
            (select(look, checked, &grouping, look.say("Groups", "分组方式"), &GROUPINGS))
            (checked.text(&Field {
                name: &format!("{name}-values"),
                label: look.say("Cut points or categories", "切点或类别"),
                ..Field::default()
            }))
        }
    }
}

const ANALYSES: [Choice; 5] = [
    ("summary", Text::new("Counts and means by group", "分组计数与均值")),
    ("table-one", Text::new("Baseline characteristics (Table 1)", "基线特征表（Table 1）")),
    ("regression", Text::new("Linear or logistic regression", "线性回归或 Logistic 回归")),
    ("survival", Text::new("Survival (Kaplan-Meier and Cox)", "生存分析（Kaplan-Meier 与 Cox）")),
    ("custom", Text::new("Custom query", "自定义查询")),
];

const GROUPINGS: [Choice; 5] = [
    ("value", Text::new("One per category", "按类别")),
    ("bands", Text::new("Bands between cut points", "按切点分段")),
    ("year", Text::new("Calendar years", "按年份")),
    ("month", Text::new("Calendar months", "按月份")),
    ("prefix", Text::new("First 3 characters of a code", "按编码前三位")),
];
