//! The released terms that hint at a hidden value.
//!
//! A recipient who knows of a patient's diabetes prefers the candidates with an antidiabetic, even
//! if all diagnoses are suppressed. Terms repeat each other, as a drug and its code do. So only the
//! strongest hint of a candidate counts for each value.

use crate::event::{ColumnId, Term};
use crate::lists::Lists;
use crate::term_sets::{TermBits, TermSets};

#[derive(Default)]
pub(crate) struct HintModel {
    /// Every term, by its number.
    pub(crate) terms: Vec<Term>,
    /// Whether each of them comes from free text.
    pub(crate) is_text: Vec<bool>,
    /// By event: the numbers of its terms. A person has those of all events.
    pub(crate) sets: TermSets,
    pub(crate) evidence: Vec<ValueEvidence>,
    /// By event: the evidence for each of its hidden values, and whether the plan names its column.
    pub(crate) hidden: Lists<(u32, bool)>,
    /// The terms of events that follow from a value too rare to learn from.
    pub(crate) implied: Vec<(usize, Term, bool)>,
}

/// Which other columns a search reads.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum HintColumns<'a> {
    All,
    /// Neither the texts nor these columns.
    Without(&'a [ColumnId]),
    None,
}

impl HintColumns<'_> {
    #[inline]
    pub(crate) fn reads(self, column: ColumnId, is_text: bool) -> bool {
        match self {
            HintColumns::All => true,
            HintColumns::Without(columns) => !is_text && !columns.contains(&column),
            HintColumns::None => false,
        }
    }
}

/// The hints that a search uses.
#[derive(Clone, Copy)]
pub(crate) struct HintScope<'a> {
    /// Whether only the facts of named columns are known.
    pub(crate) only_named: bool,
    pub(crate) echoes: HintColumns<'a>,
}

/// A column that tells about the hidden values of an event.
pub(crate) struct HintSource {
    pub(crate) event: usize,
    pub(crate) column: ColumnId,
    /// Whether the plan names the column of the hidden values.
    pub(crate) is_named: bool,
    /// The share of other patients whom it rules out, summed over the hidden values.
    pub(crate) strength: f64,
}

/// How much more likely terms make one value.
pub(crate) struct ValueEvidence {
    /// The strongest comes first.
    pub(crate) ratios: Vec<(u32, f64)>,
    /// The bits of these terms. Most candidates have none of them.
    pub(crate) term_bits: TermBits,
    /// The ratio for an event with none of them.
    pub(crate) otherwise: f64,
}

/// Weighs the hints of one candidate after the other, and remembers those of the latest.
pub(crate) struct CandidateHints<'a> {
    model: &'a HintModel,
    scope: HintScope<'a>,
    /// By evidence: the last candidate, and its ratio.
    latest: Vec<(u32, f64)>,
}

impl HintModel {
    pub(crate) fn is_empty(&self) -> bool {
        self.evidence.is_empty()
    }

    pub(crate) fn has_texts(&self) -> bool {
        self.is_text.contains(&true)
    }

    /// Passes on the columns that hint at the hidden values of each event.
    pub(crate) fn each_source(&self, mut each: impl FnMut(HintSource)) {
        let mut sources: Vec<HintSource> = Vec::new();
        for event in 0..self.sets.events() {
            for &(at, is_named) in self.hidden.get(event) {
                let ratios = self.evidence[at as usize].ratios.iter();
                for (term, ratio) in ratios.filter(|(term, _)| self.sets.has(event, *term)) {
                    let (column, strength) = (self.terms[*term as usize].column, 1.0 - 1.0 / ratio);
                    let is_same =
                        |own: &&mut HintSource| (own.column, own.is_named) == (column, is_named);
                    match sources.iter_mut().find(is_same) {
                        Some(source) => source.strength += strength,
                        None => sources.push(HintSource { event, column, is_named, strength }),
                    }
                }
            }
            sources.drain(..).for_each(&mut each);
        }
    }

    /// The ratio of the strongest term that an event has for a value.
    fn strongest(&self, evidence: &ValueEvidence, event: usize, echoes: HintColumns<'_>) -> f64 {
        if !self.sets.may_have_any(event, &evidence.term_bits) {
            return evidence.otherwise;
        }
        let strongest = evidence.ratios.iter().find(|(term, _)| {
            self.sets.has(event, *term)
                && echoes.reads(self.terms[*term as usize].column, self.is_text[*term as usize])
        });
        strongest.map_or(evidence.otherwise, |(_, ratio)| *ratio)
    }
}

impl<'a> CandidateHints<'a> {
    pub(crate) fn new(model: &'a HintModel, scope: HintScope<'a>) -> Self {
        CandidateHints { model, scope, latest: vec![(u32::MAX, 0.0); model.evidence.len()] }
    }

    /// Prepares for weighing the terms of these events.
    pub(crate) fn preload(&self, candidates: impl Iterator<Item = u32>) {
        self.model.sets.preload(candidates);
    }

    /// How much more likely the terms of the event `candidate` make the hidden values of `known`.
    #[inline]
    pub(crate) fn ratio(&mut self, known: u32, candidate: u32) -> f64 {
        let HintScope { only_named, echoes } = self.scope;
        let mut product = 1.0;
        for &(at, is_named) in self.model.hidden.get(known as usize) {
            if only_named && !is_named {
                continue;
            }
            let (latest, ratio) = &mut self.latest[at as usize];
            if *latest != candidate {
                let evidence = &self.model.evidence[at as usize];
                *ratio = self.model.strongest(evidence, candidate as usize, echoes);
                *latest = candidate;
            }
            product *= *ratio;
        }
        product
    }
}
