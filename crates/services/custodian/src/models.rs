//! The registered models of a dataset's tables, fitted to a release.
//!
//! An auditor checks single records. So the schema is never inferred from the cohort: it is the
//! registered one with its [amendments](crate::amendments). Whatever a run takes from other records
//! is among its [`Facts`]. The auditor gets the decisions that follow from them.

use std::collections::BTreeMap;
use std::sync::Arc;

use medveil_deid_core::extract::Extract;
use medveil_deid_core::identity::Precedent;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::needs::UnmetNeeds;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::record_set::RecordSet;
use medveil_errors::Message;
use medveil_schema::parts::Owners;
use medveil_schema::{Column, Identifiers, Index, Schema, Table, ValueType};

use crate::changes::file_at;
use crate::classes::scope::Scope;
use crate::layout::{Layout, SchemaFile};
use crate::project::precedent;
use crate::records::patient_of;
use crate::run::Held;

/// What the owner's run and the auditor's check both know of the whole dataset.
pub(crate) struct Models {
    tables: Vec<Table>,
    index: Index,
    open_questions: Option<usize>,
    precedent: Precedent,
}

/// What a run on selected records knows of the others.
#[derive(Default)]
pub(crate) struct Facts {
    /// The patients of the rows that name only a visit or another key.
    pub(crate) owners: Owners,
    /// The identifiers for the residual check, with the shifts of groups.
    pub(crate) identifiers: Option<Arc<Identifiers>>,
    /// The tables that are left out, each with the reason, for the report.
    pub(crate) omitted: Vec<(String, Message)>,
    /// For each file, the records of the source that it has.
    pub(crate) selected: BTreeMap<String, Arc<RecordSet>>,
    pub(crate) held: Held,
    /// Where the run leaves a need that it cannot meet.
    pub(crate) unmet: UnmetNeeds,
}

impl Models {
    /// `patient` is the column by which records are tied to consents. If every table has it, it
    /// replaces the inferred paths to the patient.
    pub(crate) fn new(files: &[SchemaFile], plan: &Plan, patient: &str) -> Models {
        let mut tables: Vec<Table> = files.iter().filter_map(SchemaFile::model).cloned().collect();
        set_patients(&mut tables, plan, patient);
        let precedent = files.iter().find_map(|file| file.precedent).unwrap_or_default();
        for table in &mut tables {
            let Some(file) = file_at(files, &table.file) else { continue };
            precedent::follow(table, file, (plan, patient), precedent);
        }

        let common_dates = files.iter().flat_map(SchemaFile::common_dates).collect();
        let index = Index::default();
        let mut models = Models { tables, index, open_questions: None, precedent };
        let linked =
            || files.iter().filter_map(|file| Some((file, models.patient_key(&file.path)?)));
        let last_years = linked().flat_map(|(file, link)| {
            file.last_years.iter().map(|(id, year)| (link.identity(id), *year))
        });
        let outliving =
            linked().flat_map(|(file, link)| file.outliving.iter().map(|id| link.identity(id)));
        models.index = Index::from_common_dates(common_dates)
            .with_outliving(outliving)
            .with_last_years(last_years)
            .with_period(files.iter().find_map(|file| file.period));
        models
    }

    /// Adds the number of open questions, for the receipt.
    pub(crate) fn asking(self, open_questions: Option<usize>) -> Models {
        Models { open_questions, ..self }
    }

    pub(crate) fn schema(&self) -> Schema {
        Schema::new(self.tables.clone())
    }

    /// The column with the numbers of a table's patients: its own, or one of another table.
    pub(crate) fn patient_key(&self, file: &str) -> Option<&Column> {
        let table = self.tables.iter().find(|table| table.file == file)?;
        if table.through.is_none() {
            return table.link();
        }
        self.tables.iter().filter(|table| table.through.is_none()).find_map(Table::link)
    }

    /// The column by which a run finds the patients of a table in other tables, and theirs.
    pub(crate) fn through(&self, file: &str) -> Option<(&Column, &Column)> {
        let mut indirect = self.tables.iter().filter(|table| table.through.is_some());
        indirect.find(|table| table.file == file)?.link().zip(self.patient_key(file))
    }

    /// The owners for a run on some records of a file, each of which comes with its patient.
    pub(crate) fn owners<'a>(
        &self,
        (file, layout, header): (&str, Layout, Option<&[u8]>),
        records: impl Iterator<Item = (&'a str, &'a [u8])>,
    ) -> Owners {
        let mut owners = Owners::default();
        let Some((link, key)) = self.through(file) else {
            return owners;
        };
        for (patient, record) in records {
            if let Some(cell) = patient_of(layout, header, record, &link.name) {
                owners.insert(link, &cell, &key.identity(patient));
            }
        }
        owners
    }

    pub(crate) fn precedent(&self) -> Precedent {
        self.precedent
    }

    /// The extract of a run on some of the files.
    pub(crate) fn extract(
        &self,
        is_input: impl Fn(&str) -> bool,
        scope: Scope<'_>,
        facts: Facts,
    ) -> Extract {
        let tables = self.tables.iter().filter(|table| is_input(&table.file));
        let mut tables = Vec::from_iter(tables.cloned());
        tables.iter_mut().for_each(|table| scope.remove_variables(table));
        let mut index = self.index.record_local().with_identifiers(facts.identifiers);
        index.add_owners(facts.owners);
        Extract::fixed(Schema::new(tables))
            .with_index(index)
            .with_omitted(facts.omitted)
            .with_selected(facts.selected)
            .with_open_questions(self.open_questions)
    }
}

/// Makes the dataset's patient column the patient's key, or else the plan's subject.
pub(crate) fn set_patients(tables: &mut [Table], plan: &Plan, patient: &str) {
    set_patient(tables, patient);
    if let Some(subject) = &plan.head.subject {
        set_patient(tables, subject);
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
