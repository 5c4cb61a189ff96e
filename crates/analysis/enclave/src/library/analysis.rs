//! Makes a table from a script's rows, by a query under the rules of disclosure.

use std::collections::BTreeMap;

use medveil_deid_core::detect::{ColumnFinding, Statistics};
use medveil_deid_core::kind::Kind as ColumnKind;
use medveil_deid_core::utility::Column;
use medveil_dummy::MIN_PATIENTS;
use medveil_errors::{Coded as _, phrase};
use medveil_jobs::{Answer, Doubt, Found, JobError, Query, Rules, Told, csv_line};
use medveil_run::TableColumns;
use serde_json::{Value, json};

use super::record::{Kind, Record, Role, Variable};
use super::{Computed, History, flow};
use crate::check;

/// ESSnet's rules, and ACRO's further ones: an empty cell is hidden too, and no two patients have
/// 90 % of a sum.
pub(super) const RULES: Rules = Rules {
    name: "hosted",
    fewest: MIN_PATIENTS as u64,
    zero: false,
    round: 1,
    largest_share: 0.44,
    source: "ESSnet SDC, Guidelines for the checking of output based on microdata research",
};

/// No variable has this name, since it has a control.
const PATIENT: &str = "\u{1}patient";

/// The text of the table. If the rules forbid all of it, it says so.
pub(super) fn make(
    record: Record,
    history: &History,
    told: Told,
) -> Result<(String, Computed), JobError> {
    let made = match record.kind {
        Kind::Flow => flow::make(record, history, told),
        _ => answer(record, history, told)
            .map(|(answer, labels, told)| (labels.restore(&answer.to_csv()), answer, told)),
    };
    match made {
        Ok((text, answer, told)) => {
            let doubts = answer.doubts().iter().map(|doubt| doubt.words()).collect();
            Ok((text, Computed { doubts, entry: Some(told.add(&answer)?), ..Computed::default() }))
        }
        Err(error) if is_refusal(&error) => {
            let reason = error.to_message().to_string();
            Ok((format!("withheld\n{}", csv_line(&[reason])), Computed::default()))
        }
        Err(error) => Err(error),
    }
}

/// Whether the data are at fault, and not the script.
fn is_refusal(error: &JobError) -> bool {
    match error {
        JobError::At { error, .. } => is_refusal(error),
        other => {
            matches!(other, JobError::Disclosure(_) | JobError::Doubted(_) | JobError::Singular)
        }
    }
}

pub(super) fn answer(
    mut record: Record,
    history: &History,
    told: Told,
) -> Result<(Answer, Labels, Told), JobError> {
    let labels = Labels::replace(&mut record.variables);
    let query = Query::parse(&question(&record).to_string())?;

    // A table hides what is doubtful. A model cannot, so its reviewers decide.
    let is_table = matches!(record.kind, Kind::Table | Kind::TableOne);
    let told = told.releasing(if is_table { &[] } else { Doubt::ALL });
    let rows = columns(record, history);
    let ask = |told: &Told| {
        Answer::for_query(&query, vec![rows.clone()].into(), &history.key, RULES, told)
    };
    let answer = ask(&told)?;

    // The cells that only the history hides are those of the few patients by whom two tables
    // differ.
    if answer.hides_differences() && ask(&Told::default())?.to_csv() != answer.to_csv() {
        return Err(JobError::Disclosure(phrase!(
            "its patients differ by too few from those of an earlier table",
            "其患者与此前某张表的患者相差过少"
        )));
    }
    if let Found::Regression(model) = &answer.found
        && model.patients < model.coefficients.len() as u64 + RULES.fewest
    {
        return Err(JobError::Disclosure(phrase!(
            "the model has too few patients for its coefficients",
            "相对于系数的个数，模型的患者过少"
        )));
    }
    Ok((answer, labels, told))
}

fn question(record: &Record) -> Value {
    let list = |roles: &[Role]| {
        let variables = record.variables.iter().filter(|it| roles.contains(&it.role));
        let entry = |it: &Variable| match it.role {
            Role::Median => json!({ "column": it.name, "quantiles": [0.25, 0.5, 0.75] }),
            _ => json!({ "column": it.name }),
        };
        Vec::from_iter(variables.map(entry))
    };
    let name = |role| record.with_role(role).next().map(|variable| &variable.name);
    let mut query = json!({
        "title": "Script", "from": "rows", "patient": PATIENT, "by": list(&[Role::Group]),
    });
    for variable in record.variables.iter().filter(|variable| !variable.has_labels()) {
        query["columns"][&variable.name] = json!({ "type": "number", "decimal": "point" });
    }

    if let Kind::Table | Kind::TableOne | Kind::Flow = record.kind {
        query["kind"] = json!("table");
        query["measure"] = json!(list(&[Role::Number, Role::Median]));
        if record.kind == Kind::TableOne {
            query["table-one"] = json!({ "categories": list(&[Role::Category]) });
        }
        return query;
    }

    let has_times = matches!(record.kind, Kind::Survival | Kind::Cox);
    query["kind"] = json!(if has_times { "survival" } else { "regression" });
    query["outcome"] = json!({ "column": name(Role::Outcome) });
    if has_times || record.kind == Kind::Logistic {
        query["outcome"]["is"] = json!("1");
    }
    if has_times {
        query["time"] = json!({ "column": name(Role::Time) });
    }
    if record.kind != Kind::Survival {
        query["predictors"] = json!(list(&[Role::Number, Role::Category]));
        let references = record.with_role(Role::Category).map(|it| (&it.name, &it.reference));
        query["model"] = json!({
            "family": (record.kind == Kind::Poisson).then_some("poisson"),
            "reference": BTreeMap::from_iter(references),
            "exposure": name(Role::Exposure),
            "weights": name(Role::Weight),
            "cluster": name(Role::Cluster),
            "standard-errors": name(Role::Cluster).map(|_| "clustered"),
        });
    }
    query
}

/// The record as a query reads a table. Its patients get the numbers that outlast a load.
fn columns(mut record: Record, history: &History) -> TableColumns {
    for patient in &mut record.patients.labels {
        if let Some(number) = history.numbers.get(patient) {
            patient.clone_from(number);
        }
    }
    let variables = record.variables.into_iter().map(|it| (it.name, it.values));
    let columns: Vec<(String, Column)> =
        variables.chain([(PATIENT.to_owned(), record.patients)]).collect();
    let finding = |(name, _): &(String, Column)| ColumnFinding {
        name: name.clone(),
        kind: (name == PATIENT).then_some(ColumnKind::PatientId),
        confidence: 0,
        evidence: Vec::new(),
        alternatives: Vec::new(),
        statistics: Statistics::default(),
        also_contains: Vec::new(),
    };
    let findings = columns.iter().map(finding).collect();
    TableColumns { name: "rows".to_owned(), findings, columns, sketches: BTreeMap::new() }
}

/// The script's categories. A query takes `NA` for missing and `250.0` for `250`, as it must with a
/// hospital's files, so it gets a stand-in for each.
pub(super) struct Labels(BTreeMap<String, String>);

impl Labels {
    fn replace(variables: &mut [Variable]) -> Self {
        let mut all = BTreeMap::new();
        for variable in variables.iter_mut().filter(|variable| variable.has_labels()) {
            let mut labels =
                Vec::from_iter(variable.values.labels.iter_mut().filter(|it| !it.is_empty()));
            let amount = |label: &str| label.parse().unwrap_or(f64::INFINITY);
            labels.sort_by(|a, b| amount(a).total_cmp(&amount(b)).then_with(|| a.cmp(b)));

            // As in R, the first level is the reference unless the script names one that occurs.
            let reference = labels.iter().position(|label| **label == variable.reference);
            variable.reference = stand_in(all.len() + reference.unwrap_or(0));
            for label in labels {
                let own = stand_in(all.len());
                all.insert(own.clone(), std::mem::replace(label, own));
            }
        }
        Self(all)
    }

    /// The table with the script's categories, and with figures that a person can read.
    fn restore(&self, table: &str) -> String {
        let cell = |text: &String| self.0.get(text).cloned().unwrap_or_else(|| rounded(text));
        let rows = check::rows(".csv", table).unwrap_or_default();
        rows.iter().map(|row| csv_line(&Vec::from_iter(row.iter().map(cell)))).collect()
    }
}

/// A fraction to seven digits, or any other text as it is.
fn rounded(text: &str) -> String {
    let figure = text.parse().ok().filter(|figure: &f64| figure.fract() != 0.0);
    match figure.and_then(|figure| format!("{figure:.6e}").parse::<f64>().ok()) {
        Some(tiny) if tiny.abs() < 1e-4 => format!("{tiny:e}"),
        Some(figure) => figure.to_string(),
        None => text.to_owned(),
    }
}

/// Stand-ins sort as their numbers do.
fn stand_in(number: usize) -> String {
    format!("level{number:010}")
}
