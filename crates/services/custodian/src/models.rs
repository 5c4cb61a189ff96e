//! The registered models of a dataset's tables, fitted to a release.
//!
//! An auditor repeats single records. So a record's release may depend only on that record and on
//! the registered schema with its [amendments](crate::amendments): nothing is inferred from the
//! cohort, or looked up in another table.

use medveil_deid_core::extract::Extract;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::plan::Plan;
use medveil_schema::{Column, Index, Schema, Table, ValueType};

use crate::layout::SchemaFile;

/// What the owner's run and the auditor's both know of the whole dataset.
pub(crate) struct Models {
    tables: Vec<Table>,
    index: Index,
    open_questions: Option<usize>,
}

impl Models {
    /// `patient` is the column by which records are tied to consents. If every table has it, it
    /// replaces the inferred paths to the patient.
    pub(crate) fn new(files: &[SchemaFile], plan: &Plan, patient: &str) -> Models {
        let mut tables: Vec<Table> =
            files.iter().filter_map(|file| file.model(plan).cloned()).collect();
        set_patient(&mut tables, patient);
        if let Some(subject) = &plan.head.subject {
            set_patient(&mut tables, subject);
        }
        let common_dates = files.iter().flat_map(SchemaFile::common_dates).collect();
        let mut models = Models { tables, index: Index::default(), open_questions: None };
        let outliving = files.iter().filter_map(|file| Some((file, models.link(&file.path)?)));
        let outliving =
            outliving.flat_map(|(file, link)| file.outliving.iter().map(|id| link.identity(id)));
        models.index = Index::from_common_dates(common_dates).with_outliving(outliving);
        models
    }

    /// Adds the number of open questions, for the receipt.
    pub(crate) fn asking(self, open_questions: Option<usize>) -> Models {
        Models { open_questions, ..self }
    }

    /// The column by which a run finds the patients of a table.
    pub(crate) fn link(&self, file: &str) -> Option<&Column> {
        self.tables.iter().find(|table| table.file == file)?.link()
    }

    /// The extract of a run on some of the files.
    pub(crate) fn extract(&self, is_input: impl Fn(&str) -> bool) -> Extract {
        let tables = self.tables.iter().filter(|table| is_input(&table.file));
        Extract::fixed(Schema::new(tables.cloned().collect()))
            .with_index(self.index.record_local())
            .with_open_questions(self.open_questions)
    }
}

/// Makes a column the patient's key, with the same pseudonyms in all tables. If a table lacks it,
/// nothing changes, since one patient would get two date shifts.
fn set_patient(tables: &mut [Table], name: &str) {
    let positions: Option<Vec<usize>> = tables.iter().map(|table| table.position(name)).collect();
    let mut first: Option<Column> = None;
    for (table, at) in tables.iter_mut().zip(positions.unwrap_or_default()) {
        let column = &mut table.columns[at];
        let first = first.get_or_insert_with(|| column.clone());
        // `dataset register` is not told the column, and may take it for study content.
        let kind = first.kind.filter(|kind| kind.class() == Class::DirectIdentifier);
        column.kind = kind.or(Some(Kind::PatientId));
        column.key = first.key.clone().or_else(|| Some(name.to_owned()));
        column.space.clone_from(&first.space);
        (column.value_type, column.integer) = (ValueType::Code, first.integer);
        (table.patient, table.through, table.reference) = (Some(column.name.clone()), None, false);
    }
}
