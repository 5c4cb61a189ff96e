//! Tells a release from a draft. Runs, receipts, the desk and nodes all ask here.
//!
//! An entry is confirmed by the source dictionary, or by a rule that a person has written for that
//! very column. The answer follows from the plan and the schema alone, so anybody who has a receipt
//! finds the same.

use std::collections::{BTreeMap, BTreeSet};

use medveil_schema::{Column, Schema, Table, table_name};

use crate::cell::same_header;
use crate::effect::Change;
use crate::plan::{Match, Plan, Rule, Unmatched};
use crate::selection::Selection;

/// The name of a plan that a scan has drafted.
pub(crate) const DRAFTED_PLAN: &str = "draft";

/// The `source` of its rules, which stays with them if the plan is renamed.
pub(crate) const DRAFTED_RULE: &str = "drafted from a scan";

/// The entries of the source dictionary that make a run's output a draft.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Unconfirmed {
    /// The files of the tables whose patient and joins nobody has confirmed.
    pub tables: BTreeSet<String>,
    /// The names of the columns, by file.
    pub columns: BTreeMap<String, BTreeSet<String>>,
}

impl Unconfirmed {
    /// What is left to confirm before `plan` may release these tables. Whatever the study does not
    /// list stays in the hospital, and needs no confirmation.
    pub fn new(plan: &Plan, schema: &Schema) -> Unconfirmed {
        let listed = Selection::new(plan, schema);
        let rules = OwnRules::new(plan);
        let mut all = Unconfirmed::default();
        for table in schema.tables().iter().filter(|table| listed.has_table(&table.file)) {
            let columns = table.columns.iter();
            let undecided = Vec::from_iter(columns.filter(|column| {
                listed.has_column(&table.file, &column.name) && !rules.decide(table, column)
            }));

            // Rules say nothing about joins, so they confirm a table only if they cover all of it.
            if table.confirmed_by.is_none() && (rules.is_empty() || !undecided.is_empty()) {
                all.tables.insert(table.file.clone());
            }
            for column in undecided.into_iter().filter(|column| column.awaits_confirmation()) {
                all.columns.entry(table.file.clone()).or_default().insert(column.name.clone());
            }
        }
        all
    }

    /// Whether the output is a release.
    pub fn is_empty(&self) -> bool {
        self.tables.is_empty() && self.columns.is_empty()
    }

    pub fn has_column(&self, file: &str, column: &str) -> bool {
        self.columns.get(file).is_some_and(|names| names.contains(column))
    }

    /// The files of the tables, and then each column as `table.column`.
    pub fn names(&self) -> Vec<String> {
        let mut names = Vec::from_iter(self.tables.iter().cloned());
        for (file, columns) in &self.columns {
            names.extend(columns.iter().map(|column| format!("{}.{column}", table_name(file))));
        }
        names
    }
}

/// The rules that a person has written for single columns.
struct OwnRules<'a> {
    plan: &'a Plan,
    /// The name of the column, by the index of its rule.
    names: BTreeMap<usize, &'a str>,
}

impl<'a> OwnRules<'a> {
    fn new(plan: &'a Plan) -> OwnRules<'a> {
        let rules = plan.rules.iter().enumerate().filter(|_| plan.head.name != DRAFTED_PLAN);
        let names = rules.filter_map(|(at, rule)| Some((at, named_column(rule)?)));
        OwnRules { plan, names: names.collect() }
    }

    fn is_empty(&self) -> bool {
        self.names.is_empty()
    }

    /// Whether the plan's author has decided about a column: by its name, or by leaving it out.
    fn decide(&self, table: &Table, column: &Column) -> bool {
        if self.is_empty() {
            return false;
        }
        if self.name(table, column) || !self.may_release(table, column) {
            return true;
        }

        // A variable that is no column of the file leaves within the columns that hold it.
        column.place.as_ref().is_some_and(|place| {
            let mut hosts = place.hosts().iter().map(|host| table.position(host));
            hosts.all(|at| at.is_some_and(|at| self.name(table, &table.columns[at])))
        })
    }

    fn name(&self, table: &Table, column: &Column) -> bool {
        let Some(rule) = self.plan.rule_in_table(&table.file, &column.name, column.kind) else {
            return false;
        };

        // A study's need only narrows what the person's rule releases.
        if self.plan.rules[rule].need().is_some() {
            let qualified = table.qualify(&column.name);
            let is_own = |name: &&str| same_header(name, &column.name) || *name == qualified;
            return self.names.values().any(is_own);
        }
        self.names.contains_key(&rule)
    }

    fn may_release(&self, table: &Table, column: &Column) -> bool {
        // An open column is emptied only until somebody has answered for it.
        if column.remove && !column.open {
            return false;
        }
        match self.plan.rule_for_entry(table, column) {
            Some(rule) => self.plan.rules[rule].action.method().change != Change::Removed,
            None => {
                self.plan.head.unmatched == Unmatched::Keep
                    || column.kind.is_none() && self.plan.content_rule(&column.name).is_some()
            }
        }
    }
}

/// The one column for which a person has written this rule. A rule that selects rows says nothing
/// about its column.
fn named_column(rule: &Rule) -> Option<&str> {
    let Match::Column(name) = &rule.matcher else { return None };
    let is_own = rule.need().is_none() && rule.source.as_deref() != Some(DRAFTED_RULE);
    let decides = !rule.infers() && !rule.selects();
    (is_own && decides && !name.contains('*')).then_some(name.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    const DICTIONARY: &str = r#"
        version = 4
        [[table]]
        file = "visits.csv"
        patient = "mrn"
        columns = [{ name = "mrn", kind = "patient-id" }, { name = "score", type = "number" }]
    "#;

    /// What a plan with this name and these rules leaves unconfirmed. Each is a pattern, an action,
    /// and further lines.
    fn left_by(name: &str, rules: &[(&str, &str, &str)]) -> Vec<String> {
        let mut plan =
            format!("[plan]\nname = '{name}'\nversion = 1\nrelease-model = 'controlled'\n");
        for (column, action, more) in rules {
            plan += &format!("[[rule]]\nmatch = {{ column = '{column}' }}\n");
            plan += &format!("action = '{action}'\n{more}\n");
        }
        let (plan, schema) = (Plan::from_toml(&plan), Schema::from_toml(DICTIONARY));
        Unconfirmed::new(&plan.unwrap(), &schema.unwrap()).names()
    }

    const PATIENT: (&str, &str, &str) = ("mrn", "pseudonymize", "");

    #[test]
    fn own_rules_for_all_columns_that_leave_confirm_the_table() {
        assert!(left_by("own", &[PATIENT, ("visits.score", "keep", "")]).is_empty());
        assert!(left_by("own", &[PATIENT]).is_empty());
    }

    #[test]
    fn a_wildcard_confirms_nothing_and_neither_does_the_rule_that_it_hides() {
        let open = ["visits.csv", "visits.score"];
        assert_eq!(left_by("own", &[PATIENT, ("*", "keep", "")]), open);
        assert_eq!(left_by("own", &[PATIENT, ("sc*", "keep", ""), ("score", "keep", "")]), open);
    }

    #[test]
    fn a_drafted_plan_confirms_nothing_under_any_name() {
        let all = ["visits.csv", "visits.mrn", "visits.score"];
        assert_eq!(left_by(DRAFTED_PLAN, &[PATIENT, ("score", "keep", "")]), all);
        let source = format!("source = '{DRAFTED_RULE}'");
        let rules = [("mrn", "pseudonymize", &*source), ("score", "keep", &*source)];
        assert_eq!(left_by("renamed", &rules), all);
    }
}
