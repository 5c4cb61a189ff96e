//! The risk figures for one side of a run.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::Serialize;

use super::diversity::COUNTED;
use super::population::{Counted, InPopulation};
use super::threshold::BENCHMARKS;
use super::{Attack, Classes, Estimate};

/// The risk of the persons in a table.
#[derive(Clone, Debug, PartialEq, Serialize, BorshSerialize, BorshDeserialize)]
pub struct Risk {
    /// Whether every class was counted. Otherwise, shares and averages are estimates, and extremes
    /// are those of the sample.
    pub exact: bool,
    /// The share of classes that were followed.
    pub sampling: f64,
    /// The number of records.
    pub records: u64,
    /// The number of persons in classes. A patient counts once in each of his classes. If no column
    /// names the patients, each record is a person.
    pub persons: u64,
    /// The number of classes, whose records agree on every quasi-identifier.
    pub classes: Estimate,
    /// The number of persons in the smallest class.
    pub min_class: u64,
    /// The number of persons in the largest class.
    pub max_class: u64,
    /// The share of persons who are alone in their class (sample uniques).
    pub uniques: Estimate,
    /// The risk from an attacker who knows that the person is in the table.
    pub prosecutor: Attack,
    /// The risk from an attacker who knows the population. Without a [population
    /// table](InPopulation::Table), the table counts as its own population. That can only overstate
    /// the risk.
    pub journalist: Attack,
    /// The risk from an attacker who wants many matches.
    pub marketer: Estimate,
    /// The share of persons in classes that are too small, for each usual cell size.
    pub at_risk: Vec<AtRisk>,
    /// The classes and persons, grouped by class size.
    pub histogram: Vec<Bucket>,
    /// The number of values in the least diverse class, for each sensitive attribute in the table.
    pub distinct_l: Vec<Diverse>,
    /// The risk in the population behind the table, if it is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[borsh(skip)]
    pub population: Option<Box<InPopulation>>,
    #[serde(skip)]
    pub(crate) sizes: Classes,
    #[serde(skip)]
    #[borsh(skip)]
    pub(crate) counted: Option<Counted>,
}

/// The share of persons in classes smaller than a cell size.
#[derive(Clone, Debug, PartialEq, Serialize, BorshSerialize, BorshDeserialize)]
pub struct AtRisk {
    pub cell_size: u64,
    /// The risk that corresponds to the cell size.
    pub threshold: f64,
    /// The share of persons whose risk is above it.
    pub share: Estimate,
}

/// The classes within a range of sizes.
#[derive(Clone, Debug, PartialEq, Serialize, BorshSerialize, BorshDeserialize)]
pub struct Bucket {
    /// The smallest size.
    pub from: u64,
    /// The largest size; `None` for the last range.
    pub to: Option<u64>,
    /// The number of classes.
    pub classes: Estimate,
    /// The share of persons in them.
    pub share: Estimate,
}

/// The number of values of a sensitive attribute in the least diverse class.
#[derive(Clone, Debug, PartialEq, Serialize, BorshSerialize, BorshDeserialize)]
pub struct Diverse {
    /// The name of the column.
    pub column: String,
    /// The number of values, counted up to 8.
    pub min: u64,
    /// Whether there may be more values, because the count stopped there.
    pub or_more: bool,
    /// Whether every class was followed.
    pub exact: bool,
}

const BUCKETS: [(u64, Option<u64>); 7] = [
    (1, Some(1)),
    (2, Some(2)),
    (3, Some(4)),
    (5, Some(9)),
    (10, Some(19)),
    (20, Some(49)),
    (50, None),
];

impl Risk {
    pub(crate) fn new(classes: Classes, distinct_l: Vec<Diverse>) -> Risk {
        Risk {
            exact: classes.exact(),
            sampling: classes.sampling(),
            records: classes.records(),
            persons: classes.records(),
            classes: classes.count(),
            min_class: classes.smallest(),
            max_class: classes.largest(),
            uniques: classes.uniques(),
            prosecutor: classes.prosecutor(),
            journalist: classes.journalist(),
            marketer: classes.marketer(),
            at_risk: BENCHMARKS
                .iter()
                .map(|benchmark| AtRisk {
                    cell_size: benchmark.cell_size,
                    threshold: benchmark.threshold,
                    share: classes.share_in_classes_below(benchmark.cell_size),
                })
                .collect(),
            histogram: BUCKETS
                .iter()
                .map(|&(from, to)| {
                    let (number, share) = classes.bucket(from, to.unwrap_or(u64::MAX));
                    Bucket { from, to, classes: number, share }
                })
                .collect(),
            distinct_l,
            population: None,
            sizes: classes,
            counted: None,
        }
    }

    /// The share of persons whose prosecutor risk is above `threshold`.
    pub fn share_above(&self, threshold: f64) -> Estimate {
        self.sizes.share_above(threshold)
    }
}

impl Diverse {
    pub(crate) fn new(column: &str, min: u64, exact: bool) -> Diverse {
        Diverse { column: column.to_owned(), min, or_more: min == COUNTED as u64, exact }
    }
}
