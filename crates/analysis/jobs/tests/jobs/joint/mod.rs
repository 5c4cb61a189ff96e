//! Questions over several hospitals.

mod analyses;
mod attacks;
mod bad_input;
mod cell_key;
mod changes;
mod coverage;
mod design;
mod doubts;
mod faults;
mod figures;
mod guessing;
mod implied;
mod noise;
mod quantiles;
mod sequences;
mod simplex;
mod studies;
mod tables;
mod wire;

use std::cell::Cell as Counter;
use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::study::{Prf, Suite};
use medveil_jobs::joint::{self, Combiner, Hospital, Member, Progress, Terms};
use medveil_jobs::{Answer, Doubt, JobError, Query, Question, Records, Rules, Told};
use medveil_run::TableColumns;
use medveil_table::{Hints, Job};
use serde_json::Value;

/// The records for which `reference/compare.py` has asked other libraries.
const REFERENCE: &str = include_str!("../../reference/patients.csv");

const PREDICTORS: &str =
    r#"predictors = [{ column = "age" }, { column = "bmi" }, { column = "ward" }]"#;
const DIED: &str = r#"outcome = { column = "status", is = "died" }"#;

/// Hospitals `h0`, `h1` and so on, each with a table `patients`, and one recipient.
struct Hospitals {
    folder: tempfile::TempDir,
    count: usize,
    jobs: Counter<u8>,
    /// Whether the hospitals keep a record of the recipient.
    remember: bool,
    budget: Option<f64>,
    rules: Rules,
    /// The doubts that the owners overrule.
    released: &'static [Doubt],
    /// Whether noise depends on the version of the data. In Medveil 0.4.0 it does not.
    has_versions: bool,
}

/// A job that is played round by round.
struct Play {
    terms: Terms,
    combiner: Combiner,
    hospitals: Vec<Hospital>,
    memories: Vec<Vec<u8>>,
}

impl Hospitals {
    /// Each row goes to the hospital with its number.
    fn new(header: &str, rows: impl Iterator<Item = (usize, String)>) -> Hospitals {
        let mut texts: BTreeMap<usize, String> = BTreeMap::new();
        for (at, row) in rows {
            *texts.entry(at).or_insert_with(|| format!("{header}\n")) += &format!("{row}\n");
        }
        let folder = tempfile::tempdir().unwrap();
        let (count, jobs) = (texts.len(), Counter::new(0));
        let hospitals = Hospitals {
            folder,
            count,
            jobs,
            remember: false,
            budget: None,
            rules: cms(),
            released: &[],
            has_versions: true,
        };
        for (at, text) in texts {
            std::fs::create_dir(hospitals.path("h", at)).unwrap();
            std::fs::write(hospitals.path("h", at).join("patients.csv"), text).unwrap();
        }
        hospitals
    }

    /// The reference records, at the hospital that `place` gives for a row and its site.
    fn reference(place: impl Fn(usize, usize) -> usize) -> Hospitals {
        let (header, rows) = REFERENCE.split_once('\n').unwrap();
        let site =
            |row: &str| [",north,", ",south,", ",east,"].iter().position(|of| row.contains(of));
        let placed = |(at, row): (usize, &str)| (place(at, site(row).unwrap()), row.to_owned());
        Hospitals::new(header, rows.lines().enumerate().map(placed))
    }

    fn remembering(self) -> Hospitals {
        Hospitals { remember: true, ..self }
    }

    fn path(&self, kind: &str, at: usize) -> PathBuf {
        self.folder.path().join(format!("{kind}{at}"))
    }

    fn terms(&self, question: &Question) -> Terms {
        self.jobs.set(self.jobs.get() + 1);
        let (job, question) = ([self.jobs.get(); 32], question.clone());
        Terms { job, question, rules: self.rules, least: 3, budget: self.budget }
    }

    fn tables(&self, at: usize, question: &Question) -> Result<Vec<TableColumns>, JobError> {
        Ok(self.records_for(at, &question.clone().into())?.tables)
    }

    fn records_for(&self, at: usize, query: &Query) -> Result<Records, JobError> {
        let job = Job {
            threads: NonZeroUsize::MIN,
            memory: 16 << 20,
            max_record: 1 << 20,
            progress: &|_| (),
            cancelled: &AtomicBool::new(false),
            hints: Hints::default(),
        };
        let mut records = query.read(&[self.path("h", at)], &job)?;
        if !self.has_versions {
            records.tables.iter_mut().for_each(|table| table.sketches.clear());
        }
        Ok(records)
    }

    fn hospital(&self, at: usize, terms: &Terms) -> Hospital {
        let mut seed = terms.job;
        seed[0] = at as u8;
        let tables = self.tables(at, &terms.question).unwrap();
        let told = self.remember.then(|| self.path("told", at));
        Hospital::new(terms.clone(), &format!("h{at}"), &seed, tables, key(at), told).unwrap()
    }

    fn ask(&self, question: &Question) -> Result<Answer, JobError> {
        self.ask_first(self.count, question)
    }

    fn ask_first(&self, count: usize, question: &Question) -> Result<Answer, JobError> {
        let terms = self.terms(question);
        let mut all: Vec<Hospital> = (0..count).map(|at| self.hospital(at, &terms)).collect();
        joint::run_releasing(terms, &mut all, self.released)
    }

    /// The answer of one hospital, without any rounds.
    fn ask_alone(&self, at: usize, question: &Question) -> Result<Answer, JobError> {
        let told = Told::read(&self.path("told", at), &key(at))?.releasing(self.released);
        let answer =
            Answer::new(question, &self.tables(at, question)?, &key(at), self.rules, &told)?;
        if self.remember {
            told.add(&answer)?;
        }
        Ok(answer)
    }

    fn play(&self, question: &Question) -> Play {
        let terms = self.terms(question);
        let hospitals: Vec<_> = (0..self.count).map(|at| self.hospital(at, &terms)).collect();
        let roster: Vec<Member> = hospitals.iter().map(Hospital::member).collect();
        let combiner = Combiner::new(terms.clone(), &roster).unwrap();
        Play { terms, combiner, hospitals, memories: vec![Vec::new(); self.count] }
    }
}

impl Play {
    fn replies(&mut self) -> BTreeMap<String, Vec<u8>> {
        let (roster, call) = (self.combiner.roster(), self.combiner.call());
        let all = self.hospitals.iter_mut().zip(&mut self.memories);
        all.filter(|(hospital, _)| roster.contains(&hospital.member()))
            .map(|(of, memory)| (of.member().name, of.reply(roster, &call, memory).unwrap()))
            .collect()
    }

    fn round(&mut self) -> Option<Answer> {
        let replies = self.replies();
        match self.combiner.combine(&replies).unwrap() {
            Progress::Next => None,
            Progress::Lied(who) => panic!("{who:?} have not lied"),
            Progress::Done(answer) => Some(*answer),
            Progress::Repeated(_) => panic!("nothing was recalled"),
        }
    }

    fn finish(&mut self) -> Answer {
        std::iter::repeat_with(|| self.round()).flatten().next().unwrap()
    }
}

fn cms() -> Rules {
    Rules::named("cms").unwrap()
}

fn key(at: usize) -> Prf {
    Prf::new(Suite::International, &[at as u8; 32])
}

/// A repeatable number between 0 and 1.
fn random(row: u64, column: u64) -> f64 {
    siphasher::sip::SipHasher13::new_with_keys(row, column).hash(&[]) as f64 / u64::MAX as f64
}

fn question(kind: &str, parts: &[&str]) -> Question {
    let head = format!("kind = \"{kind}\"\ntitle = \"t\"\nfrom = \"patients\"\n");
    Question::parse(&(head + &parts.join("\n"))).unwrap()
}

/// A question of each kind about the reference records.
fn of_each_kind() -> [Question; 4] {
    let by = r#"by = [{ column = "ward" }, { column = "age", bands = [30, 50, 70] }]"#;
    let time = "time = { column = \"days\" }\nby = [{ column = \"ward\" }]";
    [
        question("table", &[by, r#"measure = [{ column = "glucose" }, { column = "bmi" }]"#]),
        question("regression", &[r#"outcome = { column = "glucose" }"#, PREDICTORS]),
        question("regression", &[DIED, PREDICTORS]),
        question("survival", &[DIED, time, PREDICTORS]),
    ]
}

/// An answer as JSON, without its hospitals and notes.
fn json(answer: &Answer) -> Value {
    let mut value: Value = serde_json::from_str(&answer.to_json()).unwrap();
    value.as_object_mut().unwrap().retain(|name, _| name != "joint" && name != "notes");
    // The noise in these counts depends on each hospital's key.
    value["attrition"].as_object_mut().unwrap().retain(|_, part| !part.is_array());
    value
}

/// The codes of an answer's notes.
fn notes(answer: &Answer) -> String {
    let notes = serde_json::to_value(answer).unwrap()["notes"].take();
    Vec::from_iter(notes.as_array().into_iter().flatten().filter_map(|note| note["code"].as_str()))
        .join(" ")
}

/// The runs of a simulation, unless `MEDVEIL_RUNS` asks for another number.
fn runs(usual: u64) -> u64 {
    std::env::var("MEDVEIL_RUNS").map_or(usual, |runs| runs.parse().unwrap())
}

/// A figure of an answer, if it is shown.
fn figure(answer: &Answer, pointer: &str) -> Option<f64> {
    json(answer).pointer(pointer)?.as_f64()
}

/// Asserts that two answers have the same parts, and numbers at most 1e-9 apart.
fn assert_alike(one: &Value, other: &Value) {
    match (one, other) {
        (Value::Number(a), Value::Number(b)) => {
            assert!((a.as_f64().unwrap() - b.as_f64().unwrap()).abs() <= 1e-9, "{a} and {b}");
        }
        (Value::Array(a), Value::Array(b)) if a.len() == b.len() => {
            a.iter().zip(b).for_each(|(a, b)| assert_alike(a, b));
        }
        (Value::Object(a), Value::Object(b)) if a.keys().eq(b.keys()) => {
            a.values().zip(b.values()).for_each(|(a, b)| assert_alike(a, b));
        }
        _ => assert_eq!(one, other),
    }
}
