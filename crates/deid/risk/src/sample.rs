//! The events of as many patients as fit into a fixed amount of memory.
//!
//! A random sample of patients would make each look rarer than they are. So patients are ranked by
//! their released demographics first, and the sample has those of the lowest ranks. Every search
//! starts from demographics, and so meets all of its candidates. Only the last group can be
//! incomplete, which overstates its risk.

use borsh::{BorshDeserialize, BorshSerialize};
use foldhash::HashMap;
use medveil_anonymity::fingerprint::both;

use crate::event::Event;

/// The size of a full sample, in bytes. It is fixed, so that `--memory` changes no release.
const SIZE: usize = if cfg!(test) { 4 << 20 } else { 48 << 20 };

/// The bits of a rank that come from the patient, and not from the demographics.
const OWN_BITS: u32 = 40;

/// The rank of a patient with this fingerprint of demographics.
pub(crate) fn rank(seed: u64, demographics: u64, patient: u64) -> u64 {
    both(seed, demographics) << OWN_BITS | both(seed, patient) >> (u64::BITS - OWN_BITS)
}

/// The number of a rank's group of patients with equal demographics.
pub(crate) fn group(rank: u64) -> u64 {
    rank >> OWN_BITS
}

#[derive(Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct Sample {
    events: Vec<Event>,
    /// The lowest rank that is left out; `None` while the sample has everybody.
    limit: Option<u64>,
    /// An upper bound on the size of `events`.
    size: usize,
}

impl Sample {
    pub(crate) fn limit(&self) -> Option<u64> {
        self.limit
    }

    /// The events by patient. The sample must be [settled](Sample::settle).
    pub(crate) fn events(&self) -> &[Event] {
        &self.events
    }

    pub(crate) fn add(&mut self, mut events: Vec<Event>) {
        self.size += events.iter().map(Event::size).sum::<usize>();
        self.events.append(&mut events);
        if self.size > SIZE + SIZE / 2 {
            self.settle();
        }
    }

    pub(crate) fn merge(&mut self, other: Sample) {
        self.limit = self.limit.into_iter().chain(other.limit).min();
        self.add(other.events);
    }

    /// Joins the parts of each event, and leaves out the patients who do not fit. Events only grow,
    /// so the final sample does not depend on when this is done.
    pub(crate) fn settle(&mut self) {
        if let Some(limit) = self.limit {
            self.events.retain(|event| event.rank < limit);
        }
        self.events.sort_by_cached_key(Event::id);
        self.events.dedup_by(|later, first| {
            let is_same = later.id() == first.id();
            if is_same {
                first.absorb(later);
            }
            is_same
        });
        self.size = 0;
        let mut kept = 0;
        for own in self.events.chunk_by(|a, b| a.rank == b.rank) {
            let size = self.size + own.iter().map(Event::size).sum::<usize>();
            if size > SIZE {
                self.limit = Some(own[0].rank);
                break;
            }
            (self.size, kept) = (size, kept + own.len());
        }
        self.events.truncate(kept);
    }

    /// Settles the sample at the end of a table. A patient whose records disagree on demographics
    /// has had several ranks until now, and keeps the lowest.
    pub(crate) fn settle_ranks(&mut self) {
        self.settle();
        let (mut lowest, mut is_changed) = (HashMap::default(), false);
        for event in &mut self.events {
            let rank = *lowest.entry(event.patient).or_insert(event.rank);
            is_changed |= std::mem::replace(&mut event.rank, rank) != rank;
        }
        if is_changed {
            self.settle();
        }
    }
}
