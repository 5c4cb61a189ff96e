//! `medveil bench jobs`: cohort counts, a regression, and a round of learning at five hospitals.
//!
//! Everything runs on one thread, so the seconds are CPU seconds on an idle machine.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use medveil_commands::command::job_failure::failed;
use medveil_deid_core::study::{Prf, Suite};
use medveil_jobs::joint::{Combiner, Hospital, Member, Terms};
use medveil_jobs::{Answer, JobError, PRESETS, Question, Told};
use medveil_run::TableColumns;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_steward::resources::peak_memory;
use medveil_table::{Hints, Job};
use serde_json::{Value, json};

use super::args::BenchArgs;

/// The predictors of the regression.
const PREDICTORS: usize = 20;

/// The hospitals of learning, the patients of each, and the rounds that are timed.
const HOSPITALS: u8 = 5;
const PATIENTS: u64 = 20;
const ROUNDS: u32 = 3;

/// One in ten visits has the first diagnosis.
const DIAGNOSES: [&str; 10] =
    ["E11.9", "I10", "J06.9", "A09.9", "R50.9", "J18.9", "S72.0", "B01.9", "K76.0", "M54.5"];

/// Runs the benchmarks, with their data in `folder`.
pub fn run(args: &BenchArgs, folder: &Path, console: &Console) -> Result<(), Failure> {
    let rows = (args.size as u64 / 100).max(10_000);
    let mut results = vec![learning(folder)?];
    results.extend(cohorts(folder, rows)?);
    results.extend(regressions(folder, rows / 10)?);
    if args.json {
        let peak = peak_memory();
        return console
            .json(&json!({ "benchmark": "jobs", "results": results, "peak_memory_bytes": peak }));
    }
    for of in &results {
        let number = |name: &str| of[name].as_f64().unwrap_or_default();
        let (name, rows) = (of["name"].as_str().unwrap_or_default(), number("rows"));
        let (read, seconds) = (number("read_seconds"), number("seconds"));
        console.print(match of["parameters"].as_u64() {
            Some(parameters) => format!(
                "{name}: {HOSPITALS} hospitals, {parameters} parameters: {seconds:.2} s a round \
                 for all sides together, {:.1} MB a reply",
                number("reply_bytes") / 1e6
            ),
            None => format!(
                "{name}: {rows} rows: {read:.2} s to read the CSV, {seconds:.2} s to answer ({:.1} \
                 million rows/s in all)",
                rows / (read + seconds) / 1e6
            ),
        })?;
    }
    Ok(())
}

fn cohorts(folder: &Path, rows: u64) -> Result<Vec<Value>, Failure> {
    let path = folder.join("visits.csv");
    write(&path, "patient_id,sex,age,diagnosis_code", rows, |file, row| {
        let patient = mix(row, 0) % (rows / 10);
        let (sex, age) = (["F", "M"][patient as usize % 2], mix(patient, 1) % 90);
        writeln!(file, "P{patient:08},{sex},{age},{}", DIAGNOSES[mix(row, 2) as usize % 10])
    })?;
    let mut results = Vec::new();
    let diabetes = r#"where = [{ column = "diagnosis_code", starts-with = "E11" }]"#;
    let by = r#"by = [{ column = "sex" }, { column = "age", bands = [18, 45, 65] }]"#;
    let amounts = r#"measure = [{ column = "age", quantiles = [0.25, 0.5, 0.75] }]"#;
    for (name, parts) in [
        ("cohort", vec![diabetes]),
        ("cohort by sex and age", vec![diabetes, by]),
        ("cohort by sex and age, with mean and quartiles", vec![diabetes, by, amounts]),
        ("all records by sex and age", vec![by]),
    ] {
        let question = question("table", "visits", &parts.join("\n"))?;
        let (tables, read) = timed(|| read(&question, &path))?;
        let (_, seconds) =
            timed(|| Answer::new(&question, &tables, &key(), PRESETS[1], &Told::default()))?;
        results
            .push(json!({ "name": name, "rows": rows, "read_seconds": read, "seconds": seconds }));
    }
    Ok(results)
}

fn regressions(folder: &Path, rows: u64) -> Result<Vec<Value>, Failure> {
    let path = folder.join("values.csv");
    values(&path, rows)?;
    let mut results = Vec::new();
    for (name, outcome) in
        [("linear regression", "\"y\""), ("logistic regression", "\"yes\", is = \"1\"")]
    {
        let parts = format!("outcome = {{ column = {outcome} }}\n{}", predictors(""));
        let question = question("regression", "values", &parts)?;
        let (tables, read) = timed(|| read(&question, &path))?;
        let (_, seconds) =
            timed(|| Answer::new(&question, &tables, &key(), PRESETS[1], &Told::default()))?;
        results
            .push(json!({ "name": name, "rows": rows, "read_seconds": read, "seconds": seconds }));
    }
    Ok(results)
}

/// With so few patients, a round is nearly all clipping, noise, masks, signatures and adding.
fn learning(folder: &Path) -> Result<Value, Failure> {
    let path = folder.join("values.csv");
    values(&path, PATIENTS)?;
    let parts = format!(
        "outcome = {{ column = \"yes\", is = \"1\" }}\n{}\n\
         learning = {{ model = \"network\", hidden = [310, 300] }}\n\
         privacy = {{ epsilon = 1.0, delta = 1e-6 }}",
        predictors(", range = [0, 10]")
    );
    let question = question("learning", "values", &parts)?;
    let hospitals = (0..HOSPITALS).map(|at| hospital(&question, at, read(&question, &path)?));
    let mut hospitals: Vec<Hospital> = hospitals.collect::<Result<_, _>>().map_err(failed)?;
    let roster: Vec<Member> = hospitals.iter().map(Hospital::member).collect();
    let mut combiner = Combiner::new(terms(&question), &roster).map_err(failed)?;
    let (mut memories, mut replies) = (vec![Vec::new(); roster.len()], BTreeMap::new());
    let ((), seconds) = timed(|| {
        for _ in 0..ROUNDS {
            let call = combiner.call();
            for (hospital, memory) in hospitals.iter_mut().zip(&mut memories) {
                replies.insert(hospital.member().name, hospital.reply(&roster, &call, memory)?);
            }
            combiner.combine(&replies)?;
        }
        Ok(())
    })?;
    Ok(json!({
        "name": "learning",
        "parameters": (PREDICTORS + 1) * 310 + 311 * 300 + 301,
        "seconds": seconds / f64::from(ROUNDS),
        "reply_bytes": replies.values().map(Vec::len).max(),
    }))
}

/// Amounts with two decimals, an amount that depends on them, and a yes or no that does.
fn values(path: &Path, rows: u64) -> Result<(), Failure> {
    let names: Vec<String> = (0..PREDICTORS).map(|at| format!("x{at}")).collect();
    write(path, &format!("patient_id,{},y,yes", names.join(",")), rows, |file, row| {
        let amount = |at: u64| (mix(row, at) % 1000) as f64 / 100.0;
        write!(file, "P{row:08}")?;
        (0..PREDICTORS as u64).try_for_each(|at| write!(file, ",{}", amount(at)))?;
        let y = amount(0) - amount(1) + 2.0 * amount(100) + amount(101);
        writeln!(file, ",{y:.2},{}", u8::from(y > 15.0))
    })
}

fn predictors(more: &str) -> String {
    let all: Vec<String> =
        (0..PREDICTORS).map(|at| format!("{{ column = \"x{at}\"{more} }}")).collect();
    format!("predictors = [{}]", all.join(", "))
}

fn write(
    path: &Path,
    header: &str,
    rows: u64,
    row: impl Fn(&mut BufWriter<File>, u64) -> io::Result<()>,
) -> Result<(), Failure> {
    let write = || {
        let mut file = BufWriter::new(File::create(path)?);
        writeln!(file, "{header}")?;
        (0..rows).try_for_each(|at| row(&mut file, at))?;
        file.flush()
    };
    write().map_err(Failure::unusable)
}

/// A number that looks random, by the last steps of SplitMix64.
fn mix(row: u64, column: u64) -> u64 {
    let z = (row << 8 | column).wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let z = (z ^ z >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let z = (z ^ z >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ z >> 31
}

fn question(kind: &str, from: &str, parts: &str) -> Result<Question, Failure> {
    let text = format!("kind = \"{kind}\"\ntitle = \"bench\"\nfrom = \"{from}\"\n{parts}");
    Question::parse(&text).map_err(failed)
}

fn read(question: &Question, path: &Path) -> Result<Vec<TableColumns>, JobError> {
    let job = Job {
        threads: NonZeroUsize::MIN,
        memory: 128 << 20,
        max_record: 1 << 20,
        hints: Hints::default(),
        cancelled: &AtomicBool::new(false),
        progress: &|_| (),
    };
    medveil_jobs::read(question, &[path.to_owned()], &job)
}

fn key() -> Prf {
    Prf::new(Suite::International, &[0; 32])
}

fn terms(question: &Question) -> Terms {
    Terms { job: [0; 32], question: question.clone(), rules: PRESETS[1], least: 1, budget: None }
}

fn hospital(question: &Question, at: u8, tables: Vec<TableColumns>) -> Result<Hospital, JobError> {
    Hospital::new(terms(question), &at.to_string(), &[at; 32], tables, key(), None)
}

fn timed<T>(work: impl FnOnce() -> Result<T, JobError>) -> Result<(T, f64), Failure> {
    let start = Instant::now();
    Ok((work().map_err(failed)?, start.elapsed().as_secs_f64()))
}
