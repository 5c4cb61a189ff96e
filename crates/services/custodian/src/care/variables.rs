//! Withholds the variables that stand within the cells of a table.

use medveil_clinical_record::builder::WITHHELD;
use medveil_ledger::vocabulary::DataClasses;
use medveil_schema::variables::{AgeReading, Place, Shape, WithheldItems};

use super::column::Column;
use super::person::Person;
use super::table::{Row, Table, may_leave};
use crate::layout::SchemaFile;
use crate::placed::{text_at, texts, withheld_items};

/// The variables of a table that are no columns.
pub(super) struct Variables {
    /// `None` for a long table whose items are all new.
    shape: Option<Shape>,
    /// In the order of the shape, each with whether it may leave.
    variables: Vec<(Column, bool)>,
    hidden_rows: WithheldItems,
    /// The columns with fields or parts.
    compound: Vec<usize>,
}

impl Variables {
    /// `None` if the table has only columns.
    pub(super) fn new(file: &SchemaFile, patient: &str, classes: &DataClasses) -> Option<Self> {
        let model = file.latest_model()?.placing(|_, _| true);
        let shape = Shape::new(&model, &file.path, AgeReading::AsWritten);
        let column = |name: &str| Column::new(file, name.to_owned(), patient);
        let leaves =
            |it: &medveil_schema::Column| !it.remove && may_leave(file, &column(&it.name), classes);
        let places = model.placed().map(|(_, place)| place);
        let within = places.filter(|it| matches!(it, Place::Json { .. } | Place::Part { .. }));
        let variables = Self {
            shape,
            variables: model.placed().map(|(it, _)| (column(&it.name), leaves(it))).collect(),
            hidden_rows: withheld_items(file, |variable| !leaves(variable)),
            compound: within.flat_map(Place::hosts).filter_map(|it| model.position(it)).collect(),
        };
        (variables.shape.is_some() || !variables.hidden_rows.is_empty()).then_some(variables)
    }

    /// Whether a row waits for the steward to confirm its item.
    pub(super) fn has_new_item(&self, row: &Row) -> bool {
        self.hidden_rows.is_new(text_at(row))
    }

    /// Notes what a row says about the patient, and withholds what may not leave. Returns whether
    /// the row may be shown.
    pub(super) fn apply(&self, table: &Table, row: &mut Row, person: &mut Person) -> bool {
        let Some(shape) = &self.shape else { return !self.has_new_item(row) };
        let cells = texts(row);
        let mut values = shape.read_row(&cells);
        if values.len() != cells.len() + self.variables.len() {
            return false;
        }
        for ((column, leaves), value) in self.variables.iter().zip(&mut values[cells.len()..]) {
            if value.is_empty() {
                continue;
            }
            let columns = std::slice::from_ref(column);
            // Each part of a name would pass for another name.
            let source = format!("{}.{}", table.name, column.name);
            person.add_row(&source, columns, &[Some(value.clone())], table.dates);
            if !leaves {
                WITHHELD.clone_into(value);
            }
        }
        if self.hidden_rows.contains(text_at(row)) {
            return false;
        }
        let written = shape.write_row(&cells, &values);
        for &at in &self.compound {
            row[at] = Some(written[at].clone()).filter(|cell| !cell.is_empty());
        }
        true
    }
}
