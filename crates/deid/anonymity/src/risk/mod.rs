//! Estimates how many persons of a population are unique, and how well they can be matched. It
//! needs only the class sizes of a sample.
//!
//! A [`Sample`] has a histogram of class sizes, and the size of the population. [`population_risk`]
//! computes the success that an attacker who knows the population can expect. The table itself is
//! not needed. The cost depends on the number of distinct class sizes.
//!
//! ```
//! use std::collections::BTreeMap;
//! use medveil_anonymity::risk::{Method, Population, Sample, population_risk};
//!
//! // 60 classes of one record, 21 of two, ...; the records are a tenth of the population.
//! let sizes = BTreeMap::from([(1, 60), (2, 21), (3, 9), (5, 4), (12, 2), (40, 1)]);
//! let risk = population_risk(&Sample::new(&sizes, Population::Fraction(0.1))?);
//! assert_eq!(risk.uniques.method, Method::Pitman);
//! assert!(risk.uniques.share.value < 60.0 / 213.0);
//! # Ok::<(), medveil_anonymity::risk::SampleError>(())
//! ```
//!
//! # Assumptions
//! | figure | assumption |
//! |---|---|
//! | [`ceiling`](PopulationRisk::ceiling) of uniques | the records are a simple random sample |
//! | [`uniques`](PopulationRisk::uniques) | also, the population follows the named model |
//! | [`matches`](PopulationRisk::matches) | also, the population follows the named model |
//!
//! The intervals of the last two have the same assumptions. They show how far chance in the sample
//! moves the estimate, **not how wrong the model is**.
//!
//! A method without a solution returns a named [`Failure`], and is never replaced silently.
//! [`Uniqueness::method`] names the method behind the figure, and [`PopulationRisk::methods`] has
//! all results.
//!
//! # Accuracy
//! The table shows mean values of estimate / truth. The samples come from populations whose uniques
//! are known (the tests print the figures):
//!
//! | population | fraction | uniques by the rule | right matches |
//! |---|---|---|---|
//! | UCI Adult, three sets of columns, 7 to 46 % unique | 0.03 | 0.65 to 0.97 | 0.78 to 0.98 |
//! | the same | 0.1 | 0.81 to 0.98 | 0.92 to 0.99 |
//! | the same | 0.3 and more | 0.99 to 1.03 | 0.98 to 1.00 |
//! | Pitman's process | 0.01 to 0.1 | 1.0 to 1.2 | 1.0 |
//! | independent attributes, 33 and 88 % unique | 0.02 to 0.1 | 0.9 to 1.5 | 1.0 to 1.2 |
//! | lognormal class sizes | 0.02 to 0.1 | 1.9 to 2.9 | 1.2 to 1.5 |
//!
//! Errors go in both directions. For samples below a tenth of the population, an estimate only
//! shows the order of magnitude. Only the ceiling is certain.
//!
//! # Modules
//! `uniqueness` chooses among the estimators `pitman`, `zayatz` and `snb`. `ceiling` has the upper
//! limit, and `matches` the risk of matching. `special` has sums and functions for them.

use serde::Serialize;

use crate::classes::Estimate;

mod ceiling;
mod matches;
mod pitman;
mod sample;
mod snb;
mod special;
mod uniqueness;
mod zayatz;

pub use matches::Matches;
pub use sample::{Population, Sample, SampleError};
pub use uniqueness::{Method, Uniqueness, uniqueness};

/// The reason why a method has no result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, thiserror::Error)]
#[serde(rename_all = "kebab-case")]
pub enum Failure {
    /// The likelihood has no maximum within the range of the parameters.
    #[error("the likelihood has no maximum inside the range of the parameters")]
    NoMaximum,
    /// The search ended without a solution.
    #[error("the search did not converge")]
    NotConverged,
    /// The equations have no solution.
    #[error("the equations have no solution")]
    NoSolution,
    /// The equations have several solutions.
    #[error("the equations have several solutions")]
    Ambiguous,
    /// There are no classes with two records, which the method needs.
    #[error("there are no classes of two records")]
    NoPairs,
    /// The table is not the whole population.
    #[error("the table is not the whole population")]
    NotCounted,
}

/// The success that an attacker who knows the population can expect.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct PopulationRisk {
    /// The number of persons in the population.
    pub population: u64,
    /// The share of these persons who are in the table.
    pub sampling_fraction: f64,
    /// The number of persons who are alone in their class in the population, by the rule of Dankar
    /// et al.
    pub uniques: Uniqueness,
    /// The highest share of uniques in the population, with 95 % confidence. It needs no assumption
    /// about the population.
    pub ceiling: f64,
    /// The results of each method.
    pub methods: Vec<Outcome>,
    /// The results of matching the table's records with the population.
    pub matches: Matches,
}

/// The result of one method.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Outcome {
    pub method: Method,
    /// The share of the population that is unique; `None` if the method fails.
    pub share: Option<Estimate>,
    /// The reason for a failure.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure: Option<Failure>,
}

/// Estimates the risk in the population from the class sizes of a sample.
pub fn population_risk(sample: &Sample) -> PopulationRisk {
    let pitman = pitman::Pitman::fit(sample);
    let estimates = uniqueness::Estimates::of(sample, &pitman, true);
    PopulationRisk {
        population: sample.population(),
        sampling_fraction: sample.fraction(),
        uniques: estimates.decide(sample),
        ceiling: ceiling::most_uniques(sample) / sample.population,
        methods: estimates.outcomes(),
        matches: matches::estimate(sample, pitman.ok().as_ref()),
    }
}

/// The 97.5th percentile of the standard normal distribution.
const NORMAL_95: f64 = 1.959_963_984_540_054;

#[cfg(test)]
mod simulate;
#[cfg(test)]
mod tests;
