//! Tells confirmed, guessed and blank entries of a dictionary apart.

use medveil_intake::dictionary_entries::has_confirmations;
use medveil_schema::variables::Notation;
use medveil_schema::{Column, Table};

/// Whether the entry lists all columns that its table had when a person confirmed it.
pub(super) fn is_closed(table: &Table) -> bool {
    table.confirmed_by.is_some() && table.columns.iter().any(Column::is_confirmed)
}

/// An entry that leaves everything to inference.
pub fn blank(header: &str) -> Column {
    let mut column = Column::default();
    header.clone_into(&mut column.name);
    column
}

/// An entry that says where a variable is, and leaves its meaning to inference.
pub fn unanswered(entry: &Column) -> Column {
    let mut column = blank(&entry.name);
    column.place.clone_from(&entry.place);
    column.notation =
        entry.notation.clone().filter(|it| !it.is_spelling() && !matches!(it, Notation::Units(_)));
    column
}

pub fn is_blank(column: &Column) -> bool {
    *column == blank(&column.name)
}

/// The dictionary with which a release was made, from the schema in its receipt.
pub fn recover(schema: &[Table]) -> Vec<Table> {
    let mut tables = if schema.iter().any(has_confirmations) { schema.to_vec() } else { vec![] };
    for table in &mut tables {
        // These were withheld, and stay so.
        let is_closed = is_closed(table);
        table.columns.retain(|column| column.is_confirmed() || !column.remove || !is_closed);
        let is_guess = |it: &&mut Column| !it.is_confirmed() && !it.reviewed && it.key.is_none();
        table.columns.iter_mut().filter(is_guess).for_each(|it| *it = unanswered(it));

        // A receipt does not list the items that were study content.
        for column in &mut table.columns {
            column.notation.take_if(|notation| matches!(notation, Notation::Items(_)));
        }
    }
    tables
}
