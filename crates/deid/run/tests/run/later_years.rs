//! A plan that names no day serves in every year. Rules and hierarchies agree on who is very old.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::metric::Metric;
use medveil_deid_core::plan::Plan;
use medveil_run::{Anonymization, count_at};

use crate::common::runs;

const PLAN: &str = r#"
[plan]
name = "births"
version = 1
release-model = "controlled"

[[rule]]
match = { column = "birth_date" }
action = { generalize = { to = "year", top = 90 } }

[privacy]
quasi-identifiers = ["birth_date"]
models = ["k=5"]
"#;

/// Writes the births of three patients for each year from 1930 to 1989.
fn births(folder: &Path) -> PathBuf {
    let mut text = "patient_id,birth_date\n".to_owned();
    for patient in 0..180 {
        writeln!(text, "P{patient:04},{}-0{}-15", 1930 + patient / 3, 1 + patient % 3).unwrap();
    }
    let path = folder.join("patients.csv");
    std::fs::write(&path, text).unwrap();
    path
}

/// What a run in that year releases of these births.
fn released(plan: &str, year: i32) -> Vec<String> {
    let home = tempfile::tempdir().unwrap();
    let (inputs, out) = ([births(home.path())], home.path().join("out"));
    let (plan, cancelled) = (Plan::from_toml(plan).unwrap(), AtomicBool::new(false));
    let study = runs::study(&plan, "births").at(Date::new(year, 12, 31).unwrap());
    runs::release_for(&plan, &study, [0; 32], &inputs, &out, &runs::job(&cancelled));
    runs::prove(&inputs, &out, &runs::job(&cancelled));
    let released = std::fs::read_to_string(out.join("patients.csv")).unwrap();
    released.lines().skip(1).map(str::to_owned).collect()
}

#[test]
fn written_and_drafted_hierarchies_pool_the_oldest_of_the_year_of_the_run() {
    for hierarchy in ["[privacy.hierarchies]\nbirth_date = { dates = { top = 90 } }", ""] {
        for year in [2026, 2027, 2040] {
            let births = released(&format!("{PLAN}{hierarchy}"), year);
            let count = |label: &str| births.iter().filter(|birth| *birth == label).count() as i32;
            let newest = year - 90;
            assert_eq!(count(&format!("<={newest}")), 3 * (newest - 1929), "{year} {hierarchy}");
            assert_eq!((count("1985-1989"), births.len()), (15, 180), "{year} {hierarchy}");
        }
    }
}

#[test]
fn a_search_without_a_plan_pools_the_oldest_of_its_day() {
    let (home, cancelled) = (tempfile::tempdir().unwrap(), AtomicBool::new(false));
    let request = Anonymization {
        input: &births(home.path()),
        population: None,
        hierarchies: None,
        quasi_identifiers: &["birth_date".into()],
        sensitive: &[],
        dropped: &["patient_id".into()],
        kept: &[],
        weights: BTreeMap::new(),
        models: vec!["k=5".parse().unwrap()],
        suppression: 0.0,
        metric: Metric::default(),
    };
    let day = Date::new(2027, 12, 31).unwrap();
    let table = count_at(&request, None, day, &runs::job(&cancelled)).unwrap();
    let hierarchy = &table.problem.attributes[0].hierarchy;
    let pool = hierarchy.labels(1).iter().position(|label| &**label == "<=1937").unwrap();
    assert_eq!(hierarchy.leaves(1)[pool], 24);
}
