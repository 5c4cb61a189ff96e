//! Variables that are no columns: items, dates in parts, units, keys, JSON and file names.

mod items;
mod layouts;
mod places;
mod statements;
mod telling_values;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::ops::ControlFlow;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::detect::Language;
use medveil_deid_core::job::Job;
use medveil_deid_core::plan::{Plan, builtin};
use medveil_deid_core::study::MasterKey;
use medveil_run::sheet::{Aspect, Choice, Edit, Sheet, SheetError};
use medveil_run::{RawData, Run, RunOptions, RunOutcome};
use medveil_schema::Schema;

use crate::common::runs::{answering_open, job};

const COHORT: &str = "research-cohort";
const HARBOR: &str = "hipaa-safe-harbor";
const LIMITED: &str = "hipaa-limited-data-set";

const BLOCK_SIZE: usize = 64 << 10;
const KEY: [u8; 32] = [9; 32];

type Row = BTreeMap<String, String>;

/// An export, with a steward who confirms it. Releases keep the order of the rows.
struct Export {
    folder: tempfile::TempDir,
    plan: String,
    dictionary: Schema,
    earlier: Vec<PathBuf>,
}

impl Export {
    fn new(plan: &str) -> Export {
        let folder = tempfile::tempdir().expect("a temporary folder");
        fs::create_dir(folder.path().join("in")).expect("it is writable");
        fs::write(folder.path().join("key"), MasterKey::from_bytes(KEY).to_text())
            .expect("it is writable");
        let plan = builtin::text(plan)
            .expect("it is built in")
            .replace("order = \"random\"", "order = \"source\"");
        Export { folder, plan, dictionary: Schema::default(), earlier: Vec::new() }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn write(&self, table: &str, header: &str, rows: impl Iterator<Item = String>) {
        let path = self.path(&format!("in/{table}.csv"));
        fs::create_dir_all(path.parent().expect("a folder")).expect("it is writable");
        fs::write(path, format!("{header}\n{}\n", Vec::from_iter(rows).join("\n")))
            .expect("it is writable");
    }

    fn run(&self) -> Run {
        // Mere answers about open columns ask for a draft.
        let mut entries = self.dictionary.tables().iter().flat_map(|table| &table.columns);
        let options = RunOptions {
            key: Some(self.path("key")),
            earlier: self.earlier.clone(),
            schema: Some(self.dictionary.clone()),
            require_confirmed: entries.any(|it| it.is_confirmed() || !it.reviewed),
            ..RunOptions::default()
        };
        Run::new(Plan::from_toml(&self.plan).expect("a valid plan"), options)
            .expect("valid options")
    }

    fn sheet(&self) -> Sheet {
        let run = self.run();
        let inputs = [self.path("in")];
        let request = run.request(&inputs, Language::En).expect("a request");
        Sheet::new(&request, &job(&AtomicBool::new(false))).expect("a sheet")
    }

    fn answer(&mut self, give: impl FnOnce(&mut Edit<'_>) -> Result<(), SheetError>) {
        let sheet = self.sheet();
        let mut edit = sheet.edit("Lin").expect("a name");
        give(&mut edit).expect("valid answers");
        self.dictionary = edit.finish().expect("a dictionary");
    }

    /// Lets the open columns into a draft.
    fn answer_open(&mut self) {
        let plan = Plan::from_toml(&self.plan).expect("a valid plan");
        self.dictionary = answering_open(&plan, &[self.path("in")]);
    }

    /// Confirms everything. Each answer is an id, with its choices between commas.
    fn confirm(&mut self, answers: &[(&str, &str)]) {
        let sheet = self.sheet();
        let mut edit = sheet.edit("Lin").expect("a name");
        for table in &sheet.tables {
            edit.confirm_table(&table.name).expect("one site");
        }
        for entry in sheet.entries() {
            let leaves = entry.choice(Aspect::Leaves).or(Choice::from_name("keep"));
            edit.confirm(&entry.id, leaves.as_slice()).expect("an answer");
        }
        for (id, names) in answers {
            let choices = names.split(',').map(|name| Choice::from_name(name).expect("a choice"));
            edit.confirm(id, &Vec::from_iter(choices)).expect("an answer");
        }
        self.dictionary = edit.finish().expect("a dictionary");
    }

    fn release_once(&self) -> RunOutcome {
        let run = self.run();
        let inputs = [self.path("in")];
        let request = run.request(&inputs, Language::En).expect("a request");
        let never = AtomicBool::new(false);
        let job = Job { memory: 1 << 18, ..job(&never) };
        assert_eq!(job.block_size(), BLOCK_SIZE);
        medveil_run::deidentify_and_approve(&request, &self.path("out"), true, &job, &mut |_, _| {
            Ok(())
        })
        .unwrap_or_else(|error| panic!("{error}"))
    }

    /// Releases the export, repeats that from the receipt, and returns all warnings.
    fn release(&self) -> String {
        let report = self.release_once().released.report;
        let key = &MasterKey::from_bytes(KEY);
        let raw = RawData { inputs: &[self.path("in")], key, seed: None, folder: None };
        let never = AtomicBool::new(false);
        let verified =
            medveil_run::verify(&self.path("out/receipt.json"), Some(&raw), &job(&never));
        assert!(verified.expect("a receipt").holds());
        report.files.iter().flat_map(|file| &file.warnings).map(|it| &*it.words.en).collect()
    }

    /// The rows of a released file, or of all files in a folder.
    fn rows(&self, name: &str) -> Vec<Row> {
        let mut rows = Vec::new();
        for source in medveil_run::Discovery::new(&[self.path("out").join(name)])
            .expect("a release")
            .report_skipped()
        {
            let mut lines: Vec<Vec<String>> = Vec::new();
            let read = source.read_rows(&job(&AtomicBool::new(false)), &mut |cells| {
                lines.push(cells.into_iter().map(str::to_owned).collect());
                ControlFlow::Continue(())
            });
            read.expect("a table");
            let header = lines.remove(0);
            rows.extend(
                lines.into_iter().map(|cells| header.iter().cloned().zip(cells).collect::<Row>()),
            );
        }
        rows
    }
}

fn patient(n: usize) -> String {
    format!("P{}", 500_100 + 37 * n)
}

fn distinct<'a>(rows: &'a [Row], header: &str) -> BTreeSet<&'a str> {
    rows.iter().map(|row| &*row[header]).collect()
}

fn day(text: &str) -> i32 {
    medveil_schema::dates::day(text).expect("a day").day_number()
}
