//! The stored form of decisions, which `docs/spec/decisions.md` specifies.
//!
//! ```text
//!  file     "medveil-decisions-v1\n" · root · ciphertext of (frames · padding)
//!  frame    length in 4 bytes · an entry in Borsh
//!  entries  for each file: its path, its records, its end; at last the run's
//! ```
//!
//! Each entry but a path is a leaf of a [Merkle tree](crate::tree), so an auditor can be shown
//! single ones. Most entries could be guessed, so each leaf has a secret salt.

use std::io::{self, Write};

use borsh::{BorshDeserialize, BorshSerialize};
use chacha20::ChaCha20Rng;
use medveil_deid_core::merkle::Hash;
use medveil_deid_core::study::Study;
use rand_core::{Rng as _, SeedableRng as _};

use crate::decision::{FileDecisions, RecordDecisions, RunDecisions};

/// The name of the file in the folder of a release.
pub const FILE_NAME: &str = "decisions.sealed";

pub(crate) const MARK: &[u8] = b"medveil-decisions-v1\n";

pub(crate) type Salt = [u8; 16];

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

impl EntryRef<'_> {
    /// Writes its frame, and leaves its own bytes in `bytes`.
    pub(crate) fn write(&self, bytes: &mut Vec<u8>, out: &mut impl Write) -> io::Result<()> {
        bytes.clear();
        borsh::to_writer(&mut *bytes, self)?;
        let length = u32::try_from(bytes.len()).map_err(io::Error::other)?;
        out.write_all(&length.to_le_bytes())?;
        out.write_all(bytes)
    }
}

impl Salts {
    pub(crate) fn new(study: &Study) -> Salts {
        Salts(ChaCha20Rng::from_seed(study.private_prf().tag(&[b"decisions/salts"])))
    }

    pub(crate) fn next(&mut self) -> Salt {
        let mut salt = Salt::default();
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

/// The size to which frames are padded. It tells their size only to within a quarter.
pub(crate) fn padded_size(size: u64) -> u64 {
    let step = (size.next_power_of_two() / 8).max(Keystream::PIECE as u64);
    (size + 1).next_multiple_of(step)
}
