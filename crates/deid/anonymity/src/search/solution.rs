//! Runs a search, and holds its result.

use std::sync::Arc;

use serde::Serialize;

use super::achieved::{Achieved, achieved_by_all};
use super::check::{Checked, Checker, Scratch};
use super::criteria::{Class, Criteria, Verdict};
use super::exact::{Effort, ExactResult, ExactSearch};
use super::key::Key;
use super::lattice::Lattice;
use super::problem::{Problem, ProblemError};
use super::recoding::{Recoding, SuppressedClasses};
use super::tuples::{Entries, Store};
use crate::hierarchy::Hierarchy;
use crate::metric::{Column, Costs};

/// The result of a search.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The number of nodes in the lattice.
    pub lattice_size: u64,
    /// The number of nodes that were grouped and judged.
    pub nodes_checked: u64,
    /// Whether the result is proven: the solution is the optimum, or there is none.
    pub proven: bool,
    /// A lower bound for the scores of all transformations.
    pub bound: f64,
    /// The best transformation that was found.
    pub solution: Option<Solution>,
    /// The next best ones among the checked nodes.
    pub others: Vec<Candidate>,
}

/// A transformation that satisfies the models.
#[derive(Clone, Debug)]
pub struct Solution {
    /// The levels, the score and the counts.
    pub candidate: Candidate,
    /// For each quasi-identifier, the information loss of its column, from 0 to 1.
    pub losses: Vec<f64>,
    /// The kept classes by size: pairs of a number of persons and the number of such classes, in
    /// ascending order.
    pub class_sizes: Vec<(u64, u64)>,
    /// For each model of the problem, in order, the achieved figure and the records that violate
    /// it.
    pub models: Vec<Achieved>,
    /// The recoding for the records.
    pub recoding: Recoding,
}

/// A transformation, in figures.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Candidate {
    /// The level of each quasi-identifier.
    pub levels: Vec<u8>,
    /// The score by the problem's metric.
    pub score: f64,
    /// The number of records that it suppresses.
    pub suppressed_rows: u64,
    /// The number of classes that it keeps.
    pub classes: u64,
    /// The number of persons in the smallest kept class.
    pub min_class: u64,
    /// The number of persons in the largest kept class.
    pub max_class: u64,
}

/// Searches for the best transformation.
///
/// # Errors
/// The problem is contradictory. If nothing satisfies the models, that is no error, and
/// [`Outcome::solution`] is `None`.
pub fn solve(problem: &Problem, effort: &Effort<'_>) -> Result<Outcome, ProblemError> {
    let prepared = Prepared::new(problem)?;
    match &problem.tuples.store {
        Store::Narrow(entries) => Ok(prepared.solve(problem, entries, effort)),
        Store::Wide(entries) => Ok(prepared.solve(problem, entries, effort)),
    }
}

/// A problem with its prepared models, costs and lattice.
pub(crate) struct Prepared {
    pub(crate) lattice: Lattice,
    criteria: Criteria,
    costs: Costs,
}

impl Prepared {
    pub(crate) fn new(problem: &Problem) -> Result<Prepared, ProblemError> {
        Prepared::with_limit(problem, problem.suppression)
    }

    /// Prepares a problem with another suppression limit than its own.
    pub(crate) fn with_limit(
        problem: &Problem,
        suppression: f64,
    ) -> Result<Prepared, ProblemError> {
        if problem.attributes.is_empty() {
            return Err(ProblemError::NoAttributes);
        }
        if problem.tuples.rows() == 0 {
            return Err(ProblemError::Empty);
        }
        if let Some(attribute) =
            problem.attributes.iter().find(|a| !(a.weight.is_finite() && a.weight > 0.0))
        {
            return Err(ProblemError::Weight { attribute: attribute.name.clone() });
        }
        let lattice =
            Lattice::new(problem.attributes.iter().map(|attribute| attribute.hierarchy.levels()))?;
        let criteria = Criteria::new(problem, suppression)?;
        let missing = problem.tuples.without_population();
        if problem.tuples.has_population && missing > 0 {
            return Err(ProblemError::NotInPopulation { records: missing });
        }
        let records =
            problem.tuples.marginals(problem.attributes.iter().map(|a| a.hierarchy.values()));
        let columns: Vec<Column<'_>> = problem
            .attributes
            .iter()
            .zip(records)
            .map(|(a, records)| Column { hierarchy: &a.hierarchy, records, weight: a.weight })
            .collect();
        let costs = Costs::new(problem.metric, &columns);
        Ok(Prepared { lattice, criteria, costs })
    }

    fn solve<K: Key>(&self, problem: &Problem, entries: &Entries<K>, effort: &Effort<'_>) -> Outcome
    where
        SuppressedClasses: From<Vec<K>>,
    {
        let checker = self.checker(problem);
        let table = Arc::new(entries.clone());
        let found = ExactSearch::new(&checker, problem.metric.sums_cells(), table, effort).run();
        let ExactResult { best, checked, proven, bound, others } = found;
        Outcome {
            lattice_size: self.lattice.size(),
            nodes_checked: checked,
            proven,
            bound,
            others: others.iter().map(|other| self.candidate(other)).collect(),
            solution: best.map(|best| self.solution(problem, &checker, entries, &best)),
        }
    }

    pub(crate) fn checker<'a>(&'a self, problem: &'a Problem) -> Checker<'a> {
        let hierarchies: Vec<&Hierarchy> =
            problem.attributes.iter().map(|a| &*a.hierarchy).collect();
        Checker::new(
            &self.lattice,
            &problem.tuples.layout,
            &self.criteria,
            &self.costs,
            &problem.tuples.combinations,
            &hierarchies,
            problem.metric.sums_cells(),
        )
    }

    fn candidate(&self, checked: &Checked) -> Candidate {
        Candidate {
            levels: self.lattice.levels(checked.node),
            score: checked.score.unwrap_or(f64::INFINITY),
            suppressed_rows: checked.suppressed,
            classes: checked.classes,
            min_class: checked.min_class,
            max_class: checked.max_class,
        }
    }

    /// Groups the best node once more, for the figures that only the result needs.
    fn solution<K: Key>(
        &self,
        problem: &Problem,
        checker: &Checker<'_>,
        entries: &Entries<K>,
        best: &Checked,
    ) -> Solution
    where
        SuppressedClasses: From<Vec<K>>,
    {
        let mut scratch = Scratch::default();
        let table = checker.roll_up(self.lattice.bottom(), entries, best.node, &mut scratch);
        let checked = checker.check(best.node, &table, &mut scratch);
        let mut sizes = std::collections::BTreeMap::<u64, u64>::new();
        let mut suppressed: Vec<K> = Vec::new();
        checker.for_each_class(&table, &scratch, |key, class, verdict| match verdict {
            Verdict::Kept if class.records > 0 => *sizes.entry(class.people).or_default() += 1,
            Verdict::Kept => {}
            Verdict::Small | Verdict::Revealing => suppressed.push(key),
        });
        let class_sizes: Vec<(u64, u64)> = sizes.into_iter().collect();
        let visit = |see: &mut dyn FnMut(&Class<'_>, Verdict)| {
            checker.for_each_class(&table, &scratch, |_, class, verdict| see(class, verdict));
        };
        let models = achieved_by_all(checker, problem, &class_sizes, &mut { visit });
        let candidate = self.candidate(&checked);
        let losses =
            (0..self.costs.columns()).map(|c| self.costs.loss(c, checked.costs[c])).collect();
        let recoding =
            Recoding::new(problem, &candidate.levels, SuppressedClasses::from(suppressed));
        Solution { candidate, losses, class_sizes, models, recoding }
    }
}

impl Outcome {
    /// The highest possible distance from the optimum, by the metric. It is 0 if the solution is
    /// proven.
    pub fn gap(&self) -> Option<f64> {
        self.solution.as_ref().map(|solution| (solution.candidate.score - self.bound).max(0.0))
    }
}
