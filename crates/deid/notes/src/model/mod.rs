//! The sequence tagger for names, addresses, places, organisations, dates and numbers.
//!
//! A linear chain over tokens: each token has a few dozen features (its letters, its neighbours,
//! what the lists say), each feature has a weight for each label, each pair of labels has one too,
//! and the best sequence of labels is found by the algorithm of Viterbi. Weights are small
//! integers, so the outcome is the same on every machine.
//!
//! It is [trained](train) on text that `medveil-synth` generates; the weights are in the
//! repository.

mod candidates;
mod features;
mod reading;
mod recent;
pub mod train;
mod weights;

use std::ops::Range;

use fearless_simd::{Level, dispatch};
use medveil_identifiers::kind::Kind;

use crate::Finding;
use crate::context::Context;
use crate::token::{Sort, Token};
pub(crate) use features::Attributes;
use features::Features;
use weights::BATCH;
pub use weights::Model;

/// The kinds of identifiers that the model tells apart.
const KINDS: [Kind; 6] = [
    Kind::PersonName,
    Kind::Address,
    Kind::Geography,
    Kind::Institution,
    Kind::EventDate,
    Kind::UniqueId,
];

/// Labels: outside, and for each kind its beginning and its inside.
const LABELS: usize = 1 + 2 * KINDS.len();

/// Scores of the labels, padded to what a register holds.
type Scores = [i16; 16];

/// The kind that the model learns a labelled kind as, if it learns it at all; others are found by
/// their patterns.
pub(crate) fn learnt_as(kind: Kind) -> Option<usize> {
    let kind = match kind {
        Kind::Employer => Kind::Institution,
        Kind::BirthDate => Kind::EventDate,
        Kind::Email | Kind::Url | Kind::IpAddress | Kind::MacAddress => return None,
        Kind::Phone
        | Kind::CnResidentId
        | Kind::HmtPermit
        | Kind::Passport
        | Kind::SocialSecurityNumber
        | Kind::InsuranceNumber
        | Kind::BankCard
        | Kind::LicencePlate
        | Kind::Vin
        | Kind::DeviceId
        | Kind::CertificateNumber
        | Kind::PatientId
        | Kind::MedicalRecordNumber
        | Kind::InpatientNumber
        | Kind::VisitNumber => Kind::UniqueId,
        Kind::Postcode => Kind::Address,
        other => other,
    };
    KINDS.iter().position(|known| *known == kind)
}

fn begins(kind: usize) -> usize {
    1 + 2 * kind
}

fn is_inside(label: usize) -> bool {
    label > 0 && label.is_multiple_of(2)
}

/// Whether one label may follow another: an inside needs its beginning.
fn may_follow(before: usize, label: usize) -> bool {
    !is_inside(label) || before == label || before + 1 == label
}

/// A piece of text to which the model gives a kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Guess {
    pub(crate) kind: Kind,
    /// The first token and the one behind the last.
    pub(crate) tokens: (usize, usize),
    /// By how much its kind is ahead of no kind, summed over its tokens and divided by their
    /// number.
    pub(crate) lead: i32,
}

/// The model's guesses. It reads only the passages that may hold an identifier, and leaves dates to
/// the rules. `caution` counts against the label of words that stay.
pub(crate) fn guesses(
    text: &str,
    context: &Context<'_>,
    patterns: &[Finding],
    weights: &Model,
    caution: i16,
) -> Vec<Guess> {
    let mut found = Vec::new();
    for passage in candidates::passages(&context.tokens, &context.classes, patterns) {
        let first = passage.start.saturating_sub(candidates::REACH);
        let seen = first..context.tokens.len().min(passage.end + candidates::REACH);
        let (tokens, classes) = (&context.tokens[seen.clone()], &context.classes[seen]);
        let (start, text) = (tokens[0].start, &text[..tokens[tokens.len() - 1].end]);
        let (from, to) = (passage.start - first, passage.end - first);
        let guess = || {
            let attributes = Attributes::of(text, tokens, classes);
            label(&attributes, &tokens[..to], from, weights, caution + VETTED)
        };
        // The classes of English words may depend on text outside the passage.
        let is_self_contained = tokens.iter().all(|token| token.sort != Sort::Word);
        let guesses = if is_self_contained && std::ptr::eq(weights, Model::built_in()) {
            let setting = recent::Setting { labelled: from..to, begins_text: start == 0, caution };
            recent::or_else(&text[start..], setting, guess)
        } else {
            guess()
        };
        for mut guess in guesses {
            guess.tokens = (first + guess.tokens.0, first + guess.tokens.1);
            found.extend((guess.kind != Kind::EventDate).then_some(guess));
        }
    }
    found
}

/// The guesses about the tokens from an index on.
fn label(
    attributes: &Attributes,
    tokens: &[Token],
    mut from: usize,
    weights: &Model,
    caution: i16,
) -> Vec<Guess> {
    let mut found = Vec::new();
    // Lines are read together, for addresses and signatures go over several; long texts in parts.
    while from < tokens.len() {
        let longest = (from + LONGEST).min(tokens.len());
        let to = match longest == tokens.len() {
            true => longest,
            false => {
                let line = tokens[from..longest].iter().rposition(|token| token.sort == Sort::Line);
                line.filter(|at| *at > LONGEST / 2).map_or(longest, |at| from + at + 1)
            }
        };
        let scores = dispatch!(vectors(), _ => scores(attributes, from..to, weights));
        let labels = dispatch!(vectors(), _ => best(&scores, weights, caution));
        let mut at = 0;
        while at < labels.len() {
            let label = labels[at];
            if label == 0 {
                at += 1;
                continue;
            }
            let kind = (label - 1) / 2;
            let inside = begins(kind) + 1;
            let length = 1 + labels[at + 1..].iter().take_while(|next| **next == inside).count();
            let lead: i32 = scores[at..at + length]
                .iter()
                .map(|scores| {
                    i32::from(scores[begins(kind)].max(scores[inside])) - i32::from(scores[0])
                })
                .sum();
            found.push(Guess {
                kind: KINDS[kind],
                tokens: (from + at, from + at + length),
                lead: lead / i32::try_from(length).unwrap_or(i32::MAX),
            });
            at += length;
        }
        from = to;
    }
    found
}

/// The best vectors of this processor that may be used. All give the same integers.
fn vectors() -> Level {
    if medveil_lanes::usable() { Level::new() } else { Level::baseline() }
}

/// The score of each label for each token.
#[inline(always)]
fn scores(attributes: &Attributes, tokens: Range<usize>, weights: &Model) -> Vec<Scores> {
    let (mut all, mut batch) = (vec![[0; 16]; tokens.len()], [Features::NONE; BATCH]);
    for (first, scores) in tokens.clone().step_by(BATCH).zip(all.chunks_mut(BATCH)) {
        let batch = &mut batch[..scores.len()];
        for (at, features) in (first..).zip(&mut *batch) {
            *features = attributes.feature_array(at);
        }
        weights.score(batch, scores);
    }
    // In the loop above, touching single labels would split the vectors.
    for (at, scores) in tokens.zip(&mut all) {
        scores[LABELS..].fill(0);
        if attributes.is_han(at) {
            scores[begins(0)] += FAVOUR;
            scores[begins(0) + 1] += FAVOUR;
        }
    }
    all
}

/// The bonus of an ideograph as a part of a name. Real names are less regular than those of
/// lessons, and a name that stays is worse than a word that goes.
const FAVOUR: i16 = 80;

/// The model guesses more readily than it has learnt to, because the word lists then reject most
/// wrong guesses.
const VETTED: i16 = 48;

/// Tokens that are read together at most.
const LONGEST: usize = 2_048;

/// The best sequence of labels (Viterbi). Scores are kept relative to the best one, so that they
/// fit into 16 bits and all labels are calculated at once. The way back is found again at the end.
#[inline(always)]
fn best(scores: &[Scores], weights: &Model, caution: i16) -> Vec<usize> {
    let (mut all, mut against) = (vec![[i16::MIN; 16]; scores.len() + 1], [0; 16]);
    (all[0][0], against[0]) = (0, caution);
    // Knowing that one label differs, the compiler would split the vectors.
    let against = std::hint::black_box(against);
    for (at, scores) in scores.iter().enumerate() {
        let mut next = [i16::MIN; 16];
        for (before, pairs) in std::hint::black_box(&all[at]).iter().zip(weights.pairs()) {
            for (next, pair) in next.iter_mut().zip(pairs) {
                *next = (*next).max(before.saturating_add(*pair));
            }
        }
        let mut top = i16::MIN;
        for (label, next) in next.iter_mut().enumerate() {
            *next = next.saturating_add(scores[label]).saturating_sub(against[label]);
            top = top.max(*next);
        }
        for (so_far, next) in all[at + 1].iter_mut().zip(&next) {
            *so_far = next.saturating_sub(top);
        }
    }
    let (mut labels, mut pairs) = (vec![0; scores.len()], &[0; 16]);
    for (label, so_far) in labels.iter_mut().zip(&all[1..]).rev() {
        let mut top = i32::MIN;
        for label in 0..LABELS {
            let score = i32::from(so_far[label]) + i32::from(pairs[label]);
            // The low bits carry the label, so that the lowest one wins a tie.
            top = top.max(score << 4 | (label as i32 ^ 15));
        }
        *label = (!top & 15) as usize;
        pairs = weights.preceding(*label);
    }
    labels
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scores_and_labels_are_the_same_with_any_vectors() {
        let (text, model) = ("患者张建国住文三路138号, seen by Ann Novak.", Model::built_in());
        let Context { tokens, classes, .. } = Context::new(text, crate::Scope::Note);
        let attributes = Attributes::of(text, &tokens, &classes);
        let plain = scores(&attributes, 0..tokens.len(), model);
        assert_eq!(dispatch!(vectors(), _ => scores(&attributes, 0..tokens.len(), model)), plain);
        assert_eq!(dispatch!(vectors(), _ => best(&plain, model, 8)), best(&plain, model, 8));
    }
}
