//! Dummy tables resemble the real ones, and reveal nothing rare.

use std::collections::{BTreeMap, BTreeSet};

use chrono::NaiveDate;
use medveil_dummy::Profile;
use medveil_enclave::{Files, Link, Table, check};

use crate::hospital::{Hospital, PATIENTS, pseudonym, tables};

#[test]
fn no_text_of_fewer_than_ten_patients_appears_in_dummy_tables() {
    // With the largest budget there is almost no noise to hide behind.
    for epsilon in [1, 10, u16::MAX] {
        let text: String = dummies(&tables(), epsilon).into_values().collect();
        assert!(!text.contains("kuru"));
        assert!((0..PATIENTS).all(|number| !text.contains(&pseudonym(number))));
        assert!(text.contains("asthma") || epsilon == 1);
    }
}

#[test]
fn dummy_tables_join_and_keep_the_format_and_order_of_dates() {
    let files = dummies(&tables(), 10);
    let patients = rows(&files, "patients.csv");
    let births: BTreeMap<_, NaiveDate> =
        patients.iter().map(|row| (&row[0], row[2].parse().unwrap())).collect();
    assert_eq!(births.len(), patients.len());

    let visits = rows(&files, "visits.csv");
    for row in &visits {
        let [left, came] =
            [2, 3].map(|at| NaiveDate::parse_from_str(&row[at], "%d/%m/%Y").unwrap());
        assert!(births[&row[1]] <= came && came < left);
    }
    let keys: BTreeSet<_> = visits.iter().map(|row| &row[0]).collect();
    assert_eq!(keys.len(), visits.len());
    assert!(rows(&files, "labs.csv").iter().all(|row| keys.contains(&row[0])));
}

#[test]
fn dummy_values_are_plausible_and_missing_as_in_the_source() {
    let files = dummies(&tables(), 10);
    let missing = rows(&files, "patients.csv").iter().filter(|row| row[3] == "NA").count();
    assert!((70..130).contains(&missing), "{missing}");
    for row in rows(&files, "labs.csv").iter().filter(|row| !row.contains(&String::new())) {
        let range = if row[1] == "sodium" { 100.0..=200.0 } else { 4.0..=6.0 };
        assert!(range.contains(&row[2].parse::<f64>().unwrap()));
    }
}

#[test]
fn a_list_of_codes_is_invented_and_still_joins() {
    let [_, visits, _] = tables();
    let [mut list, ..] = tables();
    list.link = Link::Reference;
    let files = dummies(&[list, Table { link: Link::Patient(0), ..visits }], 10);
    let list = rows(&files, "patients.csv");
    assert!(list.iter().all(|row| row[1].starts_with("dummy")));
    assert!(rows(&files, "visits.csv").iter().all(|row| list.iter().any(|it| it[0] == row[1])));
}

#[test]
fn a_number_keeps_its_range_although_no_part_of_it_is_as_common_as_a_category_must_be() {
    let [patients, ..] = tables();
    let mut lines = vec![patients.header().join(",")];
    for n in 0..280 {
        let weight = [150, 300, 500, 700, 900, 1500, 3000][n as usize % 7];
        let sex = if n < 30 { "M" } else { "F" };
        lines.push(format!("{},{sex},1950-01-01,{weight}", pseudonym(n)));
    }
    let source = Hospital([(patients.file.clone(), lines.join("\n") + "\n")].into());
    let tables = [patients];
    let profile = Profile::measure(&tables, &source, 2.try_into().unwrap(), [1; 32]).unwrap();
    assert!(profile.threshold() > 60);

    let rows = rows(&profile.generate(300, [2; 32]), "patients.csv");
    let weights = BTreeSet::from_iter(rows.iter().filter_map(|row| row[3].parse::<u32>().ok()));
    assert!((100..200).contains(weights.first().unwrap()));
    assert!((2000..=4000).contains(weights.last().unwrap()));

    // The researcher learns that a category is missing, but not its name.
    assert!(rows.iter().all(|row| ["F", "dummy-1", ""].contains(&row[1].as_str())));
    assert!((5..17).contains(&profile.hidden_percentages()[0][1].unwrap()));
}

fn dummies(tables: &[Table], epsilon: u16) -> Files {
    let profile = Profile::measure(tables, &Hospital::new(), epsilon.try_into().unwrap(), [1; 32]);
    profile.unwrap().generate(300, [2; 32])
}

fn rows(files: &Files, name: &str) -> Vec<Vec<String>> {
    check::rows(name, &files[name]).unwrap().split_off(1)
}
