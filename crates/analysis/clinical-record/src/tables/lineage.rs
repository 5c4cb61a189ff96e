//! A row with the report, specimen, isolate, order and codes that it belongs to.

use std::collections::BTreeMap;

use medveil_schema::clinical::EntryType;

use super::{PatientRow, PatientTable, RowMeaning, meanings, row_type};
use crate::Doubt;

/// The described tables of a dataset, ready to be joined.
pub(super) struct Family<'a> {
    tables: &'a [PatientTable<'a>],
    meanings: Vec<Option<RowMeaning<'a>>>,
    /// For each table and each of its links, the parent's distinct rows by their key.
    parents: Vec<Vec<RowsByKey>>,
}

type RowsByKey = BTreeMap<Vec<String>, Vec<usize>>;

pub(super) struct Lineage<'a> {
    /// The row itself, and then its ancestors, the nearest first.
    pub(super) rows: Vec<Relative<'a>>,
    pub(super) doubts: Vec<Doubt>,
}

#[derive(Clone, Copy)]
pub(super) struct Relative<'a> {
    /// The positions of its table, and of the row in that.
    pub(super) place: (usize, usize),
    pub(super) meaning: &'a RowMeaning<'a>,
    pub(super) cells: &'a PatientRow,
    pub(super) entry: Option<EntryType>,
}

impl<'a> Family<'a> {
    pub(super) fn new(tables: &'a [PatientTable<'a>]) -> Self {
        let models = Vec::from_iter(tables.iter().map(|table| table.model));
        let meanings = meanings(&models, &|table, column| tables[table].shown.contains(&column));
        let meanings = Vec::from_iter(meanings.into_iter().map(Result::ok));
        let parents = meanings.iter().map(|meaning| {
            let links = meaning.iter().flat_map(|meaning| &meaning.parents);
            links.map(|link| rows_by_key(&tables[link.table], &link.columns)).collect()
        });
        Self { tables, parents: parents.collect(), meanings }
    }

    /// `None` if the row's table is a plain one.
    pub(super) fn lineage(&'a self, table: usize, row: usize) -> Option<Lineage<'a>> {
        let mut rows = vec![self.relative(table, row)?];
        let mut doubts = Vec::new();
        doubts.extend(self.tables[table].lacks_statuses.then_some(Doubt::UnconfirmedStatus));

        let mut next = 0;
        while let Some(&Relative { place: (table, _), meaning, cells, .. }) = rows.get(next) {
            for (link, parents) in meaning.parents.iter().zip(&self.parents[table]) {
                let key = key(&self.tables[table], cells, link.columns.iter().map(|it| it.0));

                // A row need not have every code, but it must have its report.
                if key.is_none() && self.tables[link.table].model.reference {
                    continue;
                }
                match key.and_then(|key| parents.get(&key)).map(Vec::as_slice) {
                    Some(&[row]) if rows.iter().any(|it| it.place == (link.table, row)) => {}
                    Some(&[row]) => rows.push(self.relative(link.table, row)?),
                    Some(_) => doubts.push(Doubt::SeveralParents),
                    None => doubts.push(Doubt::MissingParent),
                }
            }
            next += 1;
        }
        Some(Lineage { rows, doubts })
    }

    fn relative(&'a self, table: usize, row: usize) -> Option<Relative<'a>> {
        let (meaning, cells) = (self.meanings[table].as_ref()?, &self.tables[table].rows[row]);
        let model = meaning.model;
        let entry = row_type(model, |header| Some(cells.source[model.position(header)?].as_str()));
        Some(Relative { place: (table, row), meaning, cells, entry })
    }
}

impl Lineage<'_> {
    /// Whether there is nothing to show, as in an empty column of allergies.
    pub(super) fn is_blank(&self) -> bool {
        self.rows.iter().flat_map(|row| &row.cells.masked).all(String::is_empty)
    }
}

fn rows_by_key(table: &PatientTable<'_>, columns: &[(usize, usize)]) -> RowsByKey {
    let mut all = RowsByKey::new();
    for (number, row) in table.rows.iter().enumerate() {
        let Some(key) = key(table, row, columns.iter().map(|it| it.1)) else { continue };
        let rows = all.entry(key).or_default();
        if rows.first().is_none_or(|first| table.rows[*first].source != row.source) {
            rows.push(number);
        }
    }
    all
}

/// `None` if a part of the key is empty.
fn key(
    table: &PatientTable<'_>,
    row: &PatientRow,
    columns: impl Iterator<Item = usize>,
) -> Option<Vec<String>> {
    columns.map(|at| super::join_value(&table.model.columns[at], &row.source[at])).collect()
}
