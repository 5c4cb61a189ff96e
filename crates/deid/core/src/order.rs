//! Changes the order in which records leave.
//!
//! The order of the source reveals facts about patients:
//!
//! - In a table sorted by admission, a patient stands among others of the same week, however far
//!   the dates are shifted.
//! - Row numbers link the releases of two studies.
//! - Without a column that names the patient, the visits of a patient still stand together.
//!
//! So records may leave in an order that depends on the key. A block cipher turns the place of each
//! record into its rank, so no two ranks are equal.
//!
//! Memory is bounded. Records go into buckets by rank, and each bucket is sorted and written by
//! itself. Data that does not fit waits in an encrypted temporary file.

use std::fs::File;
use std::io::{self, Write};
use std::num::NonZeroUsize;

use aes::Aes128;
use aes::cipher::{Array, BlockCipherEncrypt, KeyInit};
use medveil_scratch::{Pile, SpillStore};

use crate::file_keys::FileKeys;
use crate::job::{Job, Side};
use crate::merkle::{Builder, Hash};
use crate::pipeline::{self, Width};
use crate::prf::Suite;
use crate::study::noise::NoiseKey;

/// Makes temporary files.
pub type Scratch<'a> = dyn Fn() -> io::Result<File> + Sync + 'a;

/// An order of records that depends on a key.
#[derive(Clone)]
pub struct Order(Aes128);

impl Order {
    /// The order for a file of `size` bytes. A file that lost a record gets another order, so that
    /// comparing the two versions doesn't show where the record was. Parts of a larger file share
    /// the order of the whole.
    pub fn new(noise: &NoiseKey, size: u64) -> Order {
        Order(Aes128::new(&Array::from(noise.order(size))))
    }

    /// The order for a table that is no file, and has no size. The key of the output's leaves takes
    /// its place, so each release has an order of its own.
    pub fn of_parts(keys: &FileKeys) -> Order {
        let tag = keys.output_leaves.tag(&[b"order"]);
        Order::new(&keys.noise, u64::from_be_bytes(std::array::from_fn(|at| tag[at])))
    }

    /// The rank of the record at this place in the source.
    #[inline]
    pub fn rank(&self, place: u64) -> u128 {
        let mut block = Array::from(u128::from(place).to_be_bytes());
        self.0.encrypt_block(&mut block);
        u128::from_be_bytes(block.into())
    }

    /// The [rank](Order::rank) for each place. The processor encrypts several blocks at once.
    pub fn ranks(&self, places: impl Iterator<Item = u64>) -> Vec<u128> {
        const BATCH: usize = 128;
        let mut ranks = Vec::with_capacity(places.size_hint().1.unwrap_or(0));
        ranks.extend(places.map(u128::from));
        let mut blocks = [Array::from([0; 16]); BATCH];
        for batch in ranks.chunks_mut(BATCH) {
            for (block, place) in blocks.iter_mut().zip(&*batch) {
                *block = Array::from(place.to_be_bytes());
            }
            self.0.encrypt_blocks(&mut blocks[..batch.len()]);
            for (rank, block) in batch.iter_mut().zip(&blocks) {
                *rank = u128::from_be_bytes((*block).into());
            }
        }
        ranks
    }
}

impl std::fmt::Debug for Order {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Order(..)")
    }
}

/// Writes records, and builds the Merkle tree over them.
pub struct Outgoing<'a> {
    output: &'a mut dyn Write,
    tree: Builder,
    headers: u64,
    bytes: u64,
    shuffle: Option<Shuffle<'a>>,
}

/// Sorts records by their ranks, in bounded memory.
pub struct RankSort<'a>(Shuffle<'a>);

struct Shuffle<'a> {
    buckets: Vec<Bucket>,
    /// The highest number of bytes of a bucket that wait in memory. The rest is in the store.
    piece: usize,
    scratch: Option<&'a Scratch<'a>>,
    store: Option<SpillStore>,
    /// The first record. Buckets leave out what others repeat of its beginning, which is almost
    /// half of a FHIR resource.
    opening: Vec<[u8; SHARED_UNIT]>,
}

/// Consecutive records, each with its end and its leaf.
#[derive(Default)]
pub struct SortedRecords {
    pub bytes: Vec<u8>,
    pub ends: Vec<usize>,
    pub leaves: Vec<Hash>,
}

struct Bucket {
    waiting: Vec<u8>,
    stored: Pile,
}

/// The size of a bucket, chosen so that it is sorted in the processor's cache.
const BUCKET: u64 = 1 << 20;
/// Holding more bytes than this would save few writes.
const MOST_ROOM: u64 = 32 << 20;
/// Once data must wait in files anyway, each bucket writes so many bytes at a time. Larger buffers
/// would only be more memory for the system to clear.
const LARGEST_PIECE: u64 = 64 << 10;

/// The highest number of buckets, and the same for an output that is far larger than the memory.
const USUAL_BUCKETS: u64 = 256;
const MOST_BUCKETS: u64 = 1024;
/// The length of what stands before each record in a bucket: the rank, the leaf, the stored length,
/// and the units of the opening that are left out.
const HEAD: usize = 16 + 32 + 4 + 1;
const SHARED_UNIT: usize = 32;

impl<'a> Outgoing<'a> {
    /// Writes records in the order in which they come.
    pub fn new(output: &'a mut dyn Write, suite: Suite) -> Self {
        Outgoing { output, tree: Builder::new(suite), headers: 0, bytes: 0, shuffle: None }
    }

    /// Writes records in the order of their ranks. The output has about `size` bytes, of which at
    /// most `memory` are held. Without `scratch`, all are held in memory.
    #[must_use]
    pub fn shuffled(self, size: u64, memory: usize, scratch: Option<&'a Scratch<'a>>) -> Self {
        Outgoing { shuffle: Some(Shuffle::new(size, memory, scratch)), ..self }
    }

    /// Whether each record needs a rank.
    pub fn is_shuffled(&self) -> bool {
        self.shuffle.is_some()
    }

    /// Writes bytes that stand before the records, and adds their leaf if there is one.
    pub fn head(&mut self, bytes: &[u8], leaf: Option<Hash>) -> io::Result<()> {
        if let Some(leaf) = leaf {
            self.tree.push(leaf);
            self.headers += 1;
        }
        self.write(bytes)
    }

    /// Adds the records that follow each other in `text`. Each has an end, a leaf and, if records
    /// are shuffled, a rank.
    pub fn records(
        &mut self,
        text: &[u8],
        ends: &[usize],
        leaves: &[Hash],
        ranks: &[u128],
    ) -> io::Result<()> {
        let Some(shuffle) = &mut self.shuffle else {
            self.tree.extend(leaves);
            return self.write(text);
        };
        let mut start = 0;
        for ((end, leaf), rank) in ends.iter().zip(leaves).zip(ranks) {
            shuffle.add(&text[start..*end], leaf, *rank)?;
            start = *end;
        }
        Ok(())
    }

    /// Writes the waiting records, and returns a summary of the output.
    pub fn finish(self) -> io::Result<Side> {
        self.finish_on(NonZeroUsize::MIN)
    }

    /// Like [`finish`](Self::finish), with up to so many threads to sort the buckets.
    pub fn finish_on(mut self, threads: NonZeroUsize) -> io::Result<Side> {
        if let Some(shuffle) = self.shuffle.take() {
            // Two threads keep the writer busy. More would only hold more buckets.
            let threads = threads.min(const { NonZeroUsize::new(2).unwrap() });
            let shared_bits = shuffle.buckets.len().ilog2();
            let (mut buckets, store) = (shuffle.buckets.into_iter(), shuffle.store);
            pipeline::run(
                Width { threads, in_flight: threads.saturating_add(1) }.for_items(buckets.len()),
                || Ok(buckets.next()),
                |bucket: Bucket| bucket.into_sorted(store.as_ref(), &shuffle.opening, shared_bits),
                |sorted| {
                    self.tree.extend(&sorted.leaves);
                    self.write(&sorted.bytes)
                },
            )?;
        }
        self.output.flush()?;
        let records = self.tree.count() - self.headers;
        Ok(Side::new(&self.tree, records, self.bytes))
    }

    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.bytes += bytes.len() as u64;
        self.output.write_all(bytes)
    }
}

impl SortedRecords {
    /// The bytes of the record with this index.
    #[inline]
    pub fn record(&self, at: usize) -> &[u8] {
        let start = at.checked_sub(1).map_or(0, |before| self.ends[before]);
        &self.bytes[start..self.ends[at]]
    }
}

impl<'a> RankSort<'a> {
    /// The records have about `size` bytes, of which at most `memory` are held. Without `scratch`,
    /// all are held in memory.
    pub fn new(size: u64, memory: usize, scratch: Option<&'a Scratch<'a>>) -> Self {
        RankSort(Shuffle::new(size, memory, scratch))
    }

    /// Ranks must be spread evenly over their range. Each record keeps its `leaf`.
    pub fn add(&mut self, record: &[u8], leaf: &Hash, rank: u128) -> io::Result<()> {
        self.0.add(record, leaf, rank)
    }

    /// The records in the order of their ranks, many at a time.
    pub fn into_sorted(self) -> impl Iterator<Item = io::Result<SortedRecords>> + Send + use<> {
        let Shuffle { buckets, store, opening, .. } = self.0;
        let shared_bits = buckets.len().ilog2();
        buckets.into_iter().map(move |all| all.into_sorted(store.as_ref(), &opening, shared_bits))
    }
}

impl<'a> Shuffle<'a> {
    fn new(size: u64, memory: usize, scratch: Option<&'a Scratch<'a>>) -> Self {
        let room = (memory as u64 / 4)
            .clamp(1 << 16, if scratch.is_some() { MOST_ROOM } else { u64::MAX });
        // More buckets mean shorter writes. Each is still sorted within an eighth of the room.
        let most = size.div_ceil(room / 8).clamp(USUAL_BUCKETS, MOST_BUCKETS);
        let buckets = size.div_ceil(room.min(BUCKET)).clamp(1, most).next_power_of_two();
        let (piece, capacity) = if size < room {
            // Growing a bucket would copy it. Memory that stays unused costs nothing.
            (usize::MAX, (size + size / 2) / buckets)
        } else {
            let share = if memory < Job::DEFAULT_MEMORY { room / 4 } else { room / 2 };
            let piece = (share / buckets).clamp(1 << 12, LARGEST_PIECE);
            (piece as usize, piece)
        };
        let bucket =
            || Bucket { waiting: Vec::with_capacity(capacity as usize), stored: Pile::default() };
        let buckets = std::iter::repeat_with(bucket).take(buckets as usize).collect();
        Shuffle { buckets, piece, scratch, store: None, opening: Vec::new() }
    }

    fn add(&mut self, record: &[u8], leaf: &Hash, rank: u128) -> io::Result<()> {
        let units = record.as_chunks::<SHARED_UNIT>().0;
        if self.opening.is_empty() {
            self.opening.extend(units.iter().take(u8::MAX.into()));
        }
        let shared = units.iter().zip(&self.opening).take_while(|(a, b)| a == b).count();
        let record = &record[shared * SHARED_UNIT..];

        // The first bits of the rank choose the bucket, because the number of buckets is a power of
        // two.
        let at = ((rank >> 64) * self.buckets.len() as u128) >> 64;
        let bucket = &mut self.buckets[at as usize];
        let is_full = bucket.waiting.len() + HEAD + record.len() + Pile::SPARE_BYTES > self.piece;
        if let Some(scratch) = self.scratch.filter(|_| is_full) {
            let store = match &mut self.store {
                Some(store) => store,
                none => none.insert(SpillStore::in_file(scratch()?)),
            };
            let full = std::mem::replace(&mut bucket.waiting, Vec::with_capacity(self.piece));
            bucket.stored.push(store, full)?;
        }
        let length = u32::try_from(record.len()).map_err(|_| io::ErrorKind::InvalidInput)?;
        let mut head = [shared as u8; HEAD];
        head[..16].copy_from_slice(&rank.to_le_bytes());
        head[16..48].copy_from_slice(leaf);
        head[48..52].copy_from_slice(&length.to_le_bytes());
        bucket.waiting.extend_from_slice(&head);
        bucket.waiting.extend_from_slice(record);
        Ok(())
    }
}

impl Bucket {
    /// Its records and their leaves, in the order of their ranks. All ranks agree in their first
    /// `shared_bits`.
    fn into_sorted(
        self,
        store: Option<&SpillStore>,
        opening: &[[u8; SHARED_UNIT]],
        shared_bits: u32,
    ) -> io::Result<SortedRecords> {
        let stored = store.map(|store| self.stored.into_pieces(store)).transpose()?;
        let (mut entries, mut size) = (Vec::new(), 0);
        for mut piece in stored.iter().flatten().chain([&self.waiting]).map(Vec::as_slice) {
            while !piece.is_empty() {
                let entry = Entry::take(&mut piece).ok_or(io::ErrorKind::InvalidData)?;
                size += entry.shared_units() * SHARED_UNIT + entry.rest().len();
                entries.push(entry);
            }
        }

        let (mut records, mut leaves) =
            (Vec::with_capacity(size), Vec::with_capacity(entries.len()));
        let mut ends = Vec::with_capacity(entries.len());
        for entry in sorted(&entries, shared_bits) {
            leaves.push(entry.leaf());
            if entry.shared_units() > 0 {
                records.extend_from_slice(opening[..entry.shared_units()].as_flattened());
            }
            records.extend_from_slice(entry.rest());
            ends.push(records.len());
        }
        Ok(SortedRecords { bytes: records, ends, leaves })
    }
}

/// A record in a bucket, with its [head](HEAD).
#[derive(Clone, Copy)]
struct Entry<'a>(&'a [u8]);

impl<'a> Entry<'a> {
    /// Takes the next entry from a piece of a bucket. `None` if it is cut off.
    fn take(piece: &mut &'a [u8]) -> Option<Entry<'a>> {
        let length = u32::from_le_bytes(*piece.get(48..)?.first_chunk()?) as usize;
        piece.split_off(..HEAD.checked_add(length)?).map(Entry)
    }

    fn rank(self) -> u128 {
        u128::from_le_bytes(*self.0.first_chunk().expect("an entry has a head"))
    }

    fn leaf(self) -> Hash {
        *self.0[16..].first_chunk().expect("an entry has a head")
    }

    fn shared_units(self) -> usize {
        self.0[HEAD - 1].into()
    }

    /// The record without the units that it shares with the opening.
    fn rest(self) -> &'a [u8] {
        &self.0[HEAD..]
    }
}

/// Sorts entries whose ranks agree in their first `shared_bits`.
///
/// Ranks are uniform, so their next bits almost give the place of an entry. A counting sort by
/// these leaves about one entry in each slot, and little to compare.
fn sorted<'a>(entries: &[Entry<'a>], shared_bits: u32) -> Vec<Entry<'a>> {
    let slot_of = |entry: &Entry<'_>| {
        let fraction = (entry.rank() << shared_bits) >> 64;
        ((fraction * entries.len() as u128) >> 64) as usize
    };
    let slots: Vec<usize> = entries.iter().map(slot_of).collect();

    // First the size of each slot, then its start, and at last its end.
    let mut bounds = vec![0; entries.len()];
    slots.iter().for_each(|slot| bounds[*slot] += 1);
    let mut total = 0;
    for bound in &mut bounds {
        total += std::mem::replace(bound, total);
    }
    let mut sorted = entries.to_vec();
    for (entry, slot) in entries.iter().zip(slots) {
        sorted[bounds[slot]] = *entry;
        bounds[slot] += 1;
    }

    let mut start = 0;
    for end in bounds {
        sorted[start..end].sort_unstable_by_key(|entry| entry.rank());
        start = end;
    }
    sorted
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::study::{MasterKey, Study};

    const RECORDS: u64 = 5000;

    fn order(study: &str, size: u64) -> Order {
        let study = Study::new(&MasterKey::from_bytes([1; 32]), study, Suite::International, None);
        Order::new(&study.noise("t.csv"), size)
    }

    fn written(
        order: Option<&Order>,
        memory: usize,
        scratch: Option<&Scratch<'_>>,
    ) -> (Vec<u64>, Hash) {
        let mut out = Vec::new();
        let mut outgoing = Outgoing::new(&mut out, Suite::International);
        if order.is_some() {
            outgoing = outgoing.shuffled(RECORDS * 60, memory, scratch);
        }
        outgoing.head(b"n\n", Some([0; 32])).unwrap();
        for first in (0..RECORDS).step_by(100) {
            let (mut text, mut ends, mut leaves, mut ranks) =
                (Vec::new(), Vec::new(), Vec::new(), Vec::new());
            for record in first..first + 100 {
                text.extend_from_slice(format!("{record}\n").as_bytes());
                ends.push(text.len());
                leaves.push([record as u8; 32]);
                ranks.extend(order.map(|order| order.rank(record)));
            }
            outgoing.records(&text, &ends, &leaves, &ranks).unwrap();
        }
        let side = outgoing.finish().unwrap();
        assert_eq!((side.records, side.bytes), (RECORDS, out.len() as u64));
        let text = String::from_utf8(out).unwrap();
        (text.lines().skip(1).map(|line| line.parse().unwrap()).collect(), side.root)
    }

    #[test]
    fn the_order_depends_on_key_and_size_and_on_nothing_else() {
        let scratch: &Scratch<'_> = &tempfile::tempfile;
        let of =
            |study: &str, size, memory| written(Some(&order(study, size)), memory, Some(scratch));
        let first = of("a", 1, 1 << 30);
        assert_eq!(first, of("a", 1, 0), "in memory or in files");
        assert_eq!(first, written(Some(&order("a", 1)), 0, None));
        assert_ne!(first.0, of("b", 1, 0).0);
        assert_ne!(first.0, of("a", 2, 0).0);
        let mut sorted = first.0.clone();
        sorted.sort_unstable();
        assert!(sorted.iter().copied().eq(0..RECORDS) && sorted != first.0);
        assert_eq!(written(None, 0, None).0, sorted);
    }

    #[test]
    fn records_leave_in_the_order_of_their_ranks() {
        let order = order("a", 1);
        let ranks = order.ranks(0..RECORDS);
        assert!((0..RECORDS).map(|place| order.rank(place)).eq(ranks.iter().copied()));
        for memory in [0, 1 << 30] {
            let (records, _) = written(Some(&order), memory, None);
            assert!(records.is_sorted_by_key(|record| ranks[*record as usize]));
        }
    }

    #[test]
    fn neighbours_of_the_source_do_not_stand_together() {
        let (records, _) = written(Some(&order("a", 1)), 0, None);
        let near = records.windows(2).filter(|pair| pair[0].abs_diff(pair[1]) <= 3).count();
        // About 6 of 4,999 neighbouring pairs are this close by chance. In the order of the source,
        // all are.
        assert!(near < 20, "{near}");
    }
}
