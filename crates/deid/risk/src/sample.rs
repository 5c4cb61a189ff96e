//! The events of enough patients for a precise estimate, in a fixed amount of memory.
//!
//! A random sample of patients would make each look rarer than they are. So patients are ranked by
//! their released demographics first, and the sample has those of the lowest ranks. Every search
//! starts from demographics, and so meets all of its candidates. Only if the memory is full can the
//! last group be incomplete, which overstates its risk.

use std::collections::BTreeMap;
use std::mem::take;

use borsh::{BorshDeserialize, BorshSerialize};
use foldhash::HashMap;
use medveil_anonymity::fingerprint::both;

use crate::event::{Event, EventPart, least, preload};

/// The size of a full sample, in bytes. It is fixed, so that `--memory` changes no release.
const SIZE: usize = if cfg!(test) { 4 << 20 } else { 48 << 20 };

/// A sample ends with the group that completes both of these numbers. More patients would cost
/// time, and add little precision.
const PATIENTS: usize = 8000;
const GROUPS: usize = 200;

/// The bits of a rank that come from the patient, and not from the demographics.
const OWN_BITS: u32 = 40;

/// So many patients are [preloaded](preload) together, each with at most so many events.
pub(crate) const PRELOADED_PATIENTS: usize = 16;
pub(crate) const PRELOADED_EVENTS: usize = 32;

/// The rank of a patient with this fingerprint of demographics.
pub(crate) fn rank(seed: u64, demographics: u64, patient: u64) -> u64 {
    both(seed, demographics) << OWN_BITS | both(seed, patient) >> (u64::BITS - OWN_BITS)
}

/// The number of a rank's group of patients with equal demographics.
pub(crate) fn group(rank: u64) -> u64 {
    rank >> OWN_BITS
}

/// Events only grow, so whoever is left out early would be left out in the end. The final sample
/// therefore does not depend on the order of the blocks.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct EventSample {
    /// By rank and patient.
    patients: BTreeMap<(u64, u64), PatientEvents>,
    /// The lowest rank that is left out; `None` while the sample has everybody.
    limit: Option<u64>,
    /// The sum of the patients' sizes.
    size: usize,
    /// The number of patients when their groups were last counted.
    counted: usize,
    /// Whether patients have come since ranks were last settled.
    has_newcomers: bool,
}

#[derive(Default, BorshSerialize, BorshDeserialize)]
struct PatientEvents {
    events: Vec<Event>,
    /// So many are sorted by key, with each key once. The person is the first.
    sorted: usize,
    /// The size of those.
    size: usize,
    /// Whether the person is new to the guide, or has new facts.
    is_changed: bool,
}

impl EventSample {
    pub(crate) fn limit(&self) -> Option<u64> {
        self.limit
    }

    /// The events of each patient, by rank. The sample must be [settled](EventSample::settle).
    pub(crate) fn patients(&self) -> impl Iterator<Item = &[Event]> {
        self.patients.values().map(|own| own.events.as_slice())
    }

    /// The persons that have changed since the last call.
    pub(crate) fn take_changed_persons(&mut self) -> impl Iterator<Item = &Event> {
        self.patients
            .values_mut()
            .filter_map(|own| take(&mut own.is_changed).then(|| &own.events[0]))
    }

    /// Prepares for adding to the patients of the first of these persons.
    pub(crate) fn preload(&self, persons: &[Event], touch: impl Fn(&Event) -> u32) {
        let mut known: [&[Event]; PRELOADED_PATIENTS] = Default::default();
        for (events, person) in known.iter_mut().zip(persons) {
            if let Some(own) = self.patients.get(&(person.rank, person.patient)) {
                *events = &own.events[..own.sorted.min(PRELOADED_EVENTS)];
            }
        }
        preload(known.into_iter().flatten(), touch);
    }

    /// Adds parts of the events with this rank and patient. The first part is of the person.
    pub(crate) fn add(&mut self, id: (u64, u64), parts: &mut Vec<EventPart<'_>>) {
        if self.limit.is_some_and(|limit| id.0 >= limit) {
            return;
        }
        let own = self.patients.entry(id).or_default();
        self.has_newcomers |= own.events.is_empty();
        self.size -= own.size;
        own.add(id, parts);
        self.size += own.size;
        self.limit_size();
        if self.patients.len() > self.counted.max(PATIENTS) + PATIENTS / 4 {
            self.limit_groups();
        }
    }

    pub(crate) fn merge(&mut self, other: EventSample) {
        if let Some(limit) = other.limit {
            self.leave_out_from(limit);
        }
        for (id, own) in other.patients {
            self.add(id, &mut own.events.iter().map(Event::as_part).collect());
        }
    }

    /// Joins the parts of each event, and leaves out the patients who do not fit.
    pub(crate) fn settle(&mut self) {
        self.patients.values_mut().for_each(PatientEvents::settle);
        self.size = self.patients.values().map(|own| own.size).sum();
        self.limit_groups();
        self.limit_size();
    }

    /// Settles the sample at the end of a table. A patient whose records disagree on demographics
    /// has had several ranks until now, and keeps the lowest.
    pub(crate) fn settle_ranks(&mut self) {
        self.settle();
        if !take(&mut self.has_newcomers) {
            return;
        }
        let mut lowest = HashMap::default();
        let higher =
            Vec::from_iter(self.patients.extract_if(.., |&(rank, patient), _| {
                *lowest.entry(patient).or_insert(rank) != rank
            }));
        self.size -= higher.iter().map(|(_, own)| own.size).sum::<usize>();
        for ((_, patient), own) in higher {
            let mut parts = own.events.iter().map(Event::as_part).collect();
            self.add((lowest[&patient], patient), &mut parts);
        }
        self.settle();
    }

    fn limit_size(&mut self) {
        while self.size > SIZE
            && let Some((&(highest, _), _)) = self.patients.last_key_value()
        {
            self.leave_out_from(highest);
        }
    }

    fn limit_groups(&mut self) {
        let mut ranks = Vec::from_iter(self.patients.keys().map(|(rank, _)| *rank));
        ranks.dedup();
        let mut patients = 0;
        for (groups, own) in ranks.chunk_by(|a, b| group(*a) == group(*b)).enumerate() {
            if patients >= PATIENTS && groups >= GROUPS {
                self.leave_out_from(group(own[0]) << OWN_BITS);
                break;
            }
            patients += own.len();
        }
        self.counted = self.patients.len();
    }

    fn leave_out_from(&mut self, rank: u64) {
        self.limit = least(self.limit, Some(rank));
        while let Some(last) = self.patients.last_entry().filter(|last| last.key().0 >= rank) {
            self.size -= last.remove().size;
        }
    }
}

impl PatientEvents {
    fn add(&mut self, (rank, patient): (u64, u64), parts: &mut Vec<EventPart<'_>>) {
        self.is_changed |= self.events.is_empty() || !parts[0].facts.is_empty();
        let known = &mut self.events[..self.sorted];
        parts.retain(|part| {
            let Ok(at) = known.binary_search_by_key(&part.event.key, |event| event.key) else {
                return true;
            };
            self.size -= known[at].size();
            known[at].absorb(*part);
            self.size += known[at].size();
            false
        });

        parts.sort_unstable_by_key(|part| part.event.key);
        let new = parts.chunk_by(|a, b| a.event.key == b.event.key);
        self.events.reserve_exact(new.clone().count());
        for same in new {
            let mut event = Event::new(rank, patient, same[0].event.key);
            for part in same {
                event.absorb(*part);
            }
            self.events.push(event);
        }
        // Sorting after each new event would take quadratic time for a patient with very many.
        if 4 * (self.events.len() - self.sorted) > self.sorted {
            self.settle();
        }
    }

    fn settle(&mut self) {
        if self.sorted == self.events.len() {
            return;
        }
        // Events are too large to be moved more than once.
        if !self.events.is_sorted_by_key(|event| event.key) {
            self.events.sort_by_cached_key(|event| event.key);
        }
        self.events.dedup_by(|later, kept| {
            let is_same = later.key == kept.key;
            if is_same {
                kept.absorb(later.as_part());
            }
            is_same
        });
        self.sorted = self.events.len();
        self.size = self.events.iter().map(Event::size).sum();
    }
}
