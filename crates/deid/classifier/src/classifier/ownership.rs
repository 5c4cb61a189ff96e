//! Measures a column against the patient: who has its values, and whether a patient keeps one.

use std::collections::{BTreeMap, BTreeSet};

use medveil_schema::dates;
use medveil_schema::sample::Map;

use crate::profile::ColumnProfile;

/// The sampled rows of a column, in which equal values have equal codes. A missing one has none.
#[derive(Clone)]
pub(crate) struct RowCodes(Vec<u16>);

/// How the sampled values of a column fall on patients.
pub(super) struct Ownership {
    /// The patients who have a value.
    pub(super) patients: usize,
    /// The percentage of them who have a value that nobody else has.
    pub(super) told_apart: usize,
    /// The percentage of them who have a value that at most one other has, as relatives may.
    pub(super) nearly_told_apart: usize,
    /// Whether patients have one value in all their rows. `None` if few have several rows.
    pub(super) is_fixed: Option<bool>,
}

impl RowCodes {
    pub(crate) fn new(profile: &ColumnProfile) -> RowCodes {
        let mut codes: Map<&str, u16> = Map::default();
        let mut rows = Vec::with_capacity(profile.cells.len());
        for cell in &profile.cells {
            let next = codes.len() as u16;
            rows.push(if cell.is_empty() { MISSING } else { *codes.entry(cell).or_insert(next) });
        }
        RowCodes(rows)
    }

    /// The month of the year in each row of a column of dates, except on crowded days.
    ///
    /// All survivors leave a study on its closing day. Their status follows from that one day, and
    /// would seem to follow from its season.
    pub(crate) fn of_months(profile: &ColumnProfile) -> RowCodes {
        let days = Vec::from_iter(profile.cells.iter().map(|cell| dates::day(cell)));
        let mut rows = BTreeMap::new();
        for day in days.iter().flatten() {
            *rows.entry(*day).or_insert(0_usize) += 1;
        }

        let mut counts = Vec::from_iter(rows.values().copied());
        counts.sort_unstable();
        let usual = counts.get(counts.len() / 2).copied().unwrap_or(0);

        let ordinary = days.iter().map(|day| day.filter(|day| rows[day] < usual * CROWDED));
        RowCodes(ordinary.map(|day| day.map_or(MISSING, |day| day.month().into())).collect())
    }

    /// The code of each row; `None` if its value is missing.
    pub(super) fn to_rows(&self) -> Vec<Option<u64>> {
        self.0.iter().map(|code| (*code != MISSING).then_some(u64::from(*code))).collect()
    }

    /// Whether knowing another column removes most errors in guessing this one.
    pub(super) fn follows_from(&self, other: &RowCodes) -> bool {
        let mut pairs: Map<(u16, u16), usize> = Map::default();
        for (own, theirs) in self.0.iter().zip(&other.0) {
            if *own != MISSING && *theirs != MISSING {
                *pairs.entry((*own, *theirs)).or_default() += 1;
            }
        }

        let (mut totals, mut best_guesses) = (Map::<u16, usize>::default(), Map::default());
        for ((own, theirs), count) in pairs {
            *totals.entry(own).or_default() += count;
            let best: &mut usize = best_guesses.entry(theirs).or_default();
            *best = count.max(*best);
        }
        let rows: usize = totals.values().sum();
        let errors_without = rows - totals.values().max().unwrap_or(&0);
        let errors_with = rows - best_guesses.values().sum::<usize>();
        errors_without >= FEWEST_ERRORS && errors_with * 4 <= errors_without
    }

    /// Measures it against a column of patients. Without one, each row is a patient.
    pub(super) fn ownership(&self, patients: Option<&RowCodes>) -> Ownership {
        let mut cells = Vec::with_capacity(self.0.len());
        for (row, value) in self.0.iter().enumerate().filter(|(_, value)| **value != MISSING) {
            let patient = patients.map_or(Some(row as u16), |all| all.0.get(row).copied());
            cells.extend(
                patient.filter(|patient| *patient != MISSING).map(|patient| (patient, *value)),
            );
        }
        cells.sort_unstable();
        let rows = Vec::from_iter(cells.chunk_by(|a, b| a.0 == b.0));

        let mut owners =
            vec![0; cells.iter().map(|(_, value)| usize::from(*value) + 1).max().unwrap_or(0)];
        for value in rows.iter().flat_map(|own| distinct_values(own)) {
            owners[value] += 1;
        }
        // With enough rows, every patient has some rare value. So most of theirs must be.
        let share = |most: usize| {
            let apart = rows.iter().filter(|own| {
                distinct_values(own).filter(|value| owners[*value] <= most).count() * 2
                    > distinct_values(own).count()
            });
            apart.count() * 100 / rows.len().max(1)
        };

        let returning = || rows.iter().filter(|own| own.len() > 1);
        let fixed = returning().filter(|own| distinct_values(own).count() == 1).count();
        let returned = returning().count();
        Ownership {
            patients: rows.len(),
            told_apart: share(1),
            nearly_told_apart: share(2),
            is_fixed: (returned >= FEWEST_RETURNING).then_some(fixed * 100 >= returned * 85),
        }
    }

    /// Whether the rows of each value stand together, as those of one patient do.
    pub(super) fn is_grouped(&self) -> bool {
        let values = self.0.iter().filter(|value| **value != MISSING).collect::<BTreeSet<_>>();
        let runs = self.0.chunk_by(u16::eq).filter(|run| run[0] != MISSING);
        let (runs, rows) = runs.fold((0, 0), |(runs, rows), run| (runs + 1, rows + run.len()));
        runs * 10 <= values.len() * 11 && rows * 10 >= runs * 15
    }
}

const MISSING: u16 = u16::MAX;

/// With fewer, twelve months explain any column by chance.
const FEWEST_ERRORS: usize = 20;

/// A crowded day has this many times the rows of the median day.
const CROWDED: usize = 10;

const FEWEST_RETURNING: usize = 5;

/// Each value in the sorted cells of one patient.
fn distinct_values(cells: &[(u16, u16)]) -> impl Iterator<Item = usize> {
    cells.chunk_by(PartialEq::eq).map(|equal| usize::from(equal[0].1))
}
