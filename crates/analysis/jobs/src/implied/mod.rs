//! The cells that an exact answer implies without printing them as a table.
//!
//! | the answer has | so the recipient has |
//! |---|---|
//! | a model of a yes or no | the patients with and without the outcome, in each group |
//! | a model of an amount | its sum in each group |
//! | a point of a survival curve | the events until then; after a single step, those at risk |
//! | the standard errors of two categorical predictors | their cross table |
//! | a mean and a sum | the records without a value, unless they are [rounded](rounding) |
//! | the mean and spread of [a few values](codes) | the records with each value |
//!
//! These cells are compared with the history, and enter it, under the same names as those of a
//! table. So no kind of answer shows what another has hidden. As a last step, the [`gate`] refuses
//! an answer that prints a count which has not gone this way.

pub(crate) mod codes;
mod gate;
mod model;
pub(crate) mod rounding;
mod score;
mod table;

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};

use crate::doubt::{Doubt, Review};
use crate::error::JobError;
use crate::people::{People, UNRELEASED};
use crate::reserved::{RESERVED, Role};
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
    /// Each point whose events all happen at one time: its index, and that time.
    steps: Vec<(usize, f64)>,
    /// The roles of the cells of scores, once all are counted.
    roles: BTreeMap<usize, Role>,
}

/// The part of an answer from which a cell follows.
#[derive(Clone, Copy, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) enum Source {
    Model,
    /// The standard errors of a model, by the cross table of its predictors.
    Crossing,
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
    /// The cells of scores, until they are counted.
    scores: Vec<score::Family>,
    /// The scores of a table whose quantiles are asked for.
    ranked: BTreeSet<usize>,
    /// The measures of a table that are published with [`rounding`].
    pub(crate) rounded: BTreeSet<usize>,
}

#[derive(Clone, Copy, Default, BorshSerialize, BorshDeserialize)]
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

        let missing = self.small().filter(|source| matches!(source, Source::Missing(_)));
        let incomplete = Vec::from_iter(missing.filter_map(|source| self.measure(source)));
        self.rounded.extend(incomplete);

        // Quantiles and an exact mean together can bound a rare value from both sides.
        let rare = BTreeSet::from_iter(self.small().filter_map(|source| self.measure(source)));
        self.reserve_scores();
        self.rounded.extend(rare.intersection(&self.ranked));
    }

    /// The sources of the cells with too few patients.
    pub(crate) fn small(&self) -> impl Iterator<Item = Source> {
        let cells = self.sources.iter().zip(&self.sizes);
        cells.filter_map(|(source, size)| size.is_small.then_some(*source))
    }

    /// The indices of the cells that go to the history, given which figures of a table are shown.
    pub(crate) fn published(&self, is_shown: impl Fn(usize) -> bool) -> Vec<usize> {
        (0..self.sizes.len())
            .filter(|cell| self.sizes[*cell].patients > 0 && !self.sizes[*cell].is_small)
            .filter(|cell| match self.sources[*cell] {
                Source::Model | Source::Crossing => true,
                Source::Point(point) => !self.withheld.contains(&point),
                source @ Source::Missing(figure) => is_shown(figure) && !self.is_rounded(source),
                // All values together would count the missing ones.
                source @ Source::Value { figure, is_last } => {
                    let completes = is_last && !self.plan.roles.contains_key(cell);
                    is_shown(figure) && !(completes && self.is_rounded(source))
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
        review.raise(
            Doubt::Earlier,
            forbidden.iter().any(|source| !matches!(source, Source::Point(_))),
        )?;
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

    fn is_rounded(&self, source: Source) -> bool {
        self.measure(source).is_some_and(|measure| self.rounded.contains(&measure))
    }

    /// Each cell of a table has its counts, and then a figure for each measure.
    fn measure(&self, source: Source) -> Option<usize> {
        (source.figure()? % (1 + self.plan.codes.len())).checked_sub(1)
    }
}

impl Plan {
    /// Gives the reserved ones among a hospital's cells their name in the history.
    pub(crate) fn mark_reserved(&self, cells: &mut Entries) {
        for (cell, role) in &self.roles {
            let Some((name, people)) = cells.get_mut(*cell) else { continue };
            people.role = Some(*role);
            if *role != Role::Known {
                RESERVED.clone_into(name);
                people.shares = None;
            }
        }
    }
}

impl Source {
    /// The index of the table's figure, if it is one.
    pub(crate) fn figure(self) -> Option<usize> {
        match self {
            Source::Missing(figure) | Source::Value { figure, .. } => Some(figure),
            Source::Model | Source::Crossing | Source::Point(_) => None,
        }
    }
}
