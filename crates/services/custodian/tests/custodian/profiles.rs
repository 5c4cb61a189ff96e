//! The figures that the catalogue gives of a dataset.

use std::fs;

use medveil_custodian::source_check::{Contents, check_and_profile};
use medveil_custodian::{Ledger as _, Reason};
use medveil_deid_core::plan::builtin;
use medveil_protocol::VariableProfile;
use serde_json::json;

use crate::latest_refusal::{self, import, record, row};
use crate::restores::deny;
use crate::world::*;

/// Two visits of each patient. Nine have a rare disease, 100 have HIV, and half have a glucose.
fn visits(patients: u32) -> String {
    let mut table = "patient_id,sex,age,visit_date,diagnosis_code,glucose\n".to_owned();
    for number in (0..patients).chain(0..patients) {
        let (code, year, age) = match number {
            0..9 => ("Q87.4", 1999, 104),
            9..109 => ("B20.1", 2023, 40),
            _ => (["E11.9", "I10"][number as usize % 2], 2023 + number % 2, 30 + number % 40),
        };
        let sex = ["male", "female"][number as usize % 2];
        let glucose = if number % 4 < 2 { format!("5.{}", number % 10) } else { String::new() };
        let day = format!("{year}-{:02}-{:02}", number % 12 + 1, number % 27 + 1);
        table += &format!("P{number:05},{sex},{age},{day},{code},{glucose}\n");
    }
    table
}

fn hospital(file: &str, table: String) -> World {
    World::new(1).holding([(file.to_owned(), table)], builtin::text("research-cohort").unwrap())
}

fn try_profile(world: &World) -> Result<Contents, Reason> {
    let settings = world.settings();
    check_and_profile(&settings, &settings.datasets[0], &world.book, world.book.organisation())
}

fn profiled(world: &World) -> Contents {
    try_profile(world).unwrap()
}

fn variable<'a>(contents: &'a Contents, name: &str) -> &'a VariableProfile {
    let found = contents.variables.iter().find(|variable| variable.name == name);
    found.unwrap().profile.as_ref().unwrap()
}

/// Noise of 90 has a probability below one in 50 million.
fn is_about(count: Option<u64>, exact: u64) -> bool {
    count.is_some_and(|count| count.is_multiple_of(10) && count.abs_diff(exact) <= 95)
}

#[test]
fn common_values_are_counted_by_patient_and_rare_or_restricted_ones_never_appear() {
    let found = profiled(&hospital("visits.csv", visits(600)));
    let whole = found.profile.as_ref().unwrap();
    assert!(is_about(whole.patients, 600));
    assert_eq!(whole.period.unwrap().to_string(), "2023–2024");
    let codes = &variable(&found, "diagnosis_code").values;
    let diabetes = codes.iter().find(|code| code.value == "E11").unwrap();
    assert!(is_about(Some(diabetes.patients), 245) && codes.len() == 2, "{codes:?}");
    assert_eq!(diabetes.name.as_deref(), Some("Diabetes mellitus"));
    let glucose = variable(&found, "glucose");
    assert!(is_about(glucose.with_value, 300) && is_about(glucose.without_value, 300));
    assert!(glucose.ranges.iter().all(|common| common.range.starts_with('5')), "{glucose:?}");
    let published = json!([whole, found.variables]).to_string();
    for secret in ["P00", "Q87", "B20", "1999", "≥ 90"] {
        assert!(!published.contains(secret), "{secret}");
    }
}

#[test]
fn figures_are_repeated_until_a_tenth_of_the_patients_have_changed() {
    let world = hospital("visits.csv", visits(2000));
    let published = |table: String| {
        fs::write(world.home.path().join("data/visits.csv"), table).unwrap();
        let found = profiled(&world);
        json!([found.profile, found.variables])
    };
    let first = published(visits(2000));
    let one_more_diagnosis = visits(2000) + "P00200,male,30,2023-01-01,I10,9.9\n";
    for table in [visits(1999), one_more_diagnosis, visits(2199)] {
        assert_eq!(published(table), first);
    }
    assert!(is_about(published(visits(2200))[0]["patients"].as_u64(), 2200));
}

#[test]
fn tests_in_a_long_table_have_their_own_units_and_ranges() {
    let mut table = "patient_id,loinc,item,value,unit,collected_date\n".to_owned();
    for number in 0..300 {
        let day = format!("2024-{:02}-{:02}", number % 12 + 1, number % 27 + 1);
        table += &format!("P{number:05},4548-4,HbA1c,6.{},%,{day}\n", number % 2);
        table += &format!("P{number:05},2951-2,Sodium,14{},mmol/L,{day}\n", number % 7);
        table += &format!("P{number:05},25836-8,HIV-1 RNA,{number},copies/mL,{day}\n");
    }
    let found = profiled(&hospital("labs.csv", table));
    let tests = variable(&found, "value").values.iter().map(|test| {
        let ranges = Vec::from_iter(test.ranges.iter().map(|common| common.range.as_str()));
        json!([test.value, test.name, test.unit, ranges]).to_string()
    });
    let mut tests = Vec::from_iter(tests);
    tests.sort();
    let expected = [
        r#"["2951-2","Sodium","mmol/L",["140–150"]]"#,
        r#"["4548-4","HbA1c","%",["6–6.1","6.1–6.2"]]"#,
    ];
    assert_eq!(tests, expected);
    assert!(!json!(found.variables).to_string().contains("HIV"));
}

#[test]
fn patients_who_have_refused_count_in_no_figure() {
    let world = hospital("visits.csv", visits(600));
    world.chain().adopt_newest_rules();
    world.keeper().turn().unwrap();
    let objections = (200..600).map(|number| row(&format!("P{number:05}"), "objection", 0));
    record(&world, &String::from_iter(objections));

    let found = profiled(&world);
    assert!(is_about(found.profile.as_ref().unwrap().patients, 200));
    assert!(is_about(variable(&found, "sex").with_value, 200));
}

#[test]
fn patients_who_have_refused_online_count_in_no_figure() {
    let mut world = World::new(120);
    let mut keeper = world.keeper();
    keeper.turn().unwrap();
    for number in 1..=111 {
        world.enrol(&mut keeper, number);
        deny(&world, world.handles[&number], number);
    }
    keeper.turn().unwrap();

    // No figure is shown for nine patients, whatever the noise.
    assert_eq!(profiled(&world).profile.unwrap().patients, None);
}

#[test]
fn a_refusal_that_may_be_about_anybody_holds_the_profile() {
    let world = latest_refusal::hospital();
    import(&world, "forms.csv", "patient,decision,date\nP9999,withdrawal,x\n").unwrap_err();
    let name = "custodian.unresolved_refusals".to_owned();
    assert_eq!(try_profile(&world).unwrap_err(), Reason::Held { name });
}
