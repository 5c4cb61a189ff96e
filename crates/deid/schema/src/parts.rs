//! Indexes of a table's partitions. Merged in order, they equal that of the table.
//!
//! [`Owners`] and [`IdentifierShard`] grow with the data, so they are split into shards by hash.
//! The other parts are bounded, except for a few bytes a patient where dates can imply an age.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_identifiers::code::calendar::Date;
use medveil_identifiers::kind::Kind;

use crate::common_dates::DayCounts;
use crate::identifiers::FILTER_WORDS;
use crate::joins::Joins;
use crate::lifespans::{Lifespan, Lifespans};
use crate::link_counts::LinkCounts;
use crate::meaning::{GroupLinks, ShiftOwners, Survey};
use crate::period::Period;
use crate::sample::{Map, hash, shard};
use crate::{Cells, Column, Identifiers, Index, Indexer, PatientRecords, Table};

/// The index of one partition, without its owners.
#[derive(BorshSerialize, BorshDeserialize)]
pub struct IndexPart {
    joins: Joins,
    link_counts: BTreeMap<String, LinkCounts>,
    days: BTreeMap<String, DayCounts>,
    identifiers: IdentifierShard,
    lifespans: Option<Lifespans>,
    survey: Option<Survey>,
    links: GroupLinks,
}

impl Indexer {
    /// Adds the patients that a partition's links lead to.
    pub fn add_owners(&mut self, owners: Owners) {
        self.index.add_owners(owners);
    }

    /// Removes the owners that were found in `table`, and splits them.
    pub fn take_owners(&mut self, table: &Table, shards: usize) -> Vec<Owners> {
        let mut split = vec![Owners::default(); shards];
        let given = table.through.as_ref().and_then(|_| table.link()?.key.as_ref());
        let all = std::mem::take(&mut self.index.owners);
        for (key, owners) in all.into_iter().filter(|(key, _)| Some(key) != given) {
            for (value, owner) in owners {
                let own = split[shard(value, shards)].0.entry(key.clone()).or_default();
                own.insert(value, owner.as_deref().map(str::to_owned));
            }
        }
        split
    }

    pub fn finds_implied_ages(&self) -> bool {
        self.lifespans.is_some()
    }

    pub fn into_part(self) -> IndexPart {
        let identifiers = self.index.identifiers.to_shard();
        IndexPart {
            joins: self.joins,
            link_counts: self.index.link_counts,
            days: self.days,
            identifiers,
            lifespans: self.lifespans,
            survey: self.index.survey,
            links: self.links,
        }
    }

    /// Adds the next partition.
    pub fn absorb(&mut self, part: IndexPart) {
        self.joins.absorb(part.joins);
        self.links.absorb(part.links);
        for (file, counts) in part.link_counts {
            self.index.link_counts.entry(file).or_insert_with(LinkCounts::new).absorb(counts);
        }
        if let Some((own, later)) = self.index.survey.as_mut().zip(part.survey) {
            own.absorb(later);
        }
        if let Some((own, later)) = self.lifespans.as_mut().zip(part.lifespans) {
            own.absorb(later);
        }
        for (column, days) in part.days {
            self.days.entry(column).or_default().absorb(days);
        }
        self.index.identifiers.absorb(&part.identifiers);
    }
}

/// What every partition needs of a finished index.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub struct SharedIndex {
    common_days: BTreeMap<String, Vec<i32>>,
    implied_ages: BTreeMap<u64, Lifespan>,
    last_years: BTreeMap<u64, i16>,
    period: Option<Period>,
    shift_owners: ShiftOwners,
    identifiers: IdentifierShard,
}

impl Index {
    pub fn to_shared(&self) -> SharedIndex {
        let numbers = |(column, dates): (&String, &Vec<Date>)| {
            (column.clone(), dates.iter().map(|date| date.day_number()).collect())
        };
        let common_days = self.common_dates.iter().map(numbers).collect();
        let implied_ages = self.implied_ages.clone();
        SharedIndex {
            common_days,
            implied_ages,
            last_years: self.last_years.clone(),
            period: self.period,
            shift_owners: self.shift_owners().cloned().unwrap_or_default(),
            identifiers: self.identifiers.to_shard(),
        }
    }

    /// The index of a partition. `identifiers` are those from the cluster's shards.
    pub fn from_shared(shared: SharedIndex, identifiers: Identifiers) -> Index {
        let dates = |(column, days): (String, Vec<i32>)| {
            (column, days.into_iter().filter_map(Date::from_day_number).collect())
        };
        let common_dates = shared.common_days.into_iter().map(dates).collect();
        let mut index = Index::from_common_dates(common_dates);
        (index.identifiers, index.implied_ages) = (identifiers, shared.implied_ages);
        (index.last_years, index.period) = (shared.last_years, shared.period);
        index.identifiers.append(&shared.identifiers);
        index.share_shifts(shared.shift_owners);
        index
    }

    /// Adds the patients that a partition's links lead to.
    pub fn add_owners(&mut self, owners: Owners) {
        for (key, owners) in owners.0 {
            let owners = owners.into_iter().map(|(value, owner)| (value, owner.map(Arc::from)));
            self.owners.entry(key).or_default().extend(owners);
        }
    }
}

/// The patient of each value of a key, such as a visit number; `None` if two patients have it.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub struct Owners(BTreeMap<String, Map<u64, Option<String>>>);

impl Owners {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Sets the patient of a cell in a table's `through` column.
    pub fn insert(&mut self, link: &Column, cell: &str, patient: &str) {
        let Some(key) = &link.key else { return };
        let owners = self.0.entry(key.clone()).or_default();
        owners.entry(hash(&link.identity(cell))).or_insert_with(|| Some(patient.to_owned()));
    }

    pub fn absorb(&mut self, other: Owners) {
        for (key, owners) in other.0 {
            let all = self.0.entry(key).or_default();
            for (value, owner) in owners {
                let compare = |own: &mut Option<String>| {
                    own.take_if(|own| Some(&*own) != owner.as_ref());
                };
                all.entry(value).and_modify(compare).or_insert(owner);
            }
        }
    }

    /// The owners of some values of a key.
    #[must_use]
    pub fn select(&self, key: &str, values: &[u64]) -> Owners {
        let all = self.0.get(key);
        let found = values.iter().filter_map(|value| Some((*value, all?.get(value)?.clone())));
        Owners([(key.to_owned(), found.collect())].into())
    }

    /// Adds each value of a block's link column to the list of the shard that knows its owner.
    pub fn collect_links(table: &Table, block: &dyn Cells, shards: &mut [Vec<u64>]) {
        let at = table.link().and_then(|link| table.position(&link.name));
        let Some(at) = at.filter(|at| *at < block.columns()) else { return };
        for row in 0..block.rows() {
            let value = hash(&table.columns[at].identity(block.text(row, at)));
            shards[shard(value, shards.len())].push(value);
        }
    }
}

/// The identifiers in one range of hashes, and a share of the words of their Bloom filter.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub struct IdentifierShard {
    values: Packed,
    filter: Vec<(u32, u64)>,
    records: PatientRecords,
}

impl IdentifierShard {
    pub fn is_empty(&self) -> bool {
        self.values.is_empty() && self.filter.is_empty() && self.records.is_empty()
    }
}

impl Identifiers {
    /// Splits the values that were added or absorbed.
    pub fn split(&self, shards: usize) -> Vec<IdentifierShard> {
        let mut split = vec![IdentifierShard::default(); shards];
        for (hash, kind) in self.values.sorted() {
            split[shard(hash, shards)].values.push(hash, kind);
        }
        for (at, word) in self.prefixes.fold(FILTER_WORDS) {
            split[at % shards].filter.push((at as u32, word));
        }
        let records = self.records.iter().flat_map(|all| all.split(shards));
        split.iter_mut().zip(records).for_each(|(shard, records)| shard.records = records);
        split
    }

    pub fn to_shard(&self) -> IdentifierShard {
        self.split(1).remove(0)
    }

    /// Adds the identifiers of later records.
    pub fn absorb(&mut self, later: &IdentifierShard) {
        self.values.extend(later.values.entries().iter().map(unpack));
        self.add_filter_and_records(later);
    }

    /// Adds a finished shard for searching. Shards that come in order stay packed.
    pub fn append(&mut self, next: &IdentifierShard) {
        if self.packed.entries().last() < next.values.entries().first() {
            self.packed.0.extend_from_slice(&next.values.0);
            self.add_filter_and_records(next);
        } else {
            self.absorb(next);
        }
    }

    /// The identifiers that a search of these texts, without a patient, could find.
    pub fn occurring_in(self, texts: &[String]) -> IdentifierShard {
        let values = RefCell::new(Vec::<(u64, Kind)>::new());
        for text in texts {
            self.search(text, |hash, _| {
                values.borrow_mut().extend(self.kind_of(hash).map(|kind| (hash, kind)));
                None::<()>
            });
        }
        let mut found = Identifiers::default();
        found.values.extend(values.into_inner());
        if !found.is_empty() {
            found.prefixes = self.prefixes;
        }
        found.to_shard()
    }

    fn add_filter_and_records(&mut self, shard: &IdentifierShard) {
        if !shard.records.is_empty() {
            self.records.get_or_insert_default().absorb(&shard.records);
        }
        if !shard.is_empty() {
            self.prepare_for_shard();
        }
        for (at, word) in &shard.filter {
            self.prefixes.merge_word(FILTER_WORDS, *at as usize, *word);
        }
    }
}

/// Sorted hashes with their kinds, nine bytes each. They are searched as they arrive, so that no
/// task has to build a hash table of all identifiers.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct Packed(Vec<u8>);

impl Packed {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn get(&self, hash: u64) -> Option<Kind> {
        let near = self.near(hash);
        let at = near.binary_search_by_key(&hash, |entry| unpack(entry).0).ok()?;
        Some(unpack(&near[at]).1)
    }

    /// The entries among which a hash would be. Hashes are spread evenly, so a few estimates of its
    /// place save most cache misses of a binary search.
    fn near(&self, hash: u64) -> &[[u8; 9]] {
        const REACH: usize = 12;
        let all = self.entries();
        let Some(last) = all.len().checked_sub(1) else { return all };
        let (hash_at, mut at) = (|at: usize| unpack(&all[at]).0, 0_usize);
        for _ in 0..4 {
            let step = ((i128::from(hash) - i128::from(hash_at(at))) * all.len() as i128) >> 64;
            at = at.saturating_add_signed(step as isize).min(last);
        }
        let (low, high) = (at.saturating_sub(REACH), last.min(at + REACH));
        if (hash_at(low)..=hash_at(high)).contains(&hash) { &all[low..=high] } else { all }
    }

    fn push(&mut self, hash: u64, kind: Kind) {
        self.0.extend(hash.to_be_bytes());
        self.0.push(kind as u8);
    }

    fn entries(&self) -> &[[u8; 9]] {
        self.0.as_chunks().0
    }
}

fn unpack(&[hash @ .., kind]: &[u8; 9]) -> (u64, Kind) {
    (u64::from_be_bytes(hash), Kind::ALL[usize::from(kind)])
}
