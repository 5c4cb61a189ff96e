//! One patient's rows of a table, and the columns that may leave the hospital.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use medveil_clinical_record::ClinicalTime;
use medveil_clinical_record::tables::{read_time, row_type};
use medveil_deid_core::cell::{identity, same_header};
use medveil_deid_core::input::value::DateFormat;
use medveil_deid_core::kind::Kind;
use medveil_ledger::vocabulary::{DataClass, DataClasses};
use medveil_schema::clinical::ClinicalRole::{Code, Time, VisitDate};
use medveil_schema::clinical::EntryType;
use medveil_schema::{ValueType, table_name};

use super::classes::permits;
use super::column::Column;
use crate::layout::SchemaFile;

/// The trimmed cells of a row. An empty one is `None`.
pub(super) type Row = Vec<Option<String>>;

/// A table of a dataset, before its cells are masked.
pub(super) struct Table {
    pub(super) name: String,
    /// Its entry in the dictionary.
    pub(super) model: medveil_schema::Table,
    /// Whether it has several patients. The name of another file may be a patient's.
    pub(super) is_shared: bool,
    /// The classes that all its rows need.
    pub(super) topics: BTreeSet<DataClass>,
    pub(super) dates: DateFormat,
    pub(super) columns: Vec<Column>,
    /// The columns that may leave, in the order in which they are shown. Empty if the table is
    /// withheld. It does not depend on the patient.
    pub(super) shown: Vec<usize>,
    /// The column that names the patient.
    pub(super) patient: String,
    pub(super) rows: Vec<Row>,
}

impl Table {
    /// A table with these headers, and no rows yet.
    pub(super) fn new(
        file: &SchemaFile,
        headers: Vec<String>,
        patient: &str,
        classes: &DataClasses,
    ) -> Self {
        let name = table_name(&file.path);
        let columns = Vec::from_iter(headers.into_iter().map(|it| Column::new(file, it, patient)));
        let mut shown = Vec::from_iter(0..columns.len());
        shown.retain(|at| may_leave(file, &columns[*at], classes));

        // Dates alone would only tell that the patient is in a table whose content is withheld.
        let has_content = shown
            .iter()
            .map(|at| &columns[*at])
            .any(|column| column.kind != Some(Kind::EventDate) || column.has(VisitDate));
        if !has_content {
            shown.clear();
        }

        // People read the date first and codes last. Each cell keeps its header.
        let first_date = shown.iter().copied().find(|at| columns[*at].is_date());
        shown.sort_by_key(|at| (Some(*at) != first_date, columns[*at].has(Code)));

        let order = file.latest_model().and_then(|model| model.date_order);
        Self {
            name: name.to_owned(),
            model: crate::completion::stated(file),
            is_shared: false,
            topics: file.completed().topics.clone(),
            dates: order.map_or_else(DateFormat::default, DateFormat::declared),
            columns,
            shown,
            patient: file.patient_column(patient).to_owned(),
            rows: Vec::new(),
        }
    }

    /// The clinical columns that are withheld for lack of a (confirmed) class, as `table.column`.
    pub(super) fn unclassified(&self) -> impl Iterator<Item = String> {
        let hidden = (0..self.columns.len()).filter(|at| !self.shown.contains(at));
        let hidden = hidden.map(|at| &self.columns[at]);
        let columns = hidden.filter(|column| {
            column.is_clinical && (column.classes.is_none() || column.entry.is_new)
        });
        columns.map(|column| format!("{}.{}", self.name, column.name))
    }

    /// Whether it may have clinical content, and none is shown. A register of patients has none.
    pub(super) fn is_withheld(&self) -> bool {
        let is_register = self.columns.iter().all(|column| !column.is_clinical)
            && self.columns.iter().any(|it| matches!(it.kind, Some(Kind::BirthDate | Kind::Sex)))
            && self.topics.iter().all(|topic| *topic == DataClass::Demographics);
        self.shown.is_empty() && !is_register
    }

    /// The column by which the rows are sorted.
    pub(super) fn sorted_by(&self) -> Option<&Column> {
        self.shown.first().map(|at| &self.columns[*at]).filter(|column| column.is_date())
    }

    /// Whether the column that sorts the rows has a cell without a single reading.
    pub(super) fn has_undated_rows(&self) -> bool {
        self.rows.iter().any(|row| self.seconds(row).first() == Some(&None))
    }

    /// Puts the newest rows first. Further dates and times decide between rows of one day.
    pub(super) fn sort(&mut self) {
        if self.sorted_by().is_some() {
            let mut rows = std::mem::take(&mut self.rows);
            rows.sort_by_cached_key(|row| Reverse(self.seconds(row)));
            self.rows = rows;
        }
    }

    pub(super) fn position(&self, header: &str) -> Option<usize> {
        let exact = self.columns.iter().position(|column| column.name == header);
        exact.or_else(|| self.columns.iter().position(|column| same_header(&column.name, header)))
    }

    /// Whether the dictionary says that a row is an allergy.
    pub(super) fn is_allergy(&self, row: &Row) -> bool {
        let entry = row_type(&self.model, |header| row[self.position(header)?].as_deref());
        entry == Some(EntryType::Allergy)
    }

    /// The value of a key, in the form in which rows are joined.
    pub(super) fn key_value(&self, row: &Row, at: usize) -> Option<String> {
        let value = identity(row[at].as_deref()?);
        let value = if self.columns[at].is_padded { value.trim_start_matches('0') } else { &value };
        Some(value.to_owned())
    }

    fn seconds(&self, row: &Row) -> Vec<Option<i64>> {
        let (mut times, mut day) = (Vec::new(), None::<ClinicalTime>);
        for &at in &self.shown {
            let (column, cell) = (&self.columns[at], row[at].as_deref());
            if column.is_date() {
                day = cell.and_then(|cell| read_time(column.value_type, cell, self.dates));
                times.push(day);
            } else if column.value_type == ValueType::Time || column.has(Time) {
                times.push(day.zip(cell).and_then(|(day, clock)| day.at(clock)));
            }
        }
        times.into_iter().map(|time| Some(time?.span(0).start)).collect()
    }
}

pub(super) fn may_leave(file: &SchemaFile, column: &Column, classes: &DataClasses) -> bool {
    column.is_clinical
        && !column.is_removed
        && !column.entry.is_new
        && permits(classes, column.classes.as_ref())
        && permits(classes, Some(&column.entry.cautions))
        && (!file.completed().seems_restricted || classes.contains(&DataClass::Restricted))
}
