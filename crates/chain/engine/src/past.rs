//! Stores the final blocks and certificates of the past, in files that are open only while they are
//! read or written.
//!
//! ```text
//!  values   the stored values, one after the other              a file for 4,096 heights
//!  places   offset, length, checksum and digest, by height      a file for 2^20 heights
//!  digests  heights by their digests: a table of buckets        a file for 2^20 heights
//! ```
//!
//! Memory and open files do not grow with the chain. In commonware's archive they do, by one file
//! and 25 KB for each hundred blocks. Its immutable archive reads an entry for every block at each
//! start.
//!
//! The place of a height's entry follows from the height, and its value comes directly after that
//! of the previous height. So filing the same heights again after a crash writes the same bytes to
//! the same places, and no journal is needed.
//!
//! The runtime opens a file only once at a time, while peers and backups ask for blocks together.
//! So readers and the writer take turns.

use std::{
    marker::PhantomData,
    sync::atomic::{AtomicU64, Ordering::Relaxed},
};

use commonware_codec::{CodecShared, Copying, Read};
use commonware_cryptography::Crc32;
use commonware_runtime::{Blob, Error, ReadOptions, WriteOptions};
use commonware_utils::sync::AsyncMutex;
use medveil_chain::{Bytes, Digest};
use tracing::error;

use crate::node::Runtime;

/// The values of many heights, which can be found by height or digest.
pub(crate) struct Past<E, V: Read> {
    context: E,
    partition: String,
    config: V::Cfg,
    /// The first height that is still kept.
    start: AtomicU64,
    /// The first height that is not filed yet.
    end: AtomicU64,
    /// The first height of the oldest file of values.
    oldest: AtomicU64,
    /// Held by whoever opens files.
    turn: AsyncMutex<()>,
    values: PhantomData<fn() -> V>,
}

/// One height to be filed; `None` if it has no value.
pub(crate) type Entry = Option<(Digest, Vec<u8>)>;

/// The place of a value in its file.
struct Place {
    offset: u64,
    length: u32,
    checksum: u32,
    digest: Digest,
}

/// The number of heights whose values share a file.
const VALUES: u64 = 1 << 12;

/// The number of heights whose places and digests share a file.
const PLACES: u64 = 1 << 20;

/// The size of a place: offset, length, checksum, digest.
const PLACE_BYTES: u64 = 8 + 4 + 4 + 32;

/// The number of digests in a bucket. A full file uses half of all slots, so a digest is nearly
/// always in the first bucket that is searched.
const SLOTS: u64 = 16;
const SLOT_BYTES: u64 = 4;
const BUCKETS: u64 = 2 * PLACES / SLOTS;

/// The number of bits for a height in a slot. The height is counted from 1 within the file, and the
/// other bits hold a part of the digest.
const HEIGHT_BITS: u32 = PLACES.trailing_zeros() + 1;

/// The size of a file of digests.
const DIGESTS_BYTES: u64 = BUCKETS * SLOTS * SLOT_BYTES;

/// The number of new digests from which it is quicker to rewrite their whole file.
const MANY_DIGESTS: usize = 1024;

/// The bytes of values after which a reader gives up its turn.
const READ_BYTES: u64 = 1 << 20;

/// The kind of a file, which is the first byte of its name. The file's first height follows.
#[derive(Clone, Copy)]
enum Kind {
    Values = b'v' as isize,
    Places = b'p' as isize,
    Digests = b'd' as isize,
}

impl<E: Runtime, V: CodecShared> Past<E, V> {
    /// Opens the files of a partition.
    pub(crate) async fn open(context: E, partition: String, config: V::Cfg) -> Result<Self, Error> {
        let names = match context.scan(&partition).await {
            Ok(names) => names,
            Err(Error::PartitionMissing(_)) => Vec::new(),
            Err(error) => return Err(error),
        };
        let first = |kind: Kind| {
            names.iter().filter_map(move |name| {
                let (letter, height) = name.split_first()?;
                (*letter == kind as u8).then_some(u64::from_be_bytes(height.try_into().ok()?))
            })
        };
        let oldest = first(Kind::Values).min();
        let past = Self {
            context,
            partition,
            config,
            start: oldest.unwrap_or(0).into(),
            end: 0.into(),
            oldest: oldest.unwrap_or(0).into(),
            turn: AsyncMutex::new(()),
            values: PhantomData,
        };
        if let (Some(last), Some(_)) = (first(Kind::Places).max(), oldest) {
            let (_, length) = past.file(Kind::Places, last).await?;
            past.end.store(last + length / PLACE_BYTES, Relaxed);
        }
        Ok(past)
    }

    /// The first height that is kept.
    pub(crate) fn start(&self) -> u64 {
        self.start.load(Relaxed)
    }

    /// The first height that is not filed yet, or 0 if nothing is filed.
    pub(crate) fn end(&self) -> u64 {
        self.end.load(Relaxed)
    }

    /// Treats the heights from `end` on as not filed, so that they are filed again.
    pub(crate) fn forget_from(&self, end: u64) {
        self.end.fetch_min(end, Relaxed);
    }

    /// The number of heights, from this one on, that can be filed together.
    pub(crate) fn room(height: u64) -> u64 {
        PLACES - height % PLACES
    }

    /// Files heights from `from` on, at most as many as [`room`](Self::room) allows. They are on
    /// disk when it returns.
    pub(crate) async fn add(&self, from: u64, entries: Vec<Entry>) -> Result<(), Error> {
        let _turn = self.turn.lock().await;
        let (places, _) = self.file(Kind::Places, from - from % PLACES).await?;
        let mut table = Vec::with_capacity(entries.len() * PLACE_BYTES as usize);
        // The first height that is ever filed has no previous value.
        let mut offset = if from.is_multiple_of(VALUES) || self.end() == 0 {
            0
        } else {
            read_place(&places, from - 1).await?.end()
        };
        let (mut height, mut rest) = (from, &entries[..]);
        while !rest.is_empty() {
            let (part, later) = rest.split_at(rest.len().min((VALUES - height % VALUES) as usize));
            let mut bytes = Vec::new();
            for entry in part {
                Place::write(offset + bytes.len() as u64, entry, &mut table);
                bytes.extend_from_slice(entry.as_ref().map_or(&[][..], |(_, value)| value));
            }
            let (values, _) = self.file(Kind::Values, height - height % VALUES).await?;
            values.write_at(offset, bytes, WriteOptions::default()).await?;
            values.sync().await?;
            (height, rest, offset) = (height + part.len() as u64, later, 0);
        }
        self.add_digests(from, &entries).await?;
        // The places are written last, since the data to which they refer must exist first.
        places.write_at(from % PLACES * PLACE_BYTES, table, WriteOptions::default()).await?;
        places.sync().await?;
        if self.end() == 0 {
            self.start.store(from, Relaxed);
            self.oldest.store(from - from % VALUES, Relaxed);
        }
        self.end.store(height, Relaxed);
        Ok(())
    }

    async fn add_digests(&self, from: u64, entries: &[Entry]) -> Result<(), Error> {
        let (file, length) = self.file(Kind::Digests, from - from % PLACES).await?;
        if length < DIGESTS_BYTES {
            file.resize(DIGESTS_BYTES).await?;
        }
        let mut whole = None;
        if entries.iter().flatten().count() >= MANY_DIGESTS {
            let bytes = file.read_at(0, DIGESTS_BYTES as usize, ReadOptions::default()).await?;
            whole = Some(bytes.coalesce().as_ref().to_vec());
        }
        for (height, entry) in (from..).zip(entries) {
            if let Some((digest, _)) = entry {
                note_digest(&file, whole.as_deref_mut(), height, digest).await?;
            }
        }
        if let Some(whole) = whole {
            file.write_at(0, whole, WriteOptions::default()).await?;
        }
        file.sync().await
    }

    /// Whether a height has a value.
    pub(crate) async fn has(&self, height: u64) -> Result<bool, Error> {
        let _turn = self.turn.lock().await;
        Ok(self.place(height).await?.is_some())
    }

    /// The value of a height.
    pub(crate) async fn get(&self, height: u64) -> Result<Option<V>, Error> {
        let _turn = self.turn.lock().await;
        self.value(height).await
    }

    /// The encoded values of some heights from `from` on, and below `end`. There is at least one,
    /// unless `from` is not filed here.
    pub(crate) async fn read(&self, from: u64, end: u64) -> Result<Vec<Option<Bytes>>, Error> {
        if from >= self.end() {
            return Ok(Vec::new());
        }
        let _turn = self.turn.lock().await;
        self.encoded(from, end).await
    }

    async fn value(&self, height: u64) -> Result<Option<V>, Error> {
        let encoded = self.encoded(height, height + 1).await?.pop().flatten();
        Ok(encoded.and_then(|bytes| V::decode_cfg(Copying(&bytes[..]), &self.config).ok()))
    }

    async fn encoded(&self, from: u64, end: u64) -> Result<Vec<Option<Bytes>>, Error> {
        let end = end.min(self.end()).min(from - from % VALUES + VALUES);
        if !(self.start()..end).contains(&from) {
            return Ok(Vec::new());
        }
        let (places, _) = self.file(Kind::Places, from - from % PLACES).await?;
        let mut places = read_places(&places, from, end - from).await?;
        let (values, size) = self.file(Kind::Values, from - from % VALUES).await?;
        // Each value follows the previous one, unless a place is damaged.
        let start = places[0].offset.min(size);
        let follows = |pair: &&[Place]| {
            pair[1].offset == pair[0].end() && pair[1].end().saturating_sub(start) <= READ_BYTES
        };
        places.truncate(1 + places.windows(2).take_while(follows).count());
        let length = places[places.len() - 1].end().min(size) - start;
        let bytes = values.read_at(start, length as usize, ReadOptions::default()).await?;
        let bytes = Bytes::copy_from_slice(bytes.coalesce().as_ref());
        let value = |(height, place): (u64, &Place)| {
            if place.length == 0 {
                return None;
            }
            let range = (place.offset - start) as usize..(place.end() - start) as usize;
            if bytes
                .get(range.clone())
                .is_some_and(|value| Crc32::checksum(value) == place.checksum)
            {
                return Some(bytes.slice(range));
            }
            // The node does not need past blocks to continue, and peers can request this one from
            // others.
            error!(height, partition = self.partition, "an archived block is corrupt");
            None
        };
        Ok((from..).zip(&places).map(value).collect())
    }

    /// The value with this digest.
    pub(crate) async fn find(&self, digest: &Digest) -> Result<Option<V>, Error> {
        let _turn = self.turn.lock().await;
        let mut end = self.end();
        while end > self.start() {
            let first = (end - 1) - (end - 1) % PLACES;
            let (digests, length) = self.file(Kind::Digests, first).await?;
            if length >= DIGESTS_BYTES {
                let (mut bucket, tag) = hashed(digest);
                'buckets: for _ in 0..BUCKETS {
                    for slot in read_bucket(&digests, bucket).await? {
                        let Some(place) = (slot & ((1 << HEIGHT_BITS) - 1)).checked_sub(1) else {
                            break 'buckets;
                        };
                        let height = first + u64::from(place);
                        if slot >> HEIGHT_BITS == tag
                            && self
                                .place(height)
                                .await?
                                .is_some_and(|place| place.digest == *digest)
                        {
                            return self.value(height).await;
                        }
                    }
                    bucket = (bucket + 1) % BUCKETS;
                }
            }
            end = first;
        }
        Ok(None)
    }

    /// Forgets heights below `least`, and removes the files that contain nothing else.
    pub(crate) async fn prune(&self, least: u64) -> Result<(), Error> {
        let _turn = self.turn.lock().await;
        self.start.fetch_max(least.min(self.end()), Relaxed);
        let mut oldest = self.oldest.load(Relaxed);
        while oldest + VALUES <= self.start() {
            self.remove(Kind::Values, oldest).await?;
            oldest += VALUES;
            self.oldest.store(oldest, Relaxed);
            if oldest.is_multiple_of(PLACES) {
                self.remove(Kind::Places, oldest - PLACES).await?;
                self.remove(Kind::Digests, oldest - PLACES).await?;
            }
        }
        Ok(())
    }

    async fn place(&self, height: u64) -> Result<Option<Place>, Error> {
        if !(self.start()..self.end()).contains(&height) {
            return Ok(None);
        }
        let (places, _) = self.file(Kind::Places, height - height % PLACES).await?;
        let place = read_place(&places, height).await?;
        Ok((place.length > 0).then_some(place))
    }

    async fn file(&self, kind: Kind, first: u64) -> Result<(E::Blob, u64), Error> {
        self.context.open(&self.partition, &name(kind, first)).await
    }

    async fn remove(&self, kind: Kind, first: u64) -> Result<(), Error> {
        match self.context.remove(&self.partition, Some(&name(kind, first))).await {
            Ok(()) | Err(Error::BlobMissing(..)) => Ok(()),
            Err(error) => Err(error),
        }
    }
}

fn name(kind: Kind, first: u64) -> [u8; 9] {
    let mut name = [kind as u8; 9];
    name[1..].copy_from_slice(&first.to_be_bytes());
    name
}

impl Place {
    /// The offset after the value.
    fn end(&self) -> u64 {
        self.offset.saturating_add(self.length.into())
    }

    fn write(offset: u64, entry: &Entry, table: &mut Vec<u8>) {
        let (digest, value) = entry
            .as_ref()
            .map_or((&[0; 32][..], &[][..]), |(digest, value)| (digest.as_ref(), value.as_slice()));
        let length =
            u32::try_from(value.len()).expect("blocks and certificates are far below 4 GiB");
        table.extend_from_slice(&offset.to_be_bytes());
        table.extend_from_slice(&length.to_be_bytes());
        table.extend_from_slice(&Crc32::checksum(value).to_be_bytes());
        table.extend_from_slice(digest);
    }

    fn read(bytes: &[u8]) -> Self {
        let digest: [u8; 32] = bytes[16..].try_into().expect("a place has 48 bytes");
        Self {
            offset: u64::from_be_bytes(bytes[..8].try_into().expect("a place has 48 bytes")),
            length: u32::from_be_bytes(bytes[8..12].try_into().expect("a place has 48 bytes")),
            checksum: u32::from_be_bytes(bytes[12..16].try_into().expect("a place has 48 bytes")),
            digest: digest.into(),
        }
    }
}

async fn read_places(places: &impl Blob, from: u64, count: u64) -> Result<Vec<Place>, Error> {
    let (at, length) = (from % PLACES * PLACE_BYTES, (count * PLACE_BYTES) as usize);
    let bytes = places.read_at(at, length, ReadOptions::default()).await?.coalesce();
    let (places, _) = bytes.as_ref().as_chunks::<{ PLACE_BYTES as usize }>();
    Ok(places.iter().map(|place| Place::read(place)).collect())
}

async fn read_place(places: &impl Blob, height: u64) -> Result<Place, Error> {
    Ok(read_places(places, height, 1).await?.remove(0))
}

/// The first bucket to search for a digest, and the part of the digest that its slot holds. Digests
/// are evenly distributed, so they need no further hashing.
fn hashed(digest: &Digest) -> (u64, u32) {
    let (bucket, tag) = digest.as_ref().split_at(8);
    let bucket = u64::from_be_bytes(bucket.try_into().expect("it was split there"));
    let tag = u32::from_be_bytes(tag[..4].try_into().expect("a digest has 32 bytes"));
    (bucket % BUCKETS, tag >> HEIGHT_BITS)
}

async fn read_bucket(digests: &impl Blob, bucket: u64) -> Result<Vec<u32>, Error> {
    let bytes = SLOTS * SLOT_BYTES;
    let read = digests.read_at(bucket * bytes, bytes as usize, ReadOptions::default()).await?;
    Ok(slots(read.coalesce().as_ref()))
}

/// The slots of the bucket with which `bytes` begin.
fn slots(bytes: &[u8]) -> Vec<u32> {
    let (slots, _) = bytes[..(SLOTS * SLOT_BYTES) as usize].as_chunks();
    slots.iter().copied().map(u32::from_be_bytes).collect()
}

/// Writes a height into the first free slot, starting at its digest's bucket, unless it is already
/// there. If `whole` holds the content of the file, only that is read and changed.
async fn note_digest(
    file: &impl Blob,
    whole: Option<&mut [u8]>,
    height: u64,
    digest: &Digest,
) -> Result<(), Error> {
    let (mut bucket, tag) = hashed(digest);
    let place = u32::try_from(height % PLACES + 1).expect("a file has 2^20 heights");
    let noted = (tag << HEIGHT_BITS) | place;
    for _ in 0..BUCKETS {
        let start = bucket * SLOTS * SLOT_BYTES;
        let slots = match &whole {
            Some(whole) => slots(&whole[start as usize..]),
            None => read_bucket(file, bucket).await?,
        };
        if slots.contains(&noted) {
            return Ok(());
        }
        if let Some(free) = slots.iter().position(|slot| *slot == 0) {
            let (at, slot) = (start + free as u64 * SLOT_BYTES, noted.to_be_bytes());
            match whole {
                Some(whole) => whole[at as usize..][..slot.len()].copy_from_slice(&slot),
                None => file.write_at(at, slot.to_vec(), WriteOptions::default()).await?,
            }
            return Ok(());
        }
        bucket = (bucket + 1) % BUCKETS;
    }
    unreachable!("there are twice as many slots as heights")
}
