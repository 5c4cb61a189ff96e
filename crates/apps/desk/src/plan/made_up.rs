//! The visits of a hospital that does not exist, and what a plan makes of them.
//!
//! A node has no data of patients for its pages. These rows show what a plan does before anybody
//! publishes a contract with it. The run is that of a release, within this process.

use std::{
    collections::{BTreeMap, VecDeque},
    fs,
    num::NonZeroUsize,
    path::Path,
    sync::{
        Arc, LazyLock, Mutex, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use medveil_deid_core::codes::CodeTable;
use medveil_deid_core::detect::{Language, Options, TableScanner};
use medveil_deid_core::plan::Plan as Rules;
use medveil_deid_core::study::{MasterKey, Study};
use medveil_errors::phrase;
use medveil_run::temporary::PrivateFolder;
use medveil_run::{Request, deidentify};
use medveil_table::{Hints, Job};
use serde_json::{Value, json};
use tokio::{sync::Semaphore, time::timeout};

use super::{
    Column, Plan,
    trial::{NUMBER, Rows, Trial, numbered, parse},
};
use crate::{backend::CancelOnDrop, tools::Failed};

/// The size of the table: some 4,000 visits. Of much fewer, most plans release nothing.
const BYTES: u64 = 1_000_000;
/// A trial usually takes under a second, but several in an unoptimised build, and trials queue.
const LONGEST: Duration = Duration::from_secs(120);
/// The number of runs whose outcome is kept. Each takes about the size of the table.
const REMEMBERED: usize = 8;

/// The figures of a run, and the table that it leaves.
type Outcome = Result<(Value, Vec<u8>), Failed>;

/// The table, with what its columns seem to be.
pub struct MadeUp {
    pub rows: Rows,
    /// One column of each kind, since plans of contracts decide about kinds.
    pub columns: Vec<Column>,
}

impl MadeUp {
    pub fn get() -> &'static Self {
        static VISITS: LazyLock<MadeUp> = LazyLock::new(MadeUp::new);
        &VISITS
    }

    fn new() -> Self {
        let mut text = Vec::new();
        medveil_synth::csv::visits_sized(1, BYTES, &mut text).expect("a buffer takes all bytes");
        let mut rows = parse(&text, "csv (utf-8, comma, header)");
        let names = rows.remove(0);
        let header: Vec<&str> = names.iter().map(String::as_str).collect();
        let mut scanner = TableScanner::new(&header, Options::default());
        rows.iter().for_each(|row| scanner.row(row));
        let mut columns: Vec<Column> = Vec::new();
        for found in scanner.finish() {
            if found.kind.is_some() && columns.iter().all(|known| known.kind != found.kind) {
                let (name, kind) = (found.name, found.kind);
                columns.push(Column { name, kind, ..Column::default() });
            }
        }
        Self { rows: Rows { columns: names, rows, is_part: false }, columns }
    }

    /// Runs a plan on the rows. Only one runs at a time, and it ends with whoever waits for it.
    pub async fn attempt(&'static self, plan: &Plan) -> Result<Trial, Failed> {
        static ONE: Semaphore = Semaphore::const_new(1);
        let plan = plan.clone();
        let stopped = CancelOnDrop::default();
        let cancelled = Arc::clone(&stopped.0);
        let run = async {
            let turn = ONE.acquire().await.map_err(Failed::new)?;
            let run = tokio::task::spawn_blocking(move || {
                let _turn = turn;
                match self.run(&plan, true, &cancelled) {
                    Err(failed) if failed.is_refusal() => {
                        let figures = self.run(&plan, false, &cancelled)?;
                        Trial::read(figures.0, &figures.1, self.tried(), Some(failed))
                    }
                    done => done.and_then(|it| Trial::read(it.0, &it.1, self.tried(), None)),
                }
            });
            run.await.map_err(Failed::new)?
        };
        let late =
            || Failed::coded(phrase!("the plan takes too long to be tried here", "方案试运行超时"));
        timeout(LONGEST, run).await.unwrap_or_else(|_| Err(late()))
    }

    fn tried(&self) -> usize {
        self.rows.rows.len()
    }

    /// Runs a plan, unless that was done lately: most forms of its page leave it as it is.
    fn run(&self, plan: &Plan, promise: bool, cancelled: &AtomicBool) -> Outcome {
        static RECENT: Mutex<VecDeque<(String, Outcome)>> = Mutex::new(VecDeque::new());
        let recent = || RECENT.lock().unwrap_or_else(PoisonError::into_inner);
        let text = plan.for_rows(NUMBER, promise)?;
        if let Some((_, outcome)) = recent().iter().find(|(known, _)| *known == text) {
            return outcome.clone();
        }
        let outcome = self.run_anew(&text, cancelled);
        let is_final = outcome.as_ref().err().is_none_or(Failed::is_refusal);
        if is_final && !cancelled.load(Ordering::Relaxed) {
            let mut recent = recent();
            recent.truncate(REMEMBERED - 1);
            recent.push_front((text, outcome.clone()));
        }
        outcome
    }

    fn run_anew(&self, plan: &str, cancelled: &AtomicBool) -> Outcome {
        let rules = Rules::read(plan.as_bytes()).map_err(Failed::coded)?.requiring_confirmed(false);
        let room = PrivateFolder::new_in(&tempfile::env::temp_dir())?;
        let (input, out) = (room.path().join(TABLE), room.path().join("release"));
        fs::write(&input, numbered(&self.rows))?;
        let figures = release(&rules, &input, &out, cancelled)?;
        Ok((figures, fs::read(out.join(TABLE))?))
    }
}

/// The name of the table in messages.
const TABLE: &str = "visits.csv";

/// Makes the release, and returns its figures as `medveil deid --json` prints them.
fn release(
    plan: &Rules,
    input: &Path,
    out: &Path,
    cancelled: &AtomicBool,
) -> Result<Value, Failed> {
    // Nobody is protected by this key, since nobody is in the data.
    let codes = CodeTable::new("", [0; 32], Box::new(|_| Ok(()))).map_err(Failed::coded)?;
    let key = MasterKey::from_bytes([0; 32]).with_codes(codes.for_a_trial());
    let now = chrono::Utc::now().timestamp().unsigned_abs();
    let request = Request {
        inputs: &[input.to_owned()],
        plan,
        key: &key,
        study: &Study::new(&key, "trial", plan.head.suite, None).in_year_of(now),
        // A plan of a visitor reads no files of this machine.
        folder: None,
        output_leaf_key: [0; 32],
        earlier: &[],
        time: "",
        language: Language::En,
        settled: &BTreeMap::new(),
        trial: None,
    };
    let job = Job {
        threads: NonZeroUsize::MIN,
        memory: 32 << 20,
        max_record: 1 << 20,
        hints: Hints::default(),
        cancelled,
        progress: &|_| (),
    };
    match deidentify(&request, out, false, &job) {
        Ok(released) => {
            let figures = released.figures;
            Ok(json!({ "files": figures.files, "risk": figures.risk, "utility": figures.utility }))
        }
        Err(error) => Err(Failed::from_run(&error)),
    }
}

#[cfg(test)]
mod tests {
    use medveil_deid_core::plan::builtin;

    use super::*;

    #[tokio::test]
    async fn a_built_in_plan_hides_people_who_do_not_exist() {
        let plan = Plan::built_in(builtin::find("gbt-37964-controlled").unwrap()).general();
        let trial = MadeUp::get().attempt(&plan).await.unwrap();
        assert_eq!(trial.refused, None);
        let name = MadeUp::get().rows.columns.iter().position(|name| name == "name").unwrap();
        assert!(!MadeUp::get().rows.rows[0][name].is_empty());
        assert!(trial.rows.len() > 1000 && trial.rows.values().all(|row| row["name"].is_empty()));
    }

    #[tokio::test]
    async fn plans_for_anybody_have_figures() {
        for name in ["hipaa-safe-harbor", "gbt-37964-public"] {
            let plan = Plan::built_in(builtin::find(name).unwrap()).general();
            let trial = MadeUp::get().attempt(&plan).await.unwrap();
            assert_eq!(trial.refused, None, "{name}");
            assert!(trial.rows.len() > 1000, "{name}");
        }
    }

    #[tokio::test]
    async fn a_plan_reads_no_files_of_the_node() {
        const PLAN: &str = r#"
            [plan]
            name = "p"
            version = 1
            release-model = "enclave"
            unmatched = "keep"
            [privacy]
            models = ["k=2"]
            [privacy.hierarchies]
            sex = { file = "sex.csv" }
        "#;
        let told = MadeUp::get().attempt(&Plan::read(PLAN).unwrap()).await.err().unwrap();
        assert!(told.message.to_string().contains("cannot be read here"), "{told:?}");
    }
}
