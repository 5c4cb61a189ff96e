//! Newton's method on a likelihood that is a sum over hospitals.
//!
//! The logarithm of the likelihood, its slope and its curvature are sums over observations. So the
//! steps are those on the pooled records, and so is the result.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::utility::invert_symmetric;

use crate::design::{Design, dot};
use crate::error::JobError;

/// The most steps, the longest one, and the length of the last.
const STEPS: u32 = 40;
const LONGEST: f64 = 4.0;
const LAST: f64 = 2e-10;

/// The largest coefficient of a term with a spread of about 1. Above it, the term decides the
/// outcome, and there is no highest likelihood.
const LARGEST: f64 = 50.0;

/// A design with coefficients.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(crate) struct Guess {
    pub(super) design: Design,
    pub(super) beta: Vec<f64>,
}

/// The curvature at the maximum.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(super) struct Solved {
    /// The inverse of the information matrix, row by row.
    pub(super) inverse: Vec<f64>,
    /// The residual variance of least squares, and otherwise 1.
    pub(super) dispersion: f64,
}

/// The logarithm of a likelihood at some coefficients.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(super) struct Likelihood {
    pub(super) value: f64,
    /// Above 0 if the coefficients are too large to work with.
    pub(super) beyond: f64,
    pub(super) slope: Vec<f64>,
    /// The negative curvature: its lower triangle, row by row.
    pub(super) information: Vec<f64>,
}

impl Likelihood {
    pub(super) fn zero(width: usize) -> Likelihood {
        let (slope, information) = (vec![0.0; width], vec![0.0; width * (width + 1) / 2]);
        Likelihood { value: 0.0, beyond: 0.0, slope, information }
    }

    pub(super) fn length(width: usize) -> usize {
        2 + width + width * (width + 1) / 2
    }

    pub(super) fn write(&self) -> Vec<f64> {
        [&[self.value, self.beyond][..], &self.slope, &self.information].concat()
    }

    /// Adds a sum of [written](Likelihood::write) ones.
    pub(super) fn with(mut self, sums: &[f64]) -> Likelihood {
        let all = [&mut self.value, &mut self.beyond].into_iter();
        for (number, sum) in all.chain(&mut self.slope).chain(&mut self.information).zip(sums) {
            *number += sum;
        }
        self
    }

    /// Newton's step, and the inverse of the information.
    fn step(&self) -> Result<(Vec<f64>, Vec<f64>), JobError> {
        let covariance =
            invert_symmetric(&self.information, self.slope.len()).ok_or(JobError::Singular)?;
        let rows = covariance.chunks(self.slope.len().max(1));
        let step: Vec<f64> = rows.map(|row| dot(row, &self.slope)).collect();
        let is_finite = step.iter().chain(&covariance).all(|number| number.is_finite());
        is_finite.then_some((step, covariance)).ok_or(JobError::Singular)
    }
}

/// The combiner's way to the highest likelihood.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(super) struct Newton {
    pub(super) guess: Guess,
    /// The last step, and the value before it.
    last: Option<(Vec<f64>, f64)>,
    steps: u32,
}

impl Newton {
    /// Starts with all coefficients at 0.
    pub(super) fn new(design: Design) -> Newton {
        let beta = vec![0.0; design.terms.len()];
        Newton { guess: Guess { design, beta }, last: None, steps: 0 }
    }

    /// Takes a step, and gives the solution if it was the last.
    pub(super) fn step(&mut self, at: &Likelihood) -> Result<Option<Solved>, JobError> {
        self.steps += 1;
        if self.steps > STEPS || self.guess.beta.iter().any(|beta| beta.abs() > LARGEST) {
            return Err(JobError::Singular);
        }
        match &mut self.last {
            Some((step, best))
                if at.beyond > 0.0 || at.value < *best - 1e-9 * best.abs().max(1.0) =>
            {
                // The last step went too far.
                for (beta, step) in self.guess.beta.iter_mut().zip(step) {
                    *step /= 2.0;
                    *beta -= *step;
                }
                return Ok(None);
            }
            None if at.beyond > 0.0 => return Err(JobError::Singular),
            _ => {}
        }
        let (mut step, inverse) = at.step()?;
        let longest = step.iter().fold(0.0_f64, |most, step| most.max(step.abs()));
        for (beta, step) in self.guess.beta.iter_mut().zip(&mut step) {
            *step *= LONGEST / longest.max(LONGEST);
            *beta += *step;
        }
        self.last = Some((step, at.value));
        Ok((longest < LAST).then_some(Solved { inverse, dispersion: 1.0 }))
    }

    /// The same for least squares, where one step leads to the solution.
    pub(super) fn solve(
        &mut self,
        at: &Likelihood,
        records: u64,
    ) -> Result<Option<Solved>, JobError> {
        self.steps += 1;
        let (step, inverse) = at.step()?;
        self.guess.beta.iter_mut().zip(&step).for_each(|(beta, step)| *beta += step);
        let (before, free) = (-2.0 * at.value, records.saturating_sub(step.len() as u64));
        let rest = (before - dot(&step, &at.slope)).max(0.0);
        if rest < 1e-4 * before && self.steps == 1 {
            // The difference has lost digits, so the residuals are added up again.
            return Ok(None);
        }
        let solved = Solved { inverse, dispersion: rest / free as f64 };
        (free > 0).then_some(Some(solved)).ok_or(JobError::Singular)
    }
}
