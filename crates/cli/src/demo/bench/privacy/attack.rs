//! Simulates a recipient who looks for persons in a release.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::Path;
use std::sync::atomic::AtomicBool;

use medveil_deid::code::calendar::{Date, Precision, days_in_month};
use medveil_deid::table;
use medveil_deid::utility::Column;

use crate::failure::Failure;

/// The number of persons who are looked for.
pub(super) const SOUGHT: usize = 2_000;

/// The facts that the recipient knows about a person and one of the person's visits.
const KNOWN: [&str; 9] = [
    "sex",
    "birth_date",
    "age",
    "postcode",
    "district_code",
    "department",
    "admit_date",
    "diagnosis_code",
    "diagnosis",
];

/// The hospital's own table.
pub(super) struct Visits(BTreeMap<String, Column>);

/// A release, with the visit that each record belongs to.
pub(super) struct Released {
    columns: BTreeMap<String, Column>,
    /// The visit of each record.
    pub(super) visits: Vec<usize>,
    shifts: HashMap<String, Shift>,
}

/// The furthest that dates of a column were moved.
#[derive(Clone, Copy, Debug)]
pub(super) struct Shift {
    pub(super) days: i32,
}

/// The results of the search.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct AttackResult {
    /// The share of persons who are found for certain: exactly one candidate is possible, and it is
    /// the right one.
    pub(super) certain: f64,
    /// The share of persons who are found by choosing one of the possible candidates.
    pub(super) guess: f64,
    /// The number of persons in the release.
    pub(super) persons: usize,
    /// The number of persons in classes with fewer than k persons.
    pub(super) in_small_classes: usize,
    /// The mean of 1 / (size of the class), over all persons in classes.
    pub(super) average_risk: f64,
}

fn read(path: &Path) -> Result<BTreeMap<String, Column>, Failure> {
    let file = std::fs::File::open(path).map_err(Failure::unusable)?;
    let columns =
        table::columns_csv(file, &|_| true, 1, &super::settings::job(&AtomicBool::new(false)));
    Ok(columns.map_err(Failure::unusable)?.into_iter().collect())
}

impl Visits {
    pub(super) fn read(path: &Path) -> Result<Visits, Failure> {
        Ok(Visits(read(path)?))
    }

    /// The value of a column for each visit.
    pub(super) fn column(&self, name: &str) -> impl Iterator<Item = &str> {
        let column = self.0.get(name);
        column.into_iter().flat_map(|column| {
            column.codes.iter().map(|code| column.labels[*code as usize].as_str())
        })
    }

    /// The patient of each visit.
    pub(super) fn patients(&self) -> &[u32] {
        self.0.get("patient_id").map_or(&[], |column| &column.codes)
    }
}

impl Released {
    /// Reads a release. `visits` gives the visit for each value of the column `visit_id`.
    pub(super) fn read(
        path: &Path,
        visits: &HashMap<String, usize>,
        shifts: HashMap<String, Shift>,
    ) -> Result<Released, Failure> {
        let columns = read(path)?;
        let ids = columns
            .get("visit_id")
            .ok_or_else(|| Failure::unusable("the release has no visit_id"))?;
        let row = |code: &u32| visits.get(&ids.labels[*code as usize]).copied();
        let visits: Option<Vec<usize>> = ids.codes.iter().map(row).collect();
        let visits = visits
            .ok_or_else(|| Failure::unusable("a released visit is none of the hospital's"))?;
        Ok(Released { columns, visits, shifts })
    }

    /// The value of a column for each record; `None` if the column is not released.
    pub(super) fn column(&self, name: &str) -> Option<impl Iterator<Item = &str>> {
        let column = self.columns.get(name)?;
        Some(column.codes.iter().map(|code| column.labels[*code as usize].as_str()))
    }
}

/// The released values that a known value may have become, for one column.
struct PossibleValues<'a> {
    raw: &'a Column,
    released: &'a Column,
    shift: Option<Shift>,
    /// The pairs of raw and released codes that occur. The plan is public, so the recipient knows
    /// them.
    becomes: BTreeSet<(u32, u32)>,
    /// The range of days that each released value may stand for.
    periods: Vec<Option<(i32, i32)>>,
}

impl<'a> PossibleValues<'a> {
    fn new(name: &str, visits: &'a Visits, released: &'a Released) -> Option<PossibleValues<'a>> {
        let (raw, column) = (visits.0.get(name)?, released.columns.get(name)?);
        let shift = released.shifts.get(name).copied();
        let pairs = released
            .visits
            .iter()
            .zip(&column.codes)
            .map(|(visit, code)| (raw.codes[*visit], *code));
        let becomes = if shift.is_none() { pairs.collect() } else { BTreeSet::new() };
        let periods = match shift {
            Some(_) => column.labels.iter().map(|label| period(label)).collect(),
            None => Vec::new(),
        };
        Some(PossibleValues { raw, released: column, shift, becomes, periods })
    }

    /// For each released value, the range of days by which the visit's date must have moved to
    /// become it; `None` if that is impossible.
    fn moves(&self, visit: usize) -> Vec<Option<(i32, i32)>> {
        const ANY: (i32, i32) = (i32::MIN, i32::MAX);
        let known = self.raw.codes[visit];
        let text = &self.raw.labels[known as usize];
        let day = period(text).map(|(day, _)| day);
        let move_to = |code: usize| match (self.shift, day) {
            (None, _) => self.becomes.contains(&(known, code as u32)).then_some(ANY),
            (Some(_), None) => Some(ANY),
            (Some(shift), Some(day)) => {
                let within = (-shift.days, shift.days);
                let moved = self.periods[code].map_or(within, |(from, to)| {
                    both(within, (from.saturating_sub(day), to.saturating_sub(day)))
                });
                (time(text) == time(&self.released.labels[code]) && moved.0 <= moved.1)
                    .then_some(moved)
            }
        };
        (0..self.released.labels.len()).map(move_to).collect()
    }
}

/// The intersection of two ranges. If it is empty, its first value is greater than the second.
fn both(a: (i32, i32), b: (i32, i32)) -> (i32, i32) {
    (a.0.max(b.0), a.1.min(b.1))
}

/// The time of day in a date, as written.
fn time(text: &str) -> &str {
    text.find(':').map_or("", |at| &text[at.saturating_sub(2)..])
}

/// The first and the last day of a date or of the label of a period.
fn period(text: &str) -> Option<(i32, i32)> {
    let day = |year, month, day| Date::new(year, month, day).map(Date::day_number);
    let years = |from: i32, to: i32| Some((day(from, 1, 1)?, day(to, 12, 31)?));
    if let Some(parsed) = Date::parse(text.trim()) {
        let (date, month) = (parsed.date, parsed.date.month());
        return match parsed.precision {
            Precision::Day => Some((date.day_number(), date.day_number())),
            Precision::Month => Some((
                day(date.year(), month, 1)?,
                day(date.year(), month, days_in_month(date.year(), month))?,
            )),
            Precision::Year => years(date.year(), date.year()),
        };
    }
    let first: i32 = text.get(..4)?.parse().ok()?;
    match text.get(4..)? {
        "s" => years(first, first + 9),
        rest if rest.starts_with("-Q") => {
            let last = rest[2..].parse::<u8>().ok()?.checked_mul(3)?;
            Some((
                day(first, last.checked_sub(2)?, 1)?,
                day(first, last, days_in_month(first, last))?,
            ))
        }
        rest => years(first, rest.strip_prefix('-')?.parse().ok()?),
    }
}

/// The persons to look for, with the known visit of each, drawn with a fixed seed.
fn sought(visits: &Visits) -> Vec<usize> {
    // SplitMix64 (Steele, Lea and Flood 2014).
    let mut state = 0x9e37_79b9_7f4a_7c15_u64;
    let mut draw = |below: usize| {
        state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut word = state;
        word = (word ^ (word >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        word = (word ^ (word >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((word ^ (word >> 31)) % below.max(1) as u64) as usize
    };
    let mut of_patient: BTreeMap<u32, Vec<usize>> = BTreeMap::new();
    for (visit, patient) in visits.patients().iter().enumerate() {
        of_patient.entry(*patient).or_default().push(visit);
    }
    let mut patients: Vec<Vec<usize>> = of_patient.into_values().collect();
    let wanted = SOUGHT.min(patients.len());
    for at in 0..wanted {
        let other = at + draw(patients.len() - at);
        patients.swap(at, other);
    }
    patients[..wanted].iter().map(|visits| visits[draw(visits.len())]).collect()
}

/// Looks for persons in a release, and counts those in classes with fewer than `k` persons by its
/// quasi-identifiers.
pub(super) fn look(
    visits: &Visits,
    released: &Released,
    quasi_identifiers: &[String],
    k: u64,
) -> AttackResult {
    let patients = visits.patients();
    let readings: Vec<PossibleValues<'_>> =
        KNOWN.iter().filter_map(|name| PossibleValues::new(name, visits, released)).collect();
    let (mut certain, mut guess) = (0, 0.0);
    let sought = sought(visits);
    for visit in &sought {
        let moves: Vec<Vec<Option<(i32, i32)>>> =
            readings.iter().map(|reading| reading.moves(*visit)).collect();
        // All dates of a record move by the same number of days.
        let fits = |record: usize| {
            let mut moved = (i32::MIN, i32::MAX);
            readings.iter().zip(&moves).all(|(reading, moves)| {
                moves[reading.released.codes[record] as usize].is_some_and(|range| {
                    moved = both(moved, range);
                    moved.0 <= moved.1
                })
            })
        };
        let meant: BTreeSet<u32> = (0..released.visits.len())
            .filter(|record| fits(*record))
            .map(|r| patients[released.visits[r]])
            .collect();
        if meant.contains(&patients[*visit]) {
            certain += usize::from(meant.len() == 1);
            guess += 1.0 / meant.len() as f64;
        }
    }
    let columns: Vec<&Column> =
        quasi_identifiers.iter().filter_map(|name| released.columns.get(name)).collect();
    let mut classes: BTreeMap<Vec<u32>, BTreeSet<u32>> = BTreeMap::new();
    for (record, visit) in released.visits.iter().enumerate() {
        let class = columns.iter().map(|column| column.codes[record]).collect();
        classes.entry(class).or_default().insert(patients[*visit]);
    }
    // Suppressed records are in no class.
    classes.retain(|class, _| {
        columns.is_empty()
            || !class
                .iter()
                .zip(&columns)
                .all(|(code, column)| column.labels[*code as usize] == "*")
    });
    let small: BTreeSet<u32> =
        classes.values().filter(|who| (who.len() as u64) < k).flatten().copied().collect();
    let in_classes: usize = classes.values().map(BTreeSet::len).sum();
    AttackResult {
        certain: certain as f64 / sought.len().max(1) as f64,
        guess: guess / sought.len().max(1) as f64,
        persons: released
            .visits
            .iter()
            .map(|visit| patients[*visit])
            .collect::<BTreeSet<_>>()
            .len(),
        in_small_classes: small.len(),
        average_risk: classes.len() as f64 / in_classes.max(1) as f64,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(rows: &[[&str; 4]], names: [&str; 4]) -> BTreeMap<String, Column> {
        let column = |c: usize| Column::of(rows.iter().map(move |row| row[c]));
        names.iter().enumerate().map(|(c, name)| ((*name).to_owned(), column(c))).collect()
    }

    #[test]
    fn who_is_alone_in_what_is_known_is_found() {
        let names = ["patient_id", "sex", "department", "admit_date"];
        let raw = [
            ["1", "m", "a", "2024-01-01"],
            ["2", "m", "a", "2024-06-01"],
            ["3", "f", "a", "2024-01-01"],
        ];
        let visits = Visits(table(&raw, names));
        let release = |shift: Option<i32>| Released {
            columns: table(&raw, names)
                .into_iter()
                .filter(|(name, _)| name != "patient_id")
                .collect(),
            visits: vec![0, 1, 2],
            shifts: shift
                .map(|days| ("admit_date".to_owned(), Shift { days }))
                .into_iter()
                .collect(),
        };
        let known = ["sex".to_owned()];
        let found = look(&visits, &release(None), &known, 2);
        assert_eq!((found.certain, found.persons, found.in_small_classes), (1.0, 3, 1));
        // The dates of the two men are closer together than the shift.
        let found = look(&visits, &release(Some(365)), &known, 2);
        assert!(
            (found.certain - 1.0 / 3.0).abs() < 1e-9 && (found.guess - 2.0 / 3.0).abs() < 1e-9,
            "{found:?}"
        );
    }

    #[test]
    fn labels_of_periods_are_read() {
        let days = |text| period(text).map(|(from, to)| to - from + 1);
        let found =
            ["2024-02-03", "2024-02", "2024-Q1", "2024", "2020-2024", "2020s", "*", ""].map(days);
        assert_eq!(
            found,
            [Some(1), Some(29), Some(91), Some(366), Some(1827), Some(3653), None, None]
        );
    }
}
