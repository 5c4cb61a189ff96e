//! Training of the head: gradient descent by AdamW (Loshchilov and Hutter, 2019).
//!
//! BERT itself does not change, so each lesson is encoded once. A pure function of the examples:
//! the same examples give the same file on every machine.

use medveil_encoder::{Encoder, Matrix};
use medveil_identifiers::kind::Kind;

use super::head::{Head, Map, NARROW, PADDING, SHAPES, WINDOW, add_times};
use super::{EncoderError, LAYERS, passages, role};
use crate::corpus::Example;
use crate::model::train::{next, shuffled};

/// How often all lessons are read.
const ROUNDS: usize = 5;
/// The lessons of one step.
const BATCH: usize = 8;
/// The length of the first step. Steps then shrink evenly to nothing.
const RATE: f32 = 0.002;
/// The share of each weight that a step of length 1 takes away.
const DECAY: f32 = 0.1;
/// One in so many numbers of BERT's vectors is hidden in a lesson, so that none is relied on.
const HIDDEN: u64 = 4;

/// Learns from labelled texts and gives the file of the head.
///
/// # Errors
/// BERT is not on this machine.
pub fn train(examples: &[Example]) -> Result<Vec<u8>, EncoderError> {
    let encoder = super::encoder()?;
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let lessons: Vec<Lesson> = std::thread::scope(|scope| {
        let encode = |part: &[Example]| -> Vec<Lesson> {
            part.iter().flat_map(|example| lessons(&encoder, example)).collect()
        };
        let parts = examples.chunks(examples.len().div_ceil(threads).max(1));
        let workers: Vec<_> = parts.map(|part| scope.spawn(move || encode(part))).collect();
        let done = workers.into_iter().map(|worker| worker.join());
        done.flat_map(|it| it.unwrap_or_else(|panic| std::panic::resume_unwind(panic))).collect()
    });
    Ok(learn(&lessons).write())
}

/// A passage: the vector and the role of each piece.
struct Lesson {
    vectors: Matrix,
    roles: Vec<usize>,
}

fn lessons(encoder: &Encoder, example: &Example) -> Vec<Lesson> {
    let pieces = encoder.pieces(&example.text);
    let role = |piece: &medveil_encoder::Piece| {
        let label = example.spans.iter().find(|it| it.start < piece.end && piece.start < it.end);
        match label.map(|label| (label.kind, piece.start <= label.start)) {
            Some((Kind::PersonName, true)) => role::NAME_BEGINS,
            Some((Kind::PersonName, false)) => role::NAME_GOES_ON,
            Some((Kind::Geography | Kind::Address, _)) => role::PLACE,
            Some((Kind::Institution | Kind::Employer, _)) => role::ORGANISATION,
            _ => role::NONE,
        }
    };
    let passages = passages::of(&example.text, &pieces).into_iter().map(|it| &pieces[it.read]);
    let lesson = |pieces| Lesson {
        vectors: encoder.encode(pieces, &LAYERS),
        roles: pieces.iter().map(role).collect(),
    };
    passages.map(lesson).collect()
}

fn learn(lessons: &[Lesson]) -> Head {
    let mut noise = 0x9e37_79b9_7f4a_7c15;
    let mut head = filled(|inputs| {
        ((next(&mut noise) % 2_001) as f32 / 1_000.0 - 1.0) / (inputs as f32).sqrt()
    });
    let mut optimiser = Adam::new();
    let steps = ROUNDS * lessons.len().div_ceil(BATCH);
    let mut left = steps;
    for _ in 0..ROUNDS {
        for batch in shuffled(lessons.len(), &mut noise).chunks(BATCH) {
            let mut slopes = filled(|_| 0.0);
            for Lesson { vectors, roles } in batch.iter().map(|at| &lessons[*at]) {
                add_slopes(&head, &thinned(vectors, &mut noise), roles, &mut slopes);
            }
            optimiser.step(&mut head, &slopes, RATE * left as f32 / steps as f32);
            left -= 1;
        }
    }
    head
}

/// A head whose numbers are made from the count of the inputs of their map.
fn filled(mut number: impl FnMut(usize) -> f32) -> Head {
    Head(SHAPES.map(|(inputs, outputs)| Map {
        weights: (0..inputs * outputs).map(|_| number(inputs)).collect(),
        biases: (0..outputs).map(|_| number(inputs)).collect(),
    }))
}

/// The vectors with some columns [hidden](HIDDEN), and the others raised to make up for them.
fn thinned(vectors: &Matrix, noise: &mut u64) -> Matrix {
    let raised = HIDDEN as f32 / (HIDDEN - 1) as f32;
    let factor = |_| if next(noise).is_multiple_of(HIDDEN) { 0.0 } else { raised };
    let factors: Vec<f32> = (0..vectors.width()).map(factor).collect();
    let mut values = Vec::with_capacity(vectors.rows().len() * vectors.width());
    for row in vectors.rows() {
        values.extend(row.iter().zip(&factors).map(|(value, factor)| value * factor));
    }
    Matrix::new(vectors.width(), values)
}

/// Adds how the cross entropy of a passage changes with each number of the head.
fn add_slopes(head: &Head, vectors: &Matrix, roles: &[usize], slopes: &mut Head) {
    let pass = head.pass(vectors);
    let ([_, second, third], [of_first, of_second, of_third]) = (&head.0, &mut slopes.0);
    let mut narrow = vec![0.0; pass.narrow.len()];
    for (at, (mut scores, role)) in pass.shares.into_iter().zip(roles).enumerate() {
        scores[*role] -= 1.0;
        // Most pieces are judged rightly beyond doubt, and teach nothing.
        if scores[*role] > -1e-4 {
            continue;
        }
        let (inputs, mut judged) = (&pass.judged[at * NARROW..][..NARROW], [0.0; NARROW]);
        of_third.add_slopes(inputs, &scores);
        third.pass_back(inputs, &scores, &mut judged);
        let window = at * NARROW..(at + WINDOW) * NARROW;
        of_second.add_slopes(&pass.narrow[window.clone()], &judged);
        second.pass_back(&pass.narrow[window.clone()], &judged, &mut narrow[window]);
    }
    for (inputs, outputs) in vectors.rows().zip(narrow[PADDING..].as_chunks::<NARROW>().0) {
        if outputs.iter().any(|slope| *slope != 0.0) {
            of_first.add_slopes(inputs, outputs);
        }
    }
}

impl Map {
    /// Adds the slopes of weights and biases, given those of the outputs.
    fn add_slopes(&mut self, inputs: &[f32], outputs: &[f32]) {
        add_times(&mut self.biases, 1.0, outputs);
        for (input, slopes) in inputs.iter().zip(self.weights.chunks_exact_mut(outputs.len())) {
            add_times(slopes, *input, outputs);
        }
    }

    /// Adds the slopes of the inputs, given those of the outputs. An input that was cut at 0 has
    /// none.
    fn pass_back(&self, inputs: &[f32], outputs: &[f32], slopes: &mut [f32]) {
        let rows = inputs.iter().zip(self.weights.chunks_exact(outputs.len()));
        for (slope, (_, weights)) in slopes.iter_mut().zip(rows).filter(|(_, (it, _))| **it > 0.0) {
            *slope += weights.iter().zip(outputs).map(|(weight, of)| weight * of).sum::<f32>();
        }
    }
}

/// Running means of the slopes and of their squares.
struct Adam {
    means: [Head; 2],
    /// How much of each mean is still the 0 that it began with.
    empty: [f32; 2],
}

impl Adam {
    /// How much of each mean a step keeps.
    const KEPT: [f32; 2] = [0.9, 0.999];

    fn new() -> Adam {
        Adam { means: [filled(|_| 0.0), filled(|_| 0.0)], empty: [1.0; 2] }
    }

    fn step(&mut self, head: &mut Head, slopes: &Head, rate: f32) {
        self.empty = [0, 1].map(|at| self.empty[at] * Self::KEPT[at]);
        let full = self.empty.map(|empty| 1.0 - empty);
        let step = |numbers: &mut [f32], slopes: &[f32], means: &mut [f32], squares: &mut [f32]| {
            let means = means.iter_mut().zip(squares);
            for ((number, slope), (mean, square)) in numbers.iter_mut().zip(slopes).zip(means) {
                // The tiny terms keep numbers from fading below the range that is fast.
                *mean += (1.0 - Self::KEPT[0]) * (slope - *mean) + 1e-20;
                *square += (1.0 - Self::KEPT[1]) * (slope * slope - *square) + 1e-12;
                *number -= rate * (*mean / full[0] / (*square / full[1]).sqrt() + DECAY * *number);
            }
        };
        let [means, squares] = &mut self.means;
        let means = means.0.iter_mut().zip(&mut squares.0);
        for ((map, slopes), (means, squares)) in head.0.iter_mut().zip(&slopes.0).zip(means) {
            step(&mut map.weights, &slopes.weights, &mut means.weights, &mut squares.weights);
            step(&mut map.biases, &slopes.biases, &mut means.biases, &mut squares.biases);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A name is the piece behind a marked one, so only a head that sees its neighbours finds it.
    fn lesson(noise: &mut u64) -> Lesson {
        let (marked, width) = ((next(noise) % 5) as usize, SHAPES[0].0);
        let mut values: Vec<f32> = (0..6 * width).map(|_| (next(noise) % 3) as f32 - 1.0).collect();
        values[marked * width..][..200].fill(1.0);
        let mut roles = vec![role::NONE; 6];
        roles[marked + 1] = role::NAME_BEGINS;
        Lesson { vectors: Matrix::new(width, values), roles }
    }

    #[test]
    fn a_head_learns_from_neighbours_and_keeps_that_in_its_file() {
        let mut noise = 7;
        let lessons: Vec<Lesson> = (0..200).map(|_| lesson(&mut noise)).collect();
        let file = learn(&lessons).write();
        assert_eq!(file, learn(&lessons).write());
        let head = Head::read(&file).unwrap();
        for Lesson { vectors, roles } in (0..20).map(|_| lesson(&mut noise)) {
            assert!(head.shares(&vectors).iter().zip(roles).all(|(shares, at)| shares[at] > 0.5));
        }
    }
}
