//! Finds durations that end on one day for many patients, such as the follow-up of all who were
//! alive when a study closed.
//!
//! A recipient can know that day. Subtracting the duration then gives the true date on which it
//! began, and with that the patient's shift. No column needs to hold the day itself.

use medveil_deid_core::code::calendar::{Date, Order};
use medveil_schema::{Column, ValueType, dates};

use super::Place;
use super::dependence::{Support, count_distinct};
use super::disclosure::{Disclosure, Relation};
use super::sample::{ColumnSample, number};

/// Bounds the comparisons in a table with very many dates.
const MOST_DATES: usize = 24;

/// The days of an hour, a day, a week, and the usual months and years.
const UNITS: [f64; 7] = [1.0 / 24.0, 1.0, 7.0, 30.0, 30.4375, 365.0, 365.25];

/// A duration in steps of more days than this tells no day.
const COARSEST_STEP: f64 = 7.0;

/// The number of different dates from which durations must lead to one day.
const DISTINCT: usize = 8;

/// A common day is compared with so many days before and after it.
const SURROUNDINGS: i64 = 90;

/// The protected dates of a table, at which a duration may begin.
pub(super) struct Starts<'a> {
    /// The index of each column, with the number of its day in each sampled row.
    columns: Vec<(usize, Vec<Option<i32>>)>,
    /// The column that tells whose each row is.
    owners: Option<&'a ColumnSample>,
}

/// The days on which a duration would end and begin.
type Period = (i64, i32);

impl<'a> Starts<'a> {
    /// There are none if the steward has declared that no recipient can know a common day.
    pub(super) fn new(
        protected: &[(Place, &ColumnSample, Column)],
        owners: Option<&'a ColumnSample>,
    ) -> Self {
        let is_waived = protected.iter().any(|(.., column)| column.shift_all);
        let dated = protected.iter().enumerate().filter(|(_, it)| it.2.is_date() && !is_waived);
        let readings = dated.take(MOST_DATES).flat_map(|(at, (_, sample, column))| {
            [Order::DayFirst, Order::MonthFirst].map(|order| (at, days(sample, column, order)))
        });
        let mut columns: Vec<_> = readings.collect();
        columns.dedup();
        Starts { columns, owners }
    }

    /// The index of the protected column that these numbers disclose as a duration, in any unit.
    /// `may_begin` tells by that index where they can begin.
    pub(super) fn disclosed_by(
        &self,
        kept: &ColumnSample,
        may_begin: impl Fn(usize) -> bool,
    ) -> Option<(usize, Disclosure)> {
        if self.columns.is_empty() || kept.labels.len() < DISTINCT {
            return None;
        }
        let numbers = by_row(kept, number);
        let decimals = kept.labels.iter().filter_map(|text| Some(text.split_once('.')?.1.len()));
        let step = 0.1_f64.powi(decimals.max().unwrap_or(0).min(9) as i32);
        let units = UNITS.into_iter().filter(|unit| unit * step <= COARSEST_STEP);
        self.columns.iter().filter(|(at, _)| may_begin(*at)).find_map(|(at, starts)| {
            let support = units.clone().find_map(|unit| {
                // Rounding and times of day spread the ends over several days.
                let width = (unit * step).ceil() as i64 + 1;
                common_end(&self.periods(starts, &numbers, unit), width)
            })?;
            Some((*at, Disclosure { relation: Relation::EndsOnCommonDay, support, is_firm: true }))
        })
    }

    /// The distinct periods, by their ends. A patient counts once for each end.
    fn periods(&self, starts: &[Option<i32>], numbers: &[Option<f64>], unit: f64) -> Vec<Period> {
        let period = |row: usize| {
            let (start, days) = (starts[row]?, numbers[row]? * unit);
            let owner = self.owners.and_then(|owners| owners.rows[row]).ok_or(row);
            (days.abs() < 1e6).then(|| (i64::from(start) + days.round() as i64, owner, start))
        };
        let mut all: Vec<_> = (0..numbers.len()).filter_map(period).collect();
        all.sort_unstable();
        all.dedup_by_key(|(end, owner, _)| (*end, *owner));
        let mut periods: Vec<Period> =
            all.into_iter().map(|(end, _, start)| (end, start)).collect();
        periods.sort_unstable();
        periods.dedup();
        periods
    }
}

/// Whether far more periods end within some `width` days than at other times around them.
fn common_end(periods: &[Period], width: i64) -> Option<Support> {
    let ending = |from: i64| {
        let position = |day: i64| periods.partition_point(|(end, _)| *end < day);
        &periods[position(from)..position(from + width)]
    };
    let day = periods.iter().map(|(end, _)| *end).max_by_key(|end| ending(*end).len())?;
    let starts: Vec<i32> = ending(day).iter().map(|(_, start)| *start).collect();
    let (agreeing, spread) = (starts.len(), starts.iter().max()? - starts.iter().min()?);
    let offsets = (1..=SURROUNDINGS / width).flat_map(|n| [-n * width, n * width]);
    let mut others: Vec<usize> = offsets.map(|offset| ending(day + offset).len()).collect();
    others.sort_unstable();
    // The highest may be another site's closing day. Weekly or monthly visits have many such peaks.
    let usual = others[others.len() - 2];
    let is_common = agreeing >= DISTINCT + 3 * usual
        && i64::from(spread) >= 4 * width
        && count_distinct(starts) >= DISTINCT;
    is_common.then_some(Support { agreeing, compared: periods.len() })
}

fn by_row<T: Copy>(sample: &ColumnSample, read: impl Fn(&str) -> Option<T>) -> Vec<Option<T>> {
    let by_label: Vec<Option<T>> = sample.labels.iter().map(read).collect();
    sample.rows.iter().map(|label| by_label[usize::from((*label)?)]).collect()
}

fn days(sample: &ColumnSample, column: &Column, order: Order) -> Vec<Option<i32>> {
    by_row(sample, |text| {
        let day = dates::day_of(column.value_type, text)?;
        let in_order = Date::parse_as(text, order).filter(|_| column.value_type == ValueType::Date);
        let day = in_order.map_or(day, |read| read.date);
        (!dates::is_placeholder(day)).then(|| day.day_number())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_common(period: impl Fn(i32) -> (i32, i32)) -> bool {
        let periods = (0..1000).map(period).map(|(start, end)| (i64::from(end), start));
        let mut periods: Vec<Period> = periods.collect();
        periods.sort_unstable();
        periods.dedup();
        common_end(&periods, 2).is_some()
    }

    #[test]
    fn closing_days_stand_out_among_other_ends() {
        let end = |n: i32, closing: i32| if n % 9 == 0 { closing } else { n % 365 + n * 7 % 40 };
        assert!(is_common(|n| (n % 365, end(n, 400))));
        assert!(is_common(|n| (n % 365, end(n, 400 + n % 2 * 30))));
    }

    #[test]
    fn monthly_visits_and_short_studies_have_no_common_end() {
        assert!(!is_common(|n| (n % 61 * 30, (61 + n % 7) * 30)));
        assert!(!is_common(|n| (n % 3, n % 3 + n % 2)));
    }
}
