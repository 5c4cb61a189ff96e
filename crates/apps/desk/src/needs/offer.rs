//! The columns and items that a study can ask for, with their names in a list.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::needs::{Fit, NamedItem, Obstacle, Precision, RECORD_FORMATS, Selection};
use medveil_deid_core::plan::Plan as Rules;
use medveil_identifiers::kind::Kind;
use medveil_run::sheet::{Sheet, TableLine};
use medveil_schema::variables::{ItemCodes, Notation, Place};
use medveil_schema::{Column, Schema, Table, header_key, table_name};

use super::List;
use crate::draft::Draft;

/// An export's variables under a draft. It reads no file, so it follows each tick at once.
pub(crate) struct Offer<'a> {
    pub(crate) sheet: &'a Sheet,
    /// In the order of the tables.
    pub(crate) variables: Vec<Variable<'a>>,
    pub(crate) list: List,
    /// `None` without a purpose, or if the plan refuses the list.
    pub(crate) rules: Option<Rules>,
    selection: Option<Selection>,
}

/// A column, or an item of a long table.
pub(crate) struct Variable<'a> {
    /// Denotes it, and nothing else in the export.
    pub(crate) name: String,
    pub(crate) line: &'a TableLine,
    pub(crate) table: &'a Table,
    /// For an item, the column with its values.
    pub(crate) column: &'a Column,
    pub(crate) item: Option<String>,
}

impl<'a> Offer<'a> {
    pub(crate) fn new(sheet: &'a Sheet, draft: &Draft) -> Self {
        let list = List::of(draft);
        let rules = draft.plan().ok().flatten().and_then(|plan| plan.compiled().ok());
        let schema = || Schema::new(sheet.models().to_vec());
        let selection = match &rules {
            _ if !list.is_limited => Some(Selection::default()),
            Some(rules) => Some(Selection::new(rules, &schema())),
            None => None,
        };
        Self { sheet, variables: variables(sheet), list, rules, selection }
    }

    /// Whether a column is on the list, or leaves along with one that is.
    pub(crate) fn selects(&self, table: &Table, column: &Column) -> bool {
        self.selection.as_ref().is_some_and(|it| it.has_column(&table.file, &column.name))
    }

    /// The codes to whose rows the list limits a long table.
    pub(crate) fn listed_items(&self, table: &Table) -> Vec<String> {
        let items = self.selection.as_ref().and_then(|it| it.items(&table.file));
        items.into_iter().flat_map(BTreeMap::values).flat_map(spelt).collect()
    }

    pub(crate) fn named(&self, name: &str) -> Vec<&Variable<'a>> {
        match self.variables.iter().find(|variable| variable.name == name) {
            Some(variable) => vec![variable],
            None => self.variables.iter().filter(|variable| variable.is_named(name)).collect(),
        }
    }

    /// Why the plan gives none of the variables of this name so precisely.
    pub(crate) fn obstacle(&self, rules: &Rules, name: &str, need: &Precision) -> Option<Obstacle> {
        let named = self.named(name).into_iter();
        let obstacles = named.map(|it| Obstacle::find(rules, it.table, it.column, need));
        obstacles.collect::<Option<Vec<_>>>()?.into_iter().max()
    }

    /// Takes variables off a list. A name that denotes others too gives way to theirs.
    pub(crate) fn untick(&self, list: &mut List, unwanted: &[&Variable<'_>]) {
        let denotes = |name: &str| unwanted.iter().any(|variable| variable.is_named(name));
        let names = BTreeSet::from_iter(unwanted.iter().map(|variable| &variable.name));
        let removed = Vec::from_iter(list.variables.extract_if(.., |name, _| denotes(name)));
        for (name, precision) in removed {
            for other in self.variables.iter().filter(|it| !names.contains(&it.name)) {
                if other.is_named(&name)
                    && !denotes(&other.name)
                    && self.can_give(other, &precision)
                    && !other.is_listed(list)
                    && !unwanted.iter().any(|it| other.is_named(&it.name))
                {
                    list.variables.insert(other.name.clone(), precision.clone());
                }
            }
        }
    }

    pub(crate) fn can_give(&self, variable: &Variable<'_>, need: &Precision) -> bool {
        let Variable { table, column, .. } = variable;
        self.rules.as_ref().is_none_or(|rules| Obstacle::find(rules, table, column, need).is_none())
    }
}

impl Variable<'_> {
    /// The id of its column on the sheet.
    pub(crate) fn id(&self) -> String {
        self.line.id(&self.column.name)
    }

    pub(crate) fn is_named(&self, name: &str) -> bool {
        Fit::in_table(name, self.table, self.column).is_some()
            || self.item.as_ref().is_some_and(|code| self.is_item(name, code))
    }

    pub(crate) fn is_listed(&self, list: &List) -> bool {
        list.variables.contains_key(&self.name) || list.variables.keys().any(|it| self.is_named(it))
    }

    fn is_item(&self, name: &str, code: &str) -> bool {
        NamedItem::find(name, self.table).is_some_and(|item| {
            self.table.columns[item.values].name == self.column.name && item.codes().contains(code)
        })
    }
}

/// `table.name`. Namesakes in several folders go by their files.
pub(crate) fn qualified(line: &TableLine, table: &Table, name: &str) -> String {
    let prefix = if line.name == line.file { &table.file } else { table_name(&table.file) };
    format!("{prefix}.{}", name.trim_end())
}

fn variables(sheet: &Sheet) -> Vec<Variable<'_>> {
    let mut uses: BTreeMap<String, usize> = BTreeMap::new();
    for column in sheet.models().iter().flat_map(|table| &table.columns) {
        *uses.entry(header_key(&column.name)).or_default() += 1;
    }

    let mut all = Vec::new();
    for (line, table) in sheet.tables.iter().zip(sheet.models()) {
        let columns = table.columns.iter().filter(|it| !it.follows_host()).map(|it| (it, None));
        let items = items(table).into_iter().map(|(code, at)| (&table.columns[at], Some(code)));
        for (column, item) in columns.chain(items) {
            // A bare header still holds when next month's file has another name.
            let is_unique = uses[&header_key(&column.name)] == 1 && is_plain(sheet, table, column);
            let mut name =
                if is_unique { column.name.clone() } else { qualified(line, table, &column.name) };
            name.extend(item.iter().flat_map(|code| ["[", code.as_str(), "]"]));
            all.push(Variable { name, line, table, column, item });
        }
    }
    all
}

/// Whether a list would take a header for nothing but its column.
fn is_plain(sheet: &Sheet, table: &Table, column: &Column) -> bool {
    let name = column.name.as_str();
    if Kind::from_name(name).is_none() && name != "home" {
        let is_word = !name.is_empty() && name.trim() == name && !name.contains('.');
        return is_word && !RECORD_FORMATS.contains(&name);
    }
    let columns = sheet.models().iter().flat_map(|it| it.columns.iter().map(move |own| (it, own)));
    Fit::in_table(name, table, column).is_some()
        && columns.filter_map(|(table, column)| Fit::in_table(name, table, column)).count() == 1
}

/// The codes of a long table's clinical items, each with the position of its values.
fn items(table: &Table) -> BTreeSet<(String, usize)> {
    let mut items = BTreeSet::new();
    for entry in table.columns.iter().filter(|entry| entry.follows_host()) {
        let (host, codes) = match &entry.place {
            Some(Place::Item { value, codes, .. }) => (table.position(value), spelt(codes)),
            Some(place @ Place::Suffix { prefix, .. }) => {
                (first_values(table, place), vec![format!("{prefix}*")])
            }
            _ => continue,
        };
        items.extend(codes.into_iter().filter_map(|code| Some((code, host?))));
    }
    items
}

fn spelt(codes: &ItemCodes) -> Vec<String> {
    let families = codes.prefixes.iter().map(|prefix| format!("{prefix}*"));
    codes.exact.iter().cloned().chain(families).collect()
}

fn first_values(table: &Table, place: &Place) -> Option<usize> {
    match &table.columns[table.position(place.item_column()?)?].notation {
        Some(Notation::Items(hosts)) => table.position(hosts.first()?),
        _ => None,
    }
}
