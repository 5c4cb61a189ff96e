//! The random choices for the records of a file.

use std::cell::{OnceCell, RefCell};
use std::fmt;
use std::sync::Arc;

use chacha20::ChaCha20Rng;
use rand_core::SeedableRng;
use sha2::{Digest, Sha256};

use crate::kind::Kind;
use crate::prf::Prf;
use crate::record_set::RecordSet;
use crate::spans::CleanedText;

/// The key of the random choices for the records of one file.
#[derive(Clone, Debug)]
pub struct NoiseKey {
    prf: Prf,
    file: Arc<str>,
    /// The index of the first record of the file.
    first: u64,
    positions: Option<Positions>,
}

/// The places of a part's records in their file.
#[derive(Clone, Debug)]
enum Positions {
    Listed(Arc<[u64]>),
    Selected(Arc<RecordSet>),
}

impl NoiseKey {
    pub(super) fn new(prf: Prf, file: &str) -> NoiseKey {
        NoiseKey { prf, file: file.into(), first: 0, positions: None }
    }

    pub fn file(&self) -> &str {
        &self.file
    }

    /// Returns the key for a file that is a part of a larger file. `positions` has the place of
    /// each record in the larger file, and `first` is the index of the first record in this one.
    ///
    /// Each record gets the random choices of its place in the larger file. So it keeps its noise
    /// when it is released again in another part.
    pub fn at(self, first: u64, positions: Arc<[u64]>) -> Self {
        NoiseKey { first, positions: Some(Positions::Listed(positions)), ..self }
    }

    /// Like [`at`](Self::at), for a part that is too large for a list.
    pub fn of_selected(self, first: u64, records: Arc<RecordSet>) -> Self {
        NoiseKey { first, positions: Some(Positions::Selected(records)), ..self }
    }

    /// The place of a record in the larger file. If this file is no part of another, its place in
    /// this file.
    #[inline]
    pub fn place(&self, index: u64) -> u64 {
        let place = |positions: &Positions| {
            let place = index.checked_sub(self.first)?;
            match positions {
                Positions::Listed(all) => all.get(usize::try_from(place).ok()?).copied(),
                Positions::Selected(all) => all.get(place),
            }
        };
        self.positions.as_ref().and_then(place).unwrap_or(index)
    }

    /// The key of the order in which the records of a file of `size` bytes are released. All parts
    /// of a larger file share one key.
    pub(crate) fn order(&self, size: u64) -> [u8; 16] {
        let size = if self.positions.is_some() { 0 } else { size };
        let tag = self.prf.tag(&[b"order", &size.to_be_bytes()]);
        tag[..16].try_into().expect("a tag has 32 bytes")
    }

    /// The random choices for one record. They depend on its position and on its leaf, which covers
    /// every byte of it.
    ///
    /// - A record that is released again unchanged gets the same noise. So nobody can remove the
    ///   noise by averaging releases.
    /// - A changed record gets new noise. So the difference between two releases doesn't show the
    ///   change.
    #[inline]
    pub fn record(&self, index: u64, leaf: [u8; 32]) -> Record<'_> {
        Record {
            noise: self,
            index: self.place(index),
            leaf,
            key: OnceCell::new(),
            told: OnceCell::new(),
            known: OnceCell::new(),
            cleaned: RefCell::default(),
        }
    }

    /// The random choices for consecutive records.
    pub fn records(&self, first: u64, leaves: &[[u8; 32]]) -> Vec<Record<'_>> {
        leaves.iter().zip(first..).map(|(leaf, index)| self.record(index, *leaf)).collect()
    }

    /// Like [`records`](Self::records), but a record is made only when it is used.
    pub fn lazy_records<'a>(&'a self, first: u64, leaves: &'a [[u8; 32]]) -> LazyRecords<'a> {
        let batches = leaves.chunks(LazyRecords::BATCH).map(|_| OnceCell::new()).collect();
        LazyRecords { noise: self, first, leaves, batches }
    }
}

/// The random choices for consecutive records, by row. Most plans need those of few records.
pub struct LazyRecords<'a> {
    noise: &'a NoiseKey,
    first: u64,
    leaves: &'a [[u8; 32]],
    batches: Vec<OnceCell<Vec<Record<'a>>>>,
}

impl<'a> LazyRecords<'a> {
    /// The number of records that are made together.
    const BATCH: usize = 64;

    /// The record of a row, if there is one.
    pub fn get(&self, row: usize) -> Option<&Record<'a>> {
        (row < self.leaves.len()).then(|| &self[row])
    }

    /// All records, in order.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = &Record<'a>> {
        (0..self.leaves.len()).map(|row| &self[row])
    }
}

impl<'a> std::ops::Index<usize> for LazyRecords<'a> {
    type Output = Record<'a>;

    #[inline]
    fn index(&self, row: usize) -> &Record<'a> {
        let batch = self.batches[row / Self::BATCH].get_or_init(|| {
            let start = row - row % Self::BATCH;
            let end = self.leaves.len().min(start + Self::BATCH);
            self.noise.records(self.first + start as u64, &self.leaves[start..end])
        });
        &batch[row % Self::BATCH]
    }
}

/// Makes the keys of the [random streams](Record::rng) of several records at once, if this machine
/// can do that faster than one by one.
pub fn prepare<'a>(records: impl Iterator<Item = &'a Record<'a>>) {
    let mut records = records.peekable();
    let Some(prf) =
        records.peek().map(|first| &first.noise.prf).filter(|prf| prf.lanes().is_some())
    else {
        return;
    };
    let records: Vec<_> = records.filter(|record| record.key.get().is_none()).collect();
    let keys = prf.tags_of(&[], records.iter().map(|record| record.seed()));
    for (record, key) in records.iter().zip(keys) {
        record.key.get_or_init(|| key);
    }
}

/// The random choices for one record, and the people whom it names if an action asks for them.
pub struct Record<'a> {
    noise: &'a NoiseKey,
    index: u64,
    leaf: [u8; 32],
    key: OnceCell<[u8; 32]>,
    told: OnceCell<Vec<(Kind, String)>>,
    /// `told`, ready for searching.
    pub(crate) known: OnceCell<Arc<medveil_notes::Known>>,
    cleaned: RefCell<Vec<CleanedText>>,
}

impl Record<'_> {
    /// The record's leaf in the Merkle tree of the input.
    pub fn leaf(&self) -> &[u8; 32] {
        &self.leaf
    }

    /// Tells the names, numbers and addresses of the people in the record. The first call counts.
    #[inline]
    pub fn tell(&self, said: impl FnOnce() -> Vec<(Kind, String)>) {
        self.told.get_or_init(said);
    }

    /// The identifiers of people that the record was [told](Record::tell).
    pub fn told(&self) -> &[(Kind, String)] {
        self.told.get().map_or(&[], Vec::as_slice)
    }

    /// Notes the spans that were replaced in one of the record's texts.
    pub fn note_cleaned(&self, text: CleanedText) {
        self.cleaned.borrow_mut().push(text);
    }

    /// Takes the spans that were [noted](Record::note_cleaned) so far.
    pub fn take_cleaned(&self) -> Vec<CleanedText> {
        self.cleaned.take()
    }

    /// The file of the record, and its index there.
    #[inline]
    pub fn origin(&self) -> (Arc<str>, u64) {
        (Arc::clone(&self.noise.file), self.index)
    }

    /// The message from which the key of the record's random streams is derived.
    #[inline]
    fn seed(&self) -> [u8; 40] {
        let mut seed = [0; 40];
        seed[..8].copy_from_slice(&self.index.to_be_bytes());
        seed[8..].copy_from_slice(&self.leaf);
        seed
    }

    /// The random stream for one place in the record (see [`site`]): ChaCha20 with the block
    /// function of RFC 8439.
    pub fn rng(&self, site: u64) -> ChaCha20Rng {
        let key = self.key.get_or_init(|| self.noise.prf.tag(&[&self.seed()]));
        let mut rng = ChaCha20Rng::from_seed(*key);
        rng.set_stream(site);
        rng
    }
}

impl fmt::Debug for Record<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Record").field("index", &self.index).finish_non_exhaustive()
    }
}

/// The stream number of a column or path. `occurrence` distinguishes repeated elements of one
/// record.
pub fn site(label: &str, occurrence: u32) -> u64 {
    let digest = Sha256::new_with_prefix(b"medveil/site/v1")
        .chain_update(occurrence.to_be_bytes())
        .chain_update(label.as_bytes())
        .finalize();
    u64::from_be_bytes(digest[..8].try_into().expect("a SHA-256 digest has 32 bytes"))
}
