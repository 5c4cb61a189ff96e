//! Runs `scenario.toml`. Each step's output is saved, so an interrupted run resumes.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use medveil_ledger::Suite;
use medveil_node::keys::{KeyFile, Kind};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde::Deserialize;
use serde_json::{Value, json};

use super::people::{HOSPITAL, NEWCOMERS};
use super::{PEOPLE, Showcase};
use crate::layout::PATIENTS;
use crate::tour::WALLET;

#[derive(Deserialize)]
struct Scenario {
    stage: Vec<Stage>,
}

#[derive(Deserialize)]
struct Stage {
    step: Vec<Step>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Step {
    id: String,
    by: String,
    run: String,
    expect: Option<Expect>,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Expect {
    Eventually,
    Refusal,
    Answer,
}

pub(super) fn run(demo: &Showcase, interrupted: &AtomicBool) -> Result<(), Failure> {
    prepare(demo).map_err(Failure::unusable)?;
    let scenario: Scenario =
        toml::from_str(include_str!("scenario.toml")).map_err(Failure::unusable)?;
    let label = demo.console.text("adding sample content, stage", "正在添加示例内容，阶段");
    demo.console.note("");
    for (number, stage) in (1..).zip(&scenario.stage) {
        if stage.step.iter().any(|step| !output_file(demo, &step.id).exists()) {
            demo.console.note(format_args!("{label} {number}/{}", scenario.stage.len()));
        }
        stage.run(demo, interrupted)?;
    }
    Ok(())
}

/// Writes the input files and the new people's keys.
fn prepare(demo: &Showcase) -> Result<(), Box<dyn std::error::Error>> {
    fs::create_dir_all(demo.dir.join(PEOPLE).join(OUTPUTS))?;
    fs::write(demo.dir.join("ethics-approval.txt"), include_str!("ethics-approval.txt"))?;
    fs::write(demo.dir.join("query.toml"), localise(include_str!("query.toml"), demo.console))?;
    write_charts(demo)?;
    // The tour enrols every patient, and leaves the key of the first.
    let (enrolled, key) = (demo.dir.join(WALLET), demo.dir.join(PEOPLE).join(WALLET));
    if enrolled.exists() {
        fs::copy(enrolled, key)?;
        for step in ["invitation", "enrolment"] {
            fs::write(output_file(demo, step), "null")?;
        }
    }
    for person in demo.people.iter().filter(|person| NEWCOMERS.contains(&person.id)) {
        let path = demo.dir.join(&person.key);
        if !path.exists() {
            KeyFile::generate(Kind::Account, Suite::Ed25519)?.write(&path)?;
        }
        let public = KeyFile::read(&path, Kind::Account)?.public();
        fs::write(output_file(demo, person.id), json!({ "public": public }).to_string())?;
    }
    Ok(())
}

/// Gathers the tables that a doctor needs in a folder of their own.
fn write_charts(demo: &Showcase) -> std::io::Result<()> {
    let hospital = demo.dir.join(HOSPITAL);
    let charts = hospital.join("charts");
    fs::create_dir_all(&charts)?;
    for table in ["patients", "visits", "diagnoses", "labs", "medications"] {
        let name = format!("{table}.csv");
        if !charts.join(&name).exists() {
            fs::copy(hospital.join(PATIENTS).join(&name), charts.join(name))?;
        }
    }
    Ok(())
}

impl Stage {
    fn run(&self, demo: &Showcase, interrupted: &AtomicBool) -> Result<(), Failure> {
        let people: BTreeSet<&str> = self.step.iter().map(|step| step.by.as_str()).collect();
        let act = |person: &str| {
            let mut steps = self.step.iter().filter(|step| step.by == person);
            steps.try_for_each(|step| step.run(demo, interrupted))
        };
        std::thread::scope(|scope| {
            let threads: Vec<_> =
                people.into_iter().map(|person| scope.spawn(move || act(person))).collect();
            threads.into_iter().try_for_each(|thread| thread.join().expect("steps do not panic"))
        })
    }
}

impl Step {
    fn run(&self, demo: &Showcase, interrupted: &AtomicBool) -> Result<(), Failure> {
        let (file, start) = (output_file(demo, &self.id), Instant::now());
        if file.exists() {
            return Ok(());
        }
        demo.catch_up(&self.by)?;
        let line = localise(&self.run, demo.console);
        let args: Vec<String> =
            split(&line).map(|word| resolve(demo, word).unwrap_or_else(|| word.into())).collect();
        let failed = |error: &str| Failure::Refused(format!("{}: {error}", self.id));
        let output = loop {
            if interrupted.load(Ordering::SeqCst) {
                return Err(failed(demo.console.text("interrupted", "已中断")));
            }
            match (demo.run(&self.by, &args), self.expect) {
                (Err(Failure::Refused(_)), Some(Expect::Refusal)) => break Value::Null,
                (Ok(_), Some(Expect::Refusal)) => return Err(failed("expected a refusal")),
                (Ok(job), Some(Expect::Answer)) if job["stage"] != "answered" => {
                    if job["stage"] == "failed" || start.elapsed() > TIMEOUT {
                        return Err(failed("the query has no answer"));
                    }
                    std::thread::sleep(Duration::from_millis(500));
                }
                (Ok(output), _) => break output,
                (Err(_), Some(Expect::Eventually)) if start.elapsed() < TIMEOUT => {
                    std::thread::sleep(Duration::from_millis(500));
                }
                (Err(failure), _) => return Err(failed(&failure.to_string())),
            }
        };
        fs::write(file, output.to_string()).map_err(Failure::unusable)
    }
}

fn output_file(demo: &Showcase, step: &str) -> PathBuf {
    demo.dir.join(PEOPLE).join(OUTPUTS).join(step).with_extension("json")
}

/// Fills in the `{STEP.FIELD}` at the end of a word.
fn resolve(demo: &Showcase, word: &str) -> Option<String> {
    let (prefix, reference) = word.strip_suffix('}')?.split_once('{')?;
    let (step, field) = reference.split_once('.')?;
    let output: Value = serde_json::from_slice(&fs::read(output_file(demo, step)).ok()?).ok()?;
    let value = output.get(field)?;
    let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    Some(format!("{prefix}{text}"))
}

/// Keeps one language of each quoted `"English|中文"`.
fn localise(text: &str, console: Console) -> String {
    let pieces = text
        .split('"')
        .map(|piece| piece.split_once('|').map_or(piece, |(en, zh)| console.text(en, zh)));
    pieces.collect::<Vec<_>>().join("\"")
}

/// Splits a command line at spaces outside double quotes.
fn split(line: &str) -> impl Iterator<Item = &str> {
    line.split('"').enumerate().flat_map(|(index, piece)| {
        if index % 2 == 1 { vec![piece] } else { piece.split_whitespace().collect() }
    })
}

const OUTPUTS: &str = "steps";

/// The time for a registration, release or answer, also on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(240);
