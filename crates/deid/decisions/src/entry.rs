//! The stored form of decisions, which `docs/spec/decisions.md` specifies.
//!
//! ```text
//!  file     "medveil-decisions-v1\n" · root · ciphertext of (frames · padding)
//!  frame    length in 4 bytes · an entry in Borsh
//!  entries  for each file: its path, its records, its end; at last the run's
//! ```
//!
//! Each entry but a path is a leaf of a Merkle tree, so an auditor can be shown single ones. Most
//! entries could be guessed, so each leaf has a secret salt.

use borsh::{BorshDeserialize, BorshSerialize};
use chacha20::ChaCha20Rng;
use medveil_deid_core::merkle::Hash;
use medveil_deid_core::study::{Prf, Study, Suite};
use rand_core::{Rng as _, SeedableRng as _};
use sha2::{Digest, Sha256};

use crate::decision::{FileDecisions, RecordDecisions, RunDecisions};

/// The name of the file in the folder of a release.
pub const FILE_NAME: &str = "decisions.sealed";

pub(crate) const MARK: &[u8] = b"medveil-decisions-v1\n";

pub(crate) const SALT_LENGTH: usize = 16;

#[derive(BorshSerialize, BorshDeserialize)]
pub(crate) enum Entry {
    /// The following entries are about the file with this path. The run's has an empty one.
    Path(String),
    Record(RecordDecisions),
    File(FileDecisions),
    Run(RunDecisions),
}

/// An [`Entry`] that is written from borrowed parts.
#[derive(BorshSerialize)]
pub(crate) enum EntryRef<'a> {
    Path(&'a str),
    Record(&'a RecordDecisions),
    File(&'a FileDecisions),
    Run(&'a RunDecisions),
}

/// The salts of the leaves, in their order.
pub(crate) struct Salts(ChaCha20Rng);

/// Encrypts or decrypts what follows the root.
pub(crate) struct Keystream(ChaCha20Rng);

impl Salts {
    pub(crate) fn new(study: &Study) -> Salts {
        Salts(ChaCha20Rng::from_seed(study.private_prf().tag(&[b"decisions/salts"])))
    }

    pub(crate) fn next(&mut self) -> [u8; SALT_LENGTH] {
        let mut salt = [0; SALT_LENGTH];
        self.0.fill_bytes(&mut salt);
        salt
    }
}

impl Keystream {
    /// The size of the pieces in which a file is processed. All but the last must be whole.
    pub(crate) const PIECE: usize = 4096;

    /// The root authenticates the content and selects the stream, as the tag does in SIV (RFC
    /// 5297). So equal decisions give equal files, and different ones never share a stream.
    pub(crate) fn new(study: &Study, root: &Hash) -> Keystream {
        Keystream(ChaCha20Rng::from_seed(study.private_prf().tag(&[b"decisions/stream", root])))
    }

    pub(crate) fn apply(&mut self, piece: &mut [u8]) {
        let mut stream = [0; Keystream::PIECE];
        self.0.fill_bytes(&mut stream);
        piece.iter_mut().zip(stream).for_each(|(byte, key)| *byte ^= key);
    }
}

/// The key of the leaves about one file. It binds them to its path.
pub(crate) fn leaf_key(suite: Suite, path: &str) -> Prf {
    let key = Sha256::new_with_prefix(b"medveil/decisions/v1").chain_update(path).finalize();
    Prf::new(suite, &key.into())
}

/// The size to which frames are padded. It tells their size only to within a quarter.
pub(crate) fn padded_size(size: u64) -> u64 {
    let step = (size.next_power_of_two() / 8).max(Keystream::PIECE as u64);
    (size + 1).next_multiple_of(step)
}

/// Turns salted entries into leaves, many at a time because that is several times faster.
pub(crate) struct LeafBatch {
    key: Prf,
    bytes: Vec<u8>,
    ends: Vec<usize>,
}

impl LeafBatch {
    /// A batch is worth hashing at this number of entries.
    pub(crate) const FULL: usize = 256;

    pub(crate) fn new(suite: Suite, path: &str) -> LeafBatch {
        LeafBatch { key: leaf_key(suite, path), bytes: Vec::new(), ends: Vec::new() }
    }

    pub(crate) fn push(&mut self, salt: [u8; SALT_LENGTH], entry: &[u8]) {
        self.bytes.extend_from_slice(&salt);
        self.bytes.extend_from_slice(entry);
        self.ends.push(self.bytes.len());
    }

    pub(crate) fn is_full(&self) -> bool {
        self.ends.len() >= LeafBatch::FULL
    }

    pub(crate) fn take(&mut self) -> Vec<Hash> {
        use medveil_deid_core::merkle::{leaves, records};
        let leaves = leaves(&self.key, records(&self.bytes, &self.ends));
        self.bytes.clear();
        self.ends.clear();
        leaves
    }
}
