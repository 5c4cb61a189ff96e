//! Newton's method on a likelihood that is a sum over hospitals.
//!
//! The logarithm of the likelihood, its slope and its curvature are sums over observations. So the
//! steps are those on the pooled records, and so is the result.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid::utility::invert_symmetric;
use medveil_masks::fixed::REAL;

use super::call::Guess;
use super::numbers::{IMPOSSIBLE, Numbers, Sums};
use crate::design::{Design, dot};
use crate::error::JobError;
use crate::network::{logistic, loss};
use crate::observations::Observations;

/// The most steps, the longest one, and the length of the last.
const STEPS: u32 = 40;
const LONGEST: f64 = 4.0;
const LAST: f64 = 2e-10;

/// The largest coefficient of a term with a spread of about 1. Above it, the term decides the
/// outcome, and there is no highest likelihood.
const LARGEST: f64 = 50.0;

/// The coefficients, and their covariance row by row.
pub(crate) type Solved = (Vec<f64>, Vec<f64>);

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

pub(super) fn length(width: usize) -> usize {
    (2 + width + width * (width + 1) / 2) * REAL.numbers
}

/// Fits a regression at one hospital, by the same steps as over several.
pub(crate) fn alone(
    data: &Observations,
    design: &Design,
    is_logistic: bool,
) -> Result<Solved, JobError> {
    let mut newton = Newton::new(design.clone(), None);
    loop {
        let at = Likelihood::of(data, &newton.guess, is_logistic)?;
        let solved = match is_logistic {
            true => newton.step(&at)?,
            false => newton.solve(&at, data.outcomes.len() as u64)?,
        };
        if let Some(solved) = solved {
            return Ok(solved);
        }
    }
}

impl Likelihood {
    pub(super) fn zero(width: usize) -> Likelihood {
        let (slope, information) = (vec![0.0; width], vec![0.0; width * (width + 1) / 2]);
        Likelihood { value: 0.0, beyond: 0.0, slope, information }
    }

    /// That of a regression at one hospital. For a linear one, the value is minus half the sum of
    /// the squared residuals.
    pub(super) fn of(
        data: &Observations,
        guess: &Guess,
        is_logistic: bool,
    ) -> Result<Self, JobError> {
        let matrix = data.matrix(&guess.design)?;
        let (mut residuals, mut weights) = (matrix.scores(&guess.beta), vec![1.0; matrix.length]);
        let mut value = 0.0;
        for ((residual, weight), outcome) in
            residuals.iter_mut().zip(&mut weights).zip(&data.outcomes)
        {
            let score = *residual;
            if is_logistic {
                let p = logistic(score);
                (*residual, *weight) = (outcome - p, p * (1.0 - p));
                value -= loss(score, *outcome);
            } else {
                *residual = outcome - score;
                value -= *residual * *residual / 2.0;
            }
        }
        let (slope, information) = matrix.sums(&residuals, &weights);
        Ok(Likelihood { value, beyond: 0.0, slope, information })
    }

    pub(super) fn write(&self) -> Result<Vec<i128>, JobError> {
        let mut numbers = Numbers::default();
        numbers
            .amounts(&[&[self.value, self.beyond][..], &self.slope, &self.information].concat())?;
        Ok(numbers.0)
    }

    /// Adds a sum of [written](Likelihood::write) ones.
    pub(super) fn with(mut self, sum: &[i128]) -> Likelihood {
        let mut sums = Sums(sum);
        let all = [&mut self.value, &mut self.beyond].into_iter();
        for number in all.chain(&mut self.slope).chain(&mut self.information) {
            *number += sums.amount(REAL);
        }
        self
    }

    /// Newton's step, and the inverse of the information.
    fn step(&self) -> Result<Solved, JobError> {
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
    /// Begins at 0, or where the way before a hospital left had come to.
    pub(super) fn new(design: Design, before: Option<Newton>) -> Newton {
        let before = before.filter(|before| before.guess.design == design);
        let beta = before.map_or_else(|| vec![0.0; design.terms.len()], |of| of.guess.beta);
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
        let (mut step, covariance) = at.step()?;
        let longest = step.iter().fold(0.0_f64, |most, step| most.max(step.abs()));
        for (beta, step) in self.guess.beta.iter_mut().zip(&mut step) {
            *step *= LONGEST / longest.max(LONGEST);
            *beta += *step;
        }
        self.last = Some((step, at.value));
        Ok((longest < LAST).then(|| (self.guess.beta.clone(), covariance)))
    }

    /// The same for least squares, where one step leads to the solution.
    pub(super) fn solve(
        &mut self,
        at: &Likelihood,
        records: u64,
    ) -> Result<Option<Solved>, JobError> {
        self.steps += 1;
        let (step, mut covariance) = at.step()?;
        self.guess.beta.iter_mut().zip(&step).for_each(|(beta, step)| *beta += step);
        let (before, free) = (-2.0 * at.value, records.saturating_sub(step.len() as u64));
        let rest = (before - dot(&step, &at.slope)).max(0.0);
        if rest < 1e-4 * before && self.steps == 1 {
            // The difference has lost digits, so the residuals are added up anew.
            return Ok(None);
        }
        covariance.iter_mut().for_each(|cell| *cell *= rest / free as f64);
        (free > 0).then(|| Some((self.guess.beta.clone(), covariance))).ok_or(IMPOSSIBLE)
    }
}
