//! A round of learning: clipped gradients at the hospitals, a step of descent at the combiner.
//!
//! A patient adds a list of whole numbers: a quarter of `width` for being there, up to a quarter
//! for the loss, and the mean gradient of the patient's records, at most 0.935 `width` long. Since
//! `1/16 + 1/16 + 0.935^2 < 1`, the list is at most `width` long, whatever the step returns. Its
//! numbers are rounded towards 0, which only shortens it. [`crate::noise`] does the rest.
//!
//! Where clipping is counted, a clipped patient's first quarter goes to a last number instead. The
//! length stays the same, so that count costs no privacy.
//!
//! The combiner only adds, multiplies and divides, so whoever has the replies gets the same weights
//! bit for bit.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_errors::phrase;
use rand_core::CryptoRng;
use sha2::{Digest, Sha256};

use crate::census::too_few_patients;
use crate::design::{Label, Term, dot};
use crate::error::JobError;
use crate::learning::{
    Convergence, Input, Learning, MOST_PARAMETERS, Model, Step, Trained, design,
};
use crate::noise::{Noise, Sampler};
use crate::observations::Observations;
use crate::question::Question;
use crate::rules::Rules;

/// The part of the width that a gradient may have, and the highest loss that counts.
const GRADIENT: f64 = 0.935;
const LOSS: f64 = 4.0;

/// The largest part of the mean gradient with which training counts as converged.
const TOLERANCE: f64 = 1e-4;

/// The length of one patient's list. With noise it is as fine as the sampler allows.
fn width(question: &Question) -> u64 {
    if question.privacy.is_some() { 1 << 18 } else { 1 << 52 }
}

/// The longest gradient of a question [with its default](super::clipping::with_default), and the
/// whole numbers to its unit.
fn clip(question: &Question) -> (f64, f64) {
    let clip = Learning::of(question).clip.unwrap_or(1024.0);
    (clip, GRADIENT * width(question) as f64 / clip)
}

pub(super) fn sampler(question: &Question) -> Result<Option<Sampler>, JobError> {
    let rounds = Learning::of(question).rounds.into();
    question.privacy.as_ref().map(|of| of.sampler(width(question), rounds)).transpose()
}

/// The first weights of a step.
pub(super) fn start(question: &Question, step: &dyn Step) -> Result<Vec<f64>, JobError> {
    let weights = step.start(design(question).terms.len());
    let is_fit = (1..=MOST_PARAMETERS).contains(&weights.len());
    let problem = phrase!(
        "a model has 1 to {MOST_PARAMETERS} finite parameters",
        "模型须有 1 至 {MOST_PARAMETERS} 个有限的参数"
    );
    match is_fit && weights.iter().all(|weight| weight.is_finite()) {
        true => Ok(weights),
        false => Err(JobError::question("learning", problem)),
    }
}

/// A hospital's numbers at these weights.
pub(super) fn write(
    question: &Question,
    data: &Observations,
    (step, weights): (&dyn Step, &[f64]),
    counts_clipped: bool,
    random: &mut impl CryptoRng,
) -> Result<Vec<i128>, JobError> {
    let matrix = data.matrix(&design(question))?;
    let ((clip, unit), quarter) = (clip(question), width(question) / 4);
    let (mut numbers, mut gradient) = (vec![0; 2 + weights.len()], vec![0.0; weights.len()]);
    let (mut inputs, mut next, mut clipped) = (Vec::new(), 0, 0);
    for records in data.selection.by_patient().map(<[_]>::len) {
        gradient.fill(0.0);
        let mut loss = 0.0;
        for (at, outcome) in (next..).zip(&data.outcomes[next..next + records]) {
            inputs.clear();
            inputs.extend(matrix.row(at));
            loss += step.gradient(weights, &inputs, *outcome, &mut gradient);
        }
        next += records;
        numbers[0] += i128::from(quarter);
        // NaN becomes 0.
        numbers[1] += ((loss / records as f64 / LOSS).clamp(0.0, 1.0) * quarter as f64) as i128;
        let length = dot(&gradient, &gradient).sqrt();
        if length > clip * records as f64 {
            clipped += i128::from(quarter);
        }
        if length.is_finite() {
            let factor = unit / (records as f64).max(length / clip);
            for (number, part) in numbers[2..].iter_mut().zip(&gradient) {
                *number += i128::from((part * factor) as i64);
            }
        }
    }
    if counts_clipped {
        numbers[0] -= clipped;
        numbers.push(clipped);
    }
    if let Some(sampler) = sampler(question)? {
        numbers.iter_mut().for_each(|number| *number += sampler.sample(random));
    }
    Ok(numbers)
}

/// The combiner's side.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(super) struct Training {
    pub(super) weights: Vec<f64>,
    velocity: Vec<f64>,
    /// The patients in each round since a hospital left. Their mean has less noise than one.
    pub(super) patients: Vec<f64>,
    /// The loss of each round, and the digest of the weights after it.
    pub(super) rounds: Vec<(f64, [u8; 32])>,
}

impl Training {
    pub(super) fn new(weights: Vec<f64>) -> Training {
        let velocity = vec![0.0; weights.len()];
        Training { weights, velocity, patients: Vec::new(), rounds: Vec::new() }
    }

    /// Takes a step. Returns the patients who were clipped, if they are counted.
    pub(super) fn step(&mut self, question: &Question, rules: Rules, sum: &[i128]) -> Option<f64> {
        let Learning { rate, momentum, l2, .. } = Learning::of(question);
        let ((_, unit), quarter) = (clip(question), (width(question) / 4) as f64);
        let clipped = sum.get(2 + self.weights.len()).map(|sum| *sum as f64 / quarter);
        self.patients.push(sum[0] as f64 / quarter + clipped.unwrap_or(0.0));
        let patients = self.mean_patients().max(rules.fewest.max(1) as f64);
        let mut digest = Sha256::new();
        for ((weight, velocity), sum) in
            self.weights.iter_mut().zip(&mut self.velocity).zip(&sum[2..])
        {
            *velocity = momentum * *velocity + *sum as f64 / unit / patients + l2 * *weight;
            *weight -= rate * *velocity;
            digest.update(weight.to_le_bytes());
        }
        let loss = (sum[1] as f64 / quarter * LOSS / patients).clamp(0.0, LOSS);
        self.rounds.push((loss, digest.finalize().into()));
        clipped
    }

    /// Judges by the velocity, a running mean of the gradients, which costs no further privacy.
    pub(super) fn convergence(&self, question: &Question, noise: Option<&Noise>) -> Convergence {
        let momentum = Learning::of(question).momentum;
        let largest = self.velocity.iter().fold(0.0_f64, |most, part| most.max(part.abs()));
        // A gradient has the noise of a count, in its own unit.
        let scale = (width(question) / 4) as f64 / clip(question).1 / self.mean_patients().max(1.0);
        let sd =
            noise.map_or(0.0, |noise| noise.count_sd * scale / (1.0 - momentum.powi(2)).sqrt());
        if largest > TOLERANCE / (1.0 - momentum) + 6.0 * sd {
            Convergence::NotConverged
        } else if noise.is_some() {
            Convergence::Unknown
        } else {
            Convergence::Converged
        }
    }

    fn mean_patients(&self) -> f64 {
        self.patients.iter().sum::<f64>() / self.patients.len().max(1) as f64
    }

    /// The model and its noise. `patients` is their exact number, if it is known.
    pub(super) fn model(
        &self,
        question: &Question,
        rules: Rules,
        (hospitals, patients): (usize, Option<u64>),
    ) -> Result<(Model, Option<Noise>), JobError> {
        let patients = patients.unwrap_or(self.mean_patients().round().min(1e15) as u64);
        if patients < rules.fewest {
            return Err(JobError::Disclosure(too_few_patients()));
        }
        let (width, noise) = (width(question), question.privacy.as_ref().zip(sampler(question)?));
        let round = |(at, (loss, digest)): (usize, &(f64, [u8; 32]))| Trained {
            loss: *loss,
            epsilon: noise.map(|(privacy, sampler)| privacy.epsilon_after(at + 1, width, sampler)),
            weights: hex::encode(digest),
        };
        let input = |(term, (column, group)): (&Term, Label)| {
            let range = question.predictors[term.predictor as usize].range;
            Input { column, group: group.map(|(group, _)| group), range }
        };
        let Learning { model, hidden, .. } = Learning::of(question);
        let design = design(question);
        let model = Model {
            model,
            hidden,
            outcome: question.outcome_column(),
            patients: rules.rounded(patients),
            inputs: design.terms.iter().zip(design.labels(question)).map(input).collect(),
            rounds: self.rounds.iter().enumerate().map(round).collect(),
            weights: self.weights.clone(),
        };
        let unit = (width / 4) as f64;
        Ok((model, noise.map(|(privacy, sampler)| privacy.noise(sampler, unit, hospitals))))
    }
}
