//! Finds the numbers of a table that follow from its dates and ages, row by row.

use medveil_identifiers::code::calendar::Date;
use medveil_identifiers::kind::Kind;
use medveil_schema::evidence::Clue;
use medveil_schema::{ValueType, dates, text};

use crate::draft::Verdict;
use crate::profile::ColumnProfile;

/// What a copy of a protected value would hold in the first sampled rows.
pub(super) struct Sources(Vec<Source>);

struct Source {
    values: Vec<Option<f64>>,
    /// How far a copy may differ: ages are rounded in several ways.
    tolerance: f64,
    value_type: ValueType,
    kind: Kind,
    unit: Option<&'static str>,
}

impl Sources {
    pub(super) fn new(profiles: &[ColumnProfile], verdicts: &[Verdict]) -> Sources {
        let columns = || profiles.iter().zip(verdicts.iter().map(|verdict| &verdict.column));
        let days = |profile: &ColumnProfile| -> Vec<Option<Date>> {
            profile.cells.iter().take(ROWS).map(|cell| dates::day(cell)).collect()
        };
        let dated = columns().filter(|(_, column)| column.value_type == ValueType::Date);
        let dated: Vec<_> = dated
            .filter_map(|(cells, column)| Some((column.kind?, days(cells))))
            .take(MOST)
            .collect();
        let age = |values, tolerance, unit| Source {
            values,
            tolerance,
            value_type: ValueType::Number,
            kind: Kind::Age,
            unit,
        };
        let mut sources = Vec::new();
        let ages = columns().filter(|(_, c)| c.kind == Some(Kind::Age) && c.unit.is_none());
        for (profile, _) in ages.take(MOST) {
            let years = numbers(profile);
            let times = |factor: f64| years.iter().map(|n| n.map(|n| (n + 0.5) * factor)).collect();
            sources.push(age(times(1.0), 1.0, None));
            sources.push(age(times(12.0), 12.0, Some("months")));
            sources.push(age(times(365.25), 366.0, Some("days")));
        }
        for (kind, days) in &dated {
            for part in PARTS {
                let values = days.iter().map(|day| day.map(|day| f64::from(part(day)))).collect();
                let value_type = ValueType::DatePart;
                sources.push(Source {
                    values,
                    tolerance: 0.0,
                    value_type,
                    kind: *kind,
                    unit: None,
                });
            }
            let births = dated.iter().find(|(kind, _)| *kind == Kind::BirthDate);
            let Some((_, births)) = births.filter(|_| *kind == Kind::EventDate) else { continue };
            let lived = |unit: f64| {
                let since = |(day, born): (&Option<Date>, &Option<Date>)| {
                    Some(f64::from((*day)?.day_number() - (*born)?.day_number()) / unit)
                };
                days.iter().zip(births).map(since).collect()
            };
            sources.push(age(lived(365.25), 1.1, None));
            sources.push(age(lived(1.0), 1.0, Some("days")));
        }
        Sources(sources)
    }

    /// Gives a column the kind of the source that it copies, if there is one.
    pub(super) fn revise(&self, profile: &ColumnProfile, verdict: &mut Verdict) {
        if self.0.is_empty() {
            return;
        }
        let numbers = numbers(profile);
        if let Some(source) = self.0.iter().find(|source| source.explains(&numbers)) {
            verdict.revise(source.value_type, Some(source.kind), &[Clue::Derived]);
            verdict.column.unit = source.unit.map(str::to_owned);
        }
    }
}

impl Source {
    fn explains(&self, numbers: &[Option<f64>]) -> bool {
        let pairs = || self.values.iter().zip(numbers).filter_map(|(a, b)| a.zip(*b));
        let agreeing = || pairs().filter(|(a, b)| (a - b.abs()).abs() <= self.tolerance);
        let (low, high) =
            agreeing().fold((f64::MAX, f64::MIN), |(low, high), (a, _)| (low.min(a), high.max(a)));
        // Constant columns agree by chance.
        let varies = high - low >= (8.0 * self.tolerance).max(2.0);
        let count = agreeing().count();
        count >= 12 && count * 10 >= pairs().count() * 9 && varies
    }
}

fn numbers(profile: &ColumnProfile) -> Vec<Option<f64>> {
    profile.cells.iter().take(ROWS).map(|cell| text::number(cell)).collect()
}

/// The quarter, the month, the day of the month and the day of the year.
const PARTS: [fn(Date) -> i32; 4] = [
    |day| i32::from(day.month().div_ceil(3)),
    |day| i32::from(day.month()),
    |day| i32::from(day.day()),
    |day| Date::new(day.year(), 1, 1).map_or(0, |first| day.day_number() - first.day_number() + 1),
];

/// The number of sampled rows that are compared.
const ROWS: usize = 256;
/// The number of date columns, and of age columns, that others are compared with.
const MOST: usize = 6;
