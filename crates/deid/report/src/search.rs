//! The report on a generalisation search.

use medveil_deid_core::detect::Language;
use medveil_deid_core::metric::Metric;
use medveil_deid_core::search::{
    Achieved, Explanation, FrontierPoint, LocalOutcome, Outcome, Problem,
};
use medveil_table::Recoded;

use crate::html;

/// A search, its result and the written table.
pub struct SearchReport<'a> {
    /// The name of the table.
    pub table: &'a str,
    /// When the search ran, as text; the engine has no clock.
    pub time: &'a str,
    /// The search problem.
    pub problem: &'a Problem,
    /// The result of a global recoding.
    pub outcome: Option<&'a Outcome>,
    /// The result of a local recoding.
    pub local: Option<&'a LocalOutcome>,
    /// The reasons for the choice.
    pub explanation: Option<&'a Explanation>,
    /// The cost of other requirements.
    pub frontier: &'a [FrontierPoint],
    /// A summary of the written table.
    pub recoded: &'a Recoded,
}

impl SearchReport<'_> {
    /// One self-contained page in both languages, which opens in `first`.
    pub fn to_html(&self, first: Language) -> String {
        html::search_page(self, first)
    }

    /// The score of the written table.
    pub(super) fn score(&self) -> Option<f64> {
        let global = self.outcome.and_then(|outcome| outcome.solution.as_ref());
        global.map(|solution| solution.candidate.score).or(self.local.map(|local| local.score))
    }

    /// The value that the table achieves for each model.
    pub(super) fn models(&self) -> &[Achieved] {
        let global = self.outcome.and_then(|outcome| outcome.solution.as_ref());
        global
            .map(|solution| &*solution.models)
            .or(self.local.map(|local| &*local.models))
            .unwrap_or_default()
    }

    /// The information loss of each quasi-identifier.
    pub(super) fn losses(&self) -> &[f64] {
        let global = self.outcome.and_then(|outcome| outcome.solution.as_ref());
        global
            .map(|solution| &*solution.losses)
            .or(self.local.map(|local| &*local.losses))
            .unwrap_or_default()
    }

    /// The sizes of the kept classes, each with its number of classes.
    pub(super) fn class_sizes(&self) -> &[(u64, u64)] {
        let global = self.outcome.and_then(|outcome| outcome.solution.as_ref());
        let local = self.local.map(|local| &*local.class_sizes);
        global.map(|solution| &*solution.class_sizes).or(local).unwrap_or_default()
    }

    pub(super) fn metric(&self) -> Metric {
        self.problem.metric
    }
}
