//! Keeps a column empty in an increment if an earlier delivery has emptied it to meet the limit.
//!
//! A few patients are too few to show what a column gives away, so it would leave month by month.

use std::collections::BTreeSet;

use medveil_deid_core::error::TableError;
use medveil_recoding::register::{EmptiedColumn, Roll};
use medveil_recoding::{Observations, Tightening};
use medveil_risk::Place;
use medveil_schema::Schema;

use super::Succession;

impl Succession {
    /// Empties those columns, unless the export has enough patients to measure them again.
    pub fn keep_emptied(
        &mut self,
        first: Tightening,
        tables: &[Observations],
        schema: &Schema,
    ) -> Result<Tightening, TableError> {
        let earlier = &mut self.before.memory.emptied;
        if earlier.is_empty() || !self.is_delivery {
            return Ok(first);
        }
        if has_nearly_all(tables, &self.before.roll)? {
            // Only a column that this export lacks cannot be measured.
            earlier.retain(|column| places(column, schema).is_empty());
        }
        Ok(first.emptying(earlier.iter().flat_map(|column| places(column, schema))))
    }

    pub fn note_emptied(&mut self, tightening: &Tightening, schema: &Schema) {
        let column =
            |(file, at): &Place| match schema.table(file).and_then(|it| it.columns.get(*at)) {
                Some(column) => EmptiedColumn::Named(column.name.clone()),
                None => EmptiedColumn::OfFormat(file.clone(), *at),
            };
        self.emptied = tightening.emptied().iter().map(column).collect();
    }
}

fn has_nearly_all(tables: &[Observations], held: &Roll) -> Result<bool, TableError> {
    let mut returning = BTreeSet::new();
    for table in tables {
        table.each_patient(|patient| returning.extend(held.find(patient)))?;
    }
    Ok(10 * returning.len() >= 9 * held.patients().count())
}

fn places(column: &EmptiedColumn, schema: &Schema) -> Vec<Place> {
    match column {
        EmptiedColumn::Named(name) => {
            let tables = schema.tables().iter();
            tables.filter_map(|table| Some((table.file.clone(), table.position(name)?))).collect()
        }
        EmptiedColumn::OfFormat(title, at) => vec![(title.clone(), *at)],
    }
}
