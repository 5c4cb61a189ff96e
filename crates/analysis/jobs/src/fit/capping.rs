//! Measures what [capping](crate::cell_key::flatten) did to a model.
//!
//! The hospitals add up the likelihood at the fitted coefficients twice: with the capped values,
//! and with the true ones. One step of Newton's method then gives the change, exactly so for a
//! linear model.

use super::newton::Likelihood;
use super::request::{Pass, Request};
use super::sample::Target;
use super::{Estimation, Stage};
use crate::design::dot;
use crate::error::JobError;
use crate::model_options::Family;
use crate::observations::Observations;
use crate::rules::Rules;
use crate::variables::Variables;

/// A change is material if it moves an estimate by more standard errors than this.
const MATERIAL_SHIFT: f64 = 0.5;
/// It is also material if the true residuals of a linear model are larger by this factor.
const MATERIAL_STRETCH: f64 = 1.25;
/// Larger sums cannot be masked, and count as a material change.
const LARGEST: f64 = 1e19;

impl Estimation {
    /// The request for the likelihood at its maximum, during the last round of the fit.
    pub(crate) fn at_maximum(&self) -> Option<Request> {
        let Stage::Scores(weighting, newton, ..) = &self.stage else { return None };
        Some(Request::Fit(
            Target::Outcome(weighting.clone()),
            newton.guess.clone(),
            Pass::Likelihood,
        ))
    }

    /// Whether capping has materially changed the fitted model, by [`Request::sums_twice`].
    pub(crate) fn is_distorted(&self, family: Family, sums: &[f64]) -> bool {
        let (Stage::Done(figures), false) = (&self.stage, sums.is_empty()) else { return false };
        let halves: [&[f64]; 2] = sums.split_at(sums.len() / 2).into();
        let [capped, mut raw] = halves.map(|half| Likelihood::zero(figures.len()).with(half));
        // Under a common baseline hazard, this likelihood has a slope even with capped values.
        raw.slope.iter_mut().zip(&capped.slope).for_each(|(raw, capped)| *raw -= capped);
        let (Ok((step, _)), false) = (raw.step(), raw.beyond > 0.0) else { return true };

        let residuals = -2.0 * raw.value - dot(&step, &raw.slope);
        let is_stretched = residuals > MATERIAL_STRETCH.powi(2) * -2.0 * capped.value;
        let mut terms = self.design.contrasts().into_iter().zip(figures);
        family == Family::Linear && is_stretched
            || terms
                .any(|(contrast, (_, error))| dot(&contrast, &step).abs() > MATERIAL_SHIFT * error)
    }
}

impl Request {
    /// A hospital's sums with the capped values, then with the true ones.
    pub(crate) fn sums_twice(
        &self,
        variables: &Variables,
        data: &Observations,
        rules: Rules,
    ) -> Result<Vec<f64>, JobError> {
        let capped = self.sums(variables, data, rules)?;
        let Some(uncapped) = &data.uncapped else { return Ok(capped.repeat(2)) };
        let mut raw = self.sums(variables, uncapped, rules)?;
        if !raw.iter().all(|sum| sum.abs() < LARGEST) {
            // This sets `beyond`, and the other sums are then ignored.
            raw.fill(1.0);
        }
        Ok([capped, raw].concat())
    }
}
