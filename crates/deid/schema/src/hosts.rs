//! The variables within a column, for readers that take a file's cells as they are.

use medveil_identifiers::cell;
use medveil_identifiers::kind::{Class, Kind};

use crate::cells::Cells;
use crate::clinical::ClinicalRole::{Dose, Unit, Value};
use crate::model::{Column, Table};
use crate::variables::{Notation, Place, Shape};

impl Table {
    /// The entries that are no columns of the file.
    pub fn placed(&self) -> impl Iterator<Item = (&Column, &Place)> {
        self.columns.iter().filter_map(|column| Some((column, column.place.as_ref()?)))
    }

    /// The variables whose values stand in a column.
    pub fn placed_in(&self, host: &str) -> impl Iterator<Item = (&Column, &Place)> {
        let is_host = move |name: &String| cell::same_header(name, host);
        self.placed().filter(move |(_, place)| place.hosts().iter().any(is_host))
    }

    /// Whether a person has described it, so that a column without an entry is new.
    pub fn is_described(&self) -> bool {
        self.confirmed_by.is_some() && self.columns.iter().any(Column::is_described)
    }

    /// The decimal mark or date order of a variable, or else of the column that holds it.
    pub fn spelling(&self, name: &str) -> Option<&Notation> {
        self.with_host(name).flat_map(|it| &it.notation).find(|it| it.is_spelling())
    }

    /// The stated unit of a variable, or else of the column that holds it: a unit's name, or that
    /// of a column with units.
    pub fn unit_of(&self, name: &str) -> Option<&String> {
        self.with_host(name).find_map(|entry| {
            let is_result = entry.states(Value) || entry.states(Dose);
            let own = self.columns.iter().find(|unit| {
                matches!(&unit.notation, Some(Notation::UnitOf(of)) if of.contains(&entry.name))
            });
            let of_row = self.columns.iter().find(|unit| is_result && unit.states(Unit));
            entry.unit.as_ref().or(own.or(of_row).map(|unit| &unit.name))
        })
    }

    /// An entry, and then that of the column in which it stands.
    fn with_host(&self, name: &str) -> impl Iterator<Item = &Column> + use<'_> {
        let own = self.position(name);
        let host =
            own.and_then(|at| self.position(self.columns[at].place.as_ref()?.hosts().first()?));
        own.into_iter().chain(host).map(|at| &self.columns[at])
    }

    /// The table without any notation, and with only some variables beside the file's columns.
    #[must_use]
    pub fn placing(&self, is_wanted: impl Fn(&Column, &Place) -> bool) -> Table {
        let mut table = self.clone();
        table.columns.retain(|it| it.place.as_ref().is_none_or(|place| is_wanted(it, place)));
        table.columns.iter_mut().for_each(|column| column.notation = None);
        table
    }
}

impl Column {
    /// Whether a variable must not pass for the content of the column that holds it.
    pub fn is_set_apart(&self) -> bool {
        let class = self.kind.map(Kind::class);
        self.remove
            || self.is_demographic()
            || !matches!(class, None | Some(Class::Sensitive | Class::Other))
    }
}

impl Place {
    /// Whether it is the item with this code.
    pub fn has_item(&self, code: &str) -> bool {
        match self {
            Place::Item { codes, .. } => codes.contains(&cell::identity(code)),
            Place::Suffix { prefix, .. } => cell::text(code).starts_with(prefix),
            _ => false,
        }
    }
}

impl Shape {
    /// The value of each entry in one row of the file.
    pub fn read_row(&self, cells: &[String]) -> Vec<String> {
        let row = OneRow(cells);
        let values = self.read(&row);
        (0..values.columns()).map(|at| values.text(0, at).to_owned()).collect()
    }

    /// That row with other `values` for its entries.
    pub fn write_row(&self, cells: &[String], values: &[String]) -> Vec<String> {
        let mut written = values.to_vec();
        self.write(&OneRow(cells), &|_, at| values[at].as_str(), &mut |_, at, text| {
            text.clone_into(&mut written[at]);
        });
        written.truncate(cells.len());
        written
    }
}

struct OneRow<'a>(&'a [String]);

impl Cells for OneRow<'_> {
    fn rows(&self) -> usize {
        1
    }

    fn columns(&self) -> usize {
        self.0.len()
    }

    fn text(&self, _row: usize, column: usize) -> &str {
        &self.0[column]
    }
}
