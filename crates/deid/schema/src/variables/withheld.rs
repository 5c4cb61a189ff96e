//! The rows of a long table that a reader of whole cells must leave out.

use medveil_identifiers::cell;

use super::{ItemCodes, Notation, Place};
use crate::model::{Column, Table};

/// Finds the rows of hidden items, and of those that are new since the dictionary was confirmed.
#[derive(Clone, Debug, Default)]
pub struct WithheldItems {
    /// Each with the position of the column that names it.
    hidden: Vec<(usize, Place)>,
    listed: Option<ItemList>,
}

/// The items that a person has seen.
#[derive(Clone, Debug)]
struct ItemList {
    item: usize,
    /// By the position of each column of values.
    codes: Vec<(usize, ItemCodes)>,
    /// The prefixes of the codes that are values themselves, such as `ICD10:`.
    families: Vec<String>,
}

impl WithheldItems {
    /// Positions are those of the table's entries.
    pub fn new(table: &Table, is_hidden: impl Fn(&Column) -> bool) -> Self {
        let hidden = table.placed().filter(|(entry, _)| is_hidden(entry));
        let located = hidden
            .filter_map(|(_, place)| Some((table.position(place.item_column()?)?, place.clone())));
        Self { hidden: located.collect(), listed: ItemList::new(table) }
    }

    /// Whether no row can be withheld.
    pub fn is_empty(&self) -> bool {
        self.hidden.is_empty() && self.listed.is_none()
    }

    /// The positions of the columns that decide.
    pub fn columns(&self) -> Vec<usize> {
        let mut columns = Vec::from_iter(self.hidden.iter().map(|(item, _)| *item));
        if let Some(ItemList { item, codes, .. }) = &self.listed {
            columns.extend(codes.iter().map(|(host, _)| host).chain([item]));
        }
        columns
    }

    /// Whether a row is withheld. `cell` gives its text at a position.
    pub fn contains<'a>(&self, cell: impl Fn(usize) -> &'a str) -> bool {
        self.hidden.iter().any(|(item, place)| place.has_item(cell(*item))) || self.is_new(cell)
    }

    /// Whether nobody has seen the item of a row.
    pub fn is_new<'a>(&self, cell: impl Fn(usize) -> &'a str) -> bool {
        self.listed.as_ref().is_some_and(|listed| !listed.covers(cell))
    }
}

impl ItemList {
    /// `None` unless the table was confirmed with its items.
    fn new(table: &Table) -> Option<Self> {
        table.confirmed_by.as_ref()?;
        let (item, hosts) = table.columns.iter().enumerate().find_map(|(at, entry)| {
            let Some(Notation::Items(hosts)) = &entry.notation else { return None };
            Some((at, hosts.iter().filter_map(|host| table.position(host))))
        })?;
        let codes = hosts.map(|host| (host, ItemCodes::default())).collect();
        let mut list = Self { item, codes, families: Vec::new() };

        for (entry, place) in table.placed() {
            match place {
                Place::Suffix { prefix, .. } => list.families.push(prefix.clone()),
                Place::Item { value, codes, .. } => {
                    for (host, known) in &mut list.codes {
                        // An item that is study content is so in every column.
                        if entry.follows_host() || table.position(value) == Some(*host) {
                            known.exact.extend(codes.exact.iter().cloned());
                            known.prefixes.extend(codes.prefixes.iter().cloned());
                        }
                    }
                }
                _ => {}
            }
        }
        Some(list)
    }

    fn covers<'a>(&self, text: impl Fn(usize) -> &'a str) -> bool {
        let code = cell::identity(text(self.item));
        let hosts = self.codes.iter();
        let mut filled =
            hosts.filter(|(host, _)| !cell::is_missing(&cell::text(text(*host)))).peekable();
        if filled.peek().is_some() {
            return filled.all(|(_, known)| known.contains(&code));
        }

        // A code without a value is itself a value, so only its family can be new.
        let written = cell::text(text(self.item));
        !written.contains(':')
            || self.families.iter().any(|prefix| written.starts_with(prefix))
            || self.codes.iter().any(|(_, known)| known.contains(&code))
    }
}
