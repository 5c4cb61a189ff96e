//! Finds the rows of code lists that a patient's rows use, such as the names of their tests.
//!
//! A list may have a hundred thousand rows, so the index holds each under its code.

use std::collections::BTreeSet;

use medveil_clinical_record::tables::{declared_parents, join_value};
use medveil_schema::Table;

use crate::completion::stated;
use crate::layout::SchemaFile;

pub(super) struct CodeLists<'a> {
    schema: &'a [SchemaFile],
    models: Vec<Table>,
    /// Each column that uses a list, with that list's column.
    links: Vec<(FileColumn, FileColumn)>,
}

/// The positions of a file, and of a column in it.
type FileColumn = (usize, usize);

impl<'a> CodeLists<'a> {
    pub(super) fn new(schema: &'a [SchemaFile], patient: &str) -> Self {
        let models = Vec::from_iter(schema.iter().map(stated));
        let (all, mut links) = (Vec::from_iter(&models), Vec::new());
        for (file, model) in models.iter().enumerate() {
            for link in declared_parents(model, &all) {
                // The rows of any other table may be those of other patients.
                if models[link.table].reference && schema[link.table].is_reference(patient) {
                    let (own, other) = link.columns[0];
                    links.push(((file, own), (link.table, other)));
                }
            }
        }
        Self { schema, models, links }
    }

    pub(super) fn is_list(&self, file: usize) -> bool {
        self.links.iter().any(|(_, list)| list.0 == file)
    }

    /// The keys under which the index holds a row of a list.
    pub(super) fn own_keys(&self, file: usize, record: &[u8]) -> BTreeSet<String> {
        let own = self.links.iter().filter(|(_, list)| list.0 == file);
        own.filter_map(|(_, list)| self.key(record, *list, *list)).collect()
    }

    /// The keys of the rows that a record uses.
    pub(super) fn used_keys(&self, file: usize, record: &[u8]) -> Vec<String> {
        let own = self.links.iter().filter(|(user, _)| user.0 == file);
        own.filter_map(|(user, list)| self.key(record, *user, *list)).collect()
    }

    fn key(&self, record: &[u8], (file, column): FileColumn, list: FileColumn) -> Option<String> {
        let layout = self.schema[file].layout()?;
        let cell = layout.access().cells(layout, record)?.into_iter().nth(column)??;
        let code = join_value(&self.models[file].columns[column], &cell)?;
        Some(format!("{}{}.{}={code}", super::index::SHARED, list.0, list.1))
    }
}
