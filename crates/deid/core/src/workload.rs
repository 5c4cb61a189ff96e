//! Runs a study's analyses on each table before and after de-identification.
//!
//! A release is shuffled and may lack records, so its files cannot be paired with the input
//! afterwards. The executors therefore hand over both forms of each record as they go. The sample
//! depends only on the records' positions, not on threads or block sizes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use medveil_anonymity::fingerprint::{SEED, push, spread};
use medveil_detect::ColumnFinding;
use medveil_errors::{Coded, Message, message};
use medveil_words::Words;
use serde::Serialize;

use crate::kind::{Class, Kind};
use crate::utility::{Column, Table, Task, Workload, WorkloadError, WorkloadReport, workload};

mod text;

pub use text::workload_lines;

/// Measures a workload on the tables of one run, one table at a time.
pub struct WorkloadTrial {
    tasks: Vec<Task>,
    state: Mutex<State>,
}

/// The results of a workload on one table.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct TableWorkload {
    /// The analyses that ran.
    #[serde(flatten)]
    pub report: WorkloadReport,
    /// Why the others cannot run on the raw table.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub failures: Vec<String>,
}

#[derive(Default)]
struct State {
    sample: Option<Sample>,
    results: BTreeMap<String, TableWorkload>,
    /// The outcome of each task that found its columns. Success on one table is enough.
    outcomes: BTreeMap<usize, Result<(), WorkloadError>>,
}

struct Sample {
    /// The tasks whose columns the table has, by their index.
    tasks: Vec<(usize, Task)>,
    columns: Vec<(usize, String)>,
    /// The raw and released cells of the records with the lowest ranks.
    records: BTreeMap<u64, Vec<[Box<str>; 2]>>,
    complete: bool,
}

impl WorkloadTrial {
    pub(crate) fn new(tasks: Vec<Task>) -> Self {
        WorkloadTrial { tasks, state: Mutex::default() }
    }

    /// Forgets the records seen so far. Call it before a table is released.
    pub fn begin_table(&self) {
        self.state().sample = None;
    }

    /// Samples the `rows` of a block that starts at record `first`. `cell` returns the raw and the
    /// released value in a row and column.
    pub fn add<'a>(
        &self,
        findings: &[&ColumnFinding],
        first: u64,
        rows: impl Iterator<Item = usize>,
        cell: impl Fn(usize, usize) -> [&'a str; 2],
    ) {
        let mut state = self.state();
        let sample = state.sample.get_or_insert_with(|| Sample::new(&self.tasks, findings));
        let Some(capacity) = MAX_CELLS.checked_div(sample.columns.len()) else { return };
        let capacity = capacity.min(Workload::default().max_records);
        for row in rows {
            let rank = spread(first + row as u64);
            if sample.records.len() >= capacity {
                sample.complete = false;
                match sample.records.last_entry() {
                    Some(last) if *last.key() > rank => last.remove(),
                    _ => continue,
                };
            }
            let cells = sample.columns.iter().map(|(column, _)| cell(row, *column).map(label));
            sample.records.insert(rank, cells.collect());
        }
    }

    /// Runs the analyses on the table that was just released.
    pub fn finish_table(&self, name: &str) {
        let mut state = self.state();
        let Some(sample) = state.sample.take().filter(|sample| !sample.tasks.is_empty()) else {
            return;
        };
        let mut result = TableWorkload::default();
        result.report.records = sample.records.len() as u64;
        result.report.complete = sample.complete;
        for (index, task) in &sample.tasks {
            match sample.measure(task) {
                Ok(report) => {
                    result.report.classification.extend(report.classification);
                    result.report.associations.extend(report.associations);
                    result.report.survival.extend(report.survival);
                    result.report.regression.extend(report.regression);
                    state.outcomes.insert(*index, Ok(()));
                }
                Err(error) => {
                    result.failures.push(error.to_string());
                    state.outcomes.entry(*index).or_insert(Err(error));
                }
            }
        }
        state.results.insert(name.to_owned(), result);
    }

    /// Describes the first task that ran on no table.
    pub fn failure(&self) -> Option<Message> {
        let state = self.state();
        self.tasks.iter().enumerate().find_map(|(index, task)| {
            let reason = match (state.outcomes.get(&index), &named_columns(task)[..]) {
                (Some(outcome), _) => outcome.as_ref().err()?.to_message(),
                (None, []) => message!(
                    "workload.data",
                    "no table has records and columns to analyse",
                    "没有可供分析的表"
                ),
                (None, names) => message!(
                    "table.no_column",
                    "no table has records with `{}`",
                    "没有任何表含有 `{}` 的记录",
                    Message::from(Words { en: names.join("` and `"), zh: names.join("`、`") })
                ),
            };
            Some(message!(
                reason,
                "workload task {}: {reason}",
                "第 {} 项分析任务：{reason}",
                index + 1
            ))
        })
    }

    pub fn results(&self) -> BTreeMap<String, TableWorkload> {
        self.state().results.clone()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Hides the sample, which holds patients' values.
impl std::fmt::Debug for WorkloadTrial {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("WorkloadTrial").finish_non_exhaustive()
    }
}

impl Sample {
    fn new(tasks: &[Task], findings: &[&ColumnFinding]) -> Self {
        let names = || findings.iter().map(|found| found.name.as_str());
        let tasks: Vec<(usize, Task)> = tasks
            .iter()
            .enumerate()
            .filter_map(|(index, task)| Some((index, with_default_columns(task, findings)?)))
            .filter(|(_, task)| named_columns(task).iter().all(|name| names().any(|n| n == *name)))
            .collect();
        let wanted: BTreeSet<_> = tasks.iter().flat_map(|(_, task)| named_columns(task)).collect();
        let columns = names().enumerate().filter(|(_, name)| wanted.contains(name));
        let columns = columns.map(|(index, name)| (index, name.to_owned())).collect();
        Sample { tasks, columns, records: BTreeMap::new(), complete: true }
    }

    fn measure(&self, task: &Task) -> Result<WorkloadReport, WorkloadError> {
        let [raw, released] = [0, 1].map(|side| {
            let columns = self.columns.iter().enumerate().map(|(at, (_, name))| {
                (name.clone(), Column::of(self.records.values().map(|cells| &*cells[at][side])))
            });
            Table::new(columns.collect())
        });
        workload(&raw?, &released?, &Workload { tasks: vec![task.clone()], ..Workload::default() })
    }
}

/// Gives a task without predictors all columns except identifiers, dates and free text. `None` if
/// the table has no such column.
fn with_default_columns(task: &Task, findings: &[&ColumnFinding]) -> Option<Task> {
    let mut task = task.clone();
    let (outcome, columns) = match &mut task {
        Task::Predict { target: outcome, features: columns }
        | Task::Explain { outcome, predictors: columns } => (Some(&*outcome), columns),
        Task::Associate { columns } => (None, columns),
        Task::Survive { .. } => return Some(task),
    };
    let is_variable = |kind: Kind| {
        !matches!(kind.class(), Class::DirectIdentifier | Class::FreeText)
            && !matches!(kind, Kind::BirthDate | Kind::EventDate)
    };
    if columns.is_empty() {
        *columns = findings
            .iter()
            .filter(|found| found.kind.is_none_or(is_variable) && Some(&found.name) != outcome)
            .map(|found| found.name.clone())
            .collect();
    }
    (!columns.is_empty()).then_some(task)
}

fn named_columns(task: &Task) -> Vec<&str> {
    let names: Vec<&String> = match task {
        Task::Predict { target: outcome, features: columns }
        | Task::Explain { outcome, predictors: columns } => {
            std::iter::once(outcome).chain(columns).collect()
        }
        Task::Associate { columns } => columns.iter().collect(),
        Task::Survive { time, event, group, .. } => {
            [time, event].into_iter().chain(group).collect()
        }
    };
    names.into_iter().map(String::as_str).collect()
}

/// A long text can only be a category, so its fingerprint serves as well and bounds the memory.
fn label(text: &str) -> Box<str> {
    if text.len() > MAX_LABEL { format!("#{:x}", push(SEED, text)).into() } else { text.into() }
}

const MAX_CELLS: usize = 1 << 19;
const MAX_LABEL: usize = 128;
