//! Counts what finally became of the values of each column, in every format.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::account::{Entry, Outcome};
use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::hierarchy::days_in;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::needs::Calendar;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::rules::Rules;
use medveil_schema::ValueType;

use crate::layout::{Column, Grain, Layout, Role};
use crate::record::{Record, read_date};

/// After so many records of a table, errors are measured on only one in [`STRIDE`].
const ALL_RECORDS: u64 = 1 << 14;
const STRIDE: u64 = 17;

const DAYS_IN_YEAR: f64 = 365.25;

/// What a run's account measures.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(crate) struct AccountTerms {
    /// Earlier rules compare only ages, and births by their years.
    is_precise: bool,
    /// Whether dates of events are meant to be near the true ones.
    keeps_calendar: bool,
    /// Their sorted fingerprints, without the highest bit, which a study does not store.
    newcomers: Vec<u64>,
}

impl AccountTerms {
    pub(crate) fn new(plan: &Plan, mut newcomers: Vec<u64>) -> AccountTerms {
        newcomers.iter_mut().for_each(|id| *id <<= 1);
        newcomers.sort_unstable();
        AccountTerms {
            is_precise: Rules::of_plan(plan).keeps_values_true,
            keeps_calendar: plan.needs().calendar() != Calendar::Interval,
            newcomers,
        }
    }

    /// The distance between a true value and the released one: in years for births, in days for
    /// other dates, and else in the column's own unit. A range or an open class has none.
    fn error(&self, column: &Column, cell: [&str; 2]) -> Option<f64> {
        let is_measure = column.value_type == ValueType::Number
            && matches!(column.role, Role::Content | Role::Visit | Role::Demographic);
        match column.kind {
            Some(Kind::Age) if self.is_precise => distance(cell, number),
            Some(Kind::Age) => {
                distance(cell, |text| number(text).filter(|age| (0.0..150.0).contains(age)))
            }
            Some(Kind::BirthDate) if !column.is_shifted => {
                let days = distance(cell, |text| day(column, text)).filter(|_| self.is_precise);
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
    pub(crate) fn add(&mut self, terms: &AccountTerms, layout: &Layout, record: &Record<'_, '_>) {
        let is_sampled = record.number < ALL_RECORDS
            || record.number.is_multiple_of(STRIDE)
            || terms.is_precise && layout.grain == Grain::Patient;
        let is_new =
            record.patient.is_some_and(|id| terms.newcomers.binary_search(&(id << 1)).is_ok());
        self.0.resize_with(layout.columns.len(), Entry::default);
        for (at, (column, entry)) in layout.columns.iter().zip(&mut self.0).enumerate() {
            let cell @ [raw, released] = (record.cell)(at);
            let outcome = Outcome::of(raw, record.is_released.then_some(released));
            let is_compared = is_sampled && matches!(outcome, Outcome::Exact | Outcome::Changed);
            let error = if is_compared { terms.error(column, cell) } else { None };
            for outcomes in
                std::iter::once(&mut entry.all).chain(is_new.then_some(&mut entry.newcomers))
            {
                outcomes.count(outcome);
                if let Some(error) = error {
                    outcomes.add_error(error);
                }
            }
        }
    }

    pub(crate) fn merge(&mut self, other: TableAccount) {
        self.0.resize_with(self.0.len().max(other.0.len()), Entry::default);
        self.0.iter_mut().zip(other.0).for_each(|(sum, more)| *sum += more);
    }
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
