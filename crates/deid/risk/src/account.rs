//! Counts what finally became of the values of each column, in every format.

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
use crate::row_states::{HIDDEN, IGNORED, NEWCOMER, RowStates, WITHHELD, add, outcome};

/// After so many records of a table, errors are measured on only one in [`STRIDE`].
const ALL_RECORDS: u64 = 1 << 14;
const STRIDE: u64 = 17;

const DAYS_IN_YEAR: f64 = 365.25;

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

        let states = RowStates::new(of_records);
        let entries = layout.columns.iter().zip(&block.columns).map(|(column, cells)| {
            let states = states.in_column(cells);
            let mut entry = states.count_codes(cells);
            let is_time =
                matches!(column.kind, Some(Kind::Age | Kind::BirthDate | Kind::EventDate));
            if is_time || is_measure(column) {
                let rows = compared.iter().map(|row| (*row, states.get(*row)));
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
