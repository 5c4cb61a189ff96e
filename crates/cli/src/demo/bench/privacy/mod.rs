//! `medveil bench privacy`: measures how many persons a recipient finds in releases of a synthetic
//! hospital, and how useful the releases are.
//!
//! The recipient knows the sex, birth date, postcode and district of a person. Of one visit the
//! recipient knows the date, the department and the diagnosis. The plan is known too, and therefore
//! the result of each known value. Shifted dates are known to within the shift. The attack is tried
//! on persons drawn with a fixed seed, and is checked against the hospital's own table. It does not
//! use the product's own measurement of risk.
//!
//! - `attack.rs` simulates the recipient.
//! - `kept.rs` measures the usefulness of a release.

mod attack;
mod settings;
mod utility;

use std::collections::{BTreeMap, HashMap};
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use attack::{AttackResult, Released, Shift, Visits};
use medveil_clinical::dataset::{self, DatasetError, Request};
use medveil_deid::action::{Cell, Change, Effect, Secret, Site};
use medveil_deid::assess::required_class;
use medveil_deid::plan::builtin;
use medveil_deid::study::{MasterKey, Study};
use serde_json::{Value, json};

use self::settings::job;
use self::utility::ReleaseAnswers;
use super::args::BenchArgs;
use super::own_process::run_itself;
use crate::command::plan_file::{load_plan, plan_folder};
use crate::console::Console;
use crate::failure::Failure;

/// The number of patients in the hospital.
const PATIENTS: u64 = 5_000;
const SEED: u64 = 1;
/// The columns for `anonymize`: those that the recipient knows, and those that are dropped because
/// they identify a person. The number of the visit stays, to check the results.
const KNOWN: &str = "sex,birth_date,age,district_code,department,admit_date,diagnosis_code";
const DROPPED: &str =
    "patient_id,name,resident_id,phone,address,postcode,insurance_no,discharge_date,diagnosis";

/// A row of the table.
struct Line {
    name: String,
    /// The highest and the average risk that the product reports, or the reason of its refusal.
    said: Result<(f64, f64), String>,
    k: u64,
    found: AttackResult,
    /// The shares of persons who would be found according to the report.
    expected: Option<medveil_deid::assess::Found>,
    kept: ReleaseAnswers,
}

/// Makes a release with each built-in plan, or with the named ones, and looks for persons in it.
pub(super) fn run(args: &BenchArgs, console: &Console) -> Result<(), Failure> {
    let folder = match &args.dir {
        Some(dir) => tempfile::tempdir_in(dir),
        None => tempfile::tempdir(),
    }
    .map_err(Failure::unusable)?;
    let raw = folder.path().join("hospital");
    let patients = args.patients.unwrap_or(PATIENTS);
    medveil_synth::csv::write_all(&raw, patients, SEED, &mut |_| {}).map_err(Failure::unusable)?;
    let table = raw.join("visits.csv");
    let visits = Visits::read(&table)?;
    let mut lines = Vec::new();
    let built_in = builtin::list().iter().map(|plan| plan.name);
    let plans: Vec<&str> = match args.plan.is_empty() {
        true => built_in.collect(),
        false => args.plan.iter().map(String::as_str).collect(),
    };
    for name in plans {
        console.note(name);
        lines.push(by_plan(name, &table, &visits, folder.path())?);
    }
    if args.plan.is_empty() {
        for local in [false, true] {
            lines.push(by_search(local, &table, &visits, folder.path())?);
        }
    }
    match args.json {
        true => console.json(&json!({
            "patients": patients, "sought": attack::SOUGHT,
            "raw": ReleaseAnswers::of_raw(&visits).json(),
            "releases": lines.iter().map(Line::json).collect::<Vec<_>>(),
        })),
        false => lines.iter().try_for_each(|line| console.print(line.text(console))),
    }
}

fn by_plan(name: &str, table: &Path, visits: &Visits, folder: &Path) -> Result<Line, Failure> {
    let plan = &load_plan(name)?;
    let out = folder.join(&plan.head.name);
    let key = MasterKey::from_bytes([1; 32]);
    let study = Study::new(&key, "bench", plan.head.suite, None);
    let inputs = [PathBuf::from(table)];
    let request = Request {
        inputs: &inputs,
        plan,
        key: &key,
        study: &study,
        folder: plan_folder(name),
        earlier: &[],
        output_leaf_key: [0; 32],
        time: "",
        language: medveil_deid::detect::Language::En,
        settled: &BTreeMap::new(),
    };
    let done = dataset::deidentify(&request, &out, false, &job(&AtomicBool::new(false)));
    let k = plan.privacy.as_ref().and_then(required_class).unwrap_or(5);
    let name = plan.head.name.clone();
    let done = match done {
        Err(DatasetError::Refused { reasons, .. }) => {
            let said = Err(reasons.join("; "));
            return Ok(Line {
                name,
                said,
                k,
                found: AttackResult::default(),
                expected: None,
                kept: ReleaseAnswers::default(),
            });
        }
        other => other?,
    };
    let assessment = done.report.files.iter().find_map(|file| file.assessment.as_ref());
    let after = assessment.and_then(|assessment| assessment.after.as_ref());
    let said = after.map(|risk| (risk.prosecutor.maximum, risk.prosecutor.average.value));
    let expected = assessment.and_then(|assessment| assessment.found);
    let quasi_identifiers = assessment.map(|a| a.quasi_identifiers.clone()).unwrap_or_default();
    let mut shifts = HashMap::new();
    let mut pseudonyms = HashMap::new();
    for column in &done.receipt.files[0].rules {
        let Some(rule) = column.rule.map(|rule| &plan.rules[rule - 1]) else { continue };
        let name = column.matched.rsplit(' ').next().unwrap_or_default();
        if Change::of(&column.action) == Change::Shifted {
            let parameters = rule.action.parameters();
            let days = parameters["max-days"].as_i64().unwrap_or(365) as i32;
            shifts.insert(name.to_owned(), Shift { days });
        }
        if name == "visit_id" {
            let site = Site {
                study: &study,
                kind: Some(medveil_deid::kind::Kind::VisitNumber),
                label: name,
            };
            let transform = rule.action.prepare(&site).map_err(Failure::unusable)?;
            let noise = study.noise("visits.csv");
            for (row, id) in visits.column("visit_id").enumerate() {
                let record = noise.record(0, [0; 32]);
                let cell =
                    Cell { value: Secret(id), subject: None, record: &record, occurrence: 0 };
                let mut text = String::new();
                if transform.apply(&cell, &mut text) == Ok(Effect::Replaced) {
                    pseudonyms.insert(text, row);
                }
            }
        }
    }
    let released = Released::read(&out.join("visits.csv"), &pseudonyms, shifts)?;
    let found = attack::look(visits, &released, &quasi_identifiers, k);
    Ok(Line {
        name,
        said: said.ok_or_else(|| "not measured".to_owned()),
        k,
        found,
        expected,
        kept: ReleaseAnswers::new(visits, &released),
    })
}

fn by_search(local: bool, table: &Path, visits: &Visits, folder: &Path) -> Result<Line, Failure> {
    let name = if local { "anonymize k = 5, --local" } else { "anonymize k = 5" };
    let out = folder.join(if local { "local.csv" } else { "global.csv" });
    let (table, path) = (table.display().to_string(), out.display().to_string());
    let columns = ["--quasi-identifiers", KNOWN, "--drop", DROPPED, "--keep", "visit_id"];
    let asked = [
        "--subject",
        "patient_id",
        "--model",
        "k=5",
        "--suppression",
        "0.05",
        "--json",
        "--out",
        &path,
    ];
    let mut arguments = [&["anonymize", &table][..], &columns, &asked].concat();
    if local {
        arguments.push("--local");
    }
    let said = run_itself(&arguments, std::process::Stdio::null())?;
    let rows =
        visits.column("visit_id").enumerate().map(|(row, id)| (id.to_owned(), row)).collect();
    let released = Released::read(&out, &rows, HashMap::new())?;
    let known: Vec<String> = KNOWN.split(',').map(str::to_owned).collect();
    let found = attack::look(visits, &released, &known, 5);
    let highest = 1.0 / said["min_class"].as_f64().unwrap_or(1.0).max(1.0);
    let said = Ok((highest, found.average_risk));
    Ok(Line {
        name: name.to_owned(),
        said,
        k: 5,
        found,
        expected: None,
        kept: ReleaseAnswers::new(visits, &released),
    })
}

impl Line {
    fn json(&self) -> Value {
        let (highest, average) = match &self.said {
            Ok((highest, average)) => (json!(highest), json!(average)),
            Err(_) => (Value::Null, Value::Null),
        };
        json!({
            "name": self.name, "refused": self.said.as_ref().err(), "highest_risk": highest,
            "average_risk": average,
            "found_for_certain": self.found.certain, "found_by_best_guess": self.found.guess,
            "expected_for_certain": self.expected.map(|found| found.certain),
            "expected_by_best_guess": self.expected.map(|found| found.guess), "k": self.k,
            "persons": self.found.persons, "persons_in_small_classes": self.found.in_small_classes,
            "kept": self.kept.json(),
        })
    }

    fn text(&self, console: &Console) -> String {
        let say = |en: &'static str, zh: &'static str| console.text(en, zh);
        let percent = |share: f64| format!("{:.1} %", share * 100.0);
        let (highest, average) = match &self.said {
            Err(reason) => {
                return format!("{}: {} ({reason})", self.name, say("refused", "拒绝发布"));
            }
            Ok((highest, average)) => (percent(*highest), percent(*average)),
        };
        let expected = self.expected.map_or_else(String::new, |found| {
            format!(
                " ({} {} / {})",
                say("expected:", "报告预计："),
                percent(found.certain),
                percent(found.guess)
            )
        });
        format!(
            "{}: {} {highest} / {average}; {} {} / {}{expected}; {} {}: {} / {}; {}",
            self.name,
            say("the report says, highest / average:", "报告所述最高/平均风险："),
            say("found for certain / by best guess:", "确定找到/最佳猜测："),
            percent(self.found.certain),
            percent(self.found.guess),
            say("persons in classes of fewer than", "所在等价类人数小于该值的人："),
            self.k,
            self.found.in_small_classes,
            self.found.persons,
            self.kept.text(console),
        )
    }
}
