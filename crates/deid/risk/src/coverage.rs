//! Tells whether a delivery repeats what its patients' earlier ones had.

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_anonymity::fingerprint::{SEED, both};
use medveil_deid_core::kind::Kind;

use crate::event::{Event, VisitLikeness};
use crate::history::Population;

/// The kinds of facts in some deliveries, and the visits of a sample of their patients.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub struct Coverage {
    demographics: BTreeSet<u8>,
    visit_facts: BTreeSet<u8>,
    /// Whether derived columns or groups of patients tell of demographics.
    pub(crate) has_disclosures: bool,
    /// By a hash of the patient. The lowest stay, so all deliveries sample the same patients.
    patients: BTreeMap<u64, CoveredPatient>,
}

#[derive(Default, BorshSerialize, BorshDeserialize)]
struct CoveredPatient {
    has_demographics: bool,
    /// Fingerprints, from the earliest visit. Of past deliveries, only that one is kept.
    visits: Vec<u32>,
}

/// What the search of one delivery misses of its returning patients.
pub(crate) struct CoverageGap {
    /// The share whose earlier visits are missing.
    pub(crate) without_visits: f64,
    /// The share whose demographics are missing.
    pub(crate) without_demographics: f64,
    pub(crate) lacks_fact: bool,
    /// Whether one kind of fact is missing and another is new, so that no search has had both.
    pub(crate) swaps_fact: bool,
    pub(crate) swaps_demographic: bool,
}

impl Coverage {
    pub(crate) fn new(population: &Population<'_>) -> Coverage {
        let has_disclosures = !population.disclosures.is_empty();
        let mut coverage = Coverage { has_disclosures, ..Coverage::default() };
        coverage.visit_facts.extend(population.has_dates().then_some(Kind::EventDate as u8));
        let mut is_in_visits = [false; 1 << u8::BITS];
        for history in population.released_with_facts() {
            let birth = history.birth().map(|_| Kind::BirthDate as u8);
            let demographics = Vec::from_iter(released_kinds(history.person).chain(birth));
            let has_demographics = history.has_class() || !demographics.is_empty();
            coverage.demographics.extend(demographics);

            let mut visits = Vec::new();
            for (_, event) in population.visits(history) {
                released_kinds(event).for_each(|kind| is_in_visits[usize::from(kind)] = true);
                visits.extend(identity(event));
            }
            visits.sort_unstable();
            let patient = both(SEED, history.person.patient);
            let visits = visits.iter().map(|visit| both(patient, *visit as u64) as u32).collect();
            coverage.patients.insert(patient, CoveredPatient { has_demographics, visits });
        }
        coverage.visit_facts.extend((0..=u8::MAX).filter(|kind| is_in_visits[usize::from(*kind)]));
        coverage
    }

    /// Compares the `next` delivery with these.
    pub(crate) fn gap(&self, next: &Coverage) -> CoverageGap {
        let [mut compared, mut with_visits, mut with_demographics] = [0_u32; 3];
        for (patient, old) in &self.patients {
            let Some(new) = next.patients.get(patient) else { continue };
            compared += 1;
            with_visits += u32::from(old.visits.iter().all(|visit| new.visits.contains(visit)));
            with_demographics += u32::from(new.has_demographics || !old.has_demographics);
        }
        let compared = f64::from(compared.max(1));
        let lacks_demographic = !self.demographics.is_subset(&next.demographics);
        let adds_demographic = !next.demographics.is_subset(&self.demographics);
        let lacks_fact = lacks_demographic || !self.visit_facts.is_subset(&next.visit_facts);
        let adds_fact = adds_demographic || !next.visit_facts.is_subset(&self.visit_facts);
        CoverageGap {
            without_visits: 1.0 - f64::from(with_visits) / compared,
            without_demographics: 1.0 - f64::from(with_demographics) / compared,
            lacks_fact,
            swaps_fact: lacks_fact && adds_fact,
            swaps_demographic: lacks_demographic && adds_demographic,
        }
    }

    pub(crate) fn absorb(&mut self, mut next: Coverage) {
        self.has_disclosures |= next.has_disclosures;
        self.demographics.append(&mut next.demographics);
        self.visit_facts.append(&mut next.visit_facts);
        for (patient, new) in next.patients {
            let known = self.patients.entry(patient).or_default();
            known.has_demographics |= new.has_demographics;
            if known.visits.is_empty() {
                known.visits.extend(new.visits.first());
            }
        }
        while self.patients.len() > SAMPLED_PATIENTS {
            self.patients.pop_last();
        }
    }
}

fn released_kinds(event: &Event) -> impl Iterator<Item = u8> {
    event.facts.iter().filter(|fact| fact.label != 0).map(|fact| fact.kind)
}

/// What stays the same if a visit is exported again: its day, its number, or else its facts.
fn identity(visit: &Event) -> Option<i64> {
    let hash = match (visit.start, visit.standing) {
        (Some(start), _) if start.day != i32::MIN => return Some(start.day.into()),
        (_, VisitLikeness::Visit) => visit.key,
        _ if visit.facts.is_empty() => return None,
        _ => visit.facts.iter().fold(SEED, |all, fact| both(all, fact.value.into())),
    };
    Some((hash >> 1) as i64)
}

const SAMPLED_PATIENTS: usize = 4096;
