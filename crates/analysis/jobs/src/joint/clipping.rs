//! The default length of gradients in learning, and what clipping did to a model.
//!
//! Patients with a rare outcome have the longest gradients, so clipping lowers the predicted risk.
//! The default is therefore the longest gradient that a linear model can have.

use crate::learning::Learning;
use crate::notes::Note;
use crate::question::Question;

/// A logistic model is distorted if more than this share of its patients is clipped.
const MATERIAL: f64 = 0.02;
/// A noisy count must exceed a limit by this many standard deviations.
pub(super) const BEYOND_NOISE: f64 = 3.0;

/// The question with its `clip`.
pub(super) fn with_default(question: &Question) -> Question {
    let mut learning = Learning::of(question);
    if question.privacy.is_some() {
        learning.clip.get_or_insert(longest(question));
    }
    Question { learning: Some(learning), ..question.clone() }
}

/// The `clip` of a question [with its default](with_default), if a gradient can exceed it.
pub(super) fn limit(question: &Question) -> Option<f64> {
    let Learning { model, clip, .. } = Learning::of(question);
    let is_linear = ["logistic", "hinge"].contains(&model.as_str());
    clip.filter(|clip| !is_linear || *clip < longest(question))
}

/// Whether a round of learning counts the patients whose gradients are clipped.
pub(super) fn counts_clipped(question: &Question) -> bool {
    limit(&with_default(question)).is_some()
}

/// The note on clipping, and whether the model is distorted. `clipped` has the patients who were
/// clipped in each round, with noise of the size `noise_sd`.
pub(super) fn assess(
    question: &Question,
    clipped: &[f64],
    noise_sd: f64,
    [fewest, patients]: [u64; 2],
) -> (Option<Note>, bool) {
    // The later rounds decide where training ends.
    let late = &clipped[clipped.len() / 2..];
    let (rounds, patients) = (late.len().max(1) as f64, patients as f64);
    let mean = late.iter().sum::<f64>() / rounds;
    let at_least = mean - BEYOND_NOISE * noise_sd / rounds.sqrt();
    let share = (at_least >= fewest as f64).then(|| (mean / patients).min(1.0));

    // Other models have no longest gradient, or no risks to bias.
    let is_logistic = Learning::of(question).model == "logistic";
    let is_distorted = is_logistic && share.is_some() && at_least > MATERIAL * patients;
    (limit(question).map(|clip| Note::clipped(clip, share)), is_distorted)
}

/// The constant and each predictor add at most 1 to the square of a gradient's length.
fn longest(question: &Question) -> f64 {
    (1.0 + question.predictors.len() as f64).sqrt()
}
