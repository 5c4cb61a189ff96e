//! All that the records of one visit hold, before and after the release, as fingerprints.

use std::cmp::Ordering;
use std::hint::black_box;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_anonymity::fingerprint::{SEED, both};

use crate::derived::DerivedCells;

/// The number of a column among those of all tables.
pub(crate) type ColumnId = u16;

/// The key of the event that holds a patient's demographics. It sorts before the others.
pub(crate) const PERSON: u64 = 0;

/// The kind of a fact that is the length of a stay.
pub(crate) const STAY: u8 = u8::MAX;

/// The kind of a fact in a column without a kind.
pub(crate) const UNNAMED: u8 = u8::MAX - 1;

/// The value of the fact that a text states the patient's age.
pub(crate) const ANY_AGE: u32 = u32::MAX;

/// The records of one visit, or the demographics of one patient.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct Event {
    /// The patient's place in the order of sampling.
    pub(crate) rank: u64,
    pub(crate) patient: u64,
    pub(crate) key: u64,
    pub(crate) standing: VisitLikeness,
    /// The number of its released records.
    pub(crate) records: u32,
    pub(crate) start: Option<EventDay>,
    pub(crate) end: Option<EventDay>,
    /// The latest released day on which one of its records starts.
    pub(crate) last_day: Option<(i32, ColumnId)>,
    /// For a person, these are the days in the unconfirmed columns of all their records.
    pub(crate) days: ShiftedDays,
    /// Sums of fingerprints: of all else that is released, of charges, and of named columns.
    pub(crate) chart: u64,
    pub(crate) charges: u64,
    pub(crate) named: u64,
    /// For a person, the sum over all their records of what unconfirmed columns release.
    pub(crate) unconfirmed: u64,
    pub(crate) has_text: bool,
    pub(crate) facts: Box<[Fact]>,
    pub(crate) terms: Box<[Term]>,
    pub(crate) entries: Box<[ClinicalEntry]>,
    /// Only a person has them, and only if the dictionary has derived columns.
    pub(crate) derived: Option<Box<DerivedCells>>,
}

/// Some records of an event. These lists are [tidy], and stand for those of `event`.
#[derive(Clone, Copy)]
pub(crate) struct EventPart<'a> {
    pub(crate) event: &'a Event,
    pub(crate) facts: &'a [Fact],
    pub(crate) terms: &'a [Term],
    pub(crate) entries: &'a [ClinicalEntry],
}

/// How much an event is like a visit. A recipient knows one of the highest standing in the release.
#[derive(
    Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize,
)]
pub(crate) enum VisitLikeness {
    /// A further date in a record, such as that of death.
    #[default]
    Date,
    Record,
    /// It has facts that a visitor knows.
    Clinical,
    /// It has a visit number.
    Visit,
}

/// A date of an event. If its records disagree, the lowest counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub(crate) struct EventDay {
    /// Tables of visits come before their details, and released records before dropped ones.
    pub(crate) precedence: u32,
    pub(crate) day: i32,
    pub(crate) released: Option<i32>,
    pub(crate) is_shifted: bool,
    /// What the recipient can compute: the time of day of a shifted date, or else its whole text.
    /// It is 0 if nothing is released.
    pub(crate) label: u32,
}

impl EventDay {
    pub(crate) fn shifted(self) -> Option<i32> {
        self.released.filter(|_| self.is_shifted)
    }
}

/// All shifted days of an event, in sums that its records can join in any order.
#[derive(Clone, Copy, Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct ShiftedDays {
    pub(crate) earliest: Option<i32>,
    /// Each column has its own weight, so that different intervals seldom give the same sum.
    weighted_sum: u64,
    weights: u64,
}

impl ShiftedDays {
    /// So many records with one day in a column.
    #[inline]
    pub(crate) fn new(column: ColumnId, day: i32, records: u64) -> ShiftedDays {
        let weights = (both(SEED, column.into()) | 1).wrapping_mul(records);
        ShiftedDays { earliest: Some(day), weighted_sum: weights.wrapping_mul(day as u64), weights }
    }

    #[inline]
    pub(crate) fn absorb(&mut self, other: ShiftedDays) {
        self.earliest = least(self.earliest, other.earliest);
        self.weighted_sum = self.weighted_sum.wrapping_add(other.weighted_sum);
        self.weights = self.weights.wrapping_add(other.weights);
    }

    /// The fingerprint of the intervals between the days, which no shift changes.
    pub(crate) fn intervals(self) -> u64 {
        self.weighted_sum.wrapping_sub(self.weights.wrapping_mul(self.earliest.unwrap_or(0) as u64))
    }
}

/// A value that a recipient may know.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub(crate) struct Fact {
    /// The number of its kind. Equal facts in several tables have the same.
    pub(crate) kind: u8,
    pub(crate) value: u32,
    pub(crate) state: FactVisibility,
    pub(crate) column: ColumnId,
    /// The released text; 0 if it is suppressed.
    pub(crate) label: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub(crate) enum FactVisibility {
    Shown,
    /// Another column spells out the hidden value.
    Mentioned,
    /// The release has a coarser label or an asterisk.
    Hidden,
    /// The release has no trace of it.
    Omitted,
}

/// A released value that is no known fact, such as the name of a drug.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub(crate) struct Term {
    pub(crate) column: ColumnId,
    pub(crate) value: u16,
}

/// A diagnosis, drug or result, for the linked analyses.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub(crate) struct ClinicalEntry {
    pub(crate) topic: EntryTopic,
    /// The category of the diagnosis, the drug, or the test.
    pub(crate) subject: u32,
    pub(crate) is_lost: bool,
    /// The bits of a result as `f32`, before and after.
    pub(crate) numbers: [u32; 2],
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub(crate) enum EntryTopic {
    Diagnosis,
    Drug,
    Result,
}

/// An event keeps at most so many values in each list. A long stay can have millions.
pub(crate) const LONGEST_LIST: usize = 512;

impl Event {
    #[inline]
    pub(crate) fn new(rank: u64, patient: u64, key: u64) -> Event {
        Event { rank, patient, key, ..Event::default() }
    }

    #[inline]
    pub(crate) fn as_part(&self) -> EventPart<'_> {
        EventPart { event: self, facts: &self.facts, terms: &self.terms, entries: &self.entries }
    }

    pub(crate) fn is_person(&self) -> bool {
        self.key == PERSON
    }

    /// Adds the records of another part of the same event. Their order does not matter.
    pub(crate) fn absorb(&mut self, part: EventPart<'_>) {
        let other = part.event;
        self.standing = self.standing.max(other.standing);
        self.records = self.records.saturating_add(other.records);
        self.start = least(self.start, other.start);
        self.end = least(self.end, other.end);
        self.last_day = self.last_day.max(other.last_day);
        self.days.absorb(other.days);
        self.chart = self.chart.wrapping_add(other.chart);
        self.charges = self.charges.wrapping_add(other.charges);
        self.named = self.named.wrapping_add(other.named);
        self.unconfirmed = self.unconfirmed.wrapping_add(other.unconfirmed);
        self.has_text |= other.has_text;
        if let Some(more) = &other.derived {
            self.derived.get_or_insert_default().absorb(more);
        }
        merge(&mut self.facts, part.facts, |fact| *fact);
        merge(&mut self.terms, part.terms, |term| *term);
        merge(&mut self.entries, part.entries, ClinicalEntry::key);
    }

    /// Reads fields from all over the event, for [`preload`].
    #[inline]
    fn touch(&self) -> u64 {
        let days = [self.start, self.end].map(|date| date.map_or(0, |date| date.label));
        let lengths = self.facts.len() ^ self.terms.len() ^ self.entries.len();
        self.key ^ self.chart ^ lengths as u64 ^ u64::from(days[0] ^ days[1] ^ self.records)
    }

    /// The same for its facts.
    #[inline]
    pub(crate) fn touch_facts(&self) -> u32 {
        touch_ends(&self.facts, |fact| fact.value)
    }

    #[inline]
    pub(crate) fn touch_terms(&self) -> u32 {
        touch_ends(&self.terms, |term| term.value.into())
    }

    #[inline]
    pub(crate) fn touch_entries(&self) -> u32 {
        touch_ends(&self.entries, |entry| entry.subject)
    }

    /// Its size in bytes, the same on every machine. More records never make it smaller.
    pub(crate) fn size(&self) -> usize {
        224 + 12 * self.facts.len() + 4 * self.terms.len() + 16 * self.entries.len()
    }
}

impl ClinicalEntry {
    /// Its topic and subject, in their order.
    #[inline]
    fn key(&self) -> u64 {
        (self.topic as u64) << u32::BITS | u64::from(self.subject)
    }
}

/// Brings events, and the lists that `touch` reads, into the processor's cache.
///
/// A sample is far larger than the cache. Work on one event after the other waits for each miss in
/// turn, while these reads do not depend on each other, and so overlap.
#[inline]
pub(crate) fn preload<'a>(
    events: impl Iterator<Item = &'a Event> + Clone,
    touch: impl Fn(&Event) -> u32,
) {
    black_box(events.clone().fold(0, |all, event| all ^ event.touch()));
    black_box(events.fold(0, |all, event| all ^ touch(event)));
}

#[inline]
fn touch_ends<T>(list: &[T], read: impl Fn(&T) -> u32) -> u32 {
    list.first().map_or(0, &read) ^ list.last().map_or(0, &read)
}

/// Each value of some sorted facts: the fact that shows most of it, and all that have it.
pub(crate) fn values(facts: &[Fact]) -> impl Iterator<Item = (&Fact, &[Fact])> {
    let values = facts.chunk_by(|a, b| (a.kind, a.value) == (b.kind, b.value));
    values.filter_map(|all| {
        Some((all.iter().find(|fact| fact.state != FactVisibility::Mentioned)?, all))
    })
}

/// The lower of two values, or the only one.
#[inline]
pub(crate) fn least<T: Ord>(a: Option<T>, b: Option<T>) -> Option<T> {
    match (a, b) {
        (Some(a), Some(b)) => Some(a.min(b)),
        (a, b) => a.or(b),
    }
}

/// Joins two sorted lists in memory of the exact size. Of two items with one key, the lower stays.
#[inline]
fn merge<T: Copy + Ord, K: Ord>(list: &mut Box<[T]>, mut more: &[T], key: impl Fn(&T) -> K) {
    let Some(first) = more.first() else { return };
    let mut merged = Vec::with_capacity(list.len() + more.len());
    let mut old = &**list;
    // The columns of a later table sort last.
    if old.last().is_some_and(|last| key(last) >= key(first)) {
        while let ([a, after_a @ ..], [b, after_b @ ..]) = (old, more) {
            let next;
            (next, old, more) = match key(a).cmp(&key(b)) {
                Ordering::Less => (a, after_a, more),
                Ordering::Greater => (b, old, after_b),
                Ordering::Equal => (a.min(b), after_a, after_b),
            };
            merged.push(*next);
        }
    }
    merged.extend_from_slice(old);
    merged.extend_from_slice(more);
    merged.truncate(LONGEST_LIST);
    *list = merged.into_boxed_slice();
}

/// Sorts a list, and keeps its lowest items, each once.
pub(crate) fn tidy<T: Ord>(list: &mut Vec<T>) {
    list.sort_unstable();
    list.dedup();
    list.truncate(LONGEST_LIST);
}

/// Keeps one entry for each subject, and a released one if there is one.
pub(crate) fn tidy_entries(entries: &mut Vec<ClinicalEntry>) {
    entries.sort_unstable_by_key(ClinicalEntry::key);
    entries.dedup_by(|later, kept| {
        let is_repeat = later.key() == kept.key();
        if is_repeat {
            *kept = (*kept).min(*later);
        }
        is_repeat
    });
    entries.truncate(LONGEST_LIST);
}
