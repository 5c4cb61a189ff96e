//! Runs and scores a linkage attack on a sample of patients.

use std::collections::{BTreeMap, HashMap};

use serde::Serialize;

use super::hospital::Release;
use super::recipient::{Clue, Recipient};
use super::records;
use super::tables::{Table, Tables};

/// The number of persons who are looked for.
pub(super) const SOUGHT: usize = 2_000;

/// The results of the search, as shares of the persons sought.
#[derive(Debug, Default, Serialize)]
pub(super) struct AttackResult {
    /// Only the right patient is compatible.
    pub(super) found_for_certain: f64,
    /// The right patient is the most likely of the compatible ones.
    pub(super) found_by_best_guess: f64,
    /// The right patient is drawn from the compatible ones.
    found_by_random_guess: f64,
    /// Found for certain with the visit's cost, drugs and test results as well.
    pub(super) found_with_chart: f64,
    /// Found for certain with each clue and those before it.
    found_by_clue: Vec<(Clue, f64)>,
    /// The clues that do not hold in this release.
    unused_clues: Vec<Clue>,
}

/// Looks for persons in a release.
pub(super) fn look(raw: &Tables, release: &Release) -> AttackResult {
    let (visits, categories) = records::join(raw);
    let days = visits.iter().filter_map(|visit| visit.admission);
    let extract = days.reduce(|a, b| (a.0.min(b.0), a.1.max(b.1))).unwrap_or_default();
    let recipient = Recipient::new(&release.tables, &release.shifts, &categories, extract);
    let mut result = AttackResult::default();

    // A recipient who knows the algorithm knows which clues hold: a stay may be exact, or the mean
    // of a class. Those that rule out the right record in over 1 % of visits are left out.
    let mut clues = Vec::new();
    for clue in Clue::ALL {
        clues.push(clue);
        let misled = release.origins.iter().enumerate().filter(|(row, origin)| {
            recipient.passes(&visits[**origin], *row, &clues) == clues.len() - 1
        });
        if misled.count() * 100 > release.origins.len() {
            result.unused_clues.extend(clues.pop());
        }
    }
    let remembered = clues.partition_point(|clue| !clue.needs_chart());

    let numbers: HashMap<&str, usize> = raw.visits.column("patient_id").zip(0..).collect();
    let patients: Vec<usize> = raw.visits.column("patient_id").map(|id| numbers[id]).collect();
    let sought = sought(&raw.visits);
    // The number of persons found for certain, by the number of clues.
    let mut certain = vec![0.0; clues.len() + 1];
    for &visit in &sought {
        let (mut own, mut others) = (0, 0);
        let mut candidates = BTreeMap::new();
        for (row, origin) in release.origins.iter().enumerate() {
            let passed = recipient.passes(&visits[visit], row, &clues);
            let is_right = patients[*origin] == patients[visit];
            let furthest = if is_right { &mut own } else { &mut others };
            *furthest = passed.max(*furthest);
            if passed >= remembered {
                candidates.entry(recipient.pseudonym(row)).or_insert((is_right, 0.0)).1 +=
                    recipient.likelihood(&visits[visit], row);
            }
        }
        certain.iter_mut().take(own + 1).skip(others + 1).for_each(|count| *count += 1.0);
        let success = |least: f64| {
            let picked = || candidates.values().filter(|(_, likelihood)| *likelihood >= least);
            picked().filter(|(is_right, _)| *is_right).count() as f64
                / picked().count().max(1) as f64
        };
        let best = candidates.values().map(|(_, likelihood)| *likelihood).fold(0.0, f64::max);
        result.found_by_best_guess += success(best * (1.0 - 1e-9));
        result.found_by_random_guess += success(0.0);
    }
    let share = |count: f64| count / sought.len().max(1) as f64;
    AttackResult {
        found_for_certain: share(certain[remembered]),
        found_by_best_guess: share(result.found_by_best_guess),
        found_by_random_guess: share(result.found_by_random_guess),
        found_with_chart: share(certain[clues.len()]),
        found_by_clue: clues.into_iter().zip(certain.into_iter().skip(1).map(share)).collect(),
        ..result
    }
}

/// The persons to look for, with the known visit of each, drawn with a fixed seed.
fn sought(visits: &Table) -> Vec<usize> {
    // SplitMix64 (Steele, Lea and Flood 2014).
    let mut state = 0x9e37_79b9_7f4a_7c15_u64;
    let mut draw = |below: usize| {
        state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut word = state;
        word = (word ^ (word >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        word = (word ^ (word >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((word ^ (word >> 31)) % below.max(1) as u64) as usize
    };
    let mut patients: Vec<Vec<usize>> = visits.group_by("patient_id").into_values().collect();
    let wanted = SOUGHT.min(patients.len());
    for at in 0..wanted {
        let other = at + draw(patients.len() - at);
        patients.swap(at, other);
    }
    patients[..wanted].iter().map(|visits| visits[draw(visits.len())]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn visits(header: &str, rows: &[&str]) -> Tables {
        Tables { visits: Table::from_rows(header, rows), ..Tables::default() }
    }

    fn attack(raw: &Tables, tables: Tables, shift: i32) -> AttackResult {
        let origins = (0..tables.visits.rows()).collect();
        let shifts = [("admit_date".to_owned(), shift)].into();
        look(raw, &Release { tables, origins, shifts, ..Release::default() })
    }

    #[test]
    fn a_shift_hides_patients_whose_dates_are_close() {
        let rows = ["1,m,2024-01-01", "2,m,2024-06-01", "3,f,2024-01-01"];
        let tables = || visits("patient_id,sex,admit_date", &rows);
        assert_eq!(attack(&tables(), tables(), 0).found_for_certain, 1.0);
        let found = attack(&tables(), tables(), 365);
        assert_eq!((found.found_for_certain, found.found_by_best_guess), (1.0 / 3.0, 2.0 / 3.0));
    }

    #[test]
    fn a_history_that_fills_the_extract_reveals_its_shift() {
        let rows = ["1,2024-01-01", "1,2024-12-31", "2,2024-06-01"];
        let tables = || visits("patient_id,admit_date", &rows);
        let found = attack(&tables(), tables(), 365).found_by_clue;
        assert!(found.contains(&(Clue::Admission, 0.0)) && found.contains(&(Clue::Period, 0.5)));
    }

    #[test]
    fn an_exact_stay_identifies_and_a_mean_stay_does_not() {
        let header = "patient_id,admit_date,discharge_date";
        let exact = || visits(header, &["1,2024-01-01,2024-01-03", "2,2024-01-01,2024-01-07"]);
        let mean = visits(header, &["1,2024-01-01,2024-01-05", "2,2024-01-01,2024-01-05"]);
        assert_eq!(attack(&exact(), exact(), 365).found_for_certain, 1.0);
        let found = attack(&exact(), mean, 365);
        assert_eq!((found.found_for_certain, found.unused_clues), (0.0, vec![Clue::Stay]));
    }

    #[test]
    fn a_diagnosis_in_a_joined_table_identifies() {
        let alone = || visits("patient_id,visit_id", &["1,a", "2,b"]);
        let diagnoses = || Table::from_rows("visit_id,diagnosis_code", &["a,E11", "b,I10"]);
        let joined = || Tables { diagnoses: diagnoses(), ..alone() };
        assert_eq!(attack(&joined(), alone(), 0).found_for_certain, 0.0);
        assert_eq!(attack(&joined(), joined(), 0).found_for_certain, 1.0);
    }

    #[test]
    fn the_best_guess_prefers_the_most_specific_label() {
        let header = "patient_id,diagnosis_code";
        let raw = visits(header, &["1,E11.9", "2,E78.5"]);
        let found = attack(&raw, visits(header, &["1,E11", "2,IV"]), 0);
        assert_eq!((found.found_by_random_guess, found.found_by_best_guess), (0.75, 1.0));
    }
}
