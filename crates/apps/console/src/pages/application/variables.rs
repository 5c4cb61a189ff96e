//! The variables that an applicant can choose from.

use std::collections::BTreeSet;

use maud::{Html, html};
use medveil_deid_core::{action::Change, plan::Plan};
use medveil_identifiers::kind::{Class, Kind};
use medveil_ledger::{terms::Terms, vocabulary::DataClass};
use medveil_protocol::{Description, Variable};

use crate::{
    fields::{Checked, Field},
    form::Form,
    pages::catalogue::{has_class, is_field, kind},
    visit::Look,
};

/// The variables on offer, and the names of those that are unavailable for lack of a class.
pub(super) struct Variables(pub(super) Vec<Variable>, pub(super) Vec<String>);

impl Variables {
    /// The variables of the requested data classes that all datasets have, without identifiers. The
    /// hospitals enforce these limits; the form only avoids offering what they would refuse.
    pub(super) fn common(
        descriptions: Vec<Description>,
        terms: &Terms,
        form: &Form,
        is_query: bool,
    ) -> Self {
        // A description that was written by hand may state no classes at all.
        let is_drafted = |it: &Variable| !it.classes.is_empty() || kind(it).is_some();
        let drafted = descriptions.iter().filter(|it| it.variables.iter().any(is_drafted));
        let drafted = drafted.flat_map(|it| &it.variables);
        let unclassified: BTreeSet<_> = drafted.filter(|it| is_unclassified(it)).map(key).collect();
        let mut lists = descriptions.into_iter().map(|description| description.variables);
        let mut common = lists.next().unwrap_or_default();
        for list in lists {
            let keys = BTreeSet::from_iter(list.iter().map(key));
            common.retain(|variable| keys.contains(&key(variable)));
        }
        let chosen = form.chosen("class", DataClass::ALL, DataClass::name);
        let is_requested = |class: &DataClass| {
            terms.classes.contains(class) && (chosen.is_empty() || chosen.contains(class))
        };
        common.retain(|variable| {
            let is_text = is_query && has_class(variable, Class::FreeText);
            let is_excluded = is_text || has_class(variable, Class::DirectIdentifier);
            !is_excluded && variable.classes.iter().all(is_requested)
        });
        let has_every_class = DataClass::ALL.iter().all(is_requested);
        let (offered, withheld): (Vec<_>, Vec<_>) =
            common.into_iter().partition(|it| has_every_class || !unclassified.contains(&key(it)));
        Self(offered, withheld.iter().map(key).collect())
    }

    pub(super) fn unavailable(&self, look: &Look) -> Html {
        html! {
            @if !self.1.is_empty() {
                p .notice.name {
                    (look.say(
                        "Unavailable until the owner assigns a data class: ",
                        "以下变量须由提供方指定数据类别后才能申请："
                    ))
                    bdi { (self.1.join(", ")) }
                }
            }
        }
    }

    /// The variables that may have a mean.
    pub(super) fn numeric(&self) -> Self {
        let kinds = [Kind::Age, Kind::Amount, Kind::LaboratoryValue, Kind::Measure];
        let may_be_numeric = |it: &&Variable| kind(it).is_none_or(|kind| kinds.contains(&kind));
        Self(self.0.iter().filter(may_be_numeric).cloned().collect(), Vec::new())
    }

    pub(super) fn tables(&self) -> BTreeSet<&str> {
        self.0.iter().map(|variable| variable.table.as_str()).collect()
    }

    /// The variables in a field. One that is no longer offered is an error.
    pub(super) fn read(
        &self,
        look: &Look,
        checked: &mut Checked<'_>,
        field: &str,
    ) -> Vec<&Variable> {
        let form = checked.form;
        let keys = BTreeSet::from_iter(form.all(field).filter(|key| !key.is_empty()));
        let found = Vec::from_iter(self.0.iter().filter(|it| keys.contains(key(it).as_str())));
        if found.len() < keys.len() {
            let changed = look.say(
                "Your datasets and data classes no longer include all of this. Check your choice.",
                "所选数据集或数据类别不含此前选择的部分变量，请重新核对。",
            );
            checked.refuse(field, changed);
        }
        found
    }

    pub(super) fn select(
        &self,
        look: &Look,
        checked: &Checked<'_>,
        name: &str,
        label: &str,
    ) -> Html {
        let none = (String::new(), "–".to_owned());
        let choices = [none].into_iter().chain(self.choices(look));
        checked.select(&Field { name, label, ..Field::default() }, choices)
    }

    pub(super) fn checks(
        &self,
        look: &Look,
        checked: &Checked<'_>,
        name: &str,
        legend: &str,
    ) -> Html {
        let chosen = BTreeSet::from_iter(checked.form.all(name));
        let choices = self.choices(look).map(|(key, text)| {
            let is_chosen = chosen.contains(key.as_str());
            (key, text, is_chosen)
        });
        checked.checks(name, legend, choices)
    }

    fn choices(&self, look: &Look) -> impl Iterator<Item = (String, String)> {
        let has_tables = self.tables().len() > 1;
        self.0.iter().map(move |variable| {
            let name = if has_tables { key(variable) } else { variable.name.clone() };
            let text = match variable.label_in(look.language) {
                label if label.is_empty() || label.eq_ignore_ascii_case(&name) => name,
                label => format!("{name} · {label}"),
            };
            (key(variable), text)
        })
    }
}

/// Whether only a grant of every class covers a variable.
pub(super) fn is_unclassified(variable: &Variable) -> bool {
    variable.classes.is_empty() && !is_field(variable)
}

/// Whether a rule of the plan is known to remove a variable from every release.
pub(super) fn removes(plan: &Plan, variable: &Variable) -> bool {
    let kind = variable.kind.as_deref().and_then(Kind::from_name).or(kind(variable));
    let is_described = kind.is_some() || !variable.classes.is_empty();
    let rule = plan.rule_in_table(&variable.table, &variable.name, kind).filter(|_| is_described);
    rule.is_some_and(|rule| plan.rules[rule].action.method().change == Change::Removed)
}

/// Explains an empty list.
pub(super) fn missing(look: &Look) -> Html {
    html! { p .notice { (look.say(
        "The catalogue lists no variables that these datasets share. Select fewer datasets and \
         save the draft, or ask the owners to describe their data.",
        "数据目录中没有这些数据集共有的变量。请减少所选数据集后保存草稿，或联系提供方补充说明。"
    )) } }
}

fn key(variable: &Variable) -> String {
    format!("{}/{}", variable.table, variable.name)
}

#[cfg(test)]
mod tests {
    use medveil_deid_core::plan::builtin;
    use serde_json::json;

    use super::*;

    #[test]
    fn the_research_plan_removes_a_postcode_but_no_study_variable() {
        let plan = builtin::find("research-cohort").unwrap().plan();
        let removed = [Kind::Postcode, Kind::Age, Kind::LaboratoryValue].map(|kind| {
            let variable = json!({ "table": "visits", "name": "x", "kind": kind.name() });
            removes(&plan, &serde_json::from_value(variable).unwrap())
        });
        assert_eq!(removed, [true, false, false]);
    }
}
