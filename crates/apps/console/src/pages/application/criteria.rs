//! Inclusion and exclusion criteria, which cohorts and queries share.

use chrono::NaiveDate;
use maud::{Html, html};
use medveil_jobs::{Bound, Condition};
use medveil_words::Text;

use super::variables::Variables;
use crate::{
    fields::{Checked, Field},
    visit::Look,
};

/// Conditions that one record must meet.
pub(super) struct Criterion {
    pub(super) scope: Scope,
    pub(super) table: String,
    /// Each has one test.
    pub(super) conditions: Vec<Condition>,
    /// The conditions in the applicant's language.
    pub(super) text: String,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Scope {
    /// Only the matching records are analysed.
    Records,
    /// Patients need a matching record.
    Include,
    /// Patients must not have one.
    Exclude,
}

pub(super) fn read(
    look: &Look,
    variables: &Variables,
    checked: &mut Checked<'_>,
) -> Vec<Criterion> {
    let (form, mut criteria) = (checked.form, Vec::<Criterion>::new());
    for row in 1..=MAX_ROWS {
        let [scope, variable, test, value] = names(row);
        let Some(found) = variables.read(look, checked, &variable).pop() else {
            if !form.get(&value).is_empty() {
                checked.refuse(&variable, look.say("Choose a variable.", "请选择变量。"));
            }
            continue;
        };
        let (test, comparison) =
            TESTS.into_iter().find(|it| it.0 == form.get(&test)).unwrap_or(TESTS[0]);
        let wrong = look.say(
            "Enter a value. Comparisons need a number, or a date such as 2024-01-31.",
            "请填写取值。比较大小时须为数字或日期（如 2024-01-31）。",
        );
        let condition = condition(&found.name, test, form.get(&value));
        let Some(condition) = checked.need(&value, condition, wrong) else { continue };
        let text = format!("{} {} {}", found.name, look.text(&comparison), form.get(&value));
        let scope = match (form.get(&scope), criteria.last_mut()) {
            ("same", Some(last)) if last.table == found.table => {
                last.conditions.push(condition);
                last.text.extend([look.say(" and ", "，且 "), &text]);
                continue;
            }
            ("same", _) => {
                let alone = Text::new(
                    "This needs a row above from the same table.",
                    "上一行须来自同一张表。",
                );
                checked.refuse(&scope, look.text(&alone));
                continue;
            }
            ("records", _) => Scope::Records,
            ("exclude", _) => Scope::Exclude,
            _ => Scope::Include,
        };
        let table = found.table.clone();
        criteria.push(Criterion { scope, table, conditions: vec![condition], text });
    }
    criteria
}

pub(super) fn condition(column: &str, test: &str, value: &str) -> Option<Condition> {
    let mut condition = Condition { column: column.to_owned(), ..Condition::default() };
    let values = Some(list(value)).filter(|values| !values.is_empty())?;
    let bound = || number(value).map(Bound::Number).or_else(|| day(value).map(Bound::Day));
    match test {
        "from" => condition.from = Some(bound()?),
        "below" => condition.below = Some(bound()?),
        "starts-with" => condition.starts_with = values,
        "is-not" => condition.is_not = values,
        _ => condition.is = values,
    }
    Some(condition)
}

/// Splits at commas, or only at semicolons if there are any, so that a value can contain a comma.
pub(super) fn list(text: &str) -> Vec<String> {
    let semicolons = [';', '；'];
    let marks: &[char] = if text.contains(semicolons) { &semicolons } else { &[',', '，', '、'] };
    text.split(marks).map(str::trim).filter(|it| !it.is_empty()).map(str::to_owned).collect()
}

pub(super) fn number(text: &str) -> Option<f64> {
    text.parse().ok().filter(|number: &f64| number.is_finite())
}

/// A date in ISO form.
pub(super) fn day(text: &str) -> Option<String> {
    let day = NaiveDate::parse_from_str(&text.replace('/', "-"), "%Y-%m-%d").ok()?.to_string();
    day.starts_with(['1', '2']).then_some(day)
}

/// The rows in use, and an empty one.
pub(super) fn fields(
    look: &Look,
    variables: &Variables,
    checked: &Checked<'_>,
    is_query: bool,
) -> Html {
    let is_used = |row: &usize| {
        let [_, variable, _, value] = names(*row);
        [variable, value].iter().any(|name| !checked.form.get(name).is_empty())
    };
    let rows = (1..MAX_ROWS).rfind(is_used).unwrap_or(0) + 1;
    html! {
        h3 #criteria { (look.say("Criteria", "纳入与排除标准")) }
        p .note { (look.say(
            "Optional. All criteria must hold. Separate alternatives with commas, as in E10, E11.",
            "选填，各条标准须同时满足。多个取值用逗号分隔，如 E10，E11。"
        )) }
        p { (checked.fault("criteria")) }
        @for row in 1..=rows {
            @let [scope, variable, test, value] = names(row);
            @let scopes = &SCOPES[usize::from(!is_query)..if row == 1 { 3 } else { 4 }];
            fieldset .criterion {
                legend { (look.say("Criterion ", "标准 ")) (row) }
                (select(look, checked, &scope, look.say("Rule", "规则"), scopes))
                (variables.select(look, checked, &variable, look.say("Variable", "变量")))
                (select(look, checked, &test, look.say("Comparison", "比较方式"), &TESTS))
                (checked.text(&Field {
                    name: &value, label: look.say("Value", "取值"), ..Field::default()
                }))
            }
        }
        @if rows < MAX_ROWS {
            button .quiet name="step" value="criteria" { (look.say("Add criterion", "添加标准")) }
        }
    }
}

/// A value with its English and Chinese label.
pub(super) type Choice = (&'static str, Text);

pub(super) fn select(
    look: &Look,
    checked: &Checked<'_>,
    name: &str,
    label: &str,
    choices: &[Choice],
) -> Html {
    let choices = choices.iter().map(|&(value, text)| (value.into(), look.text(&text).into()));
    checked.select(&Field { name, label, ..Field::default() }, choices)
}

pub(super) fn names(row: usize) -> [String; 4] {
    ["scope", "variable", "test", "value"].map(|name| format!("{name}-{row}"))
}

/// An analysis set has 16 tables, one of which lists the candidates.
pub(super) const MAX_ROWS: usize = 15;

const SCOPES: [Choice; 4] = [
    ("records", Text::new("Use only records where", "仅分析符合条件的记录")),
    ("include", Text::new("Include patients where", "纳入符合条件的患者")),
    ("exclude", Text::new("Exclude patients where", "排除符合条件的患者")),
    ("same", Text::new("and, in the same record,", "且同一条记录中")),
];

pub(super) const TESTS: [Choice; 5] = [
    ("is", Text::new("is", "等于")),
    ("is-not", Text::new("is not", "不等于")),
    ("starts-with", Text::new("starts with", "开头为")),
    ("from", Text::new("is at least", "大于或等于")),
    ("below", Text::new("is less than", "小于")),
];
