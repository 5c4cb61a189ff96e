//! The distinct tuples of a table, with the number of records of each.
//!
//! Records come as a stream. Only distinct combinations of quasi-identifiers are kept, with their
//! sensitive values if a model needs them. They stay in the order of their first occurrence, so all
//! later results depend only on the table.

use std::collections::HashSet;

use foldhash::fast::FixedState;

use super::index::Index;
use super::key::{Field, Key, Layout};
use super::people::People;
use super::problem::ProblemError;
use crate::groups::Groups;

/// The distinct tuples of a table.
#[derive(Debug)]
pub struct Tuples {
    pub(crate) layout: Layout,
    pub(crate) store: Store,
    /// The distinct combinations of sensitive codes. Each has one code for each sensitive
    /// attribute.
    pub(crate) combinations: Vec<Box<[u32]>>,
    /// For each sensitive attribute, the code for "not known". Attributes without an entry have
    /// none.
    pub(crate) unknown: Vec<Option<u32>>,
    pub(crate) rows: u64,
    pub(crate) has_population: bool,
}

/// The tuples, in integers of the size that they need.
#[derive(Debug)]
pub(crate) enum Store {
    Narrow(Entries<u64>),
    Wide(Entries<u128>),
}

/// The tuples, with the counts of each.
#[derive(Clone, Debug, Default)]
pub(crate) struct Entries<K> {
    pub(crate) keys: Vec<K>,
    /// The number of records in the table.
    pub(crate) counts: Vec<u32>,
    /// The number of the sensitive combination. It is empty if there are no sensitive attributes.
    pub(crate) sensitive: Vec<u32>,
    /// The number of persons in the population. It is empty if there is no population.
    pub(crate) population: Vec<u32>,
    /// The patients behind the records; `None` if each record counts as a person.
    pub(crate) people: Option<People>,
}

impl<K> Entries<K> {
    pub(crate) fn len(&self) -> usize {
        self.keys.len()
    }

    /// The approximate size in bytes.
    pub(crate) fn bytes(&self) -> usize {
        let people = self.people.as_ref().map_or(0, People::bytes);
        self.len() * (size_of::<K>() + 4)
            + (self.sensitive.len() + self.population.len()) * 4
            + people
    }
}

/// Counts records by their codes.
#[derive(Debug)]
pub struct Counter {
    tuples: Tuples,
    index: Index,
    combination_index: Index,
    with_sensitive: bool,
    /// For each patient, the entries with his records. If there are too many pairs, a patient
    /// counts only in some of his entries. Classes then seem smaller than they are.
    patients: Option<Groups>,
}

/// The table has too many records to be counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a table of more than {} records", u32::MAX)]
pub struct TooManyRecords;

impl Counter {
    /// A counter for quasi-identifiers whose domains have these sizes, and for this number of
    /// sensitive attributes.
    pub fn new(domains: &[usize], sensitive: usize) -> Result<Counter, ProblemError> {
        let layout = Layout::new(domains.iter().copied())?;
        let store = match layout.bits <= u64::BITS {
            true => Store::Narrow(Entries::default()),
            false => Store::Wide(Entries::default()),
        };
        let tuples = Tuples {
            layout,
            store,
            combinations: Vec::new(),
            unknown: Vec::new(),
            rows: 0,
            has_population: false,
        };
        Ok(Counter {
            tuples,
            index: Index::default(),
            combination_index: Index::default(),
            with_sensitive: sensitive > 0,
            patients: None,
        })
    }

    /// Counts a record by its codes.
    pub fn add(&mut self, codes: &[u32], sensitive: &[u32]) -> Result<(), TooManyRecords> {
        self.add_all(codes, sensitive, 1)
    }

    /// Counts a record of a patient, who is given by his fingerprint. A table must use this for all
    /// of its records, or for none.
    pub fn add_of(
        &mut self,
        patient: u64,
        codes: &[u32],
        sensitive: &[u32],
    ) -> Result<(), TooManyRecords> {
        let entry = self.add_records(codes, sensitive, 1)?;
        let patients = self.patients.get_or_insert_with(Groups::default);
        patients.add(patient, u64::from(entry));
        Ok(())
    }

    /// Counts several records with the same codes.
    pub fn add_all(
        &mut self,
        codes: &[u32],
        sensitive: &[u32],
        records: u32,
    ) -> Result<(), TooManyRecords> {
        self.add_records(codes, sensitive, records).map(drop)
    }

    /// Counts records, and returns the index of their entry.
    pub fn add_records(
        &mut self,
        codes: &[u32],
        sensitive: &[u32],
        records: u32,
    ) -> Result<u32, TooManyRecords> {
        self.tuples.rows += u64::from(records);
        if self.tuples.rows > u64::from(u32::MAX) {
            return Err(TooManyRecords);
        }
        let combination = if self.with_sensitive { self.combination(sensitive) } else { 0 };
        Ok(self.count(codes, combination, records, 0))
    }

    /// Counts a person of the population. The person may also have a record in the table.
    pub fn add_population(&mut self, codes: &[u32]) {
        self.tuples.has_population = true;
        self.count(codes, u32::MAX, 0, 1);
    }

    /// Finishes the count, and returns the tuples.
    pub fn finish(self) -> Tuples {
        let mut tuples = self.tuples;
        if let Some(mut patients) = self.patients {
            patients.settle();
            tuples.tell_people(People::new(tuples.distinct(), &patients, |entry| entry as u32));
        }
        tuples
    }

    fn combination(&mut self, sensitive: &[u32]) -> u32 {
        let combinations = &mut self.tuples.combinations;
        let hash = sensitive.iter().fold(0_u64, |hash, code| (hash ^ u64::from(*code)).spread());
        let at = self
            .combination_index
            .find_or_insert(hash, combinations.len(), |at| *combinations[at] == *sensitive);
        if at == combinations.len() {
            combinations.push(sensitive.into());
            self.combination_index.grow_if_full(combinations.len(), |at| {
                combinations[at].iter().fold(0_u64, |hash, code| (hash ^ u64::from(*code)).spread())
            });
        }
        at as u32
    }

    fn count(&mut self, codes: &[u32], combination: u32, records: u32, persons: u32) -> u32 {
        let layout = &self.tuples.layout;
        let with_sensitive = self.with_sensitive;
        match &mut self.tuples.store {
            Store::Narrow(entries) => {
                let key = layout.pack(codes.iter().copied());
                entries.add(
                    &mut self.index,
                    key,
                    with_sensitive.then_some(combination),
                    records,
                    persons,
                )
            }
            Store::Wide(entries) => {
                let key = layout.pack(codes.iter().copied());
                entries.add(
                    &mut self.index,
                    key,
                    with_sensitive.then_some(combination),
                    records,
                    persons,
                )
            }
        }
    }
}

impl<K: Key> Entries<K> {
    fn add(
        &mut self,
        index: &mut Index,
        key: K,
        combination: Option<u32>,
        records: u32,
        persons: u32,
    ) -> u32 {
        let hash_of =
            |key: K, combination: u32| key.spread() ^ u64::from(combination).wrapping_mul(SPREAD);
        let hash = hash_of(key, combination.unwrap_or(0));
        let (keys, sensitive) = (&self.keys, &self.sensitive);
        let at = index.find_or_insert(hash, keys.len(), |at| {
            keys[at] == key && combination.is_none_or(|combination| sensitive[at] == combination)
        });
        if at == self.keys.len() {
            self.keys.push(key);
            self.counts.push(0);
            self.sensitive.extend(combination);
            if !self.population.is_empty() || persons > 0 {
                self.population.resize(self.keys.len(), 0);
            }
            let (keys, sensitive) = (&self.keys, &self.sensitive);
            index.grow_if_full(keys.len(), |at| {
                hash_of(keys[at], sensitive.get(at).copied().unwrap_or(0))
            });
        }
        self.counts[at] += records;
        if persons > 0 {
            self.population.resize(self.keys.len(), 0);
            self.population[at] += persons;
        }
        at as u32
    }
}

impl Tuples {
    /// Sets the patients behind the records.
    pub fn tell_people(&mut self, people: People) {
        match &mut self.store {
            Store::Narrow(entries) => entries.people = Some(people),
            Store::Wide(entries) => entries.people = Some(people),
        }
    }

    /// The patients behind the records, if they are known.
    pub(crate) fn people(&self) -> Option<&People> {
        match &self.store {
            Store::Narrow(entries) => entries.people.as_ref(),
            Store::Wide(entries) => entries.people.as_ref(),
        }
    }

    /// The number of persons in the table: patients, or records if each counts as a person.
    pub fn persons(&self) -> u64 {
        self.people().map_or(self.rows, People::count)
    }

    /// The number of records in the table.
    pub fn rows(&self) -> u64 {
        self.rows
    }

    /// The number of distinct tuples. Sensitive values are part of them if there are any.
    pub fn distinct(&self) -> usize {
        match &self.store {
            Store::Narrow(entries) => entries.len(),
            Store::Wide(entries) => entries.len(),
        }
    }

    /// The table without one attribute. Tuples that only differed by it are merged.
    pub(crate) fn without(&self, attribute: usize) -> Tuples {
        fn project<K: Key>(
            tuples: &Tuples,
            entries: &Entries<K>,
            counter: &mut Counter,
            attribute: usize,
        ) -> Vec<u32> {
            let mut to = Vec::with_capacity(entries.len());
            let mut codes = Vec::with_capacity(tuples.layout.fields.len());
            for (entry, key) in entries.keys.iter().enumerate() {
                codes.clear();
                codes.extend(tuples.layout.fields.iter().map(|field| key.code(*field)));
                codes.remove(attribute);
                let combination = entries.sensitive.get(entry).copied().unwrap_or(0);
                let persons = entries.population.get(entry).copied().unwrap_or(0);
                to.push(counter.count(&codes, combination, entries.counts[entry], persons));
            }
            to
        }
        let mut fields = self.layout.fields.clone();
        fields.remove(attribute);
        let mut shift = 0;
        for field in &mut fields {
            field.shift = shift;
            shift += field.bits;
        }
        let store = match shift <= u64::BITS {
            true => Store::Narrow(Entries::default()),
            false => Store::Wide(Entries::default()),
        };
        let tuples = Tuples {
            layout: Layout { fields, bits: shift },
            store,
            combinations: self.combinations.clone(),
            unknown: self.unknown.clone(),
            rows: self.rows,
            has_population: self.has_population,
        };
        let mut counter = Counter {
            tuples,
            index: Index::default(),
            combination_index: Index::default(),
            with_sensitive: !self.combinations.is_empty(),
            patients: None,
        };
        let to = match &self.store {
            Store::Narrow(entries) => project(self, entries, &mut counter, attribute),
            Store::Wide(entries) => project(self, entries, &mut counter, attribute),
        };
        let mut tuples = counter.finish();
        if let Some(people) = self.people() {
            tuples.tell_people(people.roll_up(&to, tuples.distinct()));
        }
        tuples
    }

    /// Sets the code of a sensitive attribute that means "not known". It doesn't count as a value
    /// beside others.
    pub fn tell_unknown(&mut self, attribute: usize, code: Option<u32>) {
        self.unknown.resize(self.unknown.len().max(attribute + 1), None);
        self.unknown[attribute] = code;
    }

    /// The number of records in the table that match no person of the population.
    pub(crate) fn without_population(&self) -> u64 {
        // Persons have no sensitive combination, so they have entries of their own beside the
        // records of their tuple.
        fn missing<K: Key>(entries: &Entries<K>) -> u64 {
            let persons: HashSet<K, FixedState> = entries
                .keys
                .iter()
                .zip(&entries.population)
                .filter(|(_, n)| **n > 0)
                .map(|(key, _)| *key)
                .collect();
            let missing =
                entries.keys.iter().zip(&entries.counts).filter(|(key, _)| !persons.contains(key));
            missing.map(|(_, n)| u64::from(*n)).sum()
        }
        match &self.store {
            Store::Narrow(entries) => missing(entries),
            Store::Wide(entries) => missing(entries),
        }
    }

    /// For each attribute, the number of records with each code.
    pub(crate) fn marginals(&self, domains: impl Iterator<Item = usize>) -> Vec<Vec<u64>> {
        fn count<K: Key>(entries: &Entries<K>, field: Field, domain: usize) -> Vec<u64> {
            let mut counts = vec![0; domain];
            for (key, n) in entries.keys.iter().zip(&entries.counts) {
                counts[key.code(field) as usize] += u64::from(*n);
            }
            counts
        }
        let count = |(field, domain): (&Field, usize)| match &self.store {
            Store::Narrow(entries) => count(entries, *field, domain),
            Store::Wide(entries) => count(entries, *field, domain),
        };
        self.layout.fields.iter().zip(domains).map(count).collect()
    }

    /// The approximate size of the tuples in bytes.
    pub fn bytes(&self) -> usize {
        match &self.store {
            Store::Narrow(entries) => entries.bytes(),
            Store::Wide(entries) => entries.bytes(),
        }
    }
}

const SPREAD: u64 = 0x9e37_79b9_7f4a_7c15;

#[cfg(test)]
mod tests {
    use super::*;

    fn narrow(tuples: &Tuples) -> &Entries<u64> {
        match &tuples.store {
            Store::Narrow(entries) => entries,
            Store::Wide(_) => panic!("too wide"),
        }
    }

    #[test]
    fn equal_records_are_one_tuple() {
        let mut counter = Counter::new(&[3, 2], 0).unwrap();
        for codes in [[0, 1], [2, 0], [0, 1], [0, 0]] {
            counter.add(&codes, &[]).unwrap();
        }
        let tuples = counter.finish();
        assert_eq!((tuples.rows(), tuples.distinct()), (4, 3));
        assert_eq!(narrow(&tuples).counts, [2, 1, 1]);
    }

    #[test]
    fn sensitive_values_part_tuples_and_the_population_has_its_own_count() {
        let mut counter = Counter::new(&[4], 2).unwrap();
        counter.add(&[1], &[7, 0]).unwrap();
        counter.add(&[1], &[7, 1]).unwrap();
        counter.add(&[1], &[7, 0]).unwrap();
        counter.add_population(&[1]);
        counter.add_population(&[3]);
        let tuples = counter.finish();
        let entries = narrow(&tuples);
        assert_eq!(
            (&entries.counts[..], &entries.population[..]),
            (&[2, 1, 0, 0][..], &[0, 0, 1, 1][..])
        );
        assert_eq!(tuples.combinations, [Box::from([7, 0]), Box::from([7, 1])]);
        assert_eq!(tuples.rows(), 3);
    }

    #[test]
    fn many_tuples_are_all_found_again() {
        let mut counter = Counter::new(&[1 << 20], 0).unwrap();
        for _ in 0..2 {
            for code in 0..50_000 {
                counter.add(&[code * 17], &[]).unwrap();
            }
        }
        let tuples = counter.finish();
        assert_eq!(tuples.distinct(), 50_000);
        assert!(narrow(&tuples).counts.iter().all(|count| *count == 2));
    }
}
