//! Dummy tables resemble the real ones, and reveal nothing rare.

use std::collections::{BTreeMap, BTreeSet};

use chrono::{Datelike, Days, NaiveDate};
use medveil_dummy::{Invented, Profile};
use medveil_enclave::{Column, Files, Link, Notation, Table, TypedTables, Values, check};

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
fn dummy_tables_join_and_keep_the_order_of_dates() {
    let files = dummies(&tables(), 10);
    let patients = rows(&files, "patients.csv");
    let births: BTreeMap<_, NaiveDate> =
        patients.iter().map(|row| (&row[0], row[2].parse().unwrap())).collect();
    assert_eq!(births.len(), patients.len());

    let visits = rows(&files, "visits.csv");
    for row in &visits {
        let [left, came] = [2, 3].map(|at| row[at].parse::<NaiveDate>().unwrap());
        assert!(births[&row[1]] <= came && came < left);
    }
    let keys: BTreeSet<_> = visits.iter().map(|row| &row[0]).collect();
    assert_eq!(keys.len(), visits.len());
    assert!(rows(&files, "labs.csv").iter().all(|row| keys.contains(&row[0])));
}

#[test]
fn dummy_values_are_plausible_and_missing_as_in_the_source() {
    let files = dummies(&tables(), 10);
    let missing = rows(&files, "patients.csv").iter().filter(|row| row[3].is_empty()).count();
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

/// Patients with an operation between 2003 and 2012 at one of four sites, and yearly visits after
/// it.
fn operations(patients: u64) -> ([Table; 2], Hospital) {
    let column = |name: &str, values| Column {
        name: name.into(),
        values,
        key: (values == Values::Pseudonym).then(|| name.into()),
        ..Column::default()
    };
    let table = |file: &str, columns| Table {
        file: file.into(),
        link: Link::Patient(0),
        columns,
        item: None,
        time_zone: None,
    };
    let patient = column("patient", Values::Pseudonym);
    let visits = table("visits.csv", vec![patient.clone(), column("day", Values::Date)]);
    let own = vec![
        Column { is_primary: true, ..patient },
        column("operated", Values::Date),
        column("site", Values::Pseudonym),
    ];
    let (mut first, mut second) =
        ("patient,operated,site\n".to_owned(), "patient,day\n".to_owned());
    for n in 0..patients {
        let day = NaiveDate::from_yo_opt(2003, 1).unwrap() + Days::new(n * 3650 / patients);
        first += &format!("{},{day},{}\n", pseudonym(n), pseudonym(9000 + n % 4));
        second.extend(
            (0..=n % 5)
                .map(|year| format!("{},{}\n", pseudonym(n), day + Days::new(30 + 365 * year))),
        );
    }
    let files = [("patients.csv".to_owned(), first), ("visits.csv".to_owned(), second)];
    ([table("patients.csv", own), visits], Hospital(files.into()))
}

#[test]
fn a_small_study_keeps_its_period_its_sites_and_the_order_of_dates_across_tables() {
    let (tables, source) = operations(256);
    let profile = Profile::measure(&tables, &source, 10.try_into().unwrap(), [1; 32]).unwrap();
    assert!(profile.inventions().concat().iter().all(Option::is_none));
    let files = profile.generate(300, [2; 32]);
    let patients = rows(&files, "patients.csv");
    let operated: BTreeMap<_, NaiveDate> =
        patients.iter().map(|row| (&row[0], row[1].parse().unwrap())).collect();
    assert!(operated.values().all(|day| (2003..=2013).contains(&day.year())));
    assert!(
        rows(&files, "visits.csv").iter().all(|row| operated[&row[0]] < row[1].parse().unwrap())
    );
    let sites = BTreeSet::from_iter(patients.iter().map(|row| &row[2]));
    assert!(sites.len() == 4 && sites.iter().all(|site| site.starts_with("DUMMY")), "{sites:?}");
}

#[test]
fn what_too_few_patients_show_is_named_as_invented() {
    let (tables, source) = operations(12);
    let profile = Profile::measure(&tables, &source, 10.try_into().unwrap(), [1; 32]).unwrap();
    assert_eq!(profile.inventions()[0], [None, Some(Invented::Years), Some(Invented::Keys)]);
}

fn dummies(tables: &[Table], epsilon: u16) -> Files {
    let hospital = Hospital::new();
    let typed = TypedTables::new(tables.to_vec(), &hospital, &Notation::default(), &[]).unwrap();
    let profile = Profile::measure(&typed.tables, &typed, epsilon.try_into().unwrap(), [1; 32]);
    profile.unwrap().generate(300, [2; 32])
}

fn rows(files: &Files, name: &str) -> Vec<Vec<String>> {
    check::rows(name, &files[name]).unwrap().split_off(1)
}
