//! The items of a long table.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BTreeMap;

use medveil_identifiers::cell;

use super::Place;
use super::shape::Row;
use crate::model::{Column, Table};
use crate::text;

/// The variables that one column of item codes selects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ItemVariables {
    item: usize,
    /// By the column that has the values.
    values: BTreeMap<usize, Selector>,
    suffixes: Selector,
    /// The columns that say what was found in a row: its item, values, unit, flag and the like.
    descriptions: Vec<usize>,
    /// Those of them that must not become empty. OMOP has 0 for "no concept".
    concepts: Vec<usize>,
}

/// Finds the variable of a code. An exact code beats a prefix, and a long prefix a short one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Selector {
    exact: BTreeMap<String, Variable>,
    prefixes: Vec<(String, Variable)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Variable {
    at: usize,
    follows_host: bool,
    is_date: bool,
    /// Whether it is withheld for its content. That a patient had an HIV test must then go too.
    hides_row: bool,
}

impl ItemVariables {
    pub(super) fn new(table: &Table, item: &String) -> Option<ItemVariables> {
        let mut all = ItemVariables {
            item: table.position(item)?,
            values: BTreeMap::new(),
            suffixes: Selector::default(),
            descriptions: Vec::new(),
            concepts: Vec::new(),
        };
        let mut hides_rows = false;
        for (at, column) in table.columns.iter().enumerate() {
            let variable = Variable::new(at, column);
            match column.place.as_ref().filter(|place| place.item_column() == Some(item)) {
                Some(Place::Item { value, codes, .. }) => {
                    let selector = all.values.entry(table.position(value)?).or_default();
                    codes.exact.iter().for_each(|code| selector.add_code(code, variable));
                    codes.prefixes.iter().for_each(|prefix| selector.add_prefix(prefix, variable));
                }
                Some(Place::Suffix { prefix, .. }) => all.suffixes.add_prefix(prefix, variable),
                _ => continue,
            }
            hides_rows |= variable.hides_row;
        }
        if hides_rows {
            let columns = table.columns.iter().enumerate();
            let describing = columns.filter(|(_, column)| describes_finding(table, column));
            all.descriptions = describing.map(|(at, _)| at).chain([all.item]).collect();
            all.concepts.extend(all.descriptions.iter().filter(|at| {
                table.keep_types && table.columns[**at].name.to_lowercase().ends_with("_concept_id")
            }));
        }
        Some(all)
    }

    pub(super) fn columns(&self) -> Vec<usize> {
        self.values.keys().chain(&self.descriptions).copied().chain([self.item]).collect()
    }

    pub(super) fn read(&self, row: &mut Row<'_>) {
        let written = row.cells[self.item].clone();
        let code = cell::identity(&written);
        for (host, variable) in self.selected(&code) {
            row.set(variable.at, variable.value(&row.cells[host]).to_owned());
            if !variable.follows_host {
                row.set(host, "");
            }
        }
        let code = cell::text(&written);
        if let Some((prefix, variable)) = self.suffixes.family(&code) {
            row.set(variable.at, code[prefix.len()..].to_owned());
            if !variable.follows_host {
                row.set(self.item, prefix.clone());
            }
        }
    }

    pub(super) fn write<'a>(&self, source: &[Cow<'a, str>], out: &mut [Cow<'a, str>]) {
        let mut is_hidden = false;
        for (host, variable) in self.selected(&cell::identity(&source[self.item])) {
            if !variable.follows_host {
                out[host] =
                    if source[host].is_empty() { "".into() } else { out[variable.at].clone() };
                is_hidden |= variable.hides_row;
            }
        }
        if let Some((prefix, variable)) = self.suffixes.family(&cell::text(&source[self.item]))
            && !variable.follows_host
        {
            let value = &out[variable.at];
            if matches!(&**value, "" | "*") {
                out[self.item] = value.clone();
            } else if out[self.item] == *prefix {
                out[self.item] = format!("{prefix}{value}").into();
            }
            is_hidden |= variable.hides_row;
        }
        if is_hidden {
            self.descriptions.iter().for_each(|at| out[*at] = Cow::Borrowed(""));
            self.concepts.iter().for_each(|at| out[*at] = Cow::Borrowed("0"));
        }
    }

    /// Each column of values in which a variable has this code.
    fn selected(&self, code: &str) -> impl Iterator<Item = (usize, Variable)> {
        self.values.iter().filter_map(move |(host, selector)| Some((*host, selector.find(code)?)))
    }
}

impl Selector {
    /// An item's own variable beats a group that only lists it.
    fn add_code(&mut self, code: &str, variable: Variable) {
        if !variable.follows_host || !self.exact.contains_key(code) {
            self.exact.insert(code.to_owned(), variable);
        }
    }

    fn add_prefix(&mut self, prefix: &str, variable: Variable) {
        self.prefixes.push((prefix.to_owned(), variable));
        self.prefixes.sort_by_key(|(prefix, own)| (own.follows_host, Reverse(prefix.len())));
    }

    /// A release leaves out the variables that follow their host, so they never take precedence.
    fn find(&self, code: &str) -> Option<Variable> {
        let family = self.family(code).map(|(_, variable)| variable);
        self.exact.get(code).into_iter().chain(family).copied().min_by_key(|it| it.follows_host)
    }

    fn family(&self, code: &str) -> Option<&(String, Variable)> {
        self.prefixes.iter().find(|(prefix, _)| code.starts_with(prefix))
    }
}

impl Variable {
    fn new(at: usize, column: &Column) -> Variable {
        Variable {
            at,
            follows_host: column.follows_host(),
            is_date: column.is_date(),
            hides_row: column.remove && !column.may_identify() && !column.is_demographic(),
        }
    }

    /// A numeric column may have a time of day as the decimals of a date. They are dropped.
    fn value(self, cell: &str) -> &str {
        match cell.split_once('.') {
            _ if !self.is_date => cell,
            Some((day, _)) if day.len() == 8 && text::is_digits(day) => day,
            _ => without_zero_fraction(cell),
        }
    }
}

/// A numeric column gives every value decimals, even a date: `19750824.00000`.
pub(crate) fn without_zero_fraction(cell: &str) -> &str {
    match cell.split_once('.') {
        Some((whole, zeros)) if text::is_digits(whole) && zeros.bytes().all(|b| b == b'0') => whole,
        _ => cell,
    }
}

/// Keys, dates and the patient's traits stay, so that the table still loads and joins.
fn describes_finding(table: &Table, column: &Column) -> bool {
    column.place.is_none()
        && column.may_hold_results()
        && !column.is_demographic()
        && table.date_with_part(column).is_none()
}
