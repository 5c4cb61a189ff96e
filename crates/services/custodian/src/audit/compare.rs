//! Compares each value of a released record with the result of the plan.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::action::Change;
use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::{Match, Plan};
use medveil_ledger::state::challenge::Verdict;
use medveil_run::formats::Structure;
use medveil_table::LabelCheck;
use serde_json::Value;

use super::Fault;
use super::variables::Variables;
use crate::layout::{Layout, SchemaFile};

/// Whether an action adds noise, which follows from the seed.
fn draws(action: &str) -> bool {
    Change::of(action) == Change::Noised
}

/// A difference, in one column or as a whole.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Difference {
    pub(super) verdict: Verdict,
    pub(super) fault: Fault,
    pub(super) column: Option<String>,
}

impl Difference {
    fn value(verdict: Verdict, column: &str) -> Self {
        Difference { verdict, fault: Fault::Value, column: Some(column.to_owned()) }
    }
}

/// The raw, the expected and the released form of one record.
pub(super) struct RecordForms<'a> {
    pub(super) raw: &'a [u8],
    pub(super) expected: &'a [u8],
    pub(super) released: &'a [u8],
}

/// The labels that values were generalised to, by column.
#[derive(Default)]
pub(super) struct Labels(BTreeMap<String, BTreeMap<Cell, BTreeSet<Cell>>>);

impl Labels {
    /// Notes the label of a value. Returns whether it is possible, since equal values must have
    /// equal labels. If ages are pooled, a value may have a second label: that of the oldest. It is
    /// the same for all ages, since a person counts as one of the oldest in all records.
    fn fit(&mut self, column: &str, value: &Cell, label: &Cell, pools: bool) -> bool {
        let labels = self.0.entry(column.to_owned()).or_default();
        let known = labels.entry(value.clone()).or_default();
        if !known.insert(label.clone()) || known.len() == 1 {
            return true;
        }
        let mut twice = labels.values().filter(|labels| labels.len() > 1);
        let first = twice.next().cloned().unwrap_or_default();
        let common = twice.fold(first, |common, labels| &common & labels);
        let fits = pools && !common.is_empty() && labels.values().all(|labels| labels.len() <= 2);
        if !fits {
            labels.entry(value.clone()).or_default().remove(label);
        }
        fits
    }
}

/// The text of a value; `None` for null, which CSV does not have.
type Cell = Option<String>;

/// The columns of a table, before and after the plan.
pub(super) struct Columns<'a> {
    pub(super) raw: Vec<String>,
    pub(super) released: Vec<String>,
    pub(super) schema: &'a SchemaFile,
    /// Their names end `raw` and `released`.
    pub(super) variables: Option<Variables>,
    /// The columns that were generalised for the whole table.
    pub(super) generalised: Vec<String>,
    /// Under local recoding, the check of labels and the day for which ages were computed.
    pub(super) local: Option<(LabelCheck<'a>, Date)>,
}

impl Columns<'_> {
    /// The released columns that may hold labels, and so may have become texts.
    pub(super) fn labelled(&self) -> Vec<String> {
        let hosts = self.variables.iter().flat_map(|it| it.hosts(&self.generalised));
        hosts.chain(self.generalised.iter().cloned()).collect()
    }
}

/// The check of a table's `released` columns, if the plan recodes locally.
pub(super) fn label_check<'a>(
    plan: &'a Plan,
    schema: &SchemaFile,
    released: &[String],
    recoded: &[String],
) -> Option<LabelCheck<'a>> {
    let kinds = schema.kinds();
    let columns: Vec<_> =
        released.iter().map(|name| (name.as_str(), kinds.get(name).copied().flatten())).collect();
    LabelCheck::new(plan, &schema.path, schema.model(), &columns, recoded)
}

fn text(cell: &Cell) -> &str {
    cell.as_deref().unwrap_or_default()
}

/// Compares a record.
pub(super) fn compare(
    plan: &Plan,
    layout: Layout,
    columns: &Columns<'_>,
    forms: &RecordForms<'_>,
    labels: &mut Labels,
) -> Vec<Difference> {
    if forms.expected == forms.released && columns.generalised.is_empty() {
        return Vec::new();
    }
    match layout.format().facts().structure {
        Structure::Columns => compare_cells(plan, layout, columns, forms, labels),
        Structure::Resources => compare_resources(plan, forms),
        Structure::Places => compare_places(plan, layout, forms),
    }
}

/// The names of the columns in a header.
pub(super) fn names(layout: Layout, header: &[u8]) -> Vec<String> {
    let names = layout.access().names(layout, header).unwrap_or_default();
    names.into_iter().map(|name| name.trim().to_owned()).collect()
}

/// Whether a release has the header that the plan makes.
pub(super) fn headers_agree(
    layout: Layout,
    expected: Option<&[u8]>,
    released: Option<&[u8]>,
    generalised: &[String],
) -> bool {
    match (expected, released) {
        (Some(expected), Some(released)) => {
            layout.access().headers_agree(expected, released, generalised)
        }
        _ => expected == released,
    }
}

fn compare_cells(
    plan: &Plan,
    layout: Layout,
    columns: &Columns<'_>,
    forms: &RecordForms<'_>,
    labels: &mut Labels,
) -> Vec<Difference> {
    let whole = |fault| vec![Difference { verdict: Verdict::AlteredValue, fault, column: None }];
    let cells = |record| layout.access().cells(layout, record);
    let (Some(raw), Some(expected), Some(released)) =
        (cells(forms.raw), cells(forms.expected), cells(forms.released))
    else {
        return whole(Fault::Form);
    };
    let is_respelt = expected == released && forms.expected != forms.released;
    let (raw, expected, released) = match &columns.variables {
        Some(it) => (it.lift_raw(&raw), it.lift(&expected, &raw), it.lift(&released, &raw)),
        None => (raw, expected, released),
    };
    if expected.len() != released.len() || expected.len() != columns.released.len() {
        return whole(Fault::Form);
    }
    let kinds = columns.schema.kinds();
    let mut found = Vec::new();
    let [values, shown] =
        [&expected, &released].map(|cells| cells.iter().map(text).collect::<Vec<_>>());
    for (at, name) in columns.released.iter().enumerate() {
        let (expected, released) = (&expected[at], &released[at]);
        let before =
            columns.raw.iter().position(|column| column == name).and_then(|at| raw.get(at));
        let kind = kinds.get(name).copied().flatten();
        let rule =
            plan.rule_in_table(&columns.schema.path, name, kind).map(|rule| &plan.rules[rule]);
        let oldest = rule
            .filter(|_| kind == Some(Kind::Age))
            .and_then(|rule| rule.action.top().map(|top| Some(format!("{top}+"))));
        if columns.generalised.contains(name) {
            let fits = match &columns.local {
                Some((check, day)) => {
                    check.fits(at, before.map_or("", text), &values, &shown, *day)
                }
                None => labels.fit(name, expected, released, oldest.is_some()),
            };
            if !fits {
                let is_raw = columns.local.is_some() && before == Some(released);
                found.push(Difference {
                    verdict: if is_raw { Verdict::UnmaskedField } else { Verdict::AlteredValue },
                    fault: Fault::Label,
                    column: Some(name.clone()),
                });
            }
            continue;
        }
        // A person who counts as one of the oldest in one record does so in all records.
        if expected == released || oldest.as_ref() == Some(released) {
            continue;
        }
        let action = rule.map(|rule| rule.action.method().name);
        let has_noise = action.is_some_and(draws);
        let caps = plan.privacy.as_ref().is_some_and(|privacy| privacy.contributions.is_some());
        if has_noise && caps && released.as_ref().is_none_or(String::is_empty) {
            continue;
        }
        let verdict = if before == Some(released) {
            Verdict::UnmaskedField
        } else if has_noise {
            Verdict::ForeignNoise
        } else {
            Verdict::AlteredValue
        };
        found.push(Difference::value(verdict, name));
    }
    let equal = forms.expected == forms.released || columns.variables.is_some() && !is_respelt;
    if found.is_empty() && !equal && columns.generalised.is_empty() {
        whole(Fault::Form)
    } else {
        found
    }
}

/// Compares two messages or images by the places of their values.
fn compare_places(plan: &Plan, layout: Layout, forms: &RecordForms<'_>) -> Vec<Difference> {
    let whole = |fault| vec![Difference { verdict: Verdict::AlteredValue, fault, column: None }];
    let mut places: BTreeMap<String, [Vec<Vec<u8>>; 3]> = BTreeMap::new();
    for (form, bytes) in [forms.raw, forms.expected, forms.released].into_iter().enumerate() {
        let Some(values) = layout.access().places(bytes) else { return whole(Fault::Form) };
        for (place, value) in values {
            places.entry(place).or_default()[form].push(value);
        }
    }
    let noisy = plan.rules.iter().any(|rule| draws(rule.action.method().name));
    let are_numbers = |values: &[Vec<u8>]| {
        let is_number = |value: &Vec<u8>| {
            std::str::from_utf8(value).is_ok_and(|text| text.trim().parse::<f64>().is_ok())
        };
        !values.is_empty() && values.iter().all(is_number)
    };
    let mut found = Vec::new();
    for (place, [raw, expected, released]) in &places {
        if expected == released {
            continue;
        }
        let (before, made): (BTreeSet<_>, BTreeSet<_>) =
            (raw.iter().collect(), expected.iter().collect());
        let is_raw =
            |value: &Vec<u8>| !value.is_empty() && before.contains(value) && !made.contains(value);
        let verdict = if released.iter().any(is_raw) {
            Verdict::UnmaskedField
        } else if noisy && raw != expected && are_numbers(expected) && are_numbers(released) {
            Verdict::ForeignNoise
        } else {
            Verdict::AlteredValue
        };
        found.push(Difference::value(verdict, place));
    }
    if found.is_empty() { whole(Fault::Form) } else { found }
}

/// Compares two resources by the paths of their values.
fn compare_resources(plan: &Plan, forms: &RecordForms<'_>) -> Vec<Difference> {
    let whole = |fault| vec![Difference { verdict: Verdict::AlteredValue, fault, column: None }];
    let parse = |bytes: &[u8]| {
        let text = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes).trim_ascii();
        serde_json::from_slice::<Value>(text).ok()
    };
    let (Some(raw), Some(expected), Some(released)) =
        (parse(forms.raw), parse(forms.expected), parse(forms.released))
    else {
        return whole(Fault::Form);
    };
    let noisy = plan
        .rules
        .iter()
        .any(|rule| matches!(rule.matcher, Match::Fhir(_)) && draws(rule.action.method().name));
    let mut found = Vec::new();
    differ(Some(&raw), Some(&expected), Some(&released), String::new(), noisy, &mut found);
    if found.is_empty() { whole(Fault::Form) } else { found }
}

fn differ(
    raw: Option<&Value>,
    expected: Option<&Value>,
    released: Option<&Value>,
    path: String,
    noisy: bool,
    found: &mut Vec<Difference>,
) {
    if expected == released {
        return;
    }
    match (expected, released) {
        (Some(Value::Object(a)), Some(Value::Object(b))) => {
            let names: BTreeSet<&String> = a.keys().chain(b.keys()).collect();
            for name in names {
                let below = if path.is_empty() { name.clone() } else { format!("{path}.{name}") };
                differ(
                    raw.and_then(|raw| raw.get(name)),
                    a.get(name),
                    b.get(name),
                    below,
                    noisy,
                    found,
                );
            }
        }
        (Some(Value::Array(a)), Some(Value::Array(b))) if a.len() == b.len() => {
            for (at, (a, b)) in a.iter().zip(b).enumerate() {
                differ(
                    raw.and_then(|raw| raw.get(at)),
                    Some(a),
                    Some(b),
                    path.clone(),
                    noisy,
                    found,
                );
            }
        }
        _ => {
            let numbers =
                expected.is_some_and(Value::is_number) && released.is_some_and(Value::is_number);
            let verdict = if released.is_some() && raw == released {
                Verdict::UnmaskedField
            } else if noisy && numbers && raw != expected {
                Verdict::ForeignNoise
            } else {
                Verdict::AlteredValue
            };
            found.push(Difference::value(verdict, &path));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan() -> Plan {
        let text = r#"{"plan":{"name":"t","version":1,"release-model":"controlled"},"rule":[
            {"match":{"fhir":"Observation.value.value"},"action":{"laplace":{"epsilon":1.0,"lower":0.0,"upper":40.0,"decimals":1}}}]}"#;
        Plan::from_json(text).unwrap()
    }

    #[test]
    fn the_oldest_may_be_so_in_every_record_and_nobody_else() {
        let cell = |text: &str| Some(text.to_owned());
        let fits = |pools, rows: &[(&str, &str)]| {
            let mut labels = Labels::default();
            rows.iter()
                .map(|(age, label)| labels.fit("age", &cell(age), &cell(label), pools))
                .collect::<Vec<_>>()
        };
        let old = [("85-89", "90+"), ("85-89", "80-89"), ("70-74", "90+"), ("70-74", "70-79")];
        assert_eq!(fits(true, &old), [true; 4]);
        assert_eq!(fits(false, &old), [true, false, true, false]);
        let other =
            [("85-89", "80-89"), ("85-89", "60-69"), ("70-74", "70-79"), ("70-74", "10-19")];
        assert_eq!(fits(true, &other), [true, true, true, false]);
    }

    #[test]
    fn a_difference_in_a_resource_is_named_by_its_path() {
        let of = |raw: &str, expected: &str, released: &str| {
            let forms = RecordForms {
                raw: raw.as_bytes(),
                expected: expected.as_bytes(),
                released: released.as_bytes(),
            };
            compare_resources(&plan(), &forms)
        };
        let raw = r#"{"name":[{"text":"A"}],"value":{"value":5.0},"stage":"II"}"#;
        let expected = r#"{"value":{"value":6.5},"stage":"II"}"#;
        let one = |verdict, path: &str| vec![Difference::value(verdict, path)];
        let other = r#"{"value":{"value":6.5},"stage":"I"}"#;
        assert_eq!(of(raw, expected, other), one(Verdict::AlteredValue, "stage"));
        let other = r#"{"value":{"value":5.5},"stage":"II"}"#;
        assert_eq!(of(raw, expected, other), one(Verdict::ForeignNoise, "value.value"));
        let other = r#"{"value":{"value":5.0},"stage":"II"}"#;
        assert_eq!(of(raw, expected, other), one(Verdict::UnmaskedField, "value.value"));
        let other = r#"{"name":[{"text":"A"}],"value":{"value":6.5},"stage":"II"}"#;
        assert_eq!(of(raw, expected, other), one(Verdict::UnmaskedField, "name"));
    }
}
