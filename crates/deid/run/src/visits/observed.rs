//! Collects the distinct facts of each visit, however many records repeat them.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, Hash};
use std::sync::Arc;

use foldhash::quality::FixedState;
use foldhash::{HashMap, HashSet};
use medveil_deid_core::assess::person;
use medveil_deid_core::cell::identity;
use medveil_deid_core::code::calendar::{Date, Parsed, Precision};
use medveil_deid_core::flat::{Row, Table};
use medveil_deid_core::relabel::Fact;
use medveil_intake::error::DatasetError;
use medveil_recoding::Observations;
use medveil_schema::dates::is_placeholder;
use medveil_study::flattened::{FlatRecords, FormatRows};
use medveil_table::visit_id;

use super::name;

/// The fingerprints of a patient and a visit; the latter is 0 for a record without one.
pub(super) type VisitKey = [u64; 2];

/// The visits of all formats of a run.
#[derive(Default)]
pub(crate) struct Visits {
    pub(super) aliases: Arc<Aliases>,
    /// The first and the last shifted day of each.
    pub(super) days: BTreeMap<VisitKey, [Option<i32>; 2]>,
    /// The values of each visit, the principal one first.
    pub(super) facts: BTreeMap<Fact, BTreeMap<VisitKey, Vec<Entry>>>,
    /// The fingerprints of the codes that a format words in several ways.
    pub(super) reworded: HashSet<u64>,
    has_shifted_dates: bool,
}

pub(super) struct Entry {
    pub(super) value: String,
    /// The fingerprints of the released ids of its records.
    pub(super) ids: Vec<u64>,
    /// The number of its first format, and the length and text of its lowest id or rank there.
    order: (usize, usize, String),
}

/// The visits that an earlier table or format has under another number. A recipient would match
/// them by their day, so they must share their labels.
#[derive(Default)]
pub(super) struct Aliases(HashMap<VisitKey, VisitKey>);

impl Visits {
    pub(crate) fn collect(
        rows: &FlatRecords,
        tables: &[Observations],
        has_shifted_dates: bool,
    ) -> Result<Visits, DatasetError> {
        let aliases = Arc::new(Aliases::find(rows, tables)?);
        let mut all = Visits { aliases, has_shifted_dates, ..Visits::default() };
        for (number, format) in rows.formats().iter().enumerate() {
            all.add_format(number, format)?;
        }
        for (key, [start, end]) in &all.days {
            let length = start.zip(*end).map(|(start, end)| (end - start).to_string());
            let stays = all.facts.entry(Fact::Discharge).or_default();
            stays.insert(*key, vec![Entry::new(&length.unwrap_or_default(), Default::default())]);
        }
        all.facts.retain(|_, visits| visits.values().flatten().any(|it| !it.value.is_empty()));
        for (fact, visits) in &mut all.facts {
            for entries in visits.values_mut() {
                // A message need not repeat what an earlier one has said of the visit.
                if entries.len() > 1 && matches!(fact, Fact::VisitType | Fact::Department) {
                    entries.retain(|entry| !entry.value.is_empty());
                }
                entries.sort_by(|a, b| (&a.order, &a.value).cmp(&(&b.order, &b.value)));
            }
        }
        Ok(all)
    }

    /// One table for each fact, with its [`entries`](Self::entries) as records.
    pub(crate) fn observations(&self) -> Vec<Observations> {
        let dates = self.has_shifted_dates.then_some(Fact::Date);
        let table = |fact: Fact| {
            let mut table = Observations::for_visits(name(fact).en, fact);
            for (key, entry) in self.entries(fact) {
                table.push_visit(key, &entry.value, self.days.get(&key).and_then(|days| days[0]));
            }
            table
        };
        self.facts.keys().copied().chain(dates).map(table).collect()
    }

    pub(super) fn entries(&self, fact: Fact) -> impl Iterator<Item = (VisitKey, &Entry)> {
        let visits = self.facts.get(&fact).into_iter().flatten();
        visits.flat_map(|(key, entries)| entries.iter().map(|entry| (*key, entry)))
    }

    fn add_format(&mut self, number: usize, format: &FormatRows) -> Result<(), DatasetError> {
        format.read(Table::Visits, |row| {
            let key = self.aliases.key([row.patient, row.visit]);
            for (fact, column) in [(Fact::VisitType, 1), (Fact::Department, 3)] {
                self.add(fact, key, released(row, column), (number, ""));
            }
            if self.has_shifted_dates && key[1] != 0 {
                let [start, end] = self.days.entry(key).or_default();
                *start = day(row, 0).into_iter().chain(*start).min();
                *end = day(row, 2).max(*end);
            }
        })?;
        let mut wordings = HashMap::default();
        for (table, fact) in
            [(Table::Diagnoses, Fact::Diagnosis), (Table::Procedures, Fact::Procedure)]
        {
            format.read(table, |row| {
                let key = self.aliases.key([row.patient, row.visit]);
                let [rank, id] = row.cells.get(2).copied().unwrap_or_default();
                self.add(fact, key, released(row, 1), (number, rank)).ids.push(fingerprint(id));
                let [code, wording] = [1, 3].map(|column| fingerprint(released(row, column)));
                if *wordings.entry(code).or_insert(wording) != wording {
                    self.reworded.insert(code);
                }
            })?;
        }
        Ok(())
    }

    fn add(
        &mut self,
        fact: Fact,
        key: VisitKey,
        value: &str,
        (format, rank): (usize, &str),
    ) -> &mut Entry {
        let entries = self.facts.entry(fact).or_default().entry(key).or_default();
        let order = (format, rank.len(), rank.to_owned());
        let at = entries.partition_point(|entry| entry.value.as_str() < value);
        match entries.get_mut(at).filter(|entry| entry.value == value) {
            Some(entry) if order < entry.order => entry.order = order,
            Some(_) => {}
            None => entries.insert(at, Entry::new(value, order)),
        }
        &mut entries[at]
    }
}

impl Entry {
    fn new(value: &str, order: (usize, usize, String)) -> Entry {
        Entry { value: value.to_owned(), ids: Vec::new(), order }
    }
}

impl Aliases {
    fn find(rows: &FlatRecords, tables: &[Observations]) -> Result<Aliases, DatasetError> {
        let (mut aliases, mut known, mut by_day) =
            (HashMap::default(), HashSet::default(), HashMap::default());
        let mut last = Vec::from_iter(tables.iter().flat_map(Observations::visits));
        for format in rows.formats() {
            for (key, day) in last.drain(..) {
                known.insert(key);
                by_day.entry((key[0], day)).or_insert(key);
            }
            format.read(Table::Visits, |row| {
                last.push((own_key([row.patient, row.visit]), day(row, 0)))
            })?;
            last.retain(|(key, day)| key[1] != 0 && day.is_some() && !known.contains(key));
            last.sort_unstable();
            last.dedup_by_key(|(key, _)| *key);
            aliases.extend(
                last.iter().filter_map(|(key, day)| Some((*key, *by_day.get(&(key[0], *day))?))),
            );
        }
        Ok(Aliases(aliases))
    }

    pub(super) fn key(&self, keys: [&str; 2]) -> VisitKey {
        let own = own_key(keys);
        self.0.get(&own).copied().unwrap_or(own)
    }
}

fn own_key([patient, visit]: [&str; 2]) -> VisitKey {
    [person(&identity(patient)), if visit.is_empty() { 0 } else { visit_id(visit) }]
}

fn released<'a>(row: Row<'a, '_>, column: usize) -> &'a str {
    row.cells.get(column).map_or("", |[_, released]| released)
}

fn day(row: Row<'_, '_>, column: usize) -> Option<i32> {
    Some(real_date(released(row, column))?.date.day_number())
}

/// A date that has a day, and is no placeholder.
pub(super) fn real_date(text: &str) -> Option<Parsed<'_>> {
    Date::parse(text).filter(|it| it.precision == Precision::Day && !is_placeholder(it.date))
}

pub(super) fn fingerprint(value: impl Hash) -> u64 {
    FixedState::default().hash_one(value)
}
