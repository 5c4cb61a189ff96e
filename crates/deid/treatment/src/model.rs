//! A table's entry in the dictionary, and how it bends the plan's actions.

use std::borrow::Cow;
use std::sync::Arc;

use medveil_columns::EncodedColumn;
use medveil_deid_core::action::{Action, Change, ParameterError, Site};
use medveil_deid_core::assess::SUPPRESSED;
use medveil_deid_core::detect::{ColumnFinding, Statistics, revise};
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::extract::Extract;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::study::Study;
use medveil_schema::text::units_per_year;
use medveil_schema::{Column, Table, ValueType};

use crate::actions::{ages, calendar, dates, keys, redacted, wrapped};
use crate::fate::Fate;
use crate::variables::Variables;

/// A table's part of the schema, with its columns in the order of the file.
pub struct TableModel {
    pub extract: Arc<Extract>,
    pub table: Table,
    /// `None` if each variable is a plain column.
    pub(crate) variables: Option<Variables>,
    /// The column that leads to the patient.
    pub link: Option<usize>,
    /// The age that no dates may imply.
    pub top_age: Option<f64>,
    /// The year for which the run computes ages.
    pub year: i32,
    pub(crate) pools_by_last_date: bool,
    pub(crate) step_of_last_years: u16,
    pub(crate) averages_oldest: bool,
    pub(crate) relies_on_shift: bool,
    pub(crate) known_days: KnownDays,
}

/// What becomes of days that a recipient may know, such as that of the export.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KnownDays {
    /// They would reveal the shift, so a run hides those that its index has found.
    Hidden,
    /// They move like any other. A checker takes the exceptions from the run's decisions.
    Shifted,
}

impl TableModel {
    /// The model of a file, if the run has one. It replaces the detected kinds, and adds a finding
    /// for each variable that is no column.
    pub(crate) fn find(
        plan: &Plan,
        study: &Study,
        file: &str,
        findings: &mut Vec<ColumnFinding>,
        known_days: KnownDays,
    ) -> Result<Option<TableModel>, TableError> {
        let Some(extract) = study.extract() else { return Ok(None) };
        let Some(mut table) = extract.schema().table(file).cloned() else { return Ok(None) };
        let placed = table.columns.iter().filter(|column| column.place.is_some());
        findings.extend(placed.map(|column| stated(&column.name, Some(column))));
        let entries = findings
            .iter()
            .map(|finding| Some(table.columns[table.position(&finding.name)?].clone()));
        let columns: Option<Vec<Column>> = entries.collect();
        table.columns = columns.ok_or_else(|| TableError::new(Trouble::Changed))?;
        let mut needed = table.columns.iter().flat_map(Column::needed_columns);
        if needed.any(|name| table.position(name).is_none()) {
            return Err(TableError::new(Trouble::Changed));
        }
        let variables = Variables::new(plan, extract, &mut table);
        findings
            .iter_mut()
            .zip(&table.columns)
            .for_each(|(finding, column)| revise(finding, column.kind));
        let link = table.link().and_then(|link| table.position(&link.name));
        Ok(Some(TableModel {
            extract: Arc::clone(extract),
            table,
            variables,
            link,
            top_age: plan.top_implied_age(),
            year: study.day().year(),
            pools_by_last_date: plan.top_age_at_last_date().is_some(),
            step_of_last_years: plan.step_of_last_years(study),
            averages_oldest: plan.averages_oldest(study),
            relies_on_shift: plan.relies_on_shift(study),
            known_days,
        }))
    }

    /// The patient that a cell of the link column leads to; empty if there is none.
    pub fn patient<'a>(&'a self, cell: &'a str) -> Cow<'a, str> {
        let patient =
            |at: usize| self.extract.index().patient(&self.table, &self.table.columns[at], cell);
        self.link.map_or(Cow::Borrowed(cell), patient)
    }

    /// The column with the patients' numbers, in this table or in one that it leads to.
    pub fn patient_key(&self) -> Option<&Column> {
        let tables = [&self.table].into_iter().chain(self.extract.schema().tables());
        tables.filter(|table| table.through.is_none()).find_map(Table::link)
    }

    /// The key through which tables find their patient, unless it is a number of the patient. Such
    /// a key stands for a visit, whatever its name.
    pub fn episode(&self) -> Option<usize> {
        let indirect =
            self.extract.schema().tables().iter().filter(|table| table.through.is_some());
        let keys = indirect.filter_map(|table| table.link()?.key.as_ref());
        let is_episode = |at: &usize| {
            let column = &self.table.columns[*at];
            column.kind == Some(Kind::UniqueId)
                && column.key.as_ref().is_some_and(|key| keys.clone().any(|other| other == key))
        };
        self.link.into_iter().chain(0..self.table.columns.len()).find(is_episode)
    }

    /// Of several visit numbers, such as those of a claim and its encounter, the one that the most
    /// tables have. `None` unless there are several.
    pub fn main_visit(&self) -> Option<usize> {
        let columns = &self.table.columns;
        let is_visit = |at: &usize| columns[*at].kind == Some(Kind::VisitNumber);
        let visits: Vec<usize> = (0..columns.len()).filter(is_visit).collect();
        let tables = |at: usize| {
            let has_key = |table: &&Table| table.columns.iter().any(|c| c.key == columns[at].key);
            let all = self.extract.schema().tables().iter().filter(|_| columns[at].key.is_some());
            all.filter(has_key).count()
        };
        let several = visits.iter().rev().copied().filter(|_| visits.len() > 1);
        several.max_by_key(|at| (tables(*at), columns[*at].primary))
    }

    /// Whether no other table of the run has records of patients.
    pub fn is_only_table(&self) -> bool {
        let mut tables = self.extract.schema().tables().iter();
        !tables.any(|other| other.file != self.table.file && other.link().is_some())
    }

    /// Whether a foreign key refers to this table's rows.
    pub fn is_referenced(&self) -> bool {
        let mut own = self.table.columns.iter().filter(|c| c.primary && c.key.is_some());
        let all = self.extract.schema().tables().iter().flat_map(|table| &table.columns);
        own.any(|own| all.clone().any(|column| !column.primary && column.key == own.key))
    }

    /// Whether several patients may have the same value of a key, as they have the same doctor. A
    /// key that numbers the records of patients, such as their orders, is not shared.
    pub fn is_shared_key(&self, at: usize) -> bool {
        let column = &self.table.columns[at];
        let linked = self.extract.schema().tables().iter().filter(|table| table.link().is_some());
        let numbers_records = |other: &Column| other.primary && other.key == column.key;
        column.key.is_some() && !linked.flat_map(|table| &table.columns).any(numbers_records)
    }

    /// The rule for a column.
    pub fn rule(&self, plan: &Plan, at: usize) -> Option<usize> {
        let column = &self.table.columns[at];
        let as_content = || plan.content_rule(&column.name).filter(|_| column.kind.is_none());
        plan.rule_for_entry(&self.table, column).or_else(as_content)
    }

    /// The fate of a column that the schema removes. It keeps its header, so that the table loads.
    pub(crate) fn emptied(site: &Site<'_>) -> Fate {
        let fate = redacted(None, site);
        fate.unwrap_or(Fate::Drop)
    }

    /// Prepares an action that changes a column.
    pub(crate) fn fate(
        &self,
        at: usize,
        action: &dyn Action,
        site: &Site<'_>,
    ) -> Result<Fate, ParameterError> {
        let column = &self.table.columns[at];
        match action.method().change {
            change if change.is_token() => {
                let is_subject = self.link == Some(at) && self.table.through.is_none();
                keys::fate(column, is_subject, action, site)
            }
            _ if action.replaced_by_calendar().is_some() => calendar::fate(column, action, site),
            Change::Shifted => dates::shifted(self, column, action, site),
            // A census tract's code would be misread as that of a Chinese province.
            Change::Coarser
                if column.value_type == ValueType::Area
                    && action.parameters()["to"].is_string() =>
            {
                redacted(None, site)
            }
            Change::Coarser if column.is_date() => dates::coarser(self, column, action, site),
            Change::Coarser if column.kind == Some(Kind::Age) => {
                wrapped(action, site, ages::AgeGroups)
            }
            Change::Removed if column.required && column.value_type == ValueType::Text => {
                redacted(Some(SUPPRESSED), site)
            }
            _ => Fate::new(action, site),
        }
    }

    /// What an action reads in place of a column's cells: ages in years, or the whole date of a
    /// year. `None` if it reads the cells.
    pub fn inputs(&self, at: usize, change: Change, rows: &[EncodedColumn]) -> Option<Vec<String>> {
        let column = &self.table.columns[at];
        let cells = (0..rows[at].codes().len()).map(|row| (row, rows[at].text(row)));
        if change == Change::Shifted && column.value_type == ValueType::Year {
            let dates = self.table.position(column.of.as_ref()?)?;
            let is_day = |date: &&str| medveil_schema::dates::day(date).is_some();
            let date = |(row, year)| Some(rows[dates].text(row)).filter(is_day).unwrap_or(year);
            return Some(cells.map(date).map(str::to_owned).collect());
        }
        let unit = column.unit.as_deref().filter(|_| change == Change::Coarser)?;
        let units = self.table.position(unit).filter(|units| *units != at);
        let years = |(row, age): (usize, &str)| {
            let per_year = units_per_year(units.map_or(unit, |units| rows[units].text(row)));
            match age.trim().parse::<f64>().ok().zip(per_year) {
                Some((age, per_year)) => (age.abs() / per_year).floor().to_string(),
                None => age.to_owned(),
            }
        };
        Some(cells.map(years).collect())
    }
}

/// The finding that an entry of the dictionary stands for. No value was examined for it.
pub fn stated(name: &str, entry: Option<&Column>) -> ColumnFinding {
    let kind = entry.filter(|entry| entry.is_confirmed()).and_then(|entry| entry.kind);
    ColumnFinding {
        name: name.to_owned(),
        kind,
        confidence: kind.map_or(0, |_| 100),
        evidence: Vec::new(),
        alternatives: Vec::new(),
        statistics: Statistics::default(),
        also_contains: Vec::new(),
    }
}
