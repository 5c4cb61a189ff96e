//! What derived columns give back of a patient's age or birth. The recipient is told it.
//!
//! A number gives back its trait exactly. A shifted date gives back the birth as closely as the
//! release narrows the shifts: to the day for the patients who share a closing day.

use std::cell::LazyCell;

use borsh::{BorshDeserialize, BorshSerialize};
use foldhash::{HashMap, HashSet};
use medveil_anonymity::fingerprint::{SEED, both, spread};
use medveil_deid_core::kind::Kind;

use crate::event::{ColumnId, Event, EventDay, FactVisibility, least};
use crate::history::{Disclosure, PatientHistory, Population};
use crate::lists::Lists;

/// One patient's true day of birth, and the first released cell of each derived column.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct DerivedCells {
    birth: Option<i32>,
    /// The true day of the last shifted date in any column.
    last_day: Option<i32>,
    cells: Vec<(ColumnId, DerivedCell)>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub(crate) enum DerivedCell {
    /// A number that gives back the age.
    Age,
    /// A number that gives back the day of birth.
    Birth,
    Date(EventDay),
}

impl DerivedCells {
    pub(crate) fn add_birth(&mut self, day: Option<i32>) {
        self.birth = least(self.birth, day);
    }

    pub(crate) fn add_shifted(&mut self, day: Option<i32>) {
        self.last_day = self.last_day.max(day);
    }

    pub(crate) fn add(&mut self, column: ColumnId, cell: DerivedCell) {
        match self.cells.iter_mut().find(|(own, _)| *own == column) {
            Some((_, first)) => *first = cell.min(*first),
            None => self.cells.push((column, cell)),
        }
    }

    pub(crate) fn absorb(&mut self, other: &DerivedCells) {
        self.add_birth(other.birth);
        self.add_shifted(other.last_day);
        other.cells.iter().for_each(|(column, cell)| self.add(*column, *cell));
    }

    /// The days from the birth to a cell's date.
    fn gap(&self, cell: DerivedCell) -> Option<i32> {
        let DerivedCell::Date(date) = cell else { return None };
        date.day.checked_sub(self.birth?)
    }
}

/// What the columns that are `counted` give back. A patient has at most one entry.
pub(crate) fn disclosures(
    population: &Population<'_>,
    counted: &dyn Fn(ColumnId) -> bool,
) -> Vec<Disclosure> {
    // Only derived dates need them, and they take a pass over all events.
    let blurs = LazyCell::new(|| shift_uncertainties(population));
    let gaps = common_gaps(population);
    let (mut all, mut values) = (Vec::new(), Vec::new());
    for (patient, history) in population.histories.iter().enumerate() {
        let Some(own) = &history.person.derived else { continue };
        let age = || first_value(history.person, &[Kind::Age, Kind::BirthDate]);
        let cells = own.cells.iter().filter(|(column, _)| counted(*column));
        let told = cells.filter_map(|(column, cell)| match (cell, own.gap(*cell)) {
            (DerivedCell::Age, _) => age(),
            (DerivedCell::Birth, _) => own.birth.map(|day| day as u64).or_else(age),
            // A mother's admission is in the same column as her baby's, and tells no birth.
            (_, Some(gap)) if gap > NEWBORN_DAYS && !gaps.contains(&(*column, gap)) => None,
            (DerivedCell::Date(date), _) if date.is_shifted => {
                Some(own.birth.unwrap_or(date.day).div_euclid(blurs[patient]) as u64)
            }
            (DerivedCell::Date(date), _) => Some(date.label.into()),
        });
        values.extend(told);
        values.sort_unstable();
        values.dedup();
        if !values.is_empty() {
            all.push(Disclosure {
                patient,
                fingerprint: spread(values.drain(..).fold(SEED, both)),
            });
        }
    }
    all
}

/// The share of patients whom derived columns and their sex find, however large classes are.
pub(crate) fn least_risk(population: &Population<'_>) -> f64 {
    let histories = &population.histories;
    let classes: HashSet<_> = population.disclosures[..population.derived_disclosures]
        .iter()
        .map(|own| (own.fingerprint, first_value(histories[own.patient].person, &[Kind::Sex])))
        .collect();
    classes.len() as f64 / histories.iter().filter(|own| own.is_released()).count().max(1) as f64
}

/// The least true value of the first of these kinds that a person has.
fn first_value(person: &Event, kinds: &[Kind]) -> Option<u64> {
    let facts = || person.facts.iter().filter(|fact| fact.state != FactVisibility::Mentioned);
    let first = kinds.iter().find_map(|kind| facts().find(|fact| fact.kind == *kind as u8))?;
    Some(first.value.into())
}

/// The times from birth that many patients have in a column, such as 18 years.
fn common_gaps(population: &Population<'_>) -> HashSet<(ColumnId, i32)> {
    let mut counts = HashMap::<(ColumnId, i32), usize>::default();
    let mut totals = HashMap::<ColumnId, usize>::default();
    for own in population.histories.iter().flat_map(|own| &own.person.derived) {
        for (column, gap) in own.cells.iter().filter_map(|(at, it)| Some((*at, own.gap(*it)?))) {
            *counts.entry((column, gap)).or_default() += 1;
            *totals.entry(column).or_default() += 1;
        }
    }
    counts.retain(|(column, _), count| *count >= (totals[column] / 20).max(5));
    counts.into_keys().collect()
}

/// By patient: the number of days within which a recipient can place a shifted date.
fn shift_uncertainties(population: &Population<'_>) -> Vec<i32> {
    let histories = &population.histories;
    let mut patients_by_day = HashMap::<i32, usize>::default();
    let (mut days, mut own) = (Lists::default(), Vec::new());
    for history in histories {
        shifted_days(history).for_each(|day| own.push(day));
        own.sort_unstable();
        own.dedup();
        for day in &own {
            *patients_by_day.entry(*day).or_default() += 1;
        }
        days.push(&mut own);
    }
    let many = (histories.iter().filter_map(last_day).count() / 10).max(5);
    patients_by_day.retain(|_, patients| *patients >= many);
    let is_revealed = Vec::from_iter(
        (0..histories.len())
            .map(|at| days.get(at).iter().any(|it| patients_by_day.contains_key(it))),
    );

    // Follow-up often ends within a few weeks for half of the others.
    let others = histories.iter().zip(&is_revealed).filter(|(_, is_revealed)| !**is_revealed);
    let mut last_days = Vec::from_iter(others.filter_map(|(own, _)| last_day(own)));
    last_days.sort_unstable();
    let half = last_days.len() / 2;
    let windows = last_days.windows(half + 1).map(|days| days[half] - days[0]);
    let longest_shift = histories.iter().filter_map(PatientHistory::shift).map(i32::abs).max();
    let blur = windows.chain(longest_shift).min().unwrap_or(1).max(1);
    is_revealed.into_iter().map(|is_revealed| if is_revealed { 1 } else { blur }).collect()
}

/// The true days of a patient's shifted dates.
fn shifted_days(history: &PatientHistory<'_>) -> impl Iterator<Item = i32> {
    let dates = history.events.iter().flat_map(|event| [event.start, event.end]).flatten();
    dates.filter(|date| date.is_shifted).map(|date| date.day).chain(last_day(history))
}

fn last_day(history: &PatientHistory<'_>) -> Option<i32> {
    history.person.derived.as_ref()?.last_day
}

/// The neonatal period.
const NEWBORN_DAYS: i32 = 28;
