//! The items of a long table.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use medveil_identifiers::cell;

use super::shape::{CodedCells, Row, is_blank};
use super::{Notation, Place};
use crate::cells::Cells;
use crate::model::{Column, Table};
use crate::text;

/// The variables that one column of item codes selects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ItemVariables {
    item: usize,
    /// By the column that has the values.
    values: BTreeMap<usize, Selector>,
    suffixes: Selector,
    /// Those of the `descriptions` that have values, with or without variables of their own.
    hosts: Vec<usize>,
    /// The columns that say what was found in a row: its item, values, unit, flag and the like.
    descriptions: Vec<usize>,
    /// Those of them that must not become empty. OMOP has 0 for "no concept".
    concepts: Vec<usize>,
    /// The columns and variables that stay only because the study has not asked for them.
    pub(super) unasked: BTreeSet<usize>,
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
            hosts: Vec::new(),
            descriptions: Vec::new(),
            concepts: Vec::new(),
            unasked: BTreeSet::new(),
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
            if let Some(Notation::Items(hosts)) = &table.columns[all.item].notation {
                let hosts = hosts.iter().filter_map(|name| table.position(name));
                all.hosts = hosts.filter(|at| all.descriptions.contains(at)).collect();
            }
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

    /// Whether every variable takes whole cells from the file's own columns.
    pub(super) fn only_moves_cells(&self, width: usize) -> bool {
        self.suffixes.prefixes.is_empty() && self.columns().iter().all(|at| *at < width)
    }

    /// Like [`read`](Self::read) for each row, if it [only moves cells](Self::only_moves_cells).
    pub(super) fn read_block<'a>(
        &self,
        block: &'a dyn Cells,
        columns: &mut [Option<CodedCells<'a>>],
    ) {
        let (items, item_codes) = block.dictionary(self.item);
        let items = Vec::from_iter(items.into_iter().map(cell::identity));
        for (&host, selector) in &self.values {
            let variables = Vec::from_iter(items.iter().map(|item| selector.find(item)));
            let (texts, codes) = block.dictionary(host);
            let (mut stays, mut loses_cells) = (vec![true; block.rows()], false);

            // For each text, the variable that had it last, and its code there.
            let mut latest = vec![(host, 0); texts.len()];
            for (row, item) in item_codes.iter().enumerate() {
                let Some(variable) = &variables[*item as usize] else { continue };
                if items[*item as usize].is_empty() && is_blank(block, row, block.columns()) {
                    continue;
                }
                stays[row] = variable.follows_host;
                loses_cells |= !variable.follows_host;
                if let Some(cells) = &mut columns[variable.at] {
                    let (code, last) = (codes[row] as usize, &mut latest[codes[row] as usize]);
                    if last.0 != variable.at {
                        *last = (variable.at, cells.add(variable.value(texts[code]).into()));
                    }
                    cells.codes[row] = last.1;
                }
            }
            columns[host] = loses_cells.then(|| CodedCells::select(&texts, &codes, &stays));
        }
    }

    /// Whether each row has an item that takes a cell from its host, or hides the row.
    pub(super) fn rearranged_rows(&self, block: &dyn Cells) -> Vec<bool> {
        let (items, codes) = block.dictionary(self.item);
        let rearranges = items.into_iter().map(|item| {
            self.selected(&cell::identity(item)).any(|(_, it)| !it.follows_host || it.hides_row)
        });
        let rearranges = Vec::from_iter(rearranges);
        codes.iter().map(|code| rearranges[*code as usize]).collect()
    }

    pub(super) fn write<'a>(&self, source: &[Cow<'a, str>], out: &mut [Cow<'a, str>]) {
        for (host, variable) in self.selected(&cell::identity(&source[self.item])) {
            if !variable.follows_host {
                out[host] =
                    if source[host].is_empty() { "".into() } else { out[variable.at].clone() };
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
        }
        if self.is_hidden(source) {
            self.descriptions.iter().for_each(|at| out[*at] = Cow::Borrowed(""));
            self.concepts.iter().for_each(|at| out[*at] = Cow::Borrowed("0"));
        }
    }

    pub(super) fn may_hide_rows(&self) -> bool {
        !self.descriptions.is_empty()
    }

    /// The columns and variables that a row loses together with a withheld item.
    pub(super) fn hidden_entries(&self, source: &[Cow<'_, str>]) -> Vec<usize> {
        if !self.is_hidden(source) {
            return Vec::new();
        }
        let code = cell::identity(&source[self.item]);
        let own = self.selected(&code).filter(|(host, _)| self.descriptions.contains(host));
        own.map(|(_, variable)| variable.at).chain(self.descriptions.iter().copied()).collect()
    }

    /// A result may stand in several columns. Where one that the study asks for has it, that one
    /// decides. Any other row stays hidden, since nobody need have confirmed its item.
    fn is_hidden(&self, source: &[Cow<'_, str>]) -> bool {
        if !self.may_hide_rows() {
            return false;
        }
        let has_result = self
            .hosts
            .iter()
            .any(|host| !self.unasked.contains(host) && !cell::is_missing(&source[*host]));
        let code = &source[self.item];
        self.suffixes.family(&cell::text(code)).is_some_and(|(_, variable)| variable.hides_row)
            || self.selected(&cell::identity(code)).any(|(host, variable)| {
                let is_unasked = [host, variable.at].iter().all(|at| self.unasked.contains(at));
                variable.hides_row && !(has_result && is_unasked)
            })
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
pub fn without_zero_fraction(cell: &str) -> &str {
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
