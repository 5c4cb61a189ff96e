//! The cells that an exact answer implies without printing them as a table.
//!
//! | the answer has | so the recipient has |
//! |---|---|
//! | a model of a yes or no | the patients with and without the outcome, in each group |
//! | a model of an amount | its sum in each group |
//! | a point of a survival curve | the events until then |
//! | a mean and a sum | the records without a value |
//! | the mean and spread of [two or three values](codes) | the records with each value |
//!
//! These cells are compared with the history, and enter it, under the same names as those of a
//! table. So no kind of answer shows what another has hidden. As a last step, the [`gate`] refuses
//! an answer that prints a count which has not gone this way.

pub(crate) mod codes;
mod gate;
mod model;
mod table;

use std::collections::BTreeSet;

use borsh::{BorshDeserialize, BorshSerialize};

use crate::doubt::{Doubt, Review};
use crate::error::JobError;
use crate::people::{People, UNRELEASED};
use crate::rules::Rules;
use codes::Codes;

/// Sets of patients, each with the name under which the history compares it.
pub(crate) type Entries = Vec<(String, People)>;

/// What the hospitals must know, besides the query and its groups, to count the implied cells.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct Plan {
    /// For each measure of a table, or for the outcome and each numeric predictor of a model.
    codes: Vec<Codes>,
    /// The measures that imply any cell.
    measures: Vec<u8>,
    /// The group and the time of each point of a survival curve, in rising order.
    points: Vec<(usize, f64)>,
}

/// The part of an answer from which a cell follows.
#[derive(Clone, Copy, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) enum Source {
    Model,
    /// The point with this index in the plan.
    Point(usize),
    /// A table's figure, by its records without a value.
    Missing(usize),
    /// A table's figure, by its records with one value.
    Value {
        figure: usize,
        is_last: bool,
    },
}

/// The implied cells of one answer.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct Implied {
    pub(crate) plan: Plan,
    sources: Vec<Source>,
    /// Empty until the cells are counted.
    sizes: Vec<Size>,
    /// The points that the history forbids.
    withheld: BTreeSet<usize>,
}

#[derive(Clone, Copy, BorshSerialize, BorshDeserialize)]
struct Size {
    patients: u64,
    is_small: bool,
    /// Whether the recipient has the records of all but a few.
    is_nearly_released: bool,
}

impl Implied {
    pub(crate) fn length(&self) -> usize {
        self.sources.len()
    }

    pub(crate) fn is_counted(&self) -> bool {
        self.sizes.len() == self.sources.len()
    }

    /// Takes in the patients of every cell.
    pub(crate) fn count<'a>(&mut self, cells: impl Iterator<Item = &'a People>, rules: Rules) {
        let few = 1..rules.fewest;
        self.sizes = cells
            .map(|people| Size {
                patients: people.count,
                is_small: few.contains(&people.count),
                is_nearly_released: few.contains(&people.apart[UNRELEASED]),
            })
            .collect();
    }

    /// The sources of the cells with too few patients.
    pub(crate) fn small(&self) -> impl Iterator<Item = Source> {
        let cells = self.sources.iter().zip(&self.sizes);
        cells.filter_map(|(source, size)| size.is_small.then_some(*source))
    }

    /// The indices of the cells that go to the history, given which figures of a table are shown.
    pub(crate) fn published(&self, is_shown: impl Fn(usize) -> bool) -> Vec<usize> {
        // A few missing values do not hide a mean. All values together would count them.
        let incomplete = BTreeSet::from_iter(self.small().filter_map(|source| match source {
            Source::Missing(figure) => Some(figure),
            _ => None,
        }));
        (0..self.sizes.len())
            .filter(|cell| self.sizes[*cell].patients > 0 && !self.sizes[*cell].is_small)
            .filter(|cell| match self.sources[*cell] {
                Source::Model => true,
                Source::Point(point) => !self.withheld.contains(&point),
                Source::Missing(figure) => is_shown(figure),
                Source::Value { figure, is_last } => {
                    is_shown(figure) && !(is_last && incomplete.contains(&figure))
                }
            })
            .collect()
    }

    /// The sources that may not be shown, given the history's verdict on each published cell.
    pub(crate) fn forbidden(&self, verdicts: impl Iterator<Item = (usize, bool)>) -> Vec<Source> {
        verdicts
            .filter(|(cell, tells)| *tells || self.sizes[*cell].is_nearly_released)
            .map(|(cell, _)| self.sources[cell])
            .collect()
    }

    /// Doubts a model that the history forbids, or else withholds its forbidden points. Returns
    /// whether it passes as it was; otherwise the remaining cells must be compared again.
    pub(crate) fn passes(
        &mut self,
        forbidden: &[Source],
        review: &mut Review,
    ) -> Result<bool, JobError> {
        review.raise(Doubt::Earlier, forbidden.contains(&Source::Model))?;
        if review.raised.contains(&Doubt::Earlier) || review.releases(Doubt::Earlier) {
            return Ok(true);
        }
        for source in forbidden {
            if let Source::Point(point) = source {
                self.withheld.insert(*point);
            }
        }
        Ok(forbidden.is_empty())
    }

    /// The group and the time of each withheld point.
    pub(crate) fn withheld(&self) -> Vec<(usize, f64)> {
        self.withheld.iter().map(|point| self.plan.points[*point]).collect()
    }

    /// The patients in each published cell of a model.
    pub(crate) fn patients(&self) -> impl Iterator<Item = u64> {
        self.published(|_| true).into_iter().map(|cell| self.sizes[cell].patients)
    }
}

impl Source {
    /// The index of the table's figure, if it is one.
    pub(crate) fn figure(self) -> Option<usize> {
        match self {
            Source::Missing(figure) | Source::Value { figure, .. } => Some(figure),
            Source::Model | Source::Point(_) => None,
        }
    }
}
