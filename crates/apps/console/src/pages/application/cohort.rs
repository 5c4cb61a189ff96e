//! The cohort builder, which writes the selection that `request submit --select` would read.

use std::collections::BTreeMap;

use maud::{Html, html};
use medveil_cohort::AnalysisSet;
use medveil_deid_core::needs::Calendar;
use medveil_jobs::{Bound, Condition};
use medveil_protocol::Variable;
use medveil_words::words;
use serde::{Deserialize, Serialize};
use serde_json::{Map, json};

use super::{
    Offer,
    criteria::{self, Criterion, Scope},
    precisions::{self, Others, Precisions},
    rows::{self, Row},
    variables::{self, Variables},
};
use crate::{
    fields::{Checked, Field},
    form::Form,
    parts,
    visit::Look,
};

/// The first line of a selection that asks for a feasibility count.
pub(super) const COUNT_ONLY: &str = "count-only = true\n";

/// The subset of a selection that the builder writes.
#[derive(Default, Deserialize, Serialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Selection {
    calendar: Option<Calendar>,
    others: Option<Others>,
    #[serde(default, rename = "variables", skip_serializing_if = "Precisions::is_empty")]
    precisions: Precisions,
    period: Option<Period>,
    release: BTreeMap<String, Part>,
    analysis_set: Option<AnalysisSet>,
}

#[derive(PartialEq, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Period {
    from: String,
    to: String,
}

#[derive(Default, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Part {
    columns: Option<Vec<String>>,
    date: Option<String>,
}

impl Selection {
    pub(super) fn read(look: &Look, variables: &Variables, checked: &mut Checked<'_>) -> Self {
        let criteria = criteria::read(look, variables, checked);
        let period = period(look, variables, checked);
        let calendar = precisions::read_calendar(look, checked);
        let precisions = Precisions::read(look, variables, checked);
        let others = (calendar.is_some() || !precisions.is_empty()).then_some(Others::Keep);
        let mut release = BTreeMap::<String, Part>::new();
        let wanted = variables.read(look, checked, "column");
        // A criterion can read only what is released.
        let is_needed = |variable: &&Variable| {
            let tests = criteria.iter().filter(|it| it.table == variable.table);
            wanted.contains(variable)
                || precisions.has(variable)
                || period.as_ref().is_some_and(|(date, _)| date == variable)
                || tests.flat_map(|it| &it.conditions).any(|it| it.column == variable.name)
        };
        if wanted.is_empty() {
            release.extend(variables.tables().into_iter().map(|it| (it.into(), Part::default())));
        } else {
            for variable in variables.0.iter().filter(is_needed) {
                let part = release.entry(variable.table.clone()).or_default();
                part.columns.get_or_insert_default().push(variable.name.clone());
            }
        }
        let period = period.map(|(date, period)| {
            release.entry(date.table.clone()).or_default().date = Some(date.name.clone());
            period
        });
        let analysis_set = analysis_set(look, &criteria, release.len());
        let analysis_set = analysis_set.map_err(|why| checked.refuse("criteria", why));
        Self {
            calendar,
            others,
            precisions,
            period,
            release,
            analysis_set: analysis_set.ok().flatten(),
        }
    }

    pub(super) fn parse(text: &str) -> Option<Self> {
        let selection: Self = toml::from_str(text.trim_start_matches(COUNT_ONLY)).ok()?;
        (selection.others.is_some() || selection.precisions.is_empty()).then_some(selection)
    }

    fn criteria(&self, look: &Look) -> Option<Vec<(Criterion, Vec<Row>)>> {
        self.analysis_set.as_ref().map_or(Some(Vec::new()), |set| rows::recover(look, set))
    }

    /// The inverse of [`Self::read`]. Returns whether the form can hold all criteria.
    pub(super) fn fill(&self, look: &Look, form: &mut Form) -> bool {
        for (table, part) in &self.release {
            for column in part.columns.iter().flatten() {
                form.push("column", &format!("{table}/{column}"));
            }
            if let (Some(date), Some(period)) = (&part.date, &self.period) {
                form.push("date", &format!("{table}/{date}"));
                form.push("from", &period.from);
                form.push("to", &period.to);
            }
        }
        let has_precisions = self.precisions.fill(self.calendar, form);
        let Some(found) = self.criteria(look) else { return false };
        let mut number = 0;
        for (criterion, rows) in found {
            let rule = if criterion.scope == Scope::Exclude { "exclude" } else { "include" };
            for (at, row) in rows.iter().enumerate() {
                number += 1;
                let [scope, variable, test, value] = criteria::names(number);
                form.push(&scope, if at == 0 { rule } else { "same" });
                form.push(&variable, &format!("{}/{}", criterion.table, row.column));
                form.push(&test, row.test.0);
                form.push(&value, &row.value);
            }
        }
        has_precisions && number <= criteria::MAX_ROWS
    }

    /// Whether it leaves anything out, or states a precision.
    pub(super) fn is_partial(&self) -> bool {
        let has_columns = self.release.values().any(|part| part.columns.is_some());
        has_columns || self.others.is_some() || self.period.is_some() || self.analysis_set.is_some()
    }

    pub(super) fn has_criteria(&self) -> bool {
        self.analysis_set.is_some()
    }

    pub(super) fn to_toml(&self) -> String {
        toml::to_string(self).expect("a selection has only texts, lists and tables")
    }
}

fn period<'v>(
    look: &Look,
    variables: &'v Variables,
    checked: &mut Checked<'_>,
) -> Option<(&'v Variable, Period)> {
    let form = checked.form;
    if ["date", "from", "to"].iter().all(|field| form.get(field).is_empty()) {
        return None;
    }
    let date = variables.read(look, checked, "date").pop();
    let date = checked.need("date", date, look.say("Choose a variable.", "请选择变量。"));
    let days = criteria::day(form.get("from")).zip(criteria::day(form.get("to")));
    let wrong = look.say("Enter both dates, the earlier one first.", "请按先后顺序填写起止日期。");
    let (from, to) = checked.need("to", days.filter(|(from, to)| from <= to), wrong)?;
    Some((date?, Period { from, to }))
}

/// Gives each criterion a view of its own, since hospitals refuse an expression whose table mixes a
/// quasi-identifier with other columns.
pub(super) fn analysis_set(
    look: &Look,
    criteria: &[Criterion],
    released_tables: usize,
) -> Result<Option<AnalysisSet>, String> {
    let first = match criteria.iter().find(|criterion| criterion.scope != Scope::Exclude) {
        Some(inclusion) => inclusion,
        None if criteria.is_empty() => return Ok(None),
        None if released_tables == 1 => &criteria[0],
        // Otherwise patients without a row in the table would be dropped too.
        None => return Err(look.say("Add an inclusion criterion.", "请添加纳入标准。").to_owned()),
    };
    let mut tables = Map::from_iter([("_candidates".to_owned(), json!({ "from": first.table }))]);
    let mut include = Vec::new();
    for (number, criterion) in (1..).zip(criteria) {
        let (view, mut columns, mut tests) = (format!("rows_{number}"), Map::new(), Vec::new());
        for condition in &criterion.conditions {
            let (column_type, test) = sql(condition);
            let earlier = columns.insert(condition.column.clone(), column_type.into());
            if earlier.is_some_and(|earlier| earlier != column_type) {
                let mixed = look.say("is compared as two different types.", "的比较类型不一致。");
                return Err(format!("{} {mixed}", condition.column));
            }
            tests.push(test);
        }
        let (not, rule) = match criterion.scope {
            Scope::Exclude => ("NOT ", look.say("Exclude: ", "排除：")),
            Scope::Include | Scope::Records => ("", look.say("Include: ", "纳入：")),
        };
        let mut name = format!("{number}. {rule}{}", criterion.text);
        if let Some((end, _)) = name.char_indices().nth(99) {
            name.replace_range(end.., "…");
        }
        let sql = format!("{not}EXISTS (SELECT 1 FROM {view} WHERE {})", tests.join(" AND "));
        include.push(json!({ "name": name, "sql": sql }));
        tables.insert(view, json!({ "from": criterion.table, "columns": columns }));
    }
    let set =
        json!({ "name": "cohort", "from": "_candidates", "tables": tables, "include": include });
    let set = AnalysisSet::deserialize(set).map_err(|error| error.to_string())?;
    set.check().map_err(|error| error.to_string())?;
    Ok(Some(set))
}

/// The type as which a condition reads its column, and its SQL.
pub(super) fn sql(condition: &Condition) -> (&'static str, String) {
    let column = format!("\"{}\"", condition.column.replace('"', "\"\""));
    let quote = |text: &String| format!("'{}'", text.replace('\'', "''"));
    let among = |values: &[String]| Vec::from_iter(values.iter().map(quote)).join(", ");
    let starts = |it: &String| format!("instr(lower({column}), lower({})) = 1", quote(it));
    let sign = if condition.from.is_some() { ">=" } else { "<" };
    let test = match condition.from.as_ref().or(condition.below.as_ref()) {
        Some(Bound::Number(number)) => return ("number", format!("{column} {sign} {number}")),
        Some(Bound::Day(day)) => return ("date", format!("{column} {sign} date({})", quote(day))),
        None if !condition.is.is_empty() => format!("{column} IN ({})", among(&condition.is)),
        None if condition.is_not.is_empty() => {
            format!("({})", Vec::from_iter(condition.starts_with.iter().map(starts)).join(" OR "))
        }
        None => format!("{column} NOT IN ({})", among(&condition.is_not)),
    };
    ("text", test)
}

pub(super) fn section(look: &Look, offer: &Offer, checked: &Checked<'_>) -> Html {
    let (variables, form) = (&offer.variables, checked.form);
    let date = |name, label| checked.text(&Field { name, label, kind: "date", ..Field::default() });
    html! {
        section .panel {
            h2 { (look.say("Cohort", "研究队列")) }
            @if offer.has_variables() {
                @let legend = look.say("Variables needed", "所需变量");
                (variables.checks(look, checked, "column", legend))
                p .note { (look.say(
                    "Tick none to get all. Fewer variables usually need less generalisation. \
                     Pseudonymous ids and the variables in your criteria are always included.",
                    "不勾选即申请全部变量。变量越少，通常保留的精度越高。\
                     假名编号及筛选用到的变量会一并交付。"
                )) }
                @if let Some(calendars) = &offer.calendars {
                    (precisions::fields(look, variables, calendars, checked))
                }
                (criteria::fields(look, variables, checked, false))
                details open[["date", "from", "to"].iter().any(|it| !form.get(it).is_empty())] {
                    summary { (look.say("Limit the period", "限定时间范围")) }
                    div .fields {
                        (variables.select(look, checked, "date", look.say("Date", "日期变量")))
                        (date("from", look.say("First day", "起始日期")))
                        (date("to", look.say("Last day", "截止日期")))
                    }
                }
                p .note { (look.say(
                    "Criteria and period apply to de-identified values: the age band 45–49 counts \
                     as 45, and dates may be shifted.",
                    "筛选针对去标识化后的取值：年龄段 45–49 按 45 计，日期可能已作偏移。"
                )) }
            } @else { (variables::missing(look)) }
            (variables.unavailable(look))
        }
    }
}

/// Whether a request's criteria ask for a feasibility count instead of a release.
pub(crate) fn is_count(criteria: &str) -> bool {
    criteria.starts_with(COUNT_ONLY)
}

/// Whether `count` counts the patients of `selection`, whichever variables they release.
pub(super) fn is_count_of(count: &str, selection: &str) -> bool {
    let patients = |text: &str| {
        let Selection { calendar, period, release, analysis_set, .. } = Selection::parse(text)?;
        let dates = release.into_iter().filter_map(|(table, part)| Some((table, part.date?)));
        Some((calendar, period, Vec::from_iter(dates), analysis_set.as_ref().map(rows::unnamed)))
    };
    count.strip_prefix(COUNT_ONLY).is_some_and(|count| {
        count == selection || patients(count).is_some_and(|it| Some(it) == patients(selection))
    })
}

/// A selection in words, or its source if the builder could not have written it.
pub(crate) fn describe(look: &Look, text: &str) -> Html {
    let source = html! { pre .said { (text) } };
    let Some(selection) = Selection::parse(text) else { return source };
    let Some(criteria) = selection.criteria(look) else { return source };
    html! {
        @for (criterion, rows) in &criteria {
            p .name {
                strong {
                    @if criterion.scope == Scope::Exclude { (look.say("Exclude", "排除")) }
                    @else { (look.say("Include", "纳入")) }
                }
                (look.say(" patients with a record in ", "：")) bdi { (criterion.table) }
                (look.say(" where ", " 表中 "))
                @for (at, row) in rows.iter().enumerate() {
                    @if at > 0 { (look.say(" and ", "，且 ")) }
                    bdi { (row.column) } " " (look.text(&row.test.1)) " "
                    @for (at, value) in criteria::list(&row.value).iter().enumerate() {
                        @if at > 0 { (look.say(" or ", " 或 ")) }
                        code { bdi { (value) } }
                    }
                }
                (look.say(".", " 的患者。"))
            }
        }
        (parts::facts(selection.release.iter().map(|(table, part)| {
            let label = words!("Variables from {table}", "{table} 表的变量");
            (label.into_language(look.language), html! {
                @match &part.columns {
                    Some(columns) => bdi { (columns.join(look.say(", ", "、"))) },
                    None => (look.say("all", "全部")),
                }
                @if let (Some(date), Some(period)) = (&part.date, &selection.period) {
                    br; bdi { (date) ": " (period.from) " – " (period.to) }
                }
            })
        })))
        @if selection.others.is_some() { (selection.precisions.describe(look, selection.calendar)) }
        details { summary { (look.say("Full definition", "完整定义")) } (source) }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use medveil_cohort::{Column, SourceColumn, SourceTable};

    use super::*;
    use crate::visit::part;

    pub(in super::super) fn variables() -> Variables {
        let variable = |(table, name)| Variable::deserialize(json!({"table": table, "name": name}));
        let names = ["code", "age", "died", "days"].map(|name| ("visits", name));
        Variables(
            names.into_iter().chain([("labs", "item")]).flat_map(variable).collect(),
            Vec::new(),
        )
    }

    fn read(fields: &str) -> Option<Selection> {
        let form = Form::read(fields);
        let mut checked = Checked::new(&form);
        let selection = Selection::read(&Look::default(), &variables(), &mut checked);
        (!checked.is_wrong()).then(|| toml::from_str(&selection.to_toml()).unwrap())
    }

    fn included(fields: &str) -> String {
        let set = read(fields).unwrap().analysis_set.unwrap();
        let patients = Column::of(["a", "a", "b", "c"]);
        let codes = Column::of(["E11.9", "I10", "e10", "x') OR ('1"]);
        let ages = Column::of(["40", "70", "65", "9"]);
        let tables = set.tables.keys().map(|name| {
            let table = SourceTable::new(name, &patients).with("code", SourceColumn::new(&codes));
            table.with("age", SourceColumn::new(&ages))
        });
        set.derive(&Vec::from_iter(tables)).unwrap().included().collect()
    }

    #[test]
    fn criteria_select_the_patients_that_they_describe() {
        let diabetes = "variable-1=visits/code&test-1=starts-with&value-1=E10，E11";
        let old = format!("{diabetes}&variable-2=visits/age&test-2=from&value-2=65");
        assert_eq!(included(&old), "ab");
        assert_eq!(included(&format!("{old}&scope-2=same")), "b");
        let except = "scope-2=exclude&variable-2=visits/code&value-2=I10";
        assert_eq!(included(&format!("{diabetes}&{except}")), "b");
    }

    #[test]
    fn a_selection_fills_the_form_that_wrote_it() {
        let fields = format!(
            "column=visits/died&variable-1=visits/code&test-1=starts-with&value-1={}\
             &scope-2=same&variable-2=visits/age&test-2=below&value-2=-6.5\
             &scope-3=exclude&variable-3=labs/item&test-3=from&value-3=2024-01-31\
             &date=visits/days&from=2024-01-01&to=2024-02-01\
             &calendar=month&precision-visits.age=5+years&groups-visits.code=A%3DE10,E11;B%3D*",
            part("a' AND \"b, c; 糖;")
        );
        let (selection, mut form) = (read(&fields).unwrap(), Form::read(""));
        assert!(selection.fill(&Look::default(), &mut form));
        assert_eq!(read(&form.query_without("")).unwrap().to_toml(), selection.to_toml());
    }

    #[test]
    fn descriptions_and_counts_follow_the_sql_and_not_its_name() {
        let text = read("variable-1=visits/code&value-1=E11").unwrap().to_toml();
        let other = text.replace("'E11'", "'B20'");
        let page = describe(&Look::default(), &other).into_string();
        let (words, _) = page.split_once("<details").unwrap();
        assert!(words.contains("B20") && !words.contains("E11") && !words.contains("SELECT"));
        let widened = text.replace(" WHERE ", " WHERE 1 OR ");
        assert!(describe(&Look::default(), &widened).into_string().starts_with("<pre"));
        let count = format!("{COUNT_ONLY}{}", text.replace("1. ", "First. "));
        assert!(is_count_of(&count, &text) && !is_count_of(&count, &other));
    }

    #[test]
    fn a_precision_is_bound_and_shown_to_the_committee() {
        assert!(read("calendar=day").unwrap().is_partial());
        let fields = "column=visits/code&calendar=day&precision-visits.age=5+years";
        let text = read(fields).unwrap().to_toml();
        let expected = "calendar = 'day'\nothers = 'keep'\nvariables.'visits.age' = '5 years'
            release.visits.columns = ['code', 'age']";
        assert_eq!(text.parse::<toml::Table>(), expected.parse());
        let page = describe(&Look::default(), &text).into_string();
        let (words, _) = page.split_once("<details").unwrap();
        assert!(words.contains("5 years") && words.contains("day"), "{words}");
    }

    #[test]
    fn a_value_never_becomes_sql() {
        let fields = format!("variable-1=visits/code&value-1={}", part("x') OR ('1"));
        assert_eq!(included(&fields), "c");
    }

    #[test]
    fn an_incomplete_criterion_is_an_error_and_not_ignored() {
        assert!(!read("").unwrap().is_partial());
        for fields in [
            "value-1=E11",
            "calendar=week",
            "precision-visits.age=old",
            "groups-visits.code=A%3DE10;B%3DE10",
            "groups-visits.code=A%3DE10+B%3DE11",
            "groups-visits.code=A%3DE10&precision-visits.code=exact",
            "variable-1=visits/code",
            "variable-1=visits/gone&value-1=1",
            "variable-1=visits/age&test-1=from&value-1=NaN",
            "variable-1=visits/age&test-1=from&value-1=01/02/03",
            "variable-1=visits/age&scope-1=same&value-1=1",
            "variable-1=labs/item&scope-1=exclude&value-1=1",
            "date=visits/days&from=2024-01-02&to=2024-01-01",
        ] {
            assert!(read(fields).is_none(), "{fields}");
        }
    }
}
