//! A column is proposed for keeping only on evidence.

use super::{Clue, Kind, SEED, infer, mix, profile};

/// The kind and the sign of a column in a table with three rows for each of 120 patients.
fn judged(name: &str, value: impl Fn(u64, u64) -> String) -> (Option<Kind>, Option<Clue>) {
    let row = |n: usize| format!("P{:05},{}", n / 3 * 7, value(n as u64 / 3, n as u64));
    let schema = infer([profile("t", &format!("patient_id,{name}"), 360, row)]);
    let found = &schema.assessments()[1];
    (found.column.kind.filter(|kind| *kind != Kind::Measure), found.sign)
}

/// A number from a bell-shaped distribution around `mean`.
fn measured(row: u64, mean: u64) -> u64 {
    mean / 2 + (0..4).map(|term| mix(SEED + term, row) % (mean / 4)).sum::<u64>()
}

#[test]
fn a_patients_own_code_is_never_proposed_for_keeping() {
    let codes: [fn(u64) -> String; 4] = [
        |patient| format!("B{patient:03}"),
        |patient| (patient * 47 % 120 + 300).to_string(),
        |patient| format!("{}-{}", patient % 9 + 1, patient + 10),
        |patient| format!("甲{patient}"),
    ];
    for code in codes {
        let (kind, sign) = judged("队列代码", |patient, _| code(patient));
        assert!(kind == Some(Kind::UniqueId) || sign.is_some(), "{}", code(1));
    }
}

/// The proposed patient of a table without a key, which has three rows for each of 80 women.
fn proposed_patient(code: impl Fn(usize) -> String) -> Option<String> {
    let row = |n: usize| {
        let woman = n / 3;
        format!("{},{},{}", code(woman), 22 + woman * 7 % 19, 150 + woman * 5 % 23)
    };
    let schema = infer([profile("t", "孕妇代码,年龄,身高", 240, row)]);
    schema.tables()[0].patient.clone()
}

#[test]
fn a_code_whose_rows_have_one_age_is_proposed_as_the_patient() {
    assert_eq!(proposed_patient(|woman| format!("A{woman:03}")).as_deref(), Some("孕妇代码"));
}

#[test]
fn a_code_whose_rows_have_many_ages_is_not_the_patient() {
    assert_eq!(proposed_patient(|woman| format!("A{:03}", woman / 5)), None);
}

#[test]
fn a_code_that_patients_share_needs_no_answer() {
    assert_eq!(judged("arm", |patient, _| format!("T{}", patient % 4)).1, None);
    assert_eq!(judged("platelets", |_, row| measured(row, 240).to_string()).1, None);
}

#[test]
fn large_measurements_get_no_pseudonyms() {
    for (name, mean) in [("lesion_volume", 60_000), ("有效读段数", 4_000_000)] {
        assert_eq!(judged(name, |_, row| measured(row, mean).to_string()), (None, None), "{name}");
    }

    // Without a header that says so, only a person knows that they are measurements.
    let (kind, sign) = judged("q7", |_, row| measured(row, 4_000_000).to_string());
    assert!(kind.is_none() && sign.is_some());
}

#[test]
fn measured_decimals_are_neither_keys_nor_postcodes() {
    let level = |row: u64| format!("{:.3}", measured(row, 8000) as f64 / 1000.0);
    for gene in ["ID1", "ZIP4"] {
        assert_eq!(judged(gene, |_, row| level(row)), (None, Some(Clue::HeaderHint)), "{gene}");
    }
}

#[test]
fn a_number_with_a_counter_after_its_point_stays_a_key() {
    let number = |patient: u64, row: u64| format!("{}.{}", patient + 100, row % 3 + 1);
    assert_eq!(judged("ID1", number).0, Some(Kind::UniqueId));
}

#[test]
fn a_count_of_contacts_is_neither_a_telephone_nor_a_key() {
    let count = |row: u64| if row == 7 { 1160 } else { mix(SEED, row) % 4 * (row % 30) };
    assert_eq!(judged("contact_number", |_, row| count(row).to_string()).0, None);
}

#[test]
fn what_follows_from_a_date_stays_open() {
    for values in [["-04:00", "-05:00"], ["EST", "EDT"], ["星期一", "星期四"]] {
        let (kind, sign) = judged("q7", |_, row| values[row as usize % 2].to_owned());
        assert!(kind.is_some_and(|it| it == Kind::EventDate) || sign.is_some(), "{}", values[0]);
    }
}

#[test]
fn a_flag_for_summer_time_stays_open() {
    let row = |n: usize| {
        let month = n * 5 % 12 + 1;
        let is_summer = u8::from((4..=10).contains(&month));
        format!("P{:05},2023-{month:02}-{:02},{is_summer},{}", n / 3, n % 27 + 1, n % 7 % 2)
    };
    let schema = infer([profile("t", "patient_id,visit_date,summer,fasting", 360, row)]);
    let signs = Vec::from_iter(schema.assessments()[2..].iter().map(|found| found.sign));
    assert_eq!(signs, [Some(Clue::DateLike), None]);
}

#[test]
fn an_outcome_beside_a_closing_day_needs_no_answer() {
    let row = |n: usize| match n % 3 {
        0 => format!("P{n:05},{}-{:02}-{:02},1", 2018 + n % 5, n / 3 % 12 + 1, n % 28 + 1),
        _ => format!("P{n:05},2023-12-31,0"),
    };
    let schema = infer([profile("t", "patient_id,exit_date,died", 360, row)]);
    assert_eq!(schema.assessments()[2].sign, None);
}

#[test]
fn unknown_words_are_places_only_if_they_stay_with_the_patient() {
    let word = |number: u64| format!("korv{}th", char::from(b'a' + (number % 9) as u8));
    assert_eq!(judged("q7", |patient, _| word(patient)).1, Some(Clue::PlaceLike));
    assert_eq!(judged("q7", |_, row| word(mix(SEED, row))).1, None);
}
