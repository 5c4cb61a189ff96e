//! Measures a release's utility by running typical analyses on it.
//!
//! The raw and the released table have the same records in the same order. A suppressed record has
//! only `*`. Each [`Task`] is carried out on both tables, and the report compares the results. It
//! contains only figures and names of columns, no value of the data.
//!
//! ```
//! use medveil_anonymity::utility::{Column, Table, Workload, workload};
//!
//! let ages: Vec<String> = (0..400_u32).map(|i| (20 + i * 7 % 60).to_string()).collect();
//! let decades: Vec<String> =
//!     ages.iter().map(|age| format!("{}0-{}9", &age[..1], &age[..1])).collect();
//! let ill: Vec<&str> =
//!     ages.iter().map(|age| if age.as_str() < "50" { "no" } else { "yes" }).collect();
//! let table = |ages: &[String]| {
//!     let ages = Column::of(ages.iter().map(String::as_str));
//!     Table::new(vec![("age".into(), ages), ("ill".into(), Column::of(ill.iter().copied()))])
//! };
//! let tasks = vec!["target=ill".parse()?, "associations".parse()?];
//! let report =
//!     workload(&table(&ages)?, &table(&decades)?, &Workload { tasks, ..Workload::default() })?;
//! assert!(report.classification[0].methods[0].relative.is_some_and(|kept| kept > 0.9));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! These figures are *heuristics*. Each method is exact for the quantity that it measures, and
//! names its source. But a release that serves one analysis may fail another.
//! `assess` measures columns one by one, and needs a single pass.
//!
//! `task` reads the tasks. `classify`, `association`, `survival` and `regression` carry them out.
//! `column` has the tables, and `features` converts them for classifiers.

use medveil_errors::Coded;
use serde::Serialize;

mod association;
mod classify;
mod column;
mod cox;
mod features;
pub(crate) mod fixed_random;
mod number;
mod regression;
mod solve;
mod survival;
mod task;

pub use association::{Association, Associations, Measure};
pub use classify::{Accuracy, Classification, Classifier};
pub use column::{Column, Table};
pub use cox::cox;
pub use number::{number, plain};
pub use regression::{Coefficient, Fitted, Regression, RegressionModel, least_squares, logistic};
pub use solve::invert_symmetric;
pub use survival::{CurveDistance, Hazard, Lifetime, LogRank, Survival, kaplan_meier, log_rank};
pub use task::Task;

use fixed_random::FixedRandom;

/// The analyses to carry out, and their settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Workload {
    /// The analyses.
    pub tasks: Vec<Task>,
    /// The number of folds for cross-validation; at least 2.
    pub folds: usize,
    /// The highest number of records for the measurement. From a larger table, this many are drawn
    /// at random.
    pub max_records: usize,
    /// The seed for folds, order and this draw.
    pub seed: u64,
}

impl Default for Workload {
    fn default() -> Self {
        Workload { tasks: Vec::new(), folds: 10, max_records: 50_000, seed: 0x6d65_6476 }
    }
}

/// The results, in the order of the tasks of each kind.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct WorkloadReport {
    /// The number of records behind the figures.
    pub records: u64,
    /// Whether these are all records.
    pub complete: bool,
    /// Predictions.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub classification: Vec<Classification>,
    /// Associations of pairs of columns.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub associations: Vec<Associations>,
    /// Survival analyses.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub survival: Vec<Survival>,
    /// Regressions.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub regression: Vec<Regression>,
}

/// The reason why a workload cannot be measured.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Coded)]
pub enum WorkloadError {
    /// The text is no valid task.
    #[error(
        "invalid task `{task}`: expected `target=COLUMN`, `associations`, \
         `survival=TIME:EVENT=VALUE[:GROUP]` or `regression=OUTCOME~A+B`"
    )]
    #[coded(
        "workload.invalid",
        "分析任务 `{task}` 无效；请写作 `target=COLUMN`、`associations`、\
         `survival=TIME:EVENT=VALUE[:GROUP]` 或 `regression=OUTCOME~A+B`"
    )]
    Task {
        /// The text.
        task: String,
    },
    /// The table does not have the column.
    #[error("there is no column `{column}`")]
    #[coded("table.no_column", "没有名为 `{column}` 的列")]
    NoColumn {
        /// The name.
        column: String,
    },
    /// The column has another number of records than the first one, or a code without a label.
    #[error("column `{column}` does not fit the others")]
    #[coded("workload.data", "列 `{column}` 与其他列不匹配")]
    Malformed {
        /// The name.
        column: String,
    },
    /// The tables have different numbers of records.
    #[error("the raw table has {raw} records and the released one {released}")]
    #[coded("workload.data", "原始表有 {raw} 条记录，而发布的表有 {released} 条")]
    Records {
        /// The number in the raw table.
        raw: u64,
        /// The number in the released table.
        released: u64,
    },
    /// There are too few records to measure anything.
    #[error("{records} records are too few to measure this")]
    #[coded("workload.data", "只有 {records} 条记录，不足以评估")]
    TooFew {
        /// The number of usable records.
        records: u64,
    },
    /// The target has only one value.
    #[error("`{column}` has fewer than two distinct values, so it cannot be predicted")]
    #[coded("workload.data", "`{column}` 的取值少于两种，无法预测")]
    OneClass {
        /// The target.
        column: String,
    },
    /// Target and features have too many values for a meaningful model.
    #[error(
        "predicting `{column}` from these columns takes {number} weights; name fewer or coarser \
         columns"
    )]
    #[coded(
        "workload.too_large",
        "用这些列预测 `{column}` 需要 {number} 个权重；请减少列数，或改用取值较少的列"
    )]
    Weights {
        /// The target.
        column: String,
        /// The number of feature values times the number of target values.
        number: u64,
    },
    /// The outcome of a regression is neither a number nor one of two classes.
    #[error("`{column}` is neither numeric nor binary, so it cannot be a regression outcome")]
    #[coded("workload.data", "`{column}` 既不是数值也不是二分类变量，无法做回归")]
    Outcome {
        /// The outcome.
        column: String,
    },
    /// A regression has no coefficient, or too many to read.
    #[error("the regression has {number} coefficients; 1 to 200 are supported")]
    #[coded("workload.too_large", "回归有 {number} 个系数；仅支持 1 至 200 个")]
    Coefficients {
        /// The number of coefficients.
        number: u64,
    },
    /// A regression has no unique solution on the raw table.
    #[error("the regression of `{column}` has no unique solution on the raw table")]
    #[coded("workload.data", "`{column}` 的回归在原始表上没有唯一解")]
    Singular {
        /// The outcome.
        column: String,
    },
    /// The workload has fewer than two folds.
    #[error("cross-validation needs at least 2 folds")]
    #[coded("workload.invalid", "交叉验证至少需要 2 折")]
    Folds,
}

/// The lowest number of records for a distribution. Fewer records describe persons.
const FEWEST: usize = 20;

/// Carries out every task on both tables.
///
/// # Errors
/// The tables differ in their records, a column is missing, or a task cannot be carried out on the
/// **raw** table. If it only fails on the release, that is a result.
pub fn workload(
    raw: &Table,
    released: &Table,
    workload: &Workload,
) -> Result<WorkloadReport, WorkloadError> {
    if raw.rows() != released.rows() {
        return Err(WorkloadError::Records {
            raw: raw.rows() as u64,
            released: released.rows() as u64,
        });
    }
    if workload.folds < 2 {
        return Err(WorkloadError::Folds);
    }
    let complete = raw.rows() <= workload.max_records;
    if complete {
        return measure(raw, released, workload, complete);
    }
    let mut rows: Vec<u32> = (0..raw.rows() as u32).collect();
    FixedRandom(workload.seed).shuffle(&mut rows);
    rows.truncate(workload.max_records);
    rows.sort_unstable();
    measure(&raw.select(&rows), &released.select(&rows), workload, complete)
}

fn measure(
    raw: &Table,
    released: &Table,
    workload: &Workload,
    complete: bool,
) -> Result<WorkloadReport, WorkloadError> {
    let mut report =
        WorkloadReport { records: raw.rows() as u64, complete, ..WorkloadReport::default() };
    // The named columns, or all columns except `but`.
    let columns = |named: &[String], but: &str| -> Vec<String> {
        match named {
            [] => raw.names().filter(|name| *name != but).map(str::to_owned).collect(),
            named => named.to_vec(),
        }
    };
    for task in &workload.tasks {
        match task {
            Task::Predict { target, features } => {
                let features = columns(features, target);
                report.classification.push(classify::compare(
                    raw,
                    released,
                    target,
                    &features,
                    workload.folds,
                    workload.seed,
                )?);
            }
            Task::Associate { columns: named } => {
                report.associations.push(association::compare(raw, released, &columns(named, ""))?);
            }
            Task::Survive { time, event, occurred, group } => {
                let event = (event.as_str(), occurred.as_str());
                report.survival.push(survival::compare(
                    raw,
                    released,
                    time,
                    event,
                    group.as_deref(),
                )?);
            }
            Task::Explain { outcome, predictors } => {
                let predictors = columns(predictors, outcome);
                report.regression.push(regression::compare(raw, released, outcome, &predictors)?);
            }
        }
    }
    Ok(report)
}

#[cfg(test)]
mod tests;
