//! Finds all numbers of a person, and those on which only a steward can decide.

use std::collections::BTreeSet;

use super::demographics::Likeness;
use super::index::Entry;
use crate::store::{Store, StoreError};

/// An identity number that more people have is a filler, and no evidence.
pub(super) const MAX_SHARERS: usize = 8;

/// The record numbers of one person.
#[derive(Default)]
pub(crate) struct Person {
    pub(crate) numbers: BTreeSet<String>,
    /// Numbers that may be the person's or a stranger's.
    pub(crate) possible: BTreeSet<String>,
}

#[derive(Clone, Copy)]
enum Match {
    /// A steward or a registration system has said so.
    Merged,
    Certain,
    Possible,
}

impl Store {
    /// The person who has these numbers.
    pub(crate) fn person(
        &self,
        numbers: impl IntoIterator<Item = String>,
    ) -> Result<Person, StoreError> {
        let mut person = Person { numbers: numbers.into_iter().collect(), ..Person::default() };
        let mut pending = Vec::from_iter(person.numbers.iter().cloned());
        let (mut births, mut strangers) = (BTreeSet::new(), BTreeSet::new());
        for number in &person.numbers {
            strangers.extend(self.split_from(number)?);
        }
        while let Some(number) = pending.pop() {
            let entries = self.entries(&number)?;
            births.extend(entries.iter().filter_map(|entry| entry.birth));
            let linked =
                self.column_links(&number)?.into_iter().map(|other| (other, Match::Certain));
            let renamed = self.renamed(&number)?.into_iter().map(|other| (other, Match::Possible));
            let mut matches = Vec::from_iter(linked.chain(renamed));
            matches.extend(self.match_links(&number, &births)?);
            for entry in &entries {
                matches.extend(match_identity(entry, &self.with_same_identity(entry)?));
                matches.extend(self.match_namesakes(entry)?);
            }
            for (other, found) in matches {
                if person.numbers.contains(&other) || strangers.contains(&other) {
                    continue;
                }
                // Otherwise one refusal would spread from stranger to stranger.
                let is_certain = match found {
                    Match::Merged => true,
                    Match::Certain => {
                        !self.has_two_owners(&number)? && !self.has_two_owners(&other)?
                    }
                    Match::Possible => false,
                };
                if is_certain {
                    strangers.extend(self.split_from(&other)?);
                    person.numbers.insert(other.clone());
                    pending.push(other);
                } else {
                    person.possible.insert(other);
                }
            }
        }
        person.possible.retain(|number| !person.numbers.contains(number));
        person.possible.retain(|number| !strangers.contains(number));
        Ok(person)
    }

    /// Whether two datasets give an id to different people.
    fn has_two_owners(&self, id: &str) -> Result<bool, StoreError> {
        let owners = self.demographics(id)?;
        let mut pairs =
            owners.values().flat_map(|one| owners.values().map(move |other| (one, other)));
        Ok(pairs.any(|(one, other)| matches!(one.compare(other), Likeness::Strangers { .. })))
    }

    /// A merge holds whatever the records say. A further identifier must fit the birth date.
    fn match_links(
        &self,
        number: &str,
        births: &BTreeSet<i64>,
    ) -> Result<Vec<(String, Match)>, StoreError> {
        let mut matches = Vec::new();
        for (other, is_merge) in self.linked_numbers(number)? {
            let mut theirs = self.entries(&other)?.into_iter().filter_map(|entry| entry.birth);
            let fits = births.is_empty() || theirs.all(|day| births.contains(&day));
            let found = match (is_merge, fits) {
                (true, _) => Match::Merged,
                (false, true) => Match::Certain,
                (false, false) => Match::Possible,
            };
            matches.push((other, found));
        }
        Ok(matches)
    }

    /// The same name and birth date only suggest a match, and two resident numbers rule it out.
    fn match_namesakes(&self, own: &Entry) -> Result<Vec<(String, Match)>, StoreError> {
        let is_identified = |entry: &Entry| -> Result<bool, StoreError> {
            Ok(entry.is_well_formed
                || self.entries(&entry.number)?.iter().any(|entry| entry.is_well_formed))
        };
        let mut matches = Vec::new();
        for other in self.with_same_name_and_birth(own)? {
            if are_equal(own.identity, other.identity) == Some(true) {
                matches.push((other.number, Match::Certain));
            } else if !(is_identified(own)? && is_identified(&other)?) {
                matches.push((other.number, Match::Possible));
            }
        }
        Ok(matches)
    }
}

/// Compares a record with all `holders` of its identity number.
fn match_identity(own: &Entry, holders: &[Entry]) -> Vec<(String, Match)> {
    let distinct = |field: fn(&Entry) -> Option<i64>| {
        holders.iter().filter_map(field).collect::<BTreeSet<_>>().len()
    };
    let people = distinct(|entry| entry.name).max(distinct(|entry| entry.birth));
    let is_telling = own.is_well_formed && holders.len() <= MAX_SHARERS;
    let compare = |other: &Entry| {
        let found = match (are_equal(own.name, other.name), are_equal(own.birth, other.birth)) {
            (Some(true), Some(true) | None) => Match::Certain,
            _ if people > MAX_SHARERS => return None,
            // This includes a record without a name, which could be either person's.
            _ if people > 1 => Match::Possible,
            (_, birth) if is_telling || birth.is_some() => Match::Certain,
            _ => Match::Possible,
        };
        Some((other.number.clone(), found))
    };
    holders.iter().filter_map(compare).collect()
}

fn are_equal(one: Option<i64>, other: Option<i64>) -> Option<bool> {
    Some(one? == other?)
}
