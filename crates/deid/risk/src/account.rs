//! Counts what finally became of the values of each column, in every format.

use std::borrow::Cow;
use std::ops::Range;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::account::{Entry, Outcome, Outcomes};
use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::hierarchy::days_in;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::needs::Calendar;
use medveil_deid_core::plan::Plan;
use medveil_schema::ValueType;

use crate::block::{CodedColumn, RecordBlock, RecordKeys};
use crate::layout::{Column, Grain, Layout, Role};
use crate::record::read_date;

/// After so many records of a table, errors are measured on only one in [`STRIDE`].
const ALL_RECORDS: u64 = 1 << 14;
const STRIDE: u64 = 17;

const DAYS_IN_YEAR: f64 = 365.25;

/// The bits of a cell's state: all that decides how it counts, besides its texts.
const WITHHELD: u8 = 1;
const HIDDEN: u8 = 2;
const NEWCOMER: u8 = 4;
const IGNORED: u8 = 8;

/// What a run's account measures.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(crate) struct AccountTerms {
    /// Whether dates of events are meant to be near the true ones.
    keeps_calendar: bool,
    /// Their sorted fingerprints, without the highest bit, which a study does not store.
    newcomers: Vec<u64>,
    /// The patients who come in a later delivery, in the same form.
    waiting: Vec<u64>,
}

impl AccountTerms {
    pub(crate) fn new(plan: &Plan, mut newcomers: Vec<u64>, mut waiting: Vec<u64>) -> AccountTerms {
        for patients in [&mut newcomers, &mut waiting] {
            patients.iter_mut().for_each(|id| *id <<= 1);
            patients.sort_unstable();
        }
        AccountTerms {
            keeps_calendar: plan.needs().calendar() != Calendar::Interval,
            newcomers,
            waiting,
        }
    }

    /// Whether a patient's records are only late.
    pub(crate) fn is_waiting(&self, patient: u64) -> bool {
        self.waiting.binary_search(&(patient << 1)).is_ok()
    }

    fn is_newcomer(&self, patient: u64) -> bool {
        self.newcomers.binary_search(&(patient << 1)).is_ok()
    }

    /// Whether the errors of a record are measured.
    fn compares(&self, grain: Grain, record: &RecordKeys) -> bool {
        record.number < ALL_RECORDS
            || record.number.is_multiple_of(STRIDE)
            || grain == Grain::Patient
    }

    /// The distance between a true value and the released one: in years for births, in days for
    /// other dates, and else in the column's own unit. A range or an open class has none.
    fn error(&self, column: &Column, cell: [&str; 2]) -> Option<f64> {
        let is_measure = is_measure(column);
        match column.kind {
            Some(Kind::Age) => distance(cell, number),
            Some(Kind::BirthDate) if !column.is_shifted => {
                let days = distance(cell, |text| day(column, text));
                days.map(|days| days / DAYS_IN_YEAR)
                    .or_else(|| distance(cell, |text| year(column, text)))
            }
            Some(Kind::EventDate) if self.keeps_calendar => {
                distance(cell, |text| day(column, text))
            }
            _ if is_measure && cell[0] == cell[1] => Some(0.0),
            _ if is_measure => distance(cell, number),
            _ => None,
        }
    }
}

/// One entry for each column.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct TableAccount(pub(crate) Vec<Entry>);

impl TableAccount {
    pub(crate) fn new(terms: &AccountTerms, layout: &Layout, block: &RecordBlock<'_>) -> Self {
        let Some(last) = block.records.last() else { return TableAccount::default() };
        let mut of_records = vec![IGNORED; last.row + 1];
        let mut compared = Vec::new();
        for run in block.records.chunk_by(|a, b| a.patient == b.patient) {
            let is_new = run[0].patient.is_some_and(|patient| terms.is_newcomer(patient));
            let state = if is_new { NEWCOMER } else { 0 };
            for record in run {
                of_records[record.row] = state | if record.is_released { 0 } else { WITHHELD };
                if terms.compares(layout.grain, record) {
                    compared.push(record.row);
                }
            }
        }

        let runs = runs_by_state(&of_records);
        let entries = layout.columns.iter().zip(&block.columns).map(|(column, cells)| {
            let mut states = Cow::from(&of_records);
            for row in cells.hidden_rows.iter().filter(|row| **row <= last.row) {
                states.to_mut()[*row] |= HIDDEN;
            }
            let mut entry = match &states {
                Cow::Borrowed(_) => count_outcomes(cells, &runs),
                Cow::Owned(states) => count_outcomes(cells, &runs_by_state(states)),
            };
            let is_time =
                matches!(column.kind, Some(Kind::Age | Kind::BirthDate | Kind::EventDate));
            if is_time || is_measure(column) {
                let rows = compared.iter().map(|row| (*row, states[*row]));
                add_errors(&mut entry, cells, rows, |cell| terms.error(column, cell));
            }
            entry
        });
        TableAccount(entries.collect())
    }

    pub(crate) fn merge(&mut self, other: TableAccount) {
        self.0.resize_with(self.0.len().max(other.0.len()), Entry::default);
        self.0.iter_mut().zip(other.0).for_each(|(sum, more)| *sum += more);
    }
}

/// The runs of rows in each state that counts.
type StateRuns = [Vec<Range<usize>>; IGNORED as usize];

fn runs_by_state(states: &[u8]) -> StateRuns {
    let (mut all, mut start) = (StateRuns::default(), 0);
    for run in states.chunk_by(u8::eq) {
        if let Some(own) = all.get_mut(usize::from(run[0])) {
            own.push(start..start + run.len());
        }
        start += run.len();
    }
    all
}

/// Counts the rows of each code in each state, and then judges the codes.
fn count_outcomes(cells: &CodedColumn<'_>, runs: &StateRuns) -> Entry {
    let mut entry = Entry::default();
    for (state, runs) in (0..).zip(runs).filter(|(_, runs)| !runs.is_empty()) {
        let mut by_code = vec![0_u32; cells.pairs.len()];
        for run in runs {
            // Neighbouring rows often share a code, and each increment would wait for the last.
            let (eights, rest) = cells.codes[run.clone()].as_chunks::<8>();
            for codes in eights {
                if *codes == [codes[0]; 8] {
                    by_code[codes[0] as usize] += 8;
                } else {
                    codes.iter().for_each(|code| by_code[*code as usize] += 1);
                }
            }
            rest.iter().for_each(|code| by_code[*code as usize] += 1);
        }
        let mut outcomes = Outcomes::default();
        for (cell, rows) in cells.pairs.iter().zip(by_code).filter(|(_, rows)| *rows > 0) {
            *match outcome(*cell, state) {
                Outcome::Absent => &mut outcomes.absent,
                Outcome::Exact => &mut outcomes.exact,
                Outcome::Changed => &mut outcomes.changed,
                Outcome::Suppressed => &mut outcomes.suppressed,
                Outcome::Emptied => &mut outcomes.emptied,
                Outcome::Withheld => &mut outcomes.withheld,
            } += u64::from(rows);
        }
        add(&mut entry, outcomes, state);
    }
    entry
}

/// Adds the errors of some rows, which come with their states.
fn add_errors(
    entry: &mut Entry,
    cells: &CodedColumn<'_>,
    rows: impl Iterator<Item = (usize, u8)>,
    error: impl Fn([&str; 2]) -> Option<f64>,
) {
    let mut by_code = vec![None; cells.pairs.len()];
    for (row, state) in rows.filter(|(_, state)| state & (WITHHELD | HIDDEN) == 0) {
        let outcomes = by_code[cells.codes[row] as usize].get_or_insert_with(|| {
            let (cell, mut outcomes) = (cells.cell(row), Outcomes::default());
            let outcome = outcome(cell, state);
            if matches!(outcome, Outcome::Exact | Outcome::Changed) {
                match error(cell) {
                    Some(error) => outcomes.add_error(error),
                    None => outcomes.incomparable = u64::from(outcome == Outcome::Changed),
                }
            }
            outcomes
        });
        add(entry, *outcomes, state);
    }
}

fn add(entry: &mut Entry, outcomes: Outcomes, state: u8) {
    entry.all += outcomes;
    if state & NEWCOMER != 0 {
        entry.newcomers += outcomes;
    }
}

#[inline]
fn outcome([raw, released]: [&str; 2], state: u8) -> Outcome {
    let released = if state & HIDDEN == 0 { released } else { "" };
    Outcome::of(raw, (state & WITHHELD == 0).then_some(released))
}

fn is_measure(column: &Column) -> bool {
    column.value_type == ValueType::Number
        && matches!(column.role, Role::Content | Role::Visit | Role::Demographic)
}

fn distance([raw, released]: [&str; 2], read: impl Fn(&str) -> Option<f64>) -> Option<f64> {
    Some((read(released)? - read(raw)?).abs())
}

fn number(text: &str) -> Option<f64> {
    text.trim().parse().ok().filter(|number: &f64| number.is_finite())
}

/// A day, or the middle of a month.
fn day(column: &Column, text: &str) -> Option<f64> {
    read_date(column, &[], text).map(|(day, _)| day.into()).or_else(|| {
        let ((first, last), _) = days_in(text, column.date_order)?;
        (1..31).contains(&(last - first)).then(|| first.midpoint(last).into())
    })
}

fn year(column: &Column, text: &str) -> Option<f64> {
    let year = number(text).filter(|year| (1800.0..2300.0).contains(year)).map(f64::floor);
    year.or_else(|| Some(Date::from_day_number(read_date(column, &[], text)?.0)?.year().into()))
}
