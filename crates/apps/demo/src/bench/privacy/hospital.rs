//! Generates a hospital and makes releases of it.

use std::collections::{BTreeMap, HashMap};
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use medveil_deid_core::action::{Cell, Change, Effect, Secret, Site};
use medveil_deid_core::assess::Grade;
use medveil_deid_core::extract::Extract;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::{Knowledge, builtin, required_class};
use medveil_deid_core::study::{MasterKey, Study};
use medveil_run as dataset;
use medveil_run::{DatasetError, Request, RunOutcome};
use medveil_schema::Schema;
use medveil_steward::command::plan_file::{load_plan, plan_folder};
use medveil_steward::failure::Failure;
use tempfile::TempDir;

use super::tables::{FILES, Table, Tables, job};
use crate::bench::args::BenchArgs;
use crate::bench::own_process::run_itself;

const SEED: u64 = 1;
/// The class size for `anonymize`, and for plans that require none.
const K: u64 = 5;
/// The columns for `anonymize`: those that the recipient knows, and those that are dropped because
/// they identify a person. The number of the visit stays, to check the results.
const KNOWN: &str = "sex,birth_date,age,district_code,department,admit_date,diagnosis_code";
const DROPPED: &str =
    "patient_id,name,resident_id,phone,address,postcode,insurance_no,discharge_date,diagnosis";

/// A synthetic hospital in a temporary folder.
pub(super) struct Hospital {
    folder: TempDir,
    pub(super) tables: Tables,
}

/// The result of running a plan.
pub(super) struct Outcome {
    pub(super) name: String,
    pub(super) k: u64,
    /// The release, or the reason for its refusal.
    pub(super) release: Result<Release, String>,
}

/// A release, and what the product says about it.
#[derive(Default)]
pub(super) struct Release {
    pub(super) tables: Tables,
    /// The raw row of each released visit, for scoring.
    pub(super) origins: Vec<usize>,
    /// The largest shift in days of each shifted column of the visits.
    pub(super) shifts: HashMap<String, i32>,
    /// The quasi-identifiers of each file.
    pub(super) quasi_identifiers: BTreeMap<String, Vec<String>>,
    /// The reported risks of the visits.
    pub(super) highest_risk: Option<f64>,
    pub(super) average_risk: Option<f64>,
    /// What the report states for a recipient who knows one visit.
    pub(super) expected: Option<Grade>,
}

/// The plans of the command line, or else all built-in ones.
pub(super) fn plans(args: &BenchArgs) -> Vec<&str> {
    if args.plan.is_empty() {
        builtin::list().iter().map(|plan| plan.name).collect()
    } else {
        args.plan.iter().map(String::as_str).collect()
    }
}

impl Hospital {
    pub(super) fn generate(args: &BenchArgs, patients: u64) -> Result<Hospital, Failure> {
        let folder = match &args.dir {
            Some(dir) => tempfile::tempdir_in(dir),
            None => tempfile::tempdir(),
        }
        .map_err(Failure::unusable)?;
        let raw = folder.path().join("hospital");

        medveil_synth::csv::write_all(&raw, patients, SEED, &mut |_| {})
            .map_err(Failure::unusable)?;
        Ok(Hospital { tables: Tables::read(&raw)?, folder })
    }

    /// Releases `files` together under a plan.
    pub(super) fn deidentify(&self, name: &str, files: &[&str]) -> Result<Outcome, Failure> {
        let mut plan = load_plan(name)?;
        // Only their order tells the origin of records without pseudonyms. The search ignores it.
        plan.head.order = None;
        let plan = &plan;
        let scratch = tempfile::tempdir_in(&self.folder).map_err(Failure::unusable)?;
        let out = scratch.path().join("release");
        let key = MasterKey::from_bytes([1; 32]);
        let inputs: Vec<PathBuf> = files.iter().map(|file| self.path(file)).collect();
        let answers = keep_open_columns(name, &inputs, scratch.path())?;
        let study = Study::new(&key, "bench", plan.head.suite, None).with_extract(answers);
        let request = Request {
            inputs: &inputs,
            plan,
            key: &key,
            study: &study,
            folder: plan_folder(name),
            earlier: &[],
            output_leaf_key: [0; 32],
            time: "",
            language: medveil_deid_core::detect::Language::En,
            settled: &BTreeMap::new(),
            trial: None,
        };
        let cancelled = AtomicBool::new(false);
        let done = dataset::deidentify_and_approve(
            &request,
            &out,
            false,
            &job(&cancelled),
            &mut |_, _| Ok(()),
        );
        let k = plan.privacy.as_ref().and_then(required_class).unwrap_or(K);
        let name = plan.head.name.clone();
        let RunOutcome { released: done, measurement, .. } = match done {
            Err(DatasetError::Refused { reasons, .. }) => {
                let reasons = Vec::from_iter(reasons.iter().map(ToString::to_string));
                return Ok(Outcome { name, k, release: Err(reasons.join("; ")) });
            }
            other => other?,
        };
        let expected = measurement.grade(Knowledge::OneVisit).copied();
        let mut release = Release { tables: Tables::read(&out)?, expected, ..Release::default() };
        for file in &done.report.files {
            let Some(assessment) = &file.assessment else { continue };
            release
                .quasi_identifiers
                .insert(file.path.clone(), assessment.quasi_identifiers.clone());
            if let Some(risk) = assessment.after.as_ref().filter(|_| file.path == FILES[0]) {
                release.highest_risk = Some(risk.prosecutor.maximum);
                release.average_risk = Some(risk.prosecutor.average.value);
            }
        }
        let visits = done.receipt.files.iter().filter(|file| file.path == FILES[0]);
        let mut pseudonyms = self.visit_rows();
        for column in visits.flat_map(|file| &file.rules) {
            let Some(rule) = column.rule.map(|rule| &plan.rules[rule - 1]) else { continue };
            let name = column.matched.rsplit(' ').next().unwrap_or_default();
            if Change::of(&column.action) == Change::Shifted {
                let parameters = rule.action.parameters();
                let days = parameters["max-days"].as_i64().unwrap_or(365) as i32;
                release.shifts.insert(name.to_owned(), days);
            }
            if name == "visit_id" {
                let site = Site { study: &study, kind: Some(Kind::VisitNumber), label: name };
                let transform = rule.action.prepare(&site).map_err(Failure::unusable)?;
                let noise = study.noise("visits.csv");
                for (row, id) in self.tables.visits.column("visit_id").enumerate() {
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

        release.origins = origins(&release.tables.visits, &pseudonyms)?;
        Ok(Outcome { name, k, release: Ok(release) })
    }

    /// Releases the visits with `anonymize`.
    pub(super) fn anonymize(&self, local: bool) -> Result<Outcome, Failure> {
        let name = if local { "anonymize k = 5, --local" } else { "anonymize k = 5" };
        let out = self.folder.path().join(if local { "local.csv" } else { "global.csv" });
        let (table, path) = (self.path(FILES[0]).display().to_string(), out.display().to_string());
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
        let visits = Table::read(&out)?;
        let known = KNOWN.split(',').map(str::to_owned).collect();
        let release = Release {
            origins: origins(&visits, &self.visit_rows())?,
            tables: Tables { visits, ..Tables::default() },
            quasi_identifiers: [(FILES[0].to_owned(), known)].into(),
            highest_risk: Some(1.0 / said["min_class"].as_f64().unwrap_or(1.0).max(1.0)),
            ..Release::default()
        };
        Ok(Outcome { name: name.to_owned(), k: K, release: Ok(release) })
    }

    fn path(&self, file: &str) -> PathBuf {
        self.folder.path().join("hospital").join(file)
    }

    fn visit_rows(&self) -> HashMap<String, usize> {
        self.tables.visits.column("visit_id").map(str::to_owned).zip(0..).collect()
    }
}

/// Answers that the open columns leave. A draft would lack them, and so look safer than a release.
fn keep_open_columns(plan: &str, inputs: &[PathBuf], folder: &Path) -> Result<Extract, Failure> {
    let dictionary = folder.join("dictionary.toml");
    let answer = ["review", "--plan", plan, "--by", "Benchmark", "--set", "unanswered=keep"];
    let mut arguments = Vec::from_iter(answer.map(OsStr::new));
    arguments.extend([OsStr::new("--json"), OsStr::new("--schema"), dictionary.as_os_str()]);
    arguments.extend(inputs.iter().map(|input| input.as_os_str()));
    run_itself(&arguments, std::process::Stdio::null())?;

    let text = std::fs::read_to_string(dictionary).map_err(Failure::unusable)?;
    Ok(Extract::declared(Schema::from_toml(&text).map_err(Failure::unusable)?))
}

fn origins(visits: &Table, rows: &HashMap<String, usize>) -> Result<Vec<usize>, Failure> {
    let is_complete = rows.values().max().is_some_and(|last| last + 1 == visits.rows());
    if is_complete && visits.column("visit_id").all(str::is_empty) {
        return Ok((0..visits.rows()).collect());
    }
    let origins: Option<_> = visits.column("visit_id").map(|id| rows.get(id).copied()).collect();
    origins.ok_or_else(|| Failure::unusable("the plan must keep or pseudonymise `visit_id`"))
}
