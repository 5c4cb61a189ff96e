//! Turns the query form into the query that `job submit` would read.

use std::collections::BTreeSet;

use medveil_identifiers::{find_spans, kind::Class};
use medveil_jobs::{Group, JobError, Period, Query};
use medveil_ledger::state::job::MAX_QUESTION;
use serde_json::{Value, json};

use super::{
    criteria::{self, Scope, list, number},
    variables::Variables,
};
use crate::{fields::Checked, visit::Look};

/// Reads the current analysis. `needs_noise` adds differential privacy with the form's epsilon.
pub(super) fn read(
    look: &Look,
    variables: &Variables,
    checked: &mut Checked<'_>,
    title: &str,
    needs_noise: bool,
) -> Option<Query> {
    let form = checked.form;
    let text = match form.get("analysis") {
        "custom" => form.get("source").to_owned(),
        analysis => {
            let tables = BTreeSet::new();
            Builder { look, variables, checked, needs_noise, tables }
                .build(analysis, title)
                .to_string()
        }
    };
    if checked.is_wrong() {
        return None;
    }
    accept(look, checked, Query::parse(&text))
}

/// The query if it is valid and may go on the ledger. Otherwise the form gets the reason.
pub(super) fn accept(
    look: &Look,
    checked: &mut Checked<'_>,
    query: Result<Query, JobError>,
) -> Option<Query> {
    let invalid = |error| format!("{}{error}", look.say("Invalid query: ", "查询无效："));
    let query = query.map_err(invalid);
    let is_joint = checked.form.all("dataset").count() > 1;
    let query = query.and_then(|query| check(look, &query, is_joint).map(|()| query));
    query.map_err(|why| checked.refuse("analysis", why)).ok()
}

/// Checks that a query may go on the ledger.
fn check(look: &Look, query: &Query, is_joint: bool) -> Result<(), String> {
    let text = query.to_json();
    let fault = if text.len() > MAX_QUESTION {
        look.say("The query is too long.", "查询内容过长。")
    } else if find_spans(&text).any(|span| span.kind.class() == Class::DirectIdentifier) {
        look.say(
            "The title or a value looks like a name, phone number or id. Remove it: queries stay \
             on the ledger.",
            "研究名称或取值中疑似含有姓名、电话或证件号码。查询将永久记入账本，请先删除。",
        )
    } else if is_joint && query.question.has_common_baseline() {
        look.say("Add baseline = \"hospital\".", "请添加 baseline = \"hospital\"。")
    } else {
        return Ok(());
    };
    Err(fault.to_owned())
}

struct Builder<'a, 'form> {
    look: &'a Look,
    variables: &'a Variables,
    checked: &'a mut Checked<'form>,
    needs_noise: bool,
    /// The tables of the variables that have been read.
    tables: BTreeSet<String>,
}

impl Builder<'_, '_> {
    fn build(mut self, analysis: &str, title: &str) -> Value {
        let mut query = match analysis {
            "regression" => self.regression(),
            "survival" => self.survival(),
            other => self.table(other == "table-one"),
        };
        let (mut records, mut with, mut without) = (Vec::new(), Vec::new(), Vec::new());
        for criterion in criteria::read(self.look, self.variables, self.checked) {
            let patients = json!({ "table": criterion.table, "where": criterion.conditions });
            match criterion.scope {
                Scope::Include => with.push(patients),
                Scope::Exclude => without.push(patients),
                Scope::Records => {
                    self.tables.insert(criterion.table);
                    records.extend(criterion.conditions);
                }
            }
        }
        if self.tables.is_empty() {
            self.tables.extend(self.variables.tables().into_iter().map(str::to_owned));
        }
        if self.tables.len() != 1 {
            self.refuse(
                "analysis",
                "Choose variables from one table. Other tables can include or exclude patients.",
                "请从同一张表中选择分析变量；其他表可用于纳入或排除患者。",
            );
        }
        query["title"] = title.into();
        query["from"] = json!(self.tables.first());
        query["where"] = json!(records);
        (query["patients-with"], query["patients-without"]) = (with.into(), without.into());
        query
    }

    fn table(&mut self, is_table_one: bool) -> Value {
        let (form, mut by) = (self.checked.form, self.group("group"));
        let mut measures = self.columns("measure");
        let mut query = json!({ "kind": "table" });
        if is_table_one {
            query["table-one"] = json!({ "categories": self.columns("category") });
        } else {
            by.extend(self.group("subgroup"));
        }
        if self.needs_noise {
            query["privacy"] = json!({ "epsilon": number(form.get("epsilon")) });
            for measure in &mut measures {
                measure.range = self.ascending("range").try_into().ok();
            }
        }
        (query["by"], query["measure"]) = (json!(by), json!(measures));
        query
    }

    fn regression(&mut self) -> Value {
        let (outcome, predictors) = (self.outcome(), self.required("predictor"));
        json!({
            "kind": "regression",
            "outcome": outcome,
            "predictors": predictors,
            "baseline": "hospital",
            "model": { "standard-errors": "clustered" },
        })
    }

    fn survival(&mut self) -> Value {
        if list(self.checked.form.get("event")).is_empty() {
            self.refuse("event", "This is required.", "此项必填。");
        }
        let start = self.required("time").pop().unwrap_or_default().column;
        let time = match self.columns("until").pop() {
            Some(end) => json!({ "since": start, "until": end.column }),
            None => json!({ "column": start }),
        };
        let predictors = self.columns("predictor");
        json!({
            "kind": "survival", "outcome": self.outcome(), "time": time, "by": self.group("group"),
            "baseline": (!predictors.is_empty()).then_some("hospital"), "predictors": predictors,
        })
    }

    fn outcome(&mut self) -> Value {
        let column = self.required("outcome").pop().unwrap_or_default().column;
        json!({ "column": column, "is": list(self.checked.form.get("event")) })
    }

    fn group(&mut self, field: &str) -> Vec<Group> {
        let Some(mut group) = self.columns(field).pop() else { return Vec::new() };
        let (form, values) = (self.checked.form, format!("{field}-values"));
        match form.get(&format!("{field}-by")) {
            "bands" => return vec![Group { bands: self.ascending(&values), ..group }],
            "year" => group.period = Some(Period::Year),
            "month" => group.period = Some(Period::Month),
            "prefix" => group.first = Some(3),
            _ => {}
        }
        group.values = list(form.get(&values));
        if self.needs_noise && group.values.is_empty() {
            self.refuse(
                &values,
                "This contract needs the categories listed.",
                "本合同要求列出类别。",
            );
        }
        vec![group]
    }

    fn ascending(&mut self, field: &str) -> Vec<f64> {
        let texts = list(self.checked.form.get(field));
        let numbers = Vec::from_iter(texts.iter().filter_map(|text| number(text)));
        if numbers.len() < texts.len().max(1) || !numbers.is_sorted_by(|a, b| a < b) {
            self.refuse(field, "Enter ascending numbers: 45, 65.", "请从小到大填写，如 45，65。");
        }
        numbers
    }

    fn required(&mut self, field: &str) -> Vec<Group> {
        let columns = self.columns(field);
        if columns.is_empty() {
            self.refuse(field, "Choose a variable.", "请选择变量。");
        }
        columns
    }

    fn columns(&mut self, field: &str) -> Vec<Group> {
        let found = self.variables.read(self.look, self.checked, field);
        self.tables.extend(found.iter().map(|variable| variable.table.clone()));
        found.iter().map(|it| Group { column: it.name.clone(), ..Group::default() }).collect()
    }

    fn refuse(&mut self, field: &str, en: &str, zh: &str) {
        self.checked.refuse(field, self.look.say(en, zh));
    }
}

#[cfg(test)]
mod tests {
    use super::{super::cohort::tests::variables, *};
    use crate::form::Form;

    fn query(fields: &str) -> Option<Query> {
        let form = Form::read(&format!("dataset=1&dataset=2&{fields}"));
        read(&Look::default(), &variables(), &mut Checked::new(&form), "t", form.has("epsilon"))
    }

    #[test]
    fn each_analysis_equals_its_query_file() {
        for (fields, file) in [
            (
                "group=visits/age&group-by=bands&group-values=45，65&measure=visits/days\
                 &epsilon=1&range=0,9&scope-1=exclude&variable-1=labs/item&value-1=a",
                "kind='table'\nby=[{column='age',bands=[45,65]}]\nprivacy={epsilon=1}\n\
                 measure=[{column='days',range=[0,9]}]\n\
                 patients-without=[{table='labs',where=[{column='item',is='a'}]}]",
            ),
            (
                "analysis=table-one&group=visits/died&category=visits/code&subgroup=visits/age",
                "kind='table'\nby=[{column='died'}]\ntable-one={categories=[{column='code'}]}",
            ),
            (
                "analysis=regression&outcome=visits/days&predictor=visits/age&group=visits/code",
                "kind='regression'\noutcome={column='days'}\npredictors=[{column='age'}]\n\
                 baseline='hospital'\nmodel={standard-errors='clustered'}",
            ),
            (
                "analysis=survival&outcome=visits/died&event=1&time=visits/days\
                 &predictor=visits/age",
                "kind='survival'\noutcome={column='died',is=1}\ntime={column='days'}\n\
                 predictors=[{column='age'}]\nbaseline='hospital'",
            ),
        ] {
            let expected = Query::parse(&format!("title='t'\nfrom='visits'\n{file}")).unwrap();
            assert_eq!(query(fields), Some(expected), "{fields}");
        }
    }

    #[test]
    fn identifiers_and_mixed_tables_are_refused() {
        assert!(query("group=visits/age&variable-1=visits/code&value-1=13812345678").is_none());
        assert!(query("group=visits/age&measure=labs/item").is_none());
    }
}
