//! Looks up the patient of an identifier while a run writes its records.

use std::collections::BTreeMap;
use std::hash::BuildHasher;
use std::sync::Arc;

use foldhash::fast::RandomState;

use super::{Crosswalk, Identifier, Mention, Origin, Precedent};
use crate::cell::identity;
use crate::kind::Kind;

/// The canonical id of every identifier of a run. It holds patient data.
pub struct PatientIndex {
    /// Sorted. An identifier that is missing here is its own canonical id.
    pub(super) entries: Vec<Entry>,
    firsts: FirstEntries,
    /// The entries that differ from their canonical id, sorted by it.
    aliases: Vec<usize>,
    /// For a canonical id that the release lacks, the number whose pseudonym the tables have.
    released: BTreeMap<String, String>,
    pub(crate) crosswalk: Option<Arc<Crosswalk>>,
    pub(crate) precedent: Precedent,
}

pub(crate) struct Entry {
    pub id: Identifier,
    pub patient: Arc<str>,
    pub is_primary: bool,
    /// Whether it is a further Patient resource of its patient.
    pub is_duplicate: bool,
}

/// A place that holds patients' numbers without an issuer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NumberColumn {
    /// The column that names the patient of each row, with its kind.
    Subject(Option<Kind>),
    /// Another column, with its kind.
    Other(Option<Kind>),
    /// An integer key, or one with its own space. It is listed in the crosswalk, but never linked.
    Surrogate,
    /// A field or the path of a document.
    Document,
}

impl NumberColumn {
    /// Whether values of this kind are patients' numbers.
    pub fn accepts(kind: Option<Kind>) -> bool {
        matches!(kind, Some(Kind::PatientId | Kind::MedicalRecordNumber))
    }

    /// The role of a table's column, if it holds patients' numbers.
    pub fn in_table(kind: Option<Kind>, is_subject: bool) -> Option<NumberColumn> {
        let other = NumberColumn::accepts(kind).then_some(NumberColumn::Other(kind));
        is_subject.then_some(NumberColumn::Subject(kind)).or(other)
    }
}

impl PatientIndex {
    pub(super) fn new(
        entries: Vec<Entry>,
        crosswalk: Option<Arc<Crosswalk>>,
        precedent: Precedent,
    ) -> PatientIndex {
        let mut aliases: Vec<usize> = (0..entries.len()).collect();
        aliases.retain(|at| *entries[*at].patient != *entries[*at].id.value);
        aliases.sort_by_key(|at| &entries[*at].patient);
        let firsts = FirstEntries::new(&entries);
        PatientIndex { entries, firsts, aliases, released: BTreeMap::new(), crosswalk, precedent }
    }

    /// Gives the patient of a removed key, such as a resident id, the pseudonym of another number.
    /// Of several, the lowest counts, so that later admissions change nothing.
    pub fn release_as(&mut self, key: &Identifier, number: &str) {
        let Some(patient) = self.patient(key).map(str::to_owned) else { return };
        let best = self.released.entry(patient).or_insert_with(|| number.to_owned());
        if (number.len(), number) < (best.len(), best.as_str()) {
            number.clone_into(best);
        }
    }

    /// The number from which a patient's pseudonym is derived, if that is not the canonical id.
    pub fn released_number(&self, patient: &str) -> Option<&str> {
        self.released.get(patient).map(String::as_str)
    }

    /// Whether a run needs the index at all.
    pub fn is_needed(&self) -> bool {
        !self.aliases.is_empty() || !self.released.is_empty() || self.crosswalk.is_some()
    }

    /// Whether it concerns the ids of FHIR resources, or references to them.
    pub fn concerns_resources(&self) -> bool {
        let mut aliases = self.aliases.iter().map(|at| &self.entries[*at].id);
        self.crosswalk.is_some()
            || !self.released.is_empty()
            || aliases.any(|id| id.origin != Origin::Fhir || id.is_resource())
    }

    /// The canonical id of an identifier, if it is known.
    pub fn patient(&self, id: &Identifier) -> Option<&str> {
        let equal = self.equal(&id.value);
        match equal.binary_search_by(|entry| entry.id.cmp(id)) {
            Ok(at) => Some(&equal[at].patient),
            // A reference to an absent Patient does not mean the one with such a record number.
            Err(_) if equal.iter().any(|e| id.is_resource() && e.id.origin == Origin::Fhir) => None,
            Err(_) => sole_patient(equal.iter().filter(|e| e.id.has_issuer_of(id) != Some(false))),
        }
    }

    /// The canonical id of a record's patient.
    pub fn subject<'a>(&'a self, mention: &'a Mention) -> &'a str {
        self.patient(&mention.primary).unwrap_or(&mention.primary.value)
    }

    /// The canonical id of a number without an issuer. An ambiguous number is its own.
    pub fn resolve<'a>(&'a self, number: &'a str) -> &'a str {
        let equal = self.equal(&identity(number)).iter();
        if equal.clone().any(|entry| *entry.patient == *entry.id.value) {
            return number;
        }
        sole_patient(equal).unwrap_or(number)
    }

    /// Whether records of several patients are filed under a number, by different issuers.
    pub fn is_shared(&self, number: &str) -> bool {
        let mut filed = self.equal(&identity(number)).iter().filter(|entry| entry.is_primary);
        filed.next().is_some_and(|first| filed.any(|other| other.patient != first.patient))
    }

    /// Each identifier that is not its patient's canonical id, with that id.
    pub fn linked(&self) -> impl Iterator<Item = (&Identifier, &str)> {
        self.aliases.iter().map(|at| (&self.entries[*at].id, &*self.entries[*at].patient))
    }

    /// Whether another Patient resource stands for the same patient, and gets the pseudonym.
    pub fn is_duplicate(&self, id: &Identifier) -> bool {
        self.equal(&id.value).iter().any(|entry| entry.is_duplicate)
    }

    /// A patient's numbers other than the canonical id.
    pub fn aliases<'a>(&'a self, patient: &'a str) -> impl Iterator<Item = &'a str> {
        let first = self.aliases.partition_point(|at| *self.entries[*at].patient < *patient);
        let entries = self.aliases[first..].iter().map(|at| &self.entries[*at]);
        entries.take_while(move |entry| *entry.patient == *patient).map(|entry| &*entry.id.value)
    }

    pub(crate) fn equal(&self, value: &str) -> &[Entry] {
        let rest = &self.entries[self.firsts.find(&self.entries, value)..];
        // Hardly any value has more than a few entries.
        let is_equal = |entry: &Entry| *entry.id.value == *value;
        let near =
            if rest.get(3).is_some_and(|entry| !is_equal(entry)) { &rest[..3] } else { rest };
        &near[..near.partition_point(is_equal)]
    }
}

/// A hash table with the position of each value's first entry, which holds no copy of the value.
struct FirstEntries {
    /// Open addressing. An empty slot has the number of entries, and at least half are empty.
    slots: Vec<u32>,
    hasher: RandomState,
}

impl FirstEntries {
    fn new(entries: &[Entry]) -> FirstEntries {
        let count = u32::try_from(entries.len()).expect("fewer than 2^32 entries fit into memory");
        let slots = vec![count; (2 * entries.len()).next_power_of_two()];
        let mut table = FirstEntries { slots, hasher: RandomState::default() };
        for (at, entry) in (0..count).zip(entries).rev() {
            let slot = table.slot(entries, &entry.id.value);
            table.slots[slot] = at;
        }
        table
    }

    /// The position of the first entry with this value, or else the end.
    fn find(&self, entries: &[Entry], value: &str) -> usize {
        self.slots[self.slot(entries, value)] as usize
    }

    fn slot(&self, entries: &[Entry], value: &str) -> usize {
        let mask = self.slots.len() - 1;
        let mut slot = self.hasher.hash_one(value) as usize & mask;
        while entries.get(self.slots[slot] as usize).is_some_and(|it| *it.id.value != *value) {
            slot = (slot + 1) & mask;
        }
        slot
    }
}

/// The only patient of these entries, or else the only one who is filed under them.
fn sole_patient<'a>(entries: impl Iterator<Item = &'a Entry> + Clone) -> Option<&'a str> {
    [false, true].into_iter().find_map(|must_be_primary| {
        let mut entries = entries.clone().filter(|entry| entry.is_primary || !must_be_primary);
        let first = entries.next()?;
        entries.all(|entry| entry.patient == first.patient).then_some(&*first.patient)
    })
}
