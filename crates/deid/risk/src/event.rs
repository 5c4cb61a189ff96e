//! All that the records of one visit hold, before and after the release, as fingerprints.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_anonymity::fingerprint::{SEED, both};

use crate::derived::DerivedCells;

/// The number of a column among those of all tables.
pub(crate) type ColumnId = u16;

/// The key of the event that holds a patient's demographics. It sorts before the others.
pub(crate) const PERSON: u64 = 0;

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
    pub(crate) facts: Vec<Fact>,
    pub(crate) terms: Vec<Term>,
    pub(crate) entries: Vec<ClinicalEntry>,
    /// Only a person has them, and only if the dictionary has derived columns.
    pub(crate) derived: Option<Box<DerivedCells>>,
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
    pub(crate) fn add(&mut self, column: ColumnId, day: i32) {
        let weight = both(SEED, column.into()) | 1;
        let weighted_sum = weight.wrapping_mul(day as u64);
        self.absorb(ShiftedDays { earliest: Some(day), weighted_sum, weights: weight });
    }

    fn absorb(&mut self, other: ShiftedDays) {
        self.earliest = self.earliest.into_iter().chain(other.earliest).min();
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
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, BorshSerialize, BorshDeserialize)]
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
const LONGEST_LIST: usize = 512;

impl Event {
    pub(crate) fn id(&self) -> (u64, u64, u64) {
        (self.rank, self.patient, self.key)
    }

    pub(crate) fn is_person(&self) -> bool {
        self.key == PERSON
    }

    /// Each value of its facts: the fact that shows most of it, and all that have it.
    pub(crate) fn values(&self) -> impl Iterator<Item = (&Fact, &[Fact])> {
        let values = self.facts.chunk_by(|a, b| (a.kind, a.value) == (b.kind, b.value));
        values.filter_map(|all| {
            Some((all.iter().find(|fact| fact.state != FactVisibility::Mentioned)?, all))
        })
    }

    /// Adds the records of another part of the same event. Their order does not matter.
    pub(crate) fn absorb(&mut self, other: &mut Event) {
        self.standing = self.standing.max(other.standing);
        self.records = self.records.saturating_add(other.records);
        self.start = self.start.into_iter().chain(other.start).min();
        self.end = self.end.into_iter().chain(other.end).min();
        self.last_day = self.last_day.max(other.last_day);
        self.days.absorb(other.days);
        self.chart = self.chart.wrapping_add(other.chart);
        self.charges = self.charges.wrapping_add(other.charges);
        self.named = self.named.wrapping_add(other.named);
        self.unconfirmed = self.unconfirmed.wrapping_add(other.unconfirmed);
        self.has_text |= other.has_text;
        if let Some(more) = other.derived.take() {
            self.derived.get_or_insert_default().absorb(&more);
        }
        extend(&mut self.facts, &mut other.facts, tidy);
        extend(&mut self.terms, &mut other.terms, tidy);
        extend(&mut self.entries, &mut other.entries, tidy_entries);
    }

    /// Returns this event with its lists sorted and without repeats, and goes on with `next`, which
    /// reuses their memory. `None` for the default event, with which a reader begins.
    pub(crate) fn close(&mut self, next: Event) -> Option<Event> {
        let mut closed = std::mem::replace(self, next);
        tidy(&mut closed.facts);
        tidy(&mut closed.terms);
        tidy_entries(&mut closed.entries);
        self.facts = take_spare_room(&mut closed.facts);
        self.terms = take_spare_room(&mut closed.terms);
        self.entries = take_spare_room(&mut closed.entries);
        (closed.id() != (0, 0, 0)).then_some(closed)
    }

    /// Its size in bytes, the same on every machine. More records never make it smaller.
    pub(crate) fn size(&self) -> usize {
        224 + 12 * self.facts.len() + 4 * self.terms.len() + 16 * self.entries.len()
    }
}

/// Moves a list into memory of its exact size, and returns an empty list with the old memory.
fn take_spare_room<T: Copy>(list: &mut Vec<T>) -> Vec<T> {
    let mut spare = std::mem::replace(list, list.clone());
    spare.clear();
    spare
}

/// Joins two lists that `tidy` has sorted.
fn extend<T: Ord>(list: &mut Vec<T>, more: &mut Vec<T>, tidy: fn(&mut Vec<T>)) {
    if list.is_empty() {
        std::mem::swap(list, more);
    } else if more.first() <= list.last() {
        // Tables repeat each other, and the list would grow only to shrink again.
        more.retain(|item| list.binary_search(item).is_err());
    }
    if !more.is_empty() {
        list.reserve_exact(more.len());
        list.append(more);
        tidy(list);
        list.shrink_to_fit();
    }
}

fn tidy<T: Ord>(list: &mut Vec<T>) {
    list.sort_unstable();
    list.dedup();
    list.truncate(LONGEST_LIST);
}

/// Keeps one entry for each subject, and a released one if there is one.
fn tidy_entries(entries: &mut Vec<ClinicalEntry>) {
    entries.sort_unstable();
    entries.dedup_by_key(|entry| (entry.topic, entry.subject));
    entries.truncate(LONGEST_LIST);
}
