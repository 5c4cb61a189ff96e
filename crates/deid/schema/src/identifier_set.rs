//! The hashes of a run's identifiers with their kinds, in eight bytes each.
//!
//! A patient has about sixteen. A hash table would take up to six times the memory while it grows.
//! So the first bits of a hash choose a small sorted list, which holds the other bits and the kind.
//! Once the set is complete, a Bloom filter answers most look-ups, and the lists may go to the
//! disk. Until then, they may wait there in batches.

use std::io;
use std::sync::OnceLock;

use medveil_identifiers::kind::Kind;
use medveil_scratch::{SpillStore, StoredBytes};

/// Of several kinds for one hash, the first counts.
#[derive(Default)]
pub(crate) struct IdentifierSet {
    /// Empty before the first value.
    lists: Vec<List>,
    /// If it is empty, it lets everything through.
    filter: Vec<u64>,
    stored: Option<(SpillStore, Vec<StoredBytes>)>,
    batches: Option<Batches>,
    failure: OnceLock<io::ErrorKind>,
}

/// The earlier entries of a set that is still growing. Look-ups do not see them.
struct Batches {
    store: SpillStore,
    /// By list, the oldest first.
    stored: Vec<Vec<StoredBytes>>,
    entries: usize,
    /// The number of entries that make a batch, and the number inserted since the last one.
    size: usize,
    inserted: usize,
}

#[derive(Clone, Default)]
struct List {
    entries: Vec<Entry>,
    /// So many entries are sorted and distinct. The rest came later.
    sorted: usize,
}

/// Little endian: the kind in the lowest byte, and the rest of the hash in the highest bits.
type Entry = [u8; 8];

impl IdentifierSet {
    pub(crate) fn is_empty(&self) -> bool {
        self.lists.is_empty()
    }

    pub(crate) fn insert(&mut self, hash: u64, kind: Kind) {
        if self.lists.is_empty() {
            self.lists = vec![List::default(); 1 << LIST_BITS];
        }
        self.filter.clear();
        let list = &mut self.lists[list_of(hash)];
        if list.entries.len() == list.entries.capacity() {
            // Short lists double, and long ones waste little.
            if list.entries.len() >= 128 {
                list.sort();
            }
            let length = list.entries.len();
            list.entries.reserve_exact(length.clamp(16, 128).max(length / 8));
        }
        list.entries.push((hash << LIST_BITS | kind as u64).to_le_bytes());

        if let Some(batches) = &mut self.batches {
            batches.inserted += 1;
            if batches.inserted == batches.size
                && let Err(error) = batches.take(&mut self.lists)
            {
                self.failure.get_or_init(|| error.kind());
            }
        }
    }

    /// Keeps about `budget` bytes in memory until the set is [spilled](Self::spill).
    pub(crate) fn limit(&mut self, budget: usize) {
        self.batches.get_or_insert_with(|| Batches {
            store: SpillStore::temporary(0),
            stored: Vec::new(),
            entries: 0,
            size: (budget / size_of::<Entry>()).max(SMALLEST_BATCH),
            inserted: 0,
        });
    }

    pub(crate) fn get(&self, hash: u64) -> Option<Kind> {
        let word = self.filter.get(word_of(hash, self.filter.len()));
        if word.is_some_and(|word| bits_of(hash) & !word != 0) {
            return None;
        }
        let (list, wanted) = (self.lists.get(list_of(hash))?, hash & (u64::MAX >> LIST_BITS));
        let (sorted, later) = list.entries.split_at(list.sorted);
        let found = self.find_stored(list_of(hash), wanted).or_else(|| find(sorted, wanted));
        found.or_else(|| later.iter().copied().find(|entry| rest_of(*entry) == wanted)).map(kind_of)
    }

    /// The values that have not been [spilled](Self::spill), in the order of their hashes.
    pub(crate) fn sorted(&self) -> impl Iterator<Item = (u64, Kind)> {
        (0_u64..).zip(self.lists.iter().cloned()).flat_map(|(number, mut list)| {
            list.sort();
            let first = number << (64 - LIST_BITS);
            list.entries.into_iter().map(move |entry| (first | rest_of(entry), kind_of(entry)))
        })
    }

    /// Prepares for many look-ups.
    pub(crate) fn pack(&mut self) {
        if self.stored.is_some() {
            return;
        }
        self.clear_filter(0);
        for (number, list) in self.lists.iter().enumerate() {
            list.mark(number, &mut self.filter);
        }
    }

    /// Packs the set, and moves what exceeds `budget` bytes to an encrypted temporary file.
    pub(crate) fn spill(&mut self, budget: usize) -> io::Result<()> {
        if self.stored.is_some() {
            return Ok(());
        }
        if let Some(failure) = self.failure() {
            return Err(failure.into());
        }
        let batches = self.batches.take();
        self.clear_filter(batches.as_ref().map_or(0, |batches| batches.entries));
        let (store, mut stored) = (SpillStore::temporary(budget), Vec::new());
        for (number, list) in self.lists.iter_mut().map(std::mem::take).enumerate() {
            let list = match &batches {
                Some(batches) => batches.complete(number, list)?,
                None => list,
            };
            list.mark(number, &mut self.filter);
            stored.push(store.put(list.entries.into_flattened())?);
        }
        self.stored = Some((store, stored));
        Ok(())
    }

    /// Sorts the lists, and makes an empty filter for their entries and so many others.
    fn clear_filter(&mut self, others: usize) {
        self.lists.iter_mut().for_each(List::sort);
        let entries = others + self.lists.iter().map(|list| list.sorted).sum::<usize>();
        self.filter = vec![0; entries.div_ceil(PER_WORD)];
    }

    /// Why that file could not be read. Look-ups may then have missed values.
    pub(crate) fn failure(&self) -> Option<io::ErrorKind> {
        self.failure.get().copied()
    }

    fn find_stored(&self, list: usize, wanted: u64) -> Option<Entry> {
        let (store, lists) = self.stored.as_ref()?;
        match store.get(lists.get(list)?) {
            Ok(bytes) => find(bytes.as_chunks().0, wanted),
            Err(error) => {
                self.failure.get_or_init(|| error.kind());
                None
            }
        }
    }
}

impl Extend<(u64, Kind)> for IdentifierSet {
    fn extend<T: IntoIterator<Item = (u64, Kind)>>(&mut self, values: T) {
        for (hash, kind) in values {
            self.insert(hash, kind);
        }
    }
}

impl Batches {
    /// Empties the lists into a new batch. They keep their room for the next one.
    fn take(&mut self, lists: &mut [List]) -> io::Result<()> {
        self.stored.resize_with(lists.len(), Vec::new);
        for (list, stored) in lists.iter_mut().zip(&mut self.stored) {
            list.sort();
            if !list.entries.is_empty() {
                stored.push(self.store.put(list.entries.as_flattened().to_vec())?);
                self.entries += std::mem::take(&mut list.sorted);
                list.entries.clear();
            }
        }
        self.inserted = 0;
        Ok(())
    }

    /// A sorted list together with its earlier entries.
    fn complete(&self, number: usize, latest: List) -> io::Result<List> {
        let Some(stored) = self.stored.get(number) else { return Ok(latest) };
        let mut list = List::default();
        for bytes in stored {
            list.entries.extend_from_slice(self.store.get(bytes)?.as_chunks().0);
        }
        list.entries.extend(latest.entries);
        list.sort();
        list.entries.shrink_to_fit();
        Ok(list)
    }
}

impl List {
    /// Adds the entries to a filter. `number` is that of the list.
    fn mark(&self, number: usize, filter: &mut [u64]) {
        for entry in &self.entries {
            let hash = (number as u64) << (64 - LIST_BITS) | rest_of(*entry);
            filter[word_of(hash, filter.len())] |= bits_of(hash);
        }
    }

    fn sort(&mut self) {
        if self.sorted < self.entries.len() {
            self.entries.sort_by_key(|entry| rest_of(*entry));
            self.entries.dedup_by_key(|entry| rest_of(*entry));
            self.sorted = self.entries.len();
        }
    }
}

fn find(sorted: &[Entry], wanted: u64) -> Option<Entry> {
    sorted.binary_search_by_key(&wanted, |entry| rest_of(*entry)).ok().map(|at| sorted[at])
}

fn list_of(hash: u64) -> usize {
    (hash >> (64 - LIST_BITS)) as usize
}

fn rest_of(entry: Entry) -> u64 {
    u64::from_le_bytes(entry) >> LIST_BITS
}

fn kind_of(entry: Entry) -> Kind {
    Kind::ALL[usize::from(entry[0])]
}

/// It rises with the hash, so that the filter is filled from one end to the other.
fn word_of(hash: u64, words: usize) -> usize {
    ((u128::from(hash) * words as u128) >> 64) as usize
}

fn bits_of(hash: u64) -> u64 {
    (0..5).fold(0, |bits, part| bits | 1 << ((hash >> (6 * part)) % 64))
}

const LIST_BITS: u32 = 12;
/// In entries. Each list of a batch is written and read on its own.
const SMALLEST_BATCH: usize = 64 << LIST_BITS;
/// The values for each word of the filter. About one absent value in a hundred passes it.
const PER_WORD: usize = 5;

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::sample::{SEED, mix};

    #[test]
    fn it_answers_like_a_map_in_memory_and_from_the_disk() {
        // Few lists, so that they grow long.
        let hash = |number: u64| mix(SEED, number) >> 9;
        let (mut set, mut model) = (IdentifierSet::default(), BTreeMap::new());
        for (number, kind) in (0..3000).zip(Kind::ALL.iter().copied().cycle()) {
            set.insert(hash(number % 1009), kind);
            model.entry(hash(number % 1009)).or_insert(kind);
        }
        let agrees = |set: &IdentifierSet| {
            (0..2000).map(hash).all(|hash| set.get(hash) == model.get(&hash).copied())
        };
        assert!(agrees(&set) && set.sorted().eq(model.clone()));
        set.spill(3000).unwrap();
        assert!(agrees(&set) && set.sorted().next().is_none());
    }

    #[test]
    fn the_first_kind_counts_across_batches() {
        let mut set = IdentifierSet::default();
        set.limit(0);
        let (first, later) = (0..SMALLEST_BATCH as u64 + 99, 0..2 * SMALLEST_BATCH as u64);
        set.extend(first.clone().map(|number| (mix(SEED, number), Kind::Phone)));
        set.extend(later.clone().map(|number| (mix(SEED, number), Kind::Address)));
        set.spill(usize::MAX).unwrap();
        for number in later.step_by(7) {
            let kind = if first.contains(&number) { Kind::Phone } else { Kind::Address };
            assert_eq!(set.get(mix(SEED, number)), Some(kind));
        }
    }
}
