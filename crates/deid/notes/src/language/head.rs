//! The head: a small network from the vectors of BERT to the roles of pieces.
//!
//! Each vector is narrowed. Then each piece is judged together with two on either side. Floats are
//! added in one fixed order, so the outcome is the same on every machine.
//!
//! A file begins with `MVH1`. For each of the three maps follow its biases and a scale for each
//! output (floats of 32 bits, little endian), then its weights, a byte each, input by input.

use medveil_encoder::Matrix;
use medveil_encoder::math::softmax;

use super::{LAYERS, role};

/// The length of a narrowed vector.
pub(super) const NARROW: usize = 64;
/// The pieces that are judged together.
pub(super) const WINDOW: usize = 5;
/// The inputs and outputs of the three maps.
pub(super) const SHAPES: [(usize, usize); 3] =
    [(768 * LAYERS.len(), NARROW), (WINDOW * NARROW, NARROW), (NARROW, role::COUNT)];

const MAGIC: &[u8] = b"MVH1";

/// The learnt weights of a head.
#[derive(Clone, PartialEq)]
pub struct Head(pub(super) [Map; 3]);

impl std::fmt::Debug for Head {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Head")
    }
}

/// A linear map.
#[derive(Clone, PartialEq)]
pub(super) struct Map {
    /// For each input, its weight in each output.
    pub(super) weights: Vec<f32>,
    pub(super) biases: Vec<f32>,
}

impl Map {
    /// Appends the outputs.
    fn apply(&self, inputs: &[f32], out: &mut Vec<f32>) {
        let start = out.len();
        out.extend(&self.biases);
        for (input, weights) in inputs.iter().zip(self.weights.chunks_exact(self.biases.len())) {
            add_times(&mut out[start..], *input, weights);
        }
    }
}

/// Adds a multiple of some values.
#[inline]
pub(super) fn add_times(sums: &mut [f32], factor: f32, values: &[f32]) {
    if factor != 0.0 {
        for (sum, value) in sums.iter_mut().zip(values) {
            *sum += factor * value;
        }
    }
}

/// The outputs of the three maps for a passage, piece by piece.
pub(super) struct Pass {
    /// With zeros for the pieces that a window sees before and behind the passage.
    pub(super) narrow: Vec<f32>,
    pub(super) judged: Vec<f32>,
    pub(super) shares: Vec<[f32; role::COUNT]>,
}

/// The numbers of [`Pass::narrow`] that belong to no piece, on either side.
pub(super) const PADDING: usize = WINDOW / 2 * NARROW;

impl Head {
    /// The head of the repository.
    pub fn built_in() -> Head {
        Head::read(include_bytes!("head.bin")).expect("a test reads the head of the repository")
    }

    /// The probability of each role for each piece.
    pub(super) fn shares(&self, vectors: &Matrix) -> Vec<[f32; role::COUNT]> {
        self.pass(vectors).shares
    }

    pub(super) fn pass(&self, vectors: &Matrix) -> Pass {
        let [first, second, third] = &self.0;
        let rectify = |values: &mut [f32]| values.iter_mut().for_each(|it| *it = it.max(0.0));
        let (mut narrow, mut judged, mut scores) = (vec![0.0; PADDING], Vec::new(), Vec::new());
        vectors.rows().for_each(|row| first.apply(row, &mut narrow));
        narrow.extend([0.0; PADDING]);
        rectify(&mut narrow);
        let windows = narrow.windows(WINDOW * NARROW).step_by(NARROW);
        windows.for_each(|window| second.apply(window, &mut judged));
        rectify(&mut judged);
        judged.as_chunks::<NARROW>().0.iter().for_each(|row| third.apply(row, &mut scores));
        let mut shares = scores.as_chunks().0.to_vec();
        shares.iter_mut().for_each(|scores| softmax(scores));
        Pass { narrow, judged, shares }
    }

    /// Reads a file that [`train`](super::train::train) gave; `None` if it is not of this version.
    pub fn read(bytes: &[u8]) -> Option<Head> {
        let mut rest = bytes.strip_prefix(MAGIC)?;
        let [first, second, third] = SHAPES.map(|(inputs, outputs)| {
            let floats = rest.split_off(..8 * outputs)?.as_chunks().0;
            let mut biases: Vec<f32> = floats.iter().map(|it| f32::from_le_bytes(*it)).collect();
            let scales = biases.split_off(outputs);
            let weights = rest.split_off(..inputs * outputs)?.iter().zip(scales.iter().cycle());
            let weights = weights.map(|(byte, scale)| f32::from(byte.cast_signed()) * scale);
            Some(Map { weights: weights.collect(), biases })
        });
        rest.is_empty().then_some(Head([first?, second?, third?]))
    }

    /// The file of this head. Its weights are rounded to bytes.
    pub(super) fn write(&self) -> Vec<u8> {
        let mut out = MAGIC.to_vec();
        for Map { weights, biases } in &self.0 {
            let mut scales = vec![f32::MIN_POSITIVE; biases.len()];
            for (at, weight) in weights.iter().enumerate() {
                let scale = &mut scales[at % biases.len()];
                *scale = scale.max(weight.abs() / 127.0);
            }
            out.extend(biases.iter().chain(&scales).flat_map(|float| float.to_le_bytes()));
            let bytes = weights.iter().zip(scales.iter().cycle());
            out.extend(
                bytes.map(|(weight, scale)| ((weight / scale).round() as i8).cast_unsigned()),
            );
        }
        out
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_head_of_the_repository_is_whole_and_small() {
        let file = include_bytes!("head.bin");
        assert!(file.len() < 250_000, "{} bytes", file.len());
        assert!(Head::read(file).is_some());
        assert!(Head::read(&file[..file.len() - 1]).is_none());
    }
}
