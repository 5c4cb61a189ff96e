//! The visits of formats that have no tables. Each of their facts is a table of one column.

use medveil_deid_core::kind::Kind;
use medveil_deid_core::relabel::Fact;

use super::observe::{ColumnHeader, Observations, ObservedColumn, Role};
use super::outcome::LocalRecoding;
use crate::timeline::Timelines;

impl Observations {
    /// An empty table for one fact. Discharges are observed as lengths of stay, and dates not at
    /// all: their table only learns how they move.
    pub fn for_visits(file: &str, fact: Fact) -> Observations {
        let (kind, role) = match fact {
            Fact::Department => (Some(Kind::Department), Role::Known),
            Fact::Diagnosis => (Some(Kind::DiagnosisCode), Role::Known),
            Fact::Procedure => (Some(Kind::Procedure), Role::Known),
            Fact::Discharge => (None, Role::Stay),
            _ => (None, Role::Known),
        };
        let (column, is_date) = (ObservedColumn::new(0, file, kind, role), fact == Fact::Date);
        let mut table = Observations::empty(file);
        table.headers.push(ColumnHeader { is_date, ..column.header() });
        table.columns.extend((!is_date).then_some(column));
        (table.is_dated, table.may_omit) = (true, true);
        table
    }

    /// Adds a record to such a table, by the fingerprints of its patient and its visit.
    pub fn push_visit(&mut self, [patient, visit]: [u64; 2], value: &str, admission: Option<i32>) {
        self.released.push(true);
        self.patients.push(patient);
        self.visits.push(visit);
        self.columns[0].push(value);
        self.dates.push_admission(admission);
    }

    /// The fingerprints of patient and visit in each record, with the visit's shifted first day.
    pub fn visits(&self) -> impl Iterator<Item = ([u64; 2], Option<i32>)> {
        self.rows().filter_map(|row| {
            let visit = self.visits.get(row).filter(|visit| **visit != 0)?;
            let admission = self.dates.admissions.get(row).copied().flatten();
            Some(([self.patient(row)?, *visit], admission.or_else(|| self.dates.earliest(row))))
        })
    }
}

impl LocalRecoding {
    /// Whether a record is omitted from its list.
    pub fn omits(&self, file: &str, record: u32) -> bool {
        let labels = self.get(file).and_then(|table| table.chosen.labels());
        labels.is_some_and(|labels| labels.omitted.binary_search(&record).is_ok())
    }

    /// Whether a column is emptied to meet the limit, even if it was not observed.
    pub fn leaves_out(&self, file: &str, column: usize) -> bool {
        self.left_out.contains(&(file.to_owned(), column))
    }

    /// Whether any value of a column is generalised, suppressed or omitted.
    pub fn changes(&self, file: &str, column: usize) -> bool {
        self.get(file).and_then(|table| table.chosen.labels()).is_some_and(|labels| {
            labels.leaves_out(column)
                || !labels.omitted.is_empty()
                || labels.columns.iter().any(|recoded| recoded.at == column)
        })
    }

    /// How the dates of a table [of dates](Observations::for_visits) move; `None` if they go.
    pub fn timelines(&self, file: &str) -> Option<Timelines> {
        match self.get(file).and_then(|table| table.chosen.labels()) {
            Some(labels) if labels.leaves_out(0) => None,
            labels => Some(labels.and_then(|labels| labels.timelines.clone()).unwrap_or_default()),
        }
    }
}
