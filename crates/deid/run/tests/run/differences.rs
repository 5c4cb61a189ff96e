//! Attacks that compare two versions of a release, when one patient has withdrawn between them.

use std::fmt::Write as _;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::plan::Plan;
use serde_json::Value;

use crate::common::runs;

const PLAN: &str = r#"
    [plan]
    name = "versions"
    version = 1
    release-model = "controlled"

    [[rule]]
    match = { column = "patient_id" }
    action = "pseudonymize"

    [[rule]]
    match = { column = "sex" }
    action = "keep"

    [[rule]]
    match = { column = "age" }
    action = "keep"

    [[rule]]
    match = { column = "glucose" }
    action = { laplace = { epsilon = 1.0, lower = 0.0, upper = 40.0, decimals = 1 } }

    [privacy]
    quasi-identifiers = ["sex", "age"]
    models = ["k=5"]
    suppression = 0.05
"#;

const PATIENTS: u32 = 800;

/// The glucose of a visit, in tenths. As in real data, a few values are far from the rest.
fn glucose(patient: u32, visit: u32) -> u32 {
    let draw = (patient * 3 + visit).wrapping_mul(2_654_435_761) >> 16;
    40 + draw % 60 + if draw.is_multiple_of(23) { 150 } else { 0 }
}

/// Three visits of each patient except `without`, and one visit of `odd`, whom no five other
/// patients resemble.
fn visits(without: Option<u32>, odd: Option<u32>) -> String {
    let mut text = "patient_id,sex,age,glucose\n".to_owned();
    if let Some(odd) = odd {
        writeln!(text, "Q{odd},f,101,{}.{}", glucose(odd, 0) / 10, glucose(odd, 0) % 10).unwrap();
    }
    for patient in (0..PATIENTS).filter(|patient| Some(*patient) != without) {
        for visit in 0..3 {
            let tenths = glucose(patient, visit);
            let (sex, age) = (["f", "m"][patient as usize % 2], 30 + patient * 7 % 40);
            writeln!(text, "P{patient:04},{sex},{age},{}.{}", tenths / 10, tenths % 10).unwrap();
        }
    }
    text
}

/// One version: the released file, the report in the release, and the report that the steward
/// keeps.
struct Version {
    released: Vec<f64>,
    leaves: Value,
    stays: Value,
}

fn version(without: Option<u32>, odd: Option<u32>) -> Version {
    let home = tempfile::tempdir().unwrap();
    let input = home.path().join("visits.csv");
    std::fs::write(&input, visits(without, odd)).unwrap();
    let cancelled = AtomicBool::new(false);
    let plan = Plan::from_toml(PLAN).unwrap();
    let out = home.path().join("out");
    let leaves = [u8::from(without.or(odd).is_some()); 32];
    let made = runs::release(&plan, "versions", leaves, &[input], &out, &runs::job(&cancelled));
    let of =
        |text: &str| serde_json::from_str::<Value>(text).unwrap()["files"][0]["assessment"].clone();
    let table = std::fs::read_to_string(out.join("visits.csv")).unwrap();
    Version {
        released: table
            .lines()
            .skip(1)
            .map(|line| line.rsplit_once(',').unwrap().1.parse().unwrap())
            .collect(),
        leaves: of(&std::fs::read_to_string(out.join("report.json")).unwrap()),
        stays: of(&made.report.to_json_text()),
    }
}

/// The sum of the raw values, from the released ones and the figures of a report.
fn raw_sum(released: &[f64], figures: &Value) -> Option<f64> {
    let column = figures["utility"]["columns"]
        .as_array()?
        .iter()
        .find(|column| column["column"] == "glucose")?;
    let figure = |name: &str| column["numeric"][name].as_f64();
    let n = released.len() as f64;
    let mean = released.iter().sum::<f64>() / n;
    let sd = (released.iter().map(|x| (x - mean).powi(2)).sum::<f64>() / n).sqrt();
    Some((mean - figure("mean_shift")? * sd / figure("sd_ratio")?) * figures["records"].as_f64()?)
}

#[test]
fn two_versions_do_not_tell_the_glucose_of_who_withdrew() {
    let first = version(None, None);
    let withdrawn: Vec<u32> = (0..10).map(|i| 13 + i * 77).collect();
    let (mut told_by_steward, mut told_by_release) = (0, 0);
    for patient in &withdrawn {
        let second = version(Some(*patient), None);
        let truth: f64 = (0..3).map(|visit| f64::from(glucose(*patient, visit)) / 10.0).sum();
        let finds = |of: fn(&Version) -> &Value| {
            let difference =
                raw_sum(&first.released, of(&first)).zip(raw_sum(&second.released, of(&second)));
            difference.is_some_and(|(before, after)| ((before - after) - truth).abs() < 0.5)
        };
        told_by_steward += u32::from(finds(|version| &version.stays));
        told_by_release += u32::from(finds(|version| &version.leaves));
    }
    // The attack needs exact figures, so the steward keeps them and they are not released.
    assert_eq!((told_by_steward, told_by_release), (10, 0));
}

#[test]
fn two_versions_do_not_tell_the_glucose_of_who_was_left_out_of_both() {
    let without = version(None, None);
    let (mut told_by_steward, mut told_by_release) = (0, 0);
    for odd in (0..10).map(|i| 29 + i * 61) {
        let with = version(None, Some(odd));
        assert_eq!(with.released.len(), without.released.len(), "nobody resembles him");
        let finds = |of: fn(&Version) -> &Value| {
            let difference =
                raw_sum(&with.released, of(&with)).zip(raw_sum(&without.released, of(&without)));
            let truth = f64::from(glucose(odd, 0)) / 10.0;
            difference.is_some_and(|(more, fewer)| ((more - fewer) - truth).abs() < 0.5)
        };
        told_by_steward += u32::from(finds(|version| &version.stays));
        told_by_release += u32::from(finds(|version| &version.leaves));
    }
    assert_eq!((told_by_steward, told_by_release), (10, 0));
}
