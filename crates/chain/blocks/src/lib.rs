//! Blockchain data structures and the light client that verifies them.
//!
//! **For users** who verify proofs with a light client of their own.
//!
//! The crate contains the [genesis](Genesis), [blocks](Block) with their [headers](Header), and
//! [finality](Finality) by certificates of the [validators](ValidatorSet). The [light
//! client](LightClient) follows the validators from the genesis on. [`Evidence`] is a file
//! that proves values of the state, or their absence, and entries of blocks. The crate does no I/O
//! and does not know the meaning of transactions.
//!
//! ```text
//!  genesis file ---> LightClient: validators of epoch 0
//!                         |
//!                         |  links: one for each change of the validators,
//!                         |  signed by the validators before it
//!                         v
//!  validators of epoch e  --- certificate --->  header H'  --- parent hashes --->  header H
//!                                                                                      |
//!  state root: key = value, or no such key  <------------------------------------------+
//!  transaction, receipt and event roots: entry i of block H  <-------------------------+
//! ```
//!
//! # Assumptions of a verified statement
//!
//! - More than two thirds of the validators of every epoch between genesis and the header follow
//!   the protocol, **also after they have left**. Whoever collects the keys of a quorum of an old
//!   set can sign another history from there on. So members destroy the keys of removed validators,
//!   and a verifier that knows a recent header starts from it ([`LightClient::from_checkpoint`]).
//! - SHA-256 is collision resistant, and Ed25519 (ZIP-215 rules) cannot be forged. Under the
//!   national [suite](CryptoSuite), SM3 and SM2 take their places, except in proofs of the state.
//! - The genesis file is the right one.
//!
//! # Encodings
//!
//! Every value has exactly one encoding: decoding refuses all others, and trailing bytes. Integers
//! are big-endian. Lengths and the fields of commonware's types are minimal varints.
//! `tests/vectors.rs` pins the encodings by their hashes.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `genesis` | the beginning of a chain |
//! | `block`, `header`, `entry` | blocks, their headers, and the trees over their entries |
//! | `certificate`, `validators` | finality: the signatures of a quorum of an epoch's validators |
//! | `suite`, `votes` | the international and the national algorithms; votes under either |
//! | `light_client` | following the validators without the blocks |
//! | `claim`, `evidence` | statements that a header proves, and a file of them |

mod block;
mod certificate;
mod claim;
mod entry;
mod evidence;
mod genesis;
mod header;
mod light_client;
mod suite;
mod validators;
mod votes;

pub use block::{Block, Body, MAX_BLOCK_BYTES, MAX_ENTRIES};
pub use bytes::Bytes;
pub use certificate::{Certificate, Finality, MAX_DESCENDANTS, Scheme, scheme_namespace};
pub use claim::{
    AbsenceProof, CHUNK_BYTES, Claim, MAX_KEY_BYTES, MAX_VALUE_BYTES, PresenceProof, StateProof,
};
pub use commonware_codec::Error as CodecError;
pub use commonware_cryptography::{ed25519::PublicKey, sha256::Digest};
pub use entry::{EntryKind, EntryProof, EntryTree};
pub use evidence::{Evidence, EvidenceError, MAX_EVIDENCE_BYTES, Verified};
pub use genesis::{Genesis, GenesisError};
pub use header::{Header, OperationsRange};
pub use light_client::{LightClient, Link, Untrusted};
pub use suite::CryptoSuite;
pub use validators::{MAX_VALIDATORS, ValidatorSet, ValidatorSetError};
pub use votes::VoteScheme;

/// The public key of these bytes (RFC 8032, 5.1.5).
///
/// # Errors
/// Fails if they are not a point of the curve.
pub fn public_key(bytes: &[u8; 32]) -> Result<PublicKey, CodecError> {
    decode(bytes)
}

/// Decodes a value that takes up all of `bytes`.
///
/// # Errors
/// Fails on malformed, non-canonical or trailing bytes.
fn decode<T: commonware_codec::Read<Cfg = ()>>(bytes: &[u8]) -> Result<T, CodecError> {
    commonware_codec::Decode::decode_cfg(commonware_codec::Copying(bytes), &())
}
