//! The hashes of a run's identifiers with their kinds, in eight bytes each.
//!
//! A patient has about sixteen. A hash table would take up to six times the memory while it grows.
//! So the first bits of a hash choose a small sorted list, which holds the other bits and the kind.
//! Once the set is complete, a Bloom filter answers most look-ups, and the lists may go to the
//! disk.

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
    failure: OnceLock<io::ErrorKind>,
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
            list.sort();
            // Short lists double, and long ones waste little.
            list.entries.reserve_exact(list.sorted.clamp(8, 128).max(list.sorted / 8));
        }
        list.entries.push((hash << LIST_BITS | kind as u64).to_le_bytes());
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
        self.lists.iter_mut().for_each(List::sort);
        let words = self.lists.iter().map(|list| list.sorted).sum::<usize>().div_ceil(PER_WORD);
        let mut filter = vec![0; words];
        for (hash, _) in self.sorted() {
            filter[word_of(hash, words)] |= bits_of(hash);
        }
        self.filter = filter;
    }

    /// Packs the set, and moves what exceeds `budget` bytes to an encrypted temporary file.
    pub(crate) fn spill(&mut self, budget: usize) -> io::Result<()> {
        self.pack();
        if self.stored.is_none() {
            let store = SpillStore::temporary(budget);
            let lists = self.lists.iter_mut().map(std::mem::take);
            let stored = lists.map(|list| store.put(list.entries.into_flattened()));
            let stored = stored.collect::<io::Result<_>>()?;
            self.stored = Some((store, stored));
        }
        Ok(())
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

impl List {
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
}
