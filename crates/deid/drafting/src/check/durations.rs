//! Finds durations that end on one day for many patients, such as the follow-up of all who were
//! alive when a study closed.
//!
//! A recipient can know that day. Subtracting the duration then gives the true date on which it
//! began, and with that the patient's shift. No column needs to hold the day itself.
//!
//! If only a few patients have the day, their durations do not stand out. The dates of the same
//! rows may then show that the numbers are such a duration. A column that is new since the day was
//! last common counts as one, unless it has too few values.

use std::collections::BTreeSet;

use medveil_deid_core::code::calendar::{Date, Order};
use medveil_math::PortableMath;
use medveil_schema::{Column, ValueType, dates};

use super::ColumnId;
use super::dependence::{LabelPair, RowSupport, count_distinct, mostly};
use super::disclosure::{ColumnDisclosure, ColumnRelation};
use super::sample::{ColumnSample, number};

/// Bounds the comparisons in a table with very many dates.
const MOST_DATES: usize = 24;

/// The days of an hour, a day, a week, and the usual months and years.
const UNITS: [f64; 7] = [1.0 / 24.0, 1.0, 7.0, 30.0, 30.4375, 365.0, 365.25];

/// A duration in steps of more days than this tells no day.
const COARSEST_STEP: f64 = 7.0;

/// The number of different dates from which durations must lead to one day.
const DISTINCT: usize = 8;

/// The number of different durations that must agree with the dates of their rows.
const FEWEST_AGREEING: usize = 3;

/// A common day is compared with so many days before and after it.
const SURROUNDINGS: i64 = 90;

/// The protected dates of a table, at which a duration may begin.
pub(super) struct StartDates<'a> {
    /// The index of each column, with the number of its day in each sampled row.
    columns: Vec<(usize, Vec<Option<i32>>)>,
    /// The positions in `columns` of those that have, or had, common days.
    common: Vec<usize>,
    /// The column that tells whose each row is.
    owners: Option<&'a ColumnSample>,
}

/// The days on which a duration would end and begin.
type DayPair = (i64, i32);

impl<'a> StartDates<'a> {
    /// There are none if the steward has declared that no recipient can know a common day.
    /// `common` has the dates with such days.
    pub(super) fn new(
        protected: &[(ColumnId, &ColumnSample, Column)],
        owners: Option<&'a ColumnSample>,
        common: &BTreeSet<ColumnId>,
    ) -> Self {
        let is_waived = protected.iter().any(|(.., column)| column.shift_all);
        let dated = protected.iter().enumerate().filter(|(_, it)| it.2.is_date() && !is_waived);
        let readings = dated.take(MOST_DATES).flat_map(|(at, (_, sample, column))| {
            [Order::DayFirst, Order::MonthFirst].map(|order| (at, days(sample, column, order)))
        });
        let mut columns: Vec<_> = readings.collect();
        columns.dedup();
        let is_common = |position: &usize| common.contains(&protected[columns[*position].0].0);
        StartDates { common: (0..columns.len()).filter(is_common).collect(), columns, owners }
    }

    /// The index of the protected column that these numbers disclose as a duration, in any unit.
    /// `may_begin` tells by that index where they can begin. A suspect needs no evidence.
    pub(super) fn disclosed_by(
        &self,
        kept: &ColumnSample,
        is_suspect: bool,
        may_begin: impl Fn(usize) -> bool,
    ) -> Option<(usize, ColumnDisclosure)> {
        let starts = || self.columns.iter().filter(|(at, _)| may_begin(*at));
        let ending = self.ending_on_one_day(kept, &may_begin);
        let spanning = || {
            let durations = (!self.common.is_empty()).then(|| DurationColumn::new(kept))?;
            let spans =
                |(at, starts): &(usize, Vec<_>)| Some((*at, self.spans(starts, &durations)?));
            starts().find_map(spans).map(|(at, support)| (at, ColumnRelation::SpansDates, support))
        };
        let suspected = || {
            // Flags and grades repeat their few values.
            let is_varied =
                || kept.labels.len() >= (kept.rows.iter().flatten().count() / 2).clamp(3, DISTINCT);
            let (at, _) = starts().next().filter(|_| is_suspect && is_varied())?;
            Some((*at, ColumnRelation::MayEndOnCommonDay, RowSupport { agreeing: 0, compared: 0 }))
        };
        let ending = ending.map(|(at, support)| (at, ColumnRelation::EndsOnCommonDay, support));
        let (at, relation, support) = ending.or_else(spanning).or_else(suspected)?;
        Some((at, ColumnDisclosure { relation, support, is_firm: true }))
    }

    /// The index of the protected column from which many of these durations lead to one day.
    pub(super) fn ending_on_one_day(
        &self,
        sample: &ColumnSample,
        may_begin: impl Fn(usize) -> bool,
    ) -> Option<(usize, RowSupport)> {
        if self.columns.is_empty() || sample.labels.len() < DISTINCT {
            return None;
        }
        let durations = DurationColumn::new(sample);
        self.columns.iter().filter(|(at, _)| may_begin(*at)).find_map(|(at, starts)| {
            let support = durations.units().find_map(|unit| {
                // Rounding and times of day spread the ends over several days.
                let width = (unit * durations.step).ceil() as i64 + 1;
                common_end(&self.periods(starts, &durations.numbers, unit), width)
            })?;
            Some((*at, support))
        })
    }

    /// Whether the durations lead from these days to those of a column with common days, or back.
    fn spans(&self, starts: &[Option<i32>], durations: &DurationColumn) -> Option<RowSupport> {
        self.common.iter().find_map(|position| {
            let ends = &self.columns[*position].1;
            durations.agree_with(|row| Some(f64::from(ends[row]? - starts[row]?)))
        })
    }

    /// The distinct periods, by their ends. A patient counts once for each end.
    fn periods(&self, starts: &[Option<i32>], numbers: &[Option<f64>], unit: f64) -> Vec<DayPair> {
        let period = |row: usize| {
            let (start, days) = (starts[row]?, numbers[row]? * unit);
            let owner = self.owners.and_then(|owners| owners.rows[row]).ok_or(row);
            (days.abs() < 1e6).then(|| (i64::from(start) + days.round() as i64, owner, start))
        };
        let mut all: Vec<_> = (0..numbers.len()).filter_map(period).collect();
        all.sort_unstable();
        all.dedup_by_key(|(end, owner, _)| (*end, *owner));
        let mut periods: Vec<DayPair> =
            all.into_iter().map(|(end, _, start)| (end, start)).collect();
        periods.sort_unstable();
        periods.dedup();
        periods
    }
}

/// The numbers of a column, read as durations in an unknown unit.
struct DurationColumn {
    /// By sampled row.
    numbers: Vec<Option<f64>>,
    /// The label and the index of each row with a number.
    rows: Vec<LabelPair>,
    /// The value of the last decimal.
    step: f64,
}

impl DurationColumn {
    fn new(sample: &ColumnSample) -> DurationColumn {
        let numbers = by_row(sample, number);
        let filled =
            (0..).zip(&sample.rows).filter(|(row, _)| numbers[usize::from(*row)].is_some());
        let rows: Vec<LabelPair> =
            filled.filter_map(|(row, label)| Some(((*label)?, row))).collect();
        let decimals = sample.labels.iter().filter_map(|text| Some(text.split_once('.')?.1.len()));
        let step = 0.1_f64.portable_powi(decimals.max().unwrap_or(0).min(9) as i32);
        DurationColumn { numbers, rows, step }
    }

    /// The days of each unit in which the numbers would tell a day.
    fn units(&self) -> impl Iterator<Item = f64> {
        UNITS.into_iter().filter(|unit| unit * self.step <= COARSEST_STEP)
    }

    /// Whether, in some unit, most rows have the length in days that `days` gives for their index.
    fn agree_with(&self, days: impl Fn(usize) -> Option<f64>) -> Option<RowSupport> {
        self.units().find_map(|unit| {
            // Some count both the first and the last day.
            let tolerance = (unit * self.step).max(1.0);
            let compare = |row: u16| {
                let (own, other) =
                    (self.numbers[usize::from(row)]? * unit, days(row.into())?.abs());
                Some((other, (own.abs() - other).abs() <= tolerance))
            };
            let support = mostly(&self.rows, FEWEST_AGREEING, |(_, row)| Some(compare(row)?.1))?;
            // Any steady measurement is close to a fixed interval in some unit, so the lengths must
            // vary, and not just in a few rows.
            let agreeing = self.rows.iter().filter_map(|(_, row)| compare(*row).filter(|it| it.1));
            let mut lengths: Vec<f64> = agreeing.map(|(length, _)| length).collect();
            lengths.sort_by(f64::total_cmp);
            let outliers = (lengths.len() / 4).min(2 + lengths.len() / 20);
            let range = lengths[lengths.len() - 1 - outliers] - lengths[outliers];
            (range > 4.0 * tolerance).then_some(support)
        })
    }
}

/// Whether far more periods end within some `width` days than at other times around them.
fn common_end(periods: &[DayPair], width: i64) -> Option<RowSupport> {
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
    is_common.then_some(RowSupport { agreeing, compared: periods.len() })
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
        let mut periods: Vec<DayPair> = periods.collect();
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
