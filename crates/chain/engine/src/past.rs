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
//! The runtime opens a file only once at a time, while several peers ask for blocks together. So
//! readers take turns.

use std::marker::PhantomData;

use commonware_codec::{CodecShared, Copying, Read};
use commonware_cryptography::Crc32;
use commonware_runtime::{Blob, Error, ReadOptions, WriteOptions};
use commonware_utils::sync::AsyncMutex;
use medveil_chain::Digest;
use tracing::error;

use crate::node::Runtime;

/// The values of many heights, which can be found by height or digest.
pub(crate) struct Past<E, V: Read> {
    context: E,
    partition: String,
    config: V::Cfg,
    /// The first height that is still kept.
    start: u64,
    /// The first height that is not filed yet.
    end: u64,
    /// The first height of the oldest file of values.
    oldest: u64,
    /// Held by whoever reads files.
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
        let mut past = Self {
            context,
            partition,
            config,
            start: oldest.unwrap_or(0),
            end: 0,
            oldest: oldest.unwrap_or(0),
            turn: AsyncMutex::new(()),
            values: PhantomData,
        };
        if let (Some(last), Some(_)) = (first(Kind::Places).max(), oldest) {
            let (_, length) = past.file(Kind::Places, last).await?;
            past.end = last + length / PLACE_BYTES;
        }
        Ok(past)
    }

    /// The first height that is kept.
    pub(crate) fn start(&self) -> u64 {
        self.start
    }

    /// The first height that is not filed yet, or 0 if nothing is filed.
    pub(crate) fn end(&self) -> u64 {
        self.end
    }

    /// Treats the heights from `end` on as not filed, so that they are filed again.
    pub(crate) fn forget_from(&mut self, end: u64) {
        self.end = self.end.min(end);
    }

    /// The number of heights, from this one on, that can be filed together.
    pub(crate) fn room(height: u64) -> u64 {
        VALUES - height % VALUES
    }

    /// Files heights from `from` on, at most as many as [`room`](Self::room) allows. They are on
    /// disk when it returns.
    pub(crate) async fn add(&mut self, from: u64, entries: Vec<Entry>) -> Result<(), Error> {
        let (values, _) = self.file(Kind::Values, from - from % VALUES).await?;
        let (places, _) = self.file(Kind::Places, from - from % PLACES).await?;
        let (digests, length) = self.file(Kind::Digests, from - from % PLACES).await?;
        if length < BUCKETS * SLOTS * SLOT_BYTES {
            digests.resize(BUCKETS * SLOTS * SLOT_BYTES).await?;
        }

        // The first height that is ever filed has no previous value.
        let start = if from.is_multiple_of(VALUES) || self.end == 0 {
            0
        } else {
            let before = read_place(&places, from - 1).await?;
            before.offset + u64::from(before.length)
        };
        let (mut bytes, mut table) =
            (Vec::new(), Vec::with_capacity(entries.len() * PLACE_BYTES as usize));
        for entry in &entries {
            let offset = start + bytes.len() as u64;
            let (digest, value) =
                entry.as_ref().map_or((&[0; 32][..], &[][..]), |(digest, value)| {
                    (digest.as_ref(), value.as_slice())
                });
            let length =
                u32::try_from(value.len()).expect("blocks and certificates are far below 4 GiB");
            table.extend_from_slice(&offset.to_be_bytes());
            table.extend_from_slice(&length.to_be_bytes());
            table.extend_from_slice(&Crc32::checksum(value).to_be_bytes());
            table.extend_from_slice(digest);
            bytes.extend_from_slice(value);
        }
        let count = entries.len() as u64;
        values.write_at(start, bytes, WriteOptions::default()).await?;
        for (height, entry) in (from..).zip(&entries) {
            if let Some((digest, _)) = entry {
                note_digest(&digests, height, digest).await?;
            }
        }
        values.sync().await?;
        digests.sync().await?;
        // The places are written last, since the data to which they refer must exist first.
        places.write_at(from % PLACES * PLACE_BYTES, table, WriteOptions::default()).await?;
        places.sync().await?;
        if self.end == 0 {
            (self.start, self.oldest) = (from, from - from % VALUES);
        }
        self.end = from + count;
        Ok(())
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

    async fn value(&self, height: u64) -> Result<Option<V>, Error> {
        let Some(place) = self.place(height).await? else { return Ok(None) };
        let (values, size) = self.file(Kind::Values, height - height % VALUES).await?;
        let end = place.offset.saturating_add(place.length.into());
        if end <= size {
            let bytes =
                values.read_at(place.offset, place.length as usize, ReadOptions::default()).await?;
            let bytes = bytes.coalesce();
            if Crc32::checksum(bytes.as_ref()) == place.checksum
                && let Ok(value) = V::decode_cfg(Copying(bytes.as_ref()), &self.config)
            {
                return Ok(Some(value));
            }
        }
        // The node does not need past blocks to continue, and peers can request this one from
        // others.
        error!(height, partition = self.partition, "an archived block is corrupt");
        Ok(None)
    }

    /// The value with this digest.
    pub(crate) async fn find(&self, digest: &Digest) -> Result<Option<V>, Error> {
        let _turn = self.turn.lock().await;
        let mut end = self.end;
        while end > self.start {
            let first = (end - 1) - (end - 1) % PLACES;
            let (digests, length) = self.file(Kind::Digests, first).await?;
            if length >= BUCKETS * SLOTS * SLOT_BYTES {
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
    pub(crate) async fn prune(&mut self, least: u64) -> Result<(), Error> {
        self.start = self.start.max(least.min(self.end));
        while self.oldest + VALUES <= self.start {
            self.remove(Kind::Values, self.oldest).await?;
            self.oldest += VALUES;
            if self.oldest.is_multiple_of(PLACES) {
                self.remove(Kind::Places, self.oldest - PLACES).await?;
                self.remove(Kind::Digests, self.oldest - PLACES).await?;
            }
        }
        Ok(())
    }

    async fn place(&self, height: u64) -> Result<Option<Place>, Error> {
        if !(self.start..self.end).contains(&height) {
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

async fn read_place(places: &impl Blob, height: u64) -> Result<Place, Error> {
    let at = height % PLACES * PLACE_BYTES;
    let bytes = places.read_at(at, PLACE_BYTES as usize, ReadOptions::default()).await?.coalesce();
    let bytes = bytes.as_ref();
    let digest: [u8; 32] = bytes[16..].try_into().expect("a place has 48 bytes");
    Ok(Place {
        offset: u64::from_be_bytes(bytes[..8].try_into().expect("a place has 48 bytes")),
        length: u32::from_be_bytes(bytes[8..12].try_into().expect("a place has 48 bytes")),
        checksum: u32::from_be_bytes(bytes[12..16].try_into().expect("a place has 48 bytes")),
        digest: digest.into(),
    })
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
    let slots =
        digests.read_at(bucket * bytes, bytes as usize, ReadOptions::default()).await?.coalesce();
    let number = |slot: &[u8]| u32::from_be_bytes(slot.try_into().expect("a slot has four bytes"));
    Ok(slots.as_ref().chunks_exact(SLOT_BYTES as usize).map(number).collect())
}

/// Writes a height into the first free slot, starting at its digest's bucket, unless it is already
/// there.
async fn note_digest(digests: &impl Blob, height: u64, digest: &Digest) -> Result<(), Error> {
    let (mut bucket, tag) = hashed(digest);
    let place = u32::try_from(height % PLACES + 1).expect("a file has 2^20 heights");
    let noted = (tag << HEIGHT_BITS) | place;
    for _ in 0..BUCKETS {
        let slots = read_bucket(digests, bucket).await?;
        if slots.contains(&noted) {
            return Ok(());
        }
        if let Some(free) = slots.iter().position(|slot| *slot == 0) {
            let at = (bucket * SLOTS + free as u64) * SLOT_BYTES;
            return digests
                .write_at(at, noted.to_be_bytes().to_vec(), WriteOptions::default())
                .await;
        }
        bucket = (bucket + 1) % BUCKETS;
    }
    unreachable!("there are twice as many slots as heights")
}
