//! Tells by their order which of a table's dates is that of birth, and at which date an age was
//! taken.
//!
//! A single column cannot tell: the events of an old study look like births, and `bi_date` looks
//! like an event. A birth that is shifted with the events would give away every exact age.

use medveil_identifiers::code::calendar::Order;
use medveil_identifiers::kind::Kind;
use medveil_schema::dates::DAYS_PER_YEAR;
use medveil_schema::evidence::Clue;
use medveil_schema::text;

use super::neighbours::Neighbours;
use super::stays::days;
use super::words::words;

/// The number of date columns that are compared.
const MOST_COLUMNS: usize = 12;

/// Fewer rows prove nothing.
const FEWEST_ROWS: usize = 10;

/// A date is that of birth if all others follow it by a median of so many years.
const ADULT: f64 = 25.0;

/// A date is not that of birth if it follows another by a median of so many years.
const LATER: f64 = 5.0;

/// Dates that spread over so many years may be births.
const GENERATION: f64 = 25.0;

/// A column of dates, with the number of the day in each sampled row.
struct Dates {
    at: usize,
    days: Vec<Option<i32>>,
}

impl Dates {
    /// The years that the distinct dates cover, without the outer 5 % on each side.
    fn spread(&self) -> f64 {
        let mut days: Vec<i32> = self.days.iter().flatten().copied().collect();
        days.sort_unstable();
        days.dedup();
        if days.len() < FEWEST_ROWS {
            return 0.0;
        }
        let outliers = days.len().div_ceil(20);
        f64::from(days[days.len() - 1 - outliers] - days[outliers]) / DAYS_PER_YEAR
    }

    /// The years from these dates to `later` ones, by row.
    fn years_until(&self, later: &Dates) -> impl Iterator<Item = Option<f64>> {
        let pairs = self.days.iter().zip(&later.days);
        pairs.map(|(first, last)| Some(f64::from((*last)? - (*first)?) / DAYS_PER_YEAR))
    }

    /// The median of those years, or 0 if the dates are often out of order. `None` for few rows.
    fn lead(&self, later: &Dates) -> Option<f64> {
        let mut years: Vec<f64> = self.years_until(later).flatten().collect();
        years.sort_by(f64::total_cmp);
        let is_ordered = || years[years.len() / 20] >= 0.0;
        (years.len() >= FEWEST_ROWS)
            .then(|| if is_ordered() { years[years.len() / 2] } else { 0.0 })
    }

    /// The share of `ages` that are the whole or exact years until the `later` dates, if that holds
    /// for nearly all of them.
    fn explains(&self, later: &Dates, ages: &[Option<f64>]) -> Option<f64> {
        let pairs = self.years_until(later).zip(ages).filter_map(|(years, age)| years.zip(*age));
        let (errors, ages): (Vec<f64>, Vec<f64>) = pairs.map(|(a, b)| (a - b, b)).unzip();
        let share = |low: f64, high: f64| {
            let within = errors.iter().filter(|error| (low..=high).contains(*error));
            within.count() as f64 / errors.len() as f64
        };
        // Any two close dates would explain the ages of infants.
        let is_told = ages.iter().filter(|age| **age >= 2.0).count() >= FEWEST_ROWS;
        (is_told && share(-1.1, 1.1) >= 0.9).then(|| share(-0.01, 1.0) + share(-0.01, 0.01))
    }
}

impl Neighbours<'_> {
    pub(super) fn births(&mut self) {
        let dates = self.dates();
        for later in &dates {
            if self.verdicts[later.at].column.kind == Some(Kind::BirthDate)
                && !self.names_birth(later.at)
                && dates.iter().any(|first| first.lead(later) >= Some(LATER))
            {
                self.verdicts[later.at].column.kind = Some(Kind::EventDate);
            }
        }
        if self.verdicts.iter().all(|it| it.column.kind != Some(Kind::BirthDate))
            && let Some((at, clues)) = dates.iter().find_map(|it| self.as_birth(it, &dates))
        {
            self.propose_birth(at, clues);
        }
    }

    /// Proposes a birth date, with a doubt, where a table gives the sex but no birth. Such a table
    /// often has no event to compare with, or has too many children for [`ADULT`].
    pub(super) fn births_by_spread(&mut self) {
        let has = |kind: Kind| self.verdicts.iter().any(|it| it.column.kind == Some(kind));
        if has(Kind::BirthDate) || !has(Kind::Sex) {
            return;
        }
        let dates = self.dates();
        let is_birth = |first: &&Dates| {
            let spread = first.spread();
            let precedes = |later: &Dates| {
                first.lead(later).is_none_or(|lead| lead > 0.0 && 2.0 * later.spread() < spread)
            };
            spread >= GENERATION
                && !self.headers[first.at].has(&words().dated_event)
                && !self.verdicts[first.at].grounds.clues.contains(&Clue::Label)
                && dates.iter().filter(|other| other.at != first.at).all(precedes)
        };
        let Some(birth) = dates.iter().find(is_birth) else { return };
        self.propose_birth(birth.at, &[Clue::Possible, Clue::Neighbours]);
    }

    fn propose_birth(&mut self, at: usize, clues: &[Clue]) {
        let (verdict, was) = (&mut self.verdicts[at], Some(Kind::EventDate));
        let value_type = verdict.column.value_type;
        verdict.revise(value_type, Some(Kind::BirthDate), clues);
        if clues != [Clue::Derived] {
            verdict.grounds.runner_up = Some(((value_type, was), vec![Clue::LikelyForm]));
        }
    }

    /// Ties each age to the event at which its patient had it, where the birth date shows that.
    pub(super) fn occasions_of_ages(&mut self) {
        let dates = self.dates();
        let is_birth = |it: &&Dates| self.verdicts[it.at].column.kind == Some(Kind::BirthDate);
        let Some(birth) = dates.iter().find(is_birth) else { return };
        for (at, ages) in self.ages() {
            let fits =
                dates.iter().rev().filter_map(|it| Some((it.at, birth.explains(it, &ages)?)));
            if let Some((event, _)) = fits.max_by(|a, b| a.1.total_cmp(&b.1)) {
                self.verdicts[at].column.at = Some(self.verdicts[event].column.name.clone());
            }
        }
    }

    /// The evidence that a column of events has the dates of birth.
    fn as_birth(&self, first: &Dates, all: &[Dates]) -> Option<(usize, &'static [Clue])> {
        let others = || all.iter().filter(|other| other.at != first.at);
        let explains = |ages: &Vec<_>| others().any(|later| first.explains(later, ages).is_some());
        if self.ages().iter().any(|(_, ages)| explains(ages)) {
            return Some((first.at, &[Clue::Derived]));
        }
        let lead = others().filter_map(|later| first.lead(later)).reduce(f64::min)?;
        (lead >= ADULT).then_some((first.at, &[Clue::Possible, Clue::Neighbours]))
    }

    fn names_birth(&self, at: usize) -> bool {
        self.headers[at].is_birth()
            || self.headers[at].joined.ends_with("dob")
            || medveil_detect::header_kind(&self.verdicts[at].column.name) == Some(Kind::BirthDate)
            || self.verdicts[at].grounds.clues.contains(&Clue::Label)
    }

    /// The order of day and month matters little over years.
    fn dates(&self) -> Vec<Dates> {
        let is_dated = |at: &usize| {
            self.verdicts[*at].column.is_date()
                && self.profiles[*at].values.distinct() >= FEWEST_ROWS as u64
                && !self.headers[*at].has(&words().housekeeping)
        };
        let read = |at: usize| {
            let value_type = self.verdicts[at].column.value_type;
            Dates { at, days: days(&self.profiles[at], value_type, Order::DayFirst) }
        };
        (0..self.verdicts.len()).filter(is_dated).take(MOST_COLUMNS).map(read).collect()
    }

    /// Each column of ages in years, with its number in each sampled row.
    fn ages(&self) -> Vec<(usize, Vec<Option<f64>>)> {
        let is_age = |at: &usize| {
            let column = &self.verdicts[*at].column;
            column.kind == Some(Kind::Age) && column.unit.is_none()
        };
        let read = |at: usize| {
            (at, self.profiles[at].cells.iter().map(|cell| text::number(cell)).collect())
        };
        (0..self.verdicts.len()).filter(is_age).take(MOST_COLUMNS).map(read).collect()
    }
}
