//! Finds patient numbers that stand for several people.
//!
//! Sites that each count from 1 give one number to different people. They would share a pseudonym
//! and a date shift, and a study would take them for one patient.

use std::collections::BTreeSet;

use medveil_identifiers::kind::Kind;
use medveil_schema::ValueType;
use medveil_schema::evidence::{Clue, Topic};
use medveil_schema::header::Header;
use medveil_schema::sample::{determines, mix};

use super::words::words;
use crate::draft::{Draft, Field};
use crate::profile::ROWS;

/// Whether a column may say at which site a row was recorded.
pub(crate) fn names_site(header: &Header) -> bool {
    header.has(&words().site) && !header.is_date()
}

/// Marks a table's patient column if its numbers are, or may be, those of several people.
/// `is_listed` tells whether some table has each of these numbers once.
pub(super) fn question(draft: &mut Draft, is_listed: bool) {
    let Some(link) = draft.link.filter(|_| draft.table.through.is_none()) else { return };
    if let Some((clue, confidence)) = evidence(draft, &draft.fields[link], is_listed) {
        draft.fields[link].verdict.grounds.reservation = Some((Topic::Patient, clue, confidence));
    }
}

fn evidence(draft: &Draft, patients: &Field, is_listed: bool) -> Option<(Clue, u8)> {
    // The babies of one mother have several birth dates, and a key of their own.
    let own = |kind: Kind| {
        draft.fields.iter().find(|Field { verdict, header, .. }| {
            verdict.column.kind == Some(kind)
                && verdict.column.value_type != ValueType::DatePart
                && (header.has("patient 患者") || !header.has(&words().relative))
        })
    };
    let is_site = |field: &&Field| {
        let sites = field.values.sample.distinct();
        names_site(&field.header) && sites >= 2 && sites * 3 <= field.rows.len() as u64
    };
    let sites: Vec<&Field> = draft.fields.iter().filter(is_site).collect();
    let births = own(Kind::BirthDate);
    let fact = births.or(own(Kind::Sex));
    if let Some(fact) = fact.filter(|fact| Conflicts::new(&patients.rows, fact).are_many()) {
        let explains = |site: &&Field| {
            let pairs = patients.rows.iter().zip(&site.rows);
            let pairs: Vec<_> = pairs.map(|(who, site)| Some(mix((*who)?, (*site)?))).collect();
            site.rows.iter().flatten().count() * 10 >= patients.rows.len() * 9
                && Conflicts::new(&pairs, fact).surplus * 10
                    <= Conflicts::new(&patients.rows, fact).surplus
        };
        if sites.iter().any(explains) {
            return Some((Clue::SeveralSites, 0));
        } else if births.is_some() {
            return Some((Clue::SeveralBirths, 5));
        }
    }
    let numbers = patients.values.sample.distinct();
    if births.is_some_and(|births| births.values.sample.distinct() * 2 > numbers * 3)
        && numbers >= 3
    {
        return Some((Clue::SeveralBirths, 5));
    }
    // The sampled rows of a long table rarely have one number twice, and so refute nothing.
    let is_whole = patients.rows.len() < ROWS / 2;
    let is_running = |(low, high): (u128, u128)| high - low < 3 * u128::from(numbers);
    let may_differ = |site: &&Field| !is_whole || !determines(&patients.rows, &site.rows, 90);
    let is_open = !is_listed
        && patients.values.range.is_some_and(is_running)
        && !(is_whole && fact.is_some())
        && sites.iter().any(may_differ);
    is_open.then_some((Clue::RunningNumbers, 50))
}

/// How often a number comes with different values of something that a person has only once.
struct Conflicts {
    numbers: usize,
    /// The rows that repeat a number.
    repeats: usize,
    /// The values beyond the first of each number.
    surplus: usize,
}

impl Conflicts {
    fn new(numbers: &[Option<u64>], fact: &Field) -> Conflicts {
        let rows = || numbers.iter().zip(&fact.rows).filter_map(|(who, fact)| who.zip(*fact));
        let pairs: BTreeSet<(u64, u64)> = rows().collect();
        let numbers = pairs.iter().map(|(who, _)| who).collect::<BTreeSet<_>>().len();
        Conflicts { numbers, repeats: rows().count() - numbers, surplus: pairs.len() - numbers }
    }

    /// A few are typing errors.
    fn are_many(&self) -> bool {
        self.surplus >= 3 && (self.surplus * 20 >= self.numbers || self.surplus * 2 >= self.repeats)
    }
}
