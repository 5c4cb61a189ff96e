//! The tables of a run, prepared for partitioning.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use medveil_anonymity::partition::{NONE, Requirement};
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::kind::Kind;

use super::attributes::{self, is_demographic};
use super::births;
use super::cohort::Cohort;
use super::lists::ListTable;
use super::observe::{Observations, ObservedColumn, Role};
use super::preparation::Preparation;
use super::returning::ReturningPatients;
use super::sensitive::SensitiveColumn;
use crate::attributes::Attribute;
use crate::bands::banding::Banding;
use crate::settings::RecodingSettings;

/// The patients, their attributes and the models that their classes must meet.
pub(super) struct RecodingProblem<'a> {
    pub(super) settings: &'a RecodingSettings<'a>,
    pub(super) tables: Vec<Observations>,
    /// By table and column: the column that it repeats.
    pub(super) leaders: Vec<Vec<Option<usize>>>,
    /// By table.
    pub(super) lists: Vec<Option<ListTable>>,
    pub(super) cohort: Cohort,
    pub(super) returning: ReturningPatients<'a>,
    pub(super) attributes: Vec<Attribute>,
    pub(super) protected: Vec<SensitiveColumn>,
    /// By patient; empty unless a birth date is recoded.
    pub(super) first_days: Vec<Option<i32>>,
    /// Whether newcomers may join the classes of earlier deliveries.
    pub(super) lets_join: bool,
    /// Whether any table of the run releases dates of events.
    pub(super) has_dates: bool,
    /// The patients who wait, because their needed values are rare.
    pub(super) held: BTreeSet<u32>,
}

impl<'a> RecodingProblem<'a> {
    pub(super) fn new(
        mut tables: Vec<Observations>,
        prepared: Option<&OnceLock<Preparation>>,
        settings: &'a RecodingSettings<'a>,
    ) -> Result<RecodingProblem<'a>, TableError> {
        let lets_join = lets_join(&tables, settings);
        let has_dates = tables.iter().any(|table| table.is_dated);
        let other_days = births::OtherDays::take(&mut tables);
        tables.retain(Observations::takes_part);
        let Preparation { cohort, leaders, lists, attributes } =
            Preparation::new(&mut tables, prepared, settings)?;
        let attributes = attributes::weigh(attributes, &tables, &leaders, settings);
        let mut protected = Vec::new();
        for (at, table) in tables.iter().enumerate() {
            for column in table.columns.iter().filter(|column| column.role == Role::Sensitive) {
                protected.push(SensitiveColumn::new(at, column, settings)?);
            }
        }
        let has_births = attributes.iter().any(|a| a.kind == Some(Kind::BirthDate));
        let first_days = if has_births { births::first_days(&tables, &cohort) } else { Vec::new() };
        let returning = ReturningPatients::new(&cohort, settings.frozen());
        let mut problem = RecodingProblem {
            settings,
            tables,
            leaders,
            lists,
            cohort,
            returning,
            attributes,
            protected,
            first_days,
            lets_join,
            has_dates,
            held: BTreeSet::new(),
        };
        let days = other_days.with_visits(&problem.first_days, &problem.cohort);
        for at in 0..problem.attributes.len() {
            problem.attributes[at].banding =
                Banding::new(&problem.attributes[at], &days, settings.day);
        }
        Ok(problem)
    }

    /// Whether classes depend on nothing but the traits of patients.
    pub(super) fn has_only_traits(&self) -> bool {
        self.protected.is_empty() && self.attributes.iter().all(|own| own.of_patient)
    }

    /// The least that a class must meet, if that differs. Classes grow beyond the plan's k to lower
    /// the average risk, so the rarest patients may have smaller ones to keep their values.
    pub(super) fn relaxed(&self, requirement: &Requirement) -> Option<Requirement> {
        let (k, patients) = (requirement.k(), self.cohort.count() - self.returning.count());
        // Once the risk has left only a few classes, each further one would undo that.
        let are_few = 3 * k >= patients && k > 4 * self.settings.least_class();
        let is_last_resort =
            k >= patients || are_few && !self.attributes.iter().any(|own| own.is_needed);
        let applies = self.protected.is_empty() && !is_last_resort;
        applies.then(|| Requirement::new(self.settings.least_class().max(k / 3)))
    }

    /// Takes the records of waiting patients out of the tables.
    pub(super) fn hold_back(&mut self, waiting: &BTreeSet<u32>) {
        if waiting.is_empty() {
            return;
        }
        for records in &mut self.cohort.records {
            records.retain(|(event, _)| !waiting.contains(&self.cohort.patients[*event as usize]));
        }
        for (table, events) in self.tables.iter_mut().zip(&mut self.cohort.events) {
            for (is_released, event) in table.released.iter_mut().zip(events) {
                if *is_released && waiting.contains(&self.cohort.patients[*event as usize]) {
                    (*is_released, *event) = (false, NONE);
                }
            }
        }
    }

    /// The plan's models, with classes of `k` persons.
    pub(super) fn requirement(&self, k: usize) -> Result<Requirement, TableError> {
        let mut requirement = Requirement::new(k);
        for (column, codes) in self.protected.iter().zip(self.sensitive_by_patient()) {
            let mut table = vec![0; column.attribute.values];
            codes.iter().filter(|code| **code != NONE).for_each(|code| table[*code as usize] += 1);
            requirement
                .protect(&self.settings.models, &column.attribute, table, column.unknown)
                .map_err(|error| TableError::new(Trouble::Search(Box::new(error))))?;
        }
        Ok(requirement)
    }

    /// Whether only lists show the attribute.
    pub(super) fn is_listed(&self, attribute: &Attribute) -> bool {
        attribute.columns.iter().all(|(table, column)| {
            self.lists[*table].as_ref().is_some_and(|list| list.column == *column)
        })
    }

    pub(super) fn sensitive_by_patient(&self) -> Vec<Vec<u32>> {
        let Cohort { events, patients, persons, .. } = &self.cohort;
        let patient = |event: &u32| patients.get(*event as usize).copied().unwrap_or(NONE);
        let codes =
            |c: &SensitiveColumn| c.by_owner(events[c.table].iter().map(patient), persons.len());
        self.protected.iter().map(codes).collect()
    }
}

/// Whether newcomers may join earlier groups. All that is recoded must then be a frozen trait.
pub(super) fn lets_join(tables: &[Observations], settings: &RecodingSettings<'_>) -> bool {
    let mut columns = tables.iter().flat_map(|table| &table.columns);
    settings.has_one_class()
        && settings.frozen().is_some()
        && columns.all(|own| is_demographic(own) && (is_frozen(own) || is_blank(own)))
}

pub(crate) fn is_frozen(column: &ObservedColumn) -> bool {
    column.position.is_some()
}

pub(crate) fn is_blank(column: &ObservedColumn) -> bool {
    column.values.iter().all(String::is_empty)
}

/// The age in completed years that a patient's label stands for, and its released day.
pub(crate) type Origin = [i32; 2];

/// The origin that an earlier delivery has fixed.
pub(crate) fn frozen_origin(
    problem: &RecodingProblem<'_>,
    attribute: &Attribute,
    patient: usize,
) -> Option<Origin> {
    let (earlier, key) = (problem.settings.frozen()?, problem.cohort.keys[patient]);
    attribute.positions.iter().find_map(|at| earlier.age_origins.get(&(key, *at)).copied())
}
