//! Bounds the leverage of single patients on a model, from sums that hospitals can add up.
//!
//! A patient's leverage is the share of their fitted value that comes from their own outcome. Two
//! predictors that differ in `k` patients give each a leverage of at least `1 / k`, and these
//! patients then carry all the information on the difference of the two coefficients.

use crate::design::dot;
use crate::rules::Rules;

/// The share of the information on a contrast that fewer patients than the minimum may carry.
const MAX_SHARE: f64 = 0.9;

/// Allows for rounding where a leverage is exactly at a limit.
const TOLERANCE: f64 = 1e-6;

/// One hospital's sums over its patients.
pub(crate) struct Influence<'a> {
    inverse: &'a [f64],
    width: usize,
    /// An upper bound on the eigenvalues of `inverse`.
    norm: f64,
    rules: Rules,
    /// The patients above the limit of leverage, and those above `1 / minimum`.
    counts: [f64; 2],
    /// For each coefficient, the sum of the patients' absolute influences, and of their squares.
    moments: Vec<[f64; 2]>,
    /// The patients above `1 / minimum`: `inverse` times their information.
    share: Vec<f64>,
}

/// The length of [`Influence::sums`] for a model with `width` terms.
pub(crate) fn length(width: usize) -> usize {
    2 + 2 * width + width * width
}

impl<'a> Influence<'a> {
    /// `inverse` is the inverse of the information matrix, row by row.
    pub(crate) fn new(inverse: &'a [f64], rules: Rules) -> Influence<'a> {
        let width = inverse.len().isqrt();
        let rows = inverse.chunks(width.max(1));
        let norm = rows.map(|row| row.iter().map(|cell| cell.abs()).sum()).fold(0.0, f64::max);
        let (moments, share) = (vec![[0.0; 2]; width], vec![0.0; width * width]);
        Influence { inverse, width: width.max(1), norm, rules, counts: [0.0; 2], moments, share }
    }

    /// Adds one patient's rows of the design matrix, each times the root of its working weight.
    pub(crate) fn add(&mut self, rows: &[f64]) {
        let (width, high) = (self.width, 1.0 / self.rules.fewest.max(3) as f64 + TOLERANCE);
        if !self.rules.is_noisy() && self.norm * dot(rows, rows) <= high {
            return;
        }
        let mut leverage = 0.0;
        for (term, (inverse, moments)) in
            self.inverse.chunks(width).zip(&mut self.moments).enumerate()
        {
            let mut square = 0.0;
            for row in rows.chunks(width) {
                let influence = dot(inverse, row);
                leverage += influence * row[term];
                square += influence * influence / inverse[term];
            }
            *moments = [moments[0] + square.sqrt(), moments[1] + square];
        }
        if leverage <= high {
            return;
        }
        self.counts[0] += f64::from(leverage > self.rules.largest_share - TOLERANCE);
        self.counts[1] += 1.0;
        for (inverse, share) in self.inverse.chunks(width).zip(self.share.chunks_mut(width)) {
            for row in rows.chunks(width) {
                let influence = dot(inverse, row);
                share.iter_mut().zip(row).for_each(|(cell, value)| *cell += influence * value);
            }
        }
    }

    pub(crate) fn sums(&self) -> Vec<f64> {
        [&self.counts[..], self.moments.as_flattened(), &self.share].concat()
    }
}

/// Whether a few patients determine some combination of the coefficients.
pub(crate) fn isolates(sums: &[f64], width: usize, rules: Rules) -> bool {
    let are_few = (1..rules.fewest).contains(&(sums[1].round() as u64));
    sums[0] > 0.5 || are_few && largest_eigenvalue(&sums[2 + 2 * width..], width) > MAX_SHARE
}

/// The effective number of patients behind a coefficient: all of them for two equal groups, and
/// about four times its size for a rare group.
pub(crate) fn support(sums: &[f64], term: usize) -> Option<f64> {
    let &[sum, squares] = sums.get(2 + 2 * term..)?.first_chunk()?;
    (squares > 0.0).then(|| sum * sum / squares)
}

/// By power iteration. The eigenvalues are real and not negative.
fn largest_eigenvalue(matrix: &[f64], width: usize) -> f64 {
    // No contrast with rational weights is orthogonal to this start.
    let mut vector: Vec<f64> = (1..=width).map(|term| (term as f64).sin()).collect();
    let mut norm = 0.0;
    for _ in 0..200 {
        vector = matrix.chunks(width.max(1)).map(|row| dot(row, &vector)).collect();
        norm = dot(&vector, &vector).sqrt().max(f64::MIN_POSITIVE);
        vector.iter_mut().for_each(|value| *value /= norm);
    }
    norm
}
