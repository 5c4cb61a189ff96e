//! Finds the first and the last event of each patient in flattened records.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use medveil_deid_core::code::calendar::{Date, Precision};
use medveil_deid_core::flat::{Rows, Sink, Table};
use medveil_schema::dates::is_placeholder;

/// The spans of the patients of all formats, by their canonical ids.
#[derive(Clone, Default)]
pub(crate) struct Spans(Arc<Mutex<HashMap<String, Span>>>);

#[derive(Clone, Copy, Default)]
pub(super) struct Span {
    /// The number of the earliest released day.
    pub(super) first_day: Option<i32>,
    /// The year of the latest true date.
    pub(super) last_year: Option<i32>,
}

impl Spans {
    /// A sink that notes the dates of rows, and passes the rows on to `next`.
    pub(crate) fn sink(&self, next: Option<Sink>) -> Sink {
        let spans = self.clone();
        Arc::new(move |rows: &Rows| {
            spans.add(rows);
            if let Some(next) = &next {
                next(rows);
            }
        })
    }

    pub(super) fn get(&self, patient: &str) -> Span {
        self.lock().get(patient).copied().unwrap_or_default()
    }

    fn add(&self, rows: &Rows) {
        let mut dates = Vec::new();
        for table in Table::ALL {
            Rows::decode(rows.encoded(table), |row| {
                let cells = table.dates().iter().filter_map(|at| row.cells.get(*at));
                dates.extend(cells.map(|cell| (row.patient, *cell)));
            });
        }
        // The records of a visit often stand together.
        dates.dedup();
        for own in dates.chunk_by(|a, b| a.0 == b.0) {
            let real = own.iter().map(|(_, cell)| *cell).filter_map(Span::from_cell);
            let found = real.fold(Span::default(), Span::union);
            let mut all = self.lock();
            let known = all.entry(own[0].0.to_owned()).or_default();
            *known = known.union(found);
        }
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<String, Span>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Span {
    /// `None` for a placeholder, which the shift may have disguised.
    fn from_cell([raw, released]: [&str; 2]) -> Option<Span> {
        let raw = Date::parse(raw).map(|parsed| parsed.date);
        let span = Span { first_day: day(released), last_year: raw.map(Date::year) };
        (!raw.is_some_and(is_placeholder)).then_some(span)
    }

    fn union(self, other: Span) -> Span {
        Span {
            first_day: self.first_day.into_iter().chain(other.first_day).min(),
            last_year: self.last_year.max(other.last_year),
        }
    }
}

/// The number of a date that has a day, and is no placeholder.
pub(super) fn day(text: &str) -> Option<i32> {
    let parsed = Date::parse(text).filter(|parsed| parsed.precision == Precision::Day)?;
    (!is_placeholder(parsed.date)).then(|| parsed.date.day_number())
}
