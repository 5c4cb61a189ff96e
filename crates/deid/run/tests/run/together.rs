//! Attacks that combine records: one table or visit reveals a value that another hides.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::plan::Plan;
use medveil_run::Released;

use crate::common::runs;

const PLAN: &str = r#"
    [plan]
    name = "together"
    version = 1
    release-model = "controlled"

    [[rule]]
    match = { column = "glucose" }
    action = { laplace = { epsilon = 1.0, lower = 0.0, upper = 40.0, decimals = 1 } }

    [[rule]]
    match = { kind = "age" }
    action = { generalize = { top = 90 } }

    [[rule]]
    match = { column = "visit_id" }
    action = "keep"

    [[rule]]
    match = { column = "patient_id" }
    action = "keep"

    [[rule]]
    match = { column = "*" }
    action = "keep"
"#;

/// The released tables, row by row. They have been verified.
struct Run {
    tables: BTreeMap<String, Vec<Vec<String>>>,
    released: Released,
}

impl Run {
    fn new(privacy: &str, tables: &[(&str, &str)]) -> Run {
        let home = tempfile::tempdir().unwrap();
        let (raw, out) = (home.path().join("raw"), home.path().join("out"));
        std::fs::create_dir(&raw).unwrap();
        tables.iter().for_each(|(name, text)| std::fs::write(raw.join(name), text).unwrap());
        let cancelled = AtomicBool::new(false);
        let job = runs::job(&cancelled);
        let plan = Plan::from_toml(&format!("{PLAN}\n{privacy}")).unwrap();
        let inputs = [raw];
        let released = runs::release(&plan, "together", [1; 32], &inputs, &out, &job);
        runs::prove(&inputs, &out, &job);
        let rows = |name: &str| {
            let text = std::fs::read_to_string(out.join(name)).unwrap();
            text.lines().skip(1).map(|line| line.split(',').map(str::to_owned).collect()).collect()
        };
        Run {
            tables: tables.iter().map(|(name, _)| ((*name).to_owned(), rows(name))).collect(),
            released,
        }
    }

    fn notes(&self, file: &str) -> String {
        let of_file = self.released.notes.iter().filter(|(name, _)| name == file);
        of_file
            .flat_map(|(_, notes)| notes)
            .map(|note| note.en.as_str())
            .collect::<Vec<_>>()
            .join("\n")
    }
}

const VISITS: u32 = 300;

/// The glucose of a visit, in tenths.
fn glucose(visit: u32) -> u32 {
    40 + visit * 37 % 90
}

fn visits() -> String {
    let mut text = "visit_id,patient_id,sex,glucose\n".to_owned();
    for visit in 0..VISITS {
        let (tenths, sex) = (glucose(visit), if visit < 2 { "x" } else { "f" });
        writeln!(text, "V{visit:05},P{:05},{sex},{}.{}", visit / 3, tenths / 10, tenths % 10)
            .unwrap();
    }
    text
}

/// Three results of each visit. One of them is the glucose that the table of visits also contains.
fn labs() -> String {
    let mut text = "visit_id,patient_id,item,value\n".to_owned();
    for visit in 0..VISITS {
        let tenths = glucose(visit);
        let patient = visit / 3;
        writeln!(text, "V{visit:05},P{patient:05},glucose,{}.{}0", tenths / 10, tenths % 10)
            .unwrap();
        writeln!(text, "V{visit:05},P{patient:05},sodium,{}", 130 + visit % 20).unwrap();
        writeln!(text, "V{visit:05},P{patient:05},potassium,3.{}", visit % 10).unwrap();
    }
    text
}

#[test]
fn a_value_with_noise_does_not_stand_exactly_in_another_table() {
    let run = Run::new("", &[("labs.csv", &labs()), ("visits.csv", &visits())]);
    let of_visits: BTreeMap<&str, &str> =
        run.tables["visits.csv"].iter().map(|row| (row[0].as_str(), row[3].as_str())).collect();
    let (mut exact, mut alike) = (0, 0);
    for row in run.tables["labs.csv"].iter().filter(|row| row[2] == "glucose") {
        let raw = f64::from(glucose(row[0][1..].parse().unwrap())) / 10.0;
        let value: f64 = row[3].parse().unwrap();
        alike += u32::from(row[3] == of_visits[row[0].as_str()]);
        exact += u32::from((value - raw).abs() < 1e-9);
    }
    assert_eq!(alike, VISITS);
    // Noise is sometimes zero. If the tables were not treated alike, all values would be exact.
    assert!(exact < VISITS / 10, "{exact}");
    let sodium = run.tables["labs.csv"].iter().filter(|row| row[2] == "sodium");
    assert!(
        sodium.map(|row| row[3].parse::<u32>().unwrap()).all(|value| (130..150).contains(&value))
    );
    assert!(
        run.notes("labs.csv").contains("column value: repeats numbers from visits.csv glucose"),
        "{}",
        run.notes("labs.csv")
    );
}

#[test]
fn a_visit_that_is_left_out_is_so_in_all_tables() {
    let privacy =
        "[privacy]\nquasi-identifiers = [\"sex\"]\nmodels = [\"k=5\"]\nsuppression = 0.01\n";
    let run = Run::new(
        privacy,
        &[
            (
                "labs.csv",
                &labs()
                    .replace("item", "item,sex")
                    .replace(",glucose,", ",glucose,f,")
                    .replace(",sodium,", ",sodium,f,")
                    .replace(",potassium,", ",potassium,f,"),
            ),
            ("visits.csv", &visits()),
        ],
    );
    let of =
        |table: &str| run.tables[table].iter().map(|row| row[0].clone()).collect::<BTreeSet<_>>();
    assert_eq!(of("visits.csv").len() as u32, VISITS - 2);
    assert_eq!(of("labs.csv"), of("visits.csv"));
    assert!(run.notes("labs.csv").starts_with("6 records"), "{}", run.notes("labs.csv"));
}

#[test]
fn who_is_among_the_oldest_at_one_visit_is_so_at_all() {
    let visits = "patient_id,age,site\nP1,88,a\nP1,91,b\nP2,88,c\nP3,45,d\nP1,86,e\n";
    let quoted = visits.replace("c\n", "\"c, \"\"d\"\"\"\n");
    for table in [visits, &quoted, &visits.replace('\n', "\r\n"), visits.trim_end()] {
        let run = Run::new("", &[("visits.csv", table)]);
        let ages: Vec<&str> = run.tables["visits.csv"].iter().map(|row| row[1].as_str()).collect();
        assert_eq!(ages, ["90+", "90+", "88", "45", "90+"], "{table:?}");
    }
}

#[test]
fn beyond_a_persons_contributions_numbers_are_left_out() {
    let run = Run::new("[privacy]\ncontributions = 2\n", &[("visits.csv", &visits())]);
    let mut numbers: BTreeMap<&str, u32> = BTreeMap::new();
    for row in &run.tables["visits.csv"] {
        *numbers.entry(&row[1]).or_default() += u32::from(!row[3].is_empty());
    }
    assert!(numbers.values().all(|numbers| *numbers == 2), "{numbers:?}");
    assert_eq!(run.released.report.loss.epsilon, 2.0);
}
