//! Learns from other patients which released terms [hint](crate::hints) at a hidden value.

use std::num::NonZeroUsize;

use foldhash::HashMap;
use medveil_anonymity::fingerprint::both;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::pipeline;

use crate::event::{ANY_AGE, ColumnId, Event, Fact, FactVisibility, STAY, Term, values};
use crate::hints::{HintModel, ValueEvidence};
use crate::history::Population;
use crate::lists::Lists;
use crate::term_sets::{TermBits, TermSet, TermSets, TermTally};

/// A term must be this many standard deviations more common with a value than chance makes it.
const SIGNIFICANT: f64 = 4.0;

/// Below so many other patients with both a term and a value, the normal approximation fails.
const FEW: f64 = 6.0;

/// The chance that a column may have of sharing a term with a rare demographic by accident.
const ACCIDENT: f64 = 0.05;

/// The number of terms that are kept for each value.
const MOST_TERMS: usize = 24;

/// The share that counts as nearly all.
const NEARLY_ALL: f64 = 0.9;

/// The number of patients from which a value is common enough to learn what it implies.
const COMMON: u32 = 10;

/// The column of the term for the number of a visit's records, which tells the length of a stay.
const RECORD_COUNT: ColumnId = ColumnId::MAX;

/// One value of an event.
#[derive(Clone, Copy)]
struct FactOccurrence {
    fact: Fact,
    event: u32,
    patient: u32,
}

impl FactOccurrence {
    fn is_hidden(&self) -> bool {
        self.fact.state != FactVisibility::Shown
    }
}

/// What is learnt about the facts of one kind.
#[derive(Default)]
struct KindHints {
    evidence: Vec<ValueEvidence>,
    /// An event, the evidence for one of its hidden values, and whether the plan names its column.
    hidden: Vec<(u32, u32, bool)>,
    implied: Vec<(usize, Term, bool)>,
}

struct HintLearner<'a> {
    population: &'a Population<'a>,
    hints: HintModel,
    patients: f64,
    /// By term: the number of patients who have it.
    with_term: Vec<f64>,
    /// By column: the mean number of different terms of a patient.
    terms_per_patient: HashMap<ColumnId, f64>,
}

pub(crate) fn learn(population: &Population<'_>, threads: NonZeroUsize) -> HintModel {
    let mut facts = population.events.iter().flat_map(|event| &event.facts);
    if facts.all(|fact| fact.state == FactVisibility::Shown) {
        return HintModel::default();
    }
    let (kinds, learner) =
        pipeline::join(threads, || occurrences(population), || HintLearner::new(population));
    if kinds.is_empty() {
        return HintModel::default();
    }
    let learnt = pipeline::map(threads, &kinds, |all| learner.learn_kind(all));
    drop(kinds);

    let mut hints = learner.hints;
    let mut hidden = Vec::new();
    for own in learnt {
        hidden.push((hints.evidence.len() as u32, own.hidden));
        hints.evidence.extend(own.evidence);
        hints.implied.extend(own.implied);
    }
    let hidden = hidden.iter().flat_map(|(first, own)| {
        own.iter().map(move |&(event, at, is_named)| (event as usize, (first + at, is_named)))
    });
    hints.hidden = Lists::grouped(population.events.len(), hidden);
    hints
}

/// The values of each kind of which some are hidden, sorted by value and then by patient.
fn occurrences(population: &Population<'_>) -> Vec<Vec<FactOccurrence>> {
    let (mut may_be_hidden, mut counts) = ([false; 1 << u8::BITS], [0; 1 << u8::BITS]);
    for history in population.preloaded(Event::touch_facts) {
        for event in std::iter::once(history.person).chain(history.events) {
            for fact in &event.facts {
                may_be_hidden[usize::from(fact.kind)] |= fact.state != FactVisibility::Shown;
                counts[usize::from(fact.kind)] += 1;
            }
        }
    }
    let room = |(is_needed, count)| Vec::with_capacity(if is_needed { count } else { 0 });
    let mut kinds = Vec::from_iter(may_be_hidden.into_iter().zip(counts).map(room));
    for (patient, history) in (0..).zip(population.released_with_facts()) {
        let person = (history.first - 1, history.person);
        for (event, own) in population.visits(history).chain([person]) {
            for (&fact, _) in values(&own.facts) {
                let (kind, event) = (usize::from(fact.kind), event as u32);
                if may_be_hidden[kind] {
                    kinds[kind].push(FactOccurrence { fact, event, patient });
                }
            }
        }
    }
    kinds.retain(|all| all.iter().any(FactOccurrence::is_hidden));
    for all in &mut kinds {
        all.sort_by_key(|one| one.fact.value);
    }
    kinds
}

/// Numbers the terms in the order in which they are met, and returns them with those of each event.
fn number_terms(population: &Population<'_>) -> (Vec<Term>, TermSets) {
    let (mut terms, mut numbers) = (Vec::new(), HashMap::<u32, u32>::default());
    let mut insert = |set: &mut TermSet, more: &[Term]| {
        for term in more {
            let key = u32::from(term.value) << u16::BITS | u32::from(term.column);
            set.insert(numbers.get(&key).copied().unwrap_or_else(|| {
                numbers.insert(key, terms.len() as u32);
                terms.push(*term);
                terms.len() as u32 - 1
            }));
        }
    };
    let mut sets = TermSets::with_capacity(population.events.len());
    let (mut person, mut events) = (TermSet::default(), Vec::new());
    for history in population.preloaded(Event::touch_terms) {
        events.resize_with(events.len().max(history.events.len()), TermSet::default);
        if history.is_released() {
            for (at, event) in history.released() {
                let own = &mut events[at - history.first];
                insert(own, &event.terms);
                person.unite(own);
                insert(own, &[Term { column: RECORD_COUNT, value: event.records as u16 }]);
            }
            insert(&mut person, &mentions(population, history.person));
        }
        sets.push(&mut person);
        for own in &mut events[..history.events.len()] {
            sets.push(own);
        }
    }
    (terms, sets)
}

impl<'a> HintLearner<'a> {
    fn new(population: &'a Population<'a>) -> Self {
        let (terms, sets) = number_terms(population);
        let (mut tally, mut patients) = (TermTally::new(&sets, terms.len()), 0.0);
        for history in population.released() {
            tally.add(history.first - 1..history.first + history.events.len());
            patients += 1.0;
        }
        let mut with_term = vec![1.0; terms.len()];
        for (term, count) in tally.take_shared() {
            with_term[term as usize] = count;
        }

        let mut terms_per_patient = HashMap::default();
        for (term, count) in terms.iter().zip(&with_term) {
            *terms_per_patient.entry(term.column).or_default() += count / patients;
        }
        let is_text = terms.iter().map(|term| population.column(term.column).is_text).collect();
        let hints = HintModel { terms, is_text, sets, ..HintModel::default() };
        HintLearner { population, hints, patients, with_term, terms_per_patient }
    }

    /// `all` is sorted by value, and then by patient.
    fn learn_kind(&self, all: &[FactOccurrence]) -> KindHints {
        let mut learnt = KindHints::default();
        let mut tally = TermTally::new(&self.hints.sets, self.hints.terms.len());
        let with_label = count_labels(all);
        // The number of common values, and by column those that imply one of its terms.
        let (mut common, mut implying) = (0.0, HashMap::<ColumnId, f64>::default());
        let mut unlearnt: Vec<&FactOccurrence> = Vec::new();
        for group in all.chunk_by(|a, b| a.fact.value == b.fact.value) {
            let patients = group.chunk_by(|a, b| a.patient == b.patient).count() as u32;
            let hidden = || group.iter().filter(|one| one.is_hidden());
            if patients == 1 {
                unlearnt.extend(hidden());
                learnt.implied.extend(hidden().filter_map(|one| self.rare_mention(one)));
                continue;
            }
            if patients < COMMON && hidden().next().is_none() {
                continue;
            }
            let shared = self.shared_terms(group, &mut tally);
            if patients >= COMMON {
                common += 1.0;
                for column in self.implied_columns(&shared, patients) {
                    *implying.entry(column).or_default() += 1.0;
                }
            }
            let Some(evidence) = self.evidence(group, shared, patients) else { continue };
            // A value that nearly all with its label have is no secret.
            let mut plain = count_labels(group);
            plain.retain(|label, count| *count >= NEARLY_ALL * with_label[label]);
            for one in hidden().filter(|one| !plain.contains_key(&one.fact.label)) {
                let is_named = self.population.column(one.fact.column).is_named;
                learnt.hidden.push((one.event, learnt.evidence.len() as u32, is_named));
            }
            learnt.evidence.push(evidence);
        }
        // A column that follows from every common value, as a DRG does, follows from rare ones too.
        implying.retain(|_, values| *values >= NEARLY_ALL * common);
        for one in unlearnt.into_iter().filter(|_| !implying.is_empty()) {
            let is_named = self.population.column(one.fact.column).is_named;
            let terms = &self.population.events[one.event as usize].terms;
            let only = terms.chunk_by(|a, b| a.column == b.column).filter(|all| all.len() == 1);
            let implied = only.map(|all| all[0]).filter(|term| implying.contains_key(&term.column));
            learnt.implied.extend(implied.map(|term| (one.event as usize, term, is_named)));
        }
        learnt
    }

    /// A value of a single patient that a text spells out finds that patient.
    fn rare_mention(&self, one: &FactOccurrence) -> Option<(usize, Term, bool)> {
        let is_same = |other: &&Fact| {
            (other.kind, other.value, other.state)
                == (one.fact.kind, one.fact.value, FactVisibility::Mentioned)
        };
        let mention = self.population.events[one.event as usize].facts.iter().find(is_same);
        let is_named = self.population.column(one.fact.column).is_named;
        mention.map(|fact| (one.event as usize, term_of(fact), is_named))
    }

    /// The terms that several patients have together with this value, each with their number.
    fn shared_terms(&self, group: &[FactOccurrence], tally: &mut TermTally<'_>) -> Vec<(u32, f64)> {
        self.hints.sets.preload(group.iter().map(|one| one.event));
        for own in group.chunk_by(|a, b| a.patient == b.patient) {
            tally.add(own.iter().map(|one| one.event as usize));
        }
        let mut shared = tally.take_shared();
        if group[0].fact.kind != STAY {
            shared.retain(|(term, _)| self.hints.terms[*term as usize].column != RECORD_COUNT);
        }
        shared
    }

    /// The columns in which nearly all patients with a value have one term, unlike the others.
    fn implied_columns(&self, shared: &[(u32, f64)], patients: u32) -> Vec<ColumnId> {
        let is_implied = |(term, with_both): &&(u32, f64)| {
            let others = self.with_term[*term as usize] - with_both;
            *with_both >= NEARLY_ALL * f64::from(patients)
                && 2.0 * others < self.patients - f64::from(patients)
        };
        let terms = shared.iter().filter(is_implied);
        let mut columns: Vec<_> =
            terms.map(|(term, _)| self.hints.terms[*term as usize].column).collect();
        columns.sort_unstable();
        columns.dedup();
        columns
    }

    /// Whether chance explains that a few other patients have a term, where `expected` would.
    ///
    /// Two patients of one birth year share some of their hundred drugs. A recipient cannot tell
    /// which, unless it already knows the patient's. Text that spells a value out is no accident.
    fn may_be_accident(&self, term: u32, hits: f64, expected: f64) -> bool {
        let terms = self.terms_per_patient[&self.hints.terms[term as usize].column];
        // A bound on the tail of the binomial distribution.
        let chance = || (1..=hits as u32).map(|hit| expected / f64::from(hit)).product::<f64>();
        hits < FEW && !self.hints.is_text[term as usize] && terms * chance() > ACCIDENT
    }

    /// Every count is lowered by one, for the patient who is looked for.
    fn evidence(
        &self,
        group: &[FactOccurrence],
        shared: Vec<(u32, f64)>,
        patients: u32,
    ) -> Option<ValueEvidence> {
        if !group.iter().any(FactOccurrence::is_hidden) {
            return None;
        }
        let is_demographic = self.population.events[group[0].event as usize].is_person();
        let prior = f64::from(patients - 1) / self.patients;
        let rate = |(term, with_both): (u32, f64)| {
            let (hits, trials) = (with_both - 1.0, self.with_term[term as usize] - 1.0);
            let deviations = (hits - trials * prior) / (trials * prior * (1.0 - prior)).sqrt();
            let ratio = (hits + prior) / (trials + 1.0) / prior;
            let is_accident = || is_demographic && self.may_be_accident(term, hits, trials * prior);
            (deviations >= SIGNIFICANT && !is_accident()).then_some((deviations, term, ratio))
        };
        let mut rated: Vec<(f64, u32, f64)> = shared.into_iter().filter_map(rate).collect();
        if rated.is_empty() {
            return None;
        }
        rated.sort_unstable_by(|a, b| b.0.total_cmp(&a.0).then(a.1.cmp(&b.1)));
        let mut ratios: Vec<_> =
            rated.into_iter().take(MOST_TERMS).map(|(_, term, ratio)| (term, ratio)).collect();
        ratios.sort_by(|a, b| b.1.total_cmp(&a.1));
        let lacks_all = |one: &&FactOccurrence| {
            !ratios.iter().any(|(term, _)| self.hints.sets.has(one.event as usize, *term))
        };
        let sample = group.iter().step_by(group.len() / 200 + 1);
        let otherwise =
            (sample.clone().filter(lacks_all).count() + 1) as f64 / (sample.len() + 1) as f64;
        let mut term_bits = TermBits::default();
        for (term, _) in &ratios {
            term_bits.insert(*term);
        }
        Some(ValueEvidence { ratios, term_bits, otherwise })
    }
}

fn count_labels(all: &[FactOccurrence]) -> HashMap<u32, f64> {
    let mut counts = HashMap::default();
    for equal in all.chunk_by(|a, b| a.fact.label == b.fact.label) {
        *counts.entry(equal[0].fact.label).or_default() += equal.len() as f64;
    }
    counts
}

fn term_of(mention: &Fact) -> Term {
    Term { column: mention.column, value: both(mention.kind.into(), mention.value.into()) as u16 }
}

/// The terms for the demographics that a patient's notes spell out.
fn mentions(population: &Population<'_>, person: &Event) -> Vec<Term> {
    let is_in_text = |fact: &&Fact| {
        fact.state == FactVisibility::Mentioned && population.column(fact.column).is_text
    };
    let term = |mention: &Fact| {
        if mention.value != ANY_AGE {
            return Some(term_of(mention));
        }
        let first = |kind: Kind| values(&person.facts).find(|(fact, _)| fact.kind == kind as u8);
        let (born, _) = first(Kind::BirthDate).or_else(|| first(Kind::Age))?;
        // An age beside a shifted date gives the year of birth, or one next to it.
        let error = (person.patient & 1) + (person.patient >> 1 & 1);
        Some(term_of(&Fact { value: born.value.wrapping_add(error as u32), ..*mention }))
    };
    person.facts.iter().filter(is_in_text).filter_map(term).collect()
}
