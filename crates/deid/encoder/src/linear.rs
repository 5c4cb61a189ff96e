//! Products of matrices, as integers.
//!
//! Weights are rounded to 11 bits, with a scale for each output. Inputs are rounded to as many bits
//! as leave no sum beyond 32, with a scale for each row. So every processor gets the same sums.

use fearless_simd::prelude::*;
use fearless_simd::{Level, dispatch, i16x32, i32x16};

use crate::math::{largest, nearest};

/// Rows of numbers, all of one width.
#[derive(Clone, Debug, PartialEq)]
pub struct Matrix {
    width: usize,
    values: Vec<f32>,
}

impl Matrix {
    /// Takes the values row by row.
    ///
    /// # Panics
    /// If they are no whole rows.
    pub fn new(width: usize, values: Vec<f32>) -> Matrix {
        assert!(width > 0 && values.len().is_multiple_of(width), "the values are no whole rows");
        Matrix { width, values }
    }

    /// The length of a row.
    pub fn width(&self) -> usize {
        self.width
    }

    pub fn rows(&self) -> std::slice::ChunksExact<'_, f32> {
        self.values.chunks_exact(self.width)
    }

    pub(crate) fn row(&self, at: usize) -> &[f32] {
        &self.values[at * self.width..][..self.width]
    }

    pub(crate) fn rows_mut(&mut self) -> std::slice::ChunksExactMut<'_, f32> {
        self.values.chunks_exact_mut(self.width)
    }

    /// Some of the columns.
    pub(crate) fn columns(&self, columns: std::ops::Range<usize>) -> Matrix {
        let parts: Vec<&[f32]> = self.rows().map(|row| &row[columns.clone()]).collect();
        Matrix::new(columns.len(), parts.concat())
    }

    /// The columns as rows. There must be a row.
    pub(crate) fn transposed(&self) -> Matrix {
        let mut values = Vec::with_capacity(self.values.len());
        for at in 0..self.width {
            values.extend(self.rows().map(|row| row[at]));
        }
        Matrix::new(self.rows().len(), values)
    }
}

/// The best vectors of this processor that may be used.
pub(crate) fn vectors() -> Level {
    if medveil_lanes::usable() { Level::new() } else { Level::baseline() }
}

/// The outputs of a panel. They are summed side by side.
const PANEL: usize = 16;
/// The rows that pass a panel together. Their sums fill the registers of AVX2.
const ROWS: usize = 6;
/// The largest weight.
const HEAVIEST: f32 = 1_023.0;

/// The weights of two inputs for each output of a panel.
#[derive(Clone, Copy)]
#[repr(align(64))]
struct Pairs([i16; 2 * PANEL]);

/// A linear map: each output is a weighted sum of the inputs, and a bias.
pub(crate) struct Linear {
    inputs: usize,
    /// Panel by panel, and in each by pairs of inputs.
    weights: Vec<Pairs>,
    scales: Vec<f32>,
    biases: Vec<f32>,
    /// The largest input with which no sum overflows.
    limit: f32,
}

impl Linear {
    /// Takes a row of weights and a bias for each output.
    pub(crate) fn new(weights: &Matrix, biases: Vec<f32>) -> Linear {
        assert_eq!(weights.rows().len(), biases.len(), "each output has one bias");
        let pairs = weights.width.div_ceil(2);
        let mut packed = vec![Pairs([0; 2 * PANEL]); biases.len().div_ceil(PANEL) * pairs];
        let (mut scales, mut heaviest_sum) = (Vec::new(), 1);
        let mut rounded = vec![[0; 2]; pairs];
        for (output, row) in weights.rows().enumerate() {
            scales.push(round(row, HEAVIEST, rounded.as_flattened_mut()));
            let sizes = rounded.as_flattened().iter().map(|weight| weight.unsigned_abs());
            heaviest_sum = sizes.map(i32::from).fold(0, i32::wrapping_add).max(heaviest_sum);
            for (pairs, pair) in packed[output / PANEL * pairs..].iter_mut().zip(&rounded) {
                pairs.0.as_chunks_mut().0[output % PANEL] = *pair;
            }
        }
        let limit = (i32::MAX / heaviest_sum).min(i16::MAX.into()) as f32;
        Linear { inputs: weights.width, weights: packed, scales, biases, limit }
    }

    /// Maps each row.
    pub(crate) fn apply(&self, level: Level, input: &Matrix) -> Matrix {
        assert_eq!(input.width, self.inputs, "the rows fit the weights");
        dispatch!(level, simd => self.multiply(simd, input))
    }

    #[inline(always)]
    fn multiply<S: Simd>(&self, simd: S, input: &Matrix) -> Matrix {
        let (pairs, count) = (self.inputs.div_ceil(2), input.rows().len());
        // For each group of rows and each pair of inputs: the pair of each row, as one number.
        let mut groups = vec![[0_i32; ROWS]; count.div_ceil(ROWS) * pairs];
        let (mut rounded, mut row_scales) = (vec![[0; 2]; pairs], Vec::with_capacity(count));
        for (at, row) in input.rows().enumerate() {
            row_scales.push(round(row, self.limit, rounded.as_flattened_mut()));
            for (group, pair) in groups[at / ROWS * pairs..].iter_mut().zip(&rounded) {
                let [[a, b], [c, d]] = [pair[0].to_ne_bytes(), pair[1].to_ne_bytes()];
                group[at % ROWS] = i32::from_ne_bytes([a, b, c, d]);
            }
        }
        let outputs = self.scales.len();
        let mut out = vec![0.0; count * outputs];
        for (first, panel) in (0..).step_by(PANEL).zip(self.weights.chunks_exact(pairs)) {
            for (top, group) in (0..).step_by(ROWS).zip(groups.chunks_exact(pairs)) {
                for (at, sums) in (top..count).zip(&sums(simd, panel, group)) {
                    let row = &mut out[at * outputs..][first..outputs];
                    let terms = self.scales[first..].iter().zip(&self.biases[first..]);
                    for ((out, sum), (scale, bias)) in row.iter_mut().zip(sums).zip(terms) {
                        *out = *sum as f32 * (row_scales[at] * scale) + bias;
                    }
                }
            }
        }
        Matrix::new(outputs, out)
    }
}

/// The sums of a group of rows with a panel. Nearly all time is spent here.
#[inline(always)]
fn sums<S: Simd>(simd: S, panel: &[Pairs], group: &[[i32; ROWS]]) -> [[i32; PANEL]; ROWS] {
    let [mut sums, mut more] = [[i32x16::splat(simd, 0); ROWS]; 2];
    // AVX-512 has registers for a second set of sums, which need not wait for the first.
    let twice = if S::i32s::LEN == PANEL { panel.len() / 2 } else { 0 };
    for (weights, inputs) in panel.as_chunks::<2>().0[..twice].iter().zip(group.as_chunks::<2>().0)
    {
        add_products(simd, &mut sums, &weights[0], &inputs[0]);
        add_products(simd, &mut more, &weights[1], &inputs[1]);
    }
    for (weights, inputs) in panel[2 * twice..].iter().zip(&group[2 * twice..]) {
        add_products(simd, &mut sums, weights, inputs);
    }
    let mut out = [[0; PANEL]; ROWS];
    for (out, (sum, more)) in out.iter_mut().zip(sums.into_iter().zip(more)) {
        *out = (sum + more).into();
    }
    out
}

#[inline(always)]
fn add_products<S: Simd>(simd: S, sums: &mut [i32x16<S>], weights: &Pairs, inputs: &[i32; ROWS]) {
    let weights: i16x32<S> = weights.0.simd_into(simd);
    for (sum, pair) in sums.iter_mut().zip(inputs) {
        *sum += simd.pairwise_dot_product_i16x32(weights, i32x16::splat(simd, *pair).bitcast());
    }
}

/// Rounds values so that the largest becomes `limit`. Returns what a 1 then stands for.
#[inline(always)]
fn round(values: &[f32], limit: f32, out: &mut [i16]) -> f32 {
    let largest = largest(values).max(1e-20);
    let factor = limit / largest;
    for (out, value) in out.iter_mut().zip(values) {
        *out = nearest(value * factor) as i16;
    }
    largest / limit
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    fn matrices() -> impl Strategy<Value = (Matrix, Matrix)> {
        (1_usize..40, 1_usize..40, 0_usize..15).prop_flat_map(|(inputs, outputs, rows)| {
            let matrix = move |rows: usize| {
                vec(-1.0_f32..1.0, rows * inputs).prop_map(move |all| Matrix::new(inputs, all))
            };
            (matrix(outputs), matrix(rows))
        })
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: proptest::test_runner::RngSeed::Fixed(1),
            ..ProptestConfig::with_cases(100)
        })]

        #[test]
        fn products_are_right_and_equal_with_any_vectors((weights, input) in matrices()) {
            let linear = Linear::new(&weights, vec![0.5; weights.rows().len()]);
            let out = linear.apply(Level::baseline(), &input);
            prop_assert_eq!(&out, &linear.apply(vectors(), &input));
            prop_assert_eq!(out.rows().len(), input.rows().len());
            for (row, outputs) in input.rows().zip(out.rows()) {
                for (weights, output) in weights.rows().zip(outputs) {
                    let exact: f32 = row.iter().zip(weights).map(|(a, b)| a * b).sum();
                    prop_assert!((output - 0.5 - exact).abs() < 0.01);
                }
            }
        }
    }

    #[test]
    fn the_largest_sums_do_not_overflow() {
        let ones = Matrix::new(3_072, vec![1.0; 3_072]);
        let sum = Linear::new(&ones, vec![0.0]).apply(vectors(), &ones).row(0)[0];
        assert!((sum - 3_072.0).abs() < 0.01, "{sum}");
    }
}
