//! Finds all numbers of a person, and those on which only a steward can decide.

use std::collections::BTreeSet;

use crate::demographics::Likeness;
use crate::directory::{Directory, Entry, Link};

/// A number that more people have is a filler, and no evidence.
pub(crate) const MAX_SHARERS: usize = 8;

/// The numbers of one person.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Person {
    pub numbers: BTreeSet<String>,
    /// Numbers that may be the person's or a stranger's.
    pub possible: BTreeSet<String>,
}

#[derive(Clone, Copy)]
enum Match {
    /// A steward or a registration system has said so.
    Merged,
    Certain,
    Possible,
}

impl Person {
    /// The person who has these numbers.
    ///
    /// # Errors
    /// Those of the directory.
    pub fn find<D: Directory>(
        directory: &D,
        numbers: impl IntoIterator<Item = String>,
    ) -> Result<Self, D::Error> {
        let mut person = Self { numbers: numbers.into_iter().collect(), ..Self::default() };
        let mut pending = Vec::from_iter(person.numbers.iter().cloned());
        let (mut births, mut strangers) = (BTreeSet::new(), BTreeSet::new());
        for number in &person.numbers {
            strangers.extend(directory.split_from(number)?);
        }
        while let Some(number) = pending.pop() {
            let entries = directory.entries(&number)?;
            births.extend(entries.iter().filter_map(|entry| entry.birth));
            let mut matches = match_links(directory, &number, &births)?;
            for entry in &entries {
                if let Some(identity) = entry.identity {
                    matches.extend(match_identity(entry, &directory.with_identity(identity)?));
                }
                matches.extend(match_namesakes(directory, entry)?);
            }
            for (other, found) in matches {
                if person.numbers.contains(&other) || strangers.contains(&other) {
                    continue;
                }
                // Otherwise one refusal would spread from stranger to stranger.
                let is_certain = match found {
                    Match::Merged => true,
                    Match::Certain => {
                        !has_two_owners(directory, &number)? && !has_two_owners(directory, &other)?
                    }
                    Match::Possible => false,
                };
                if is_certain {
                    strangers.extend(directory.split_from(&other)?);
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
}

/// Whether two datasets give an id to different people.
fn has_two_owners<D: Directory>(directory: &D, id: &str) -> Result<bool, D::Error> {
    let owners = directory.demographics(id)?;
    let mut pairs = owners.values().flat_map(|one| owners.values().map(move |other| (one, other)));
    Ok(pairs.any(|(one, other)| matches!(one.compare(other), Likeness::Strangers { .. })))
}

/// A merge holds whatever the records say. A further identifier must fit the birth date.
fn match_links<D: Directory>(
    directory: &D,
    number: &str,
    births: &BTreeSet<i64>,
) -> Result<Vec<(String, Match)>, D::Error> {
    let mut matches = Vec::new();
    for (other, link) in directory.links(number)? {
        let found = match link {
            Link::Merge => Match::Merged,
            Link::Column => Match::Certain,
            Link::Doubtful => Match::Possible,
            Link::Identifier => {
                let mut theirs = directory.entries(&other)?.into_iter().filter_map(|it| it.birth);
                let fits = births.is_empty() || theirs.all(|day| births.contains(&day));
                if fits { Match::Certain } else { Match::Possible }
            }
        };
        matches.push((other, found));
    }
    Ok(matches)
}

/// The same name and birth date only suggest a match, and two resident numbers rule it out.
fn match_namesakes<D: Directory>(
    directory: &D,
    own: &Entry,
) -> Result<Vec<(String, Match)>, D::Error> {
    let Some((name, birth)) = own.name.zip(own.birth) else { return Ok(Vec::new()) };
    let mut matches = Vec::new();
    for other in directory.with_name_and_birth(name, birth)? {
        if are_equal(own.identity, other.identity) == Some(true) {
            matches.push((other.number, Match::Certain));
        } else if !(is_identified(directory, own)? && is_identified(directory, &other)?) {
            matches.push((other.number, Match::Possible));
        }
    }
    Ok(matches)
}

/// Whether an entry's patient has a valid resident number.
fn is_identified<D: Directory>(directory: &D, entry: &Entry) -> Result<bool, D::Error> {
    Ok(entry.is_well_formed
        || directory.entries(&entry.number)?.iter().any(|entry| entry.is_well_formed))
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
