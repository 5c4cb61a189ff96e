//! Counts identities that got the pseudonym of another one, while pseudonyms are written.

use std::collections::{BTreeMap, HashSet};
use std::sync::{Mutex, PoisonError};

use borsh::{BorshDeserialize, BorshSerialize};
use foldhash::fast::FixedState;
use medveil_anonymity::fingerprint::{SEED, push, spread};

/// The identities behind each pseudonym, in bounded memory. If there are too many pseudonyms, a
/// uniform sample is followed, and the count is an estimate. The count depends only on the values,
/// not on threads or order.
pub struct Merged {
    space: Space,
    shards: Vec<Mutex<Shard>>,
}

/// The pseudonyms of several columns. A recipient joins those of one space, in any table.
#[derive(Default)]
pub struct PseudonymSpaces(BTreeMap<Space, Merged>);

/// A namespace, with the column's label if the pseudonyms are for that column alone.
type Space = (String, String);

/// The pseudonyms that one partition of a table has given.
#[derive(BorshSerialize, BorshDeserialize)]
pub struct Given(Vec<Shard>);

#[derive(Default, BorshSerialize, BorshDeserialize)]
struct Shard {
    /// A pseudonym is followed if its hash ends in this number of zero bits.
    level: u32,
    /// The hashes of pseudonyms, each with the hash of its identity.
    given: HashSet<(u64, u64), FixedState>,
}

/// The number of locks. There are many, so that threads seldom wait for each other.
const SHARDS: usize = 64;
/// The highest number of pairs in a shard: about 20 MB in total.
const MOST: usize = 1 << 14;

impl Merged {
    /// The length from which pseudonyms are not counted. With this number of bits, a hundred
    /// million identities share a pseudonym with a probability below 0.001.
    pub(super) const BITS: usize = 64;

    pub(super) fn new(space: Space) -> Merged {
        Merged { space, shards: std::iter::repeat_with(Mutex::default).take(SHARDS).collect() }
    }

    /// Notes a pseudonym, with the tag of the identity that got it.
    pub(super) fn add(&self, pseudonym: &str, identity: &[u8; 32]) {
        let hash = spread(push(SEED, pseudonym));
        let identity = u64::from_be_bytes(identity[..8].try_into().expect("a tag has 32 bytes"));
        let shard = &self.shards[(hash >> 32) as usize % SHARDS];
        // The data are still good for counting if another thread panicked.
        let mut shard = shard.lock().unwrap_or_else(PoisonError::into_inner);
        if hash.trailing_zeros() < shard.level {
            return;
        }
        shard.given.insert((hash, identity));
        shard.trim();
    }

    /// Takes out what was noted, for the count over the whole table.
    pub fn take(&self) -> Given {
        let take = |shard: &Mutex<Shard>| {
            std::mem::take(&mut *shard.lock().unwrap_or_else(PoisonError::into_inner))
        };
        Given(self.shards.iter().map(take).collect())
    }

    /// Adds the pseudonyms of another partition.
    pub fn join(&self, part: Given) {
        for (shard, theirs) in self.shards.iter().zip(part.0) {
            let mut shard = shard.lock().unwrap_or_else(PoisonError::into_inner);
            let level = shard.level.max(theirs.level);
            shard.level = level;
            shard.given.extend(theirs.given);
            shard.given.retain(|(hash, _)| hash.trailing_zeros() >= level);
            shard.trim();
        }
    }

    /// The number of identities with a pseudonym that another identity already had.
    pub(super) fn count(&self) -> u64 {
        let of_shard = |shard: &Mutex<Shard>| {
            let shard = shard.lock().unwrap_or_else(PoisonError::into_inner);
            let pseudonyms: HashSet<u64, FixedState> =
                shard.given.iter().map(|(hash, _)| *hash).collect();
            ((shard.given.len() - pseudonyms.len()) as u64) << shard.level
        };
        self.shards.iter().map(of_shard).sum()
    }
}

impl PseudonymSpaces {
    /// Takes over the pseudonyms of a column, and counts the merged identities of its whole space.
    pub fn add(&mut self, column: &Merged) -> u64 {
        let space = column.space.clone();
        let all = self.0.entry(space).or_insert_with_key(|space| Merged::new(space.clone()));
        all.join(column.take());
        all.count()
    }
}

impl Shard {
    fn trim(&mut self) {
        while self.given.len() > MOST {
            self.level += 1;
            self.given.retain(|(hash, _)| hash.trailing_zeros() >= self.level);
        }
    }
}
