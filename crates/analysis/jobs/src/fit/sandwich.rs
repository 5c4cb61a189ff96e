//! Robust and clustered covariance: the scores' sum of squares between two inverse informations.

use crate::design::dot;
use crate::model_options::StandardErrors;
use crate::observations::Observations;

/// The length of [`sums`].
pub(super) fn length(width: usize, errors: StandardErrors) -> usize {
    if errors == StandardErrors::Model { 0 } else { 1 + width * (width + 1) / 2 }
}

/// A hospital's number of clusters, and the lower triangle of the products of their scores.
/// `add_score` adds the score of an observation to a sum.
pub(super) fn sums(
    data: &Observations,
    width: usize,
    errors: StandardErrors,
    add_score: impl Fn(usize, &mut [f64]),
) -> Vec<f64> {
    if errors == StandardErrors::Model {
        return Vec::new();
    }
    let cluster = |at: &usize| match (errors, &data.clusters) {
        (StandardErrors::Clustered, Some(clusters)) => clusters[*at],
        (StandardErrors::Clustered, None) => data.selection.records[*at].0,
        _ => *at as u32,
    };
    let mut order: Vec<usize> = (0..data.outcomes.len()).collect();
    order.sort_by_key(cluster);
    let (mut sums, mut score) = (vec![0.0; length(width, errors)], vec![0.0; width]);
    for members in order.chunk_by(|one, other| cluster(one) == cluster(other)) {
        score.fill(0.0);
        members.iter().for_each(|at| add_score(*at, &mut score));
        sums[0] += 1.0;
        for (row, x) in score.iter().enumerate() {
            let cells = &mut sums[1 + row * (row + 1) / 2..][..=row];
            cells.iter_mut().zip(&score).for_each(|(cell, y)| *cell += x * y);
        }
    }
    sums
}

/// The sandwich estimator, row by row, from the inverse information and all hospitals' [`sums`].
pub(super) fn covariance(inverse: &[f64], sums: &[f64], width: usize) -> Vec<f64> {
    let cell = |at: usize| {
        let (row, column) = ((at / width).max(at % width), (at / width).min(at % width));
        sums[1 + row * (row + 1) / 2 + column]
    };
    transform(inverse, &Vec::from_iter((0..width * width).map(cell)), width)
}

/// `A S A'` for a square `A` and a symmetric `S`, all row by row.
pub(super) fn transform(outer: &[f64], symmetric: &[f64], width: usize) -> Vec<f64> {
    let times_transposed = |left: &[f64], right: &[f64]| -> Vec<f64> {
        let rows = left.chunks(width.max(1));
        rows.flat_map(|row| right.chunks(width).map(move |other| dot(row, other))).collect()
    };
    times_transposed(&times_transposed(outer, symmetric), outer)
}
