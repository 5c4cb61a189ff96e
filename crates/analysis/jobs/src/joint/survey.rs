//! How the hospitals differ in a model's data. It is asked in the same round as the census.
//!
//! The combiner learns which hospitals have enough patients. All else is a sum over hospitals.

use borsh::{BorshDeserialize, BorshSerialize};

use super::{Joint, Member};
use crate::answer::Answer;
use crate::cell_key::Seed;
use crate::inference::chi_square_p;
use crate::notes::Note;
use crate::observations::Observations;
use crate::question::{Baseline, Kind, Question};
use crate::rules::Rules;

/// The sums that come before each hospital's own flag.
pub(super) const SUMS: usize = 6;
/// The p-value below which hospitals are said to differ.
const SIGNIFICANT: f64 = 0.05;
/// With cell-key noise, the root of the statistic is counted in these steps. So its noise is 0.5.
const STEP: f64 = 0.125;

#[derive(Default, BorshSerialize, BorshDeserialize)]
pub(super) struct Survey {
    /// For each hospital, whether it has too few patients to be listed.
    is_sparse: Vec<bool>,
    has_few_events: bool,
    /// The statistic of a test that all hospitals have the same mean outcome, or rate of events.
    chi_square: f64,
    degrees: usize,
}

/// A hospital's sums, and whether it is sparse. `seed` is that of its own cell-key noise.
pub(super) fn write(data: &Observations, seed: Option<Seed>, rules: Rules) -> ([f64; SUMS], bool) {
    let (mut patients, mut events, mut sum, mut squares) = (0_u64, 0, 0.0, 0.0);
    let mut outcomes = data.outcomes.iter();
    for records in data.selection.by_patient() {
        let mean = outcomes.by_ref().take(records.len()).sum::<f64>() / records.len() as f64;
        patients += 1;
        events += u64::from(mean != 0.0);
        sum += mean;
        squares += mean * mean;
    }
    let exposure = if data.times.is_empty() { patients as f64 } else { data.times.iter().sum() };

    let is_sparse =
        seed.map_or(patients < rules.fewest, |seed| seed.patients(patients, rules).is_none());
    let events = seed.map_or(events, |seed| seed.count("events", events));
    let sums = [
        f64::from(patients > 0),
        f64::from(!is_sparse && events < rules.fewest),
        exposure,
        sum,
        squares,
        if exposure > 0.0 { sum * sum / exposure } else { 0.0 },
    ];
    // An enormous outcome is refused by the census, which names the cause.
    (sums.map(|sum| sum.clamp(-1e20, 1e20)), is_sparse)
}

impl Survey {
    pub(super) fn read(kind: Kind, sums: &[f64]) -> Survey {
        let Some((sums, flags)) = sums.split_first_chunk::<SUMS>() else {
            return Survey::default();
        };
        let [hospitals, few_events, exposure, sum, squares, within] = *sums;
        let mean = sum / exposure;
        let variance = if kind == Kind::Survival { mean } else { squares / exposure - mean * mean };
        let chi_square = (within - sum * mean) / variance;
        Survey {
            is_sparse: flags.iter().map(|flag| *flag != 0.0).collect(),
            has_few_events: few_events > 0.0,
            chi_square: if chi_square.is_finite() { chi_square.max(0.0) } else { 0.0 },
            degrees: (hospitals as usize).saturating_sub(1),
        }
    }

    /// Adds the notes on the hospitals, and takes the sparse ones off the answer's list.
    pub(super) fn annotate(
        &self,
        answer: &mut Answer,
        question: &Question,
        roster: &[Member],
        seed: Option<Seed>,
    ) {
        if roster.len() < 2 {
            return;
        }
        let root = self.chi_square.sqrt();
        let root = seed.map_or(root, |seed| {
            seed.count("hospitals", (root / STEP).round() as u64) as f64 * STEP
        });
        let compares =
            question.kind != Kind::Learning && question.by.len() + question.predictors.len() > 0;
        if compares && chi_square_p(root * root, self.degrees) < SIGNIFICANT {
            if question.baseline != Some(Baseline::Hospital) {
                answer.notes.push(Note::hospitals_differ());
            } else if question.kind == Kind::Survival && !question.by.is_empty() {
                answer.notes.push(Note::curves_pool_hospitals());
            }
        }
        if self.has_few_events && question.is_yes_or_no() {
            answer.notes.push(Note::few_events());
        }

        let members = roster.iter().zip(&self.is_sparse).filter(|(_, is_sparse)| **is_sparse);
        let sparse = Vec::from_iter(members.map(|(member, _)| member.name.as_str()));
        if let Some(Joint { hospitals, .. }) = &mut answer.joint
            && !sparse.is_empty()
        {
            hospitals.retain(|name| !sparse.contains(&name.as_str()));
            answer.notes.push(Note::sparse_hospitals(&sparse));
        }
    }
}
