//! A member's statement that it has destroyed its shard of an object.

use borsh::{BorshDeserialize, BorshSerialize};

use super::identity::Identity;
use crate::digest::tagged_hash;
use crate::encoding::Canonical;
use crate::envelope::Subject;
use crate::{Digest, Member};

/// A member's statement that it has shredded its shard and will release no key for the object. The
/// member signs its digest, or the transaction that carries it.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Attestation {
    /// The id of the ledger.
    pub chain: Digest,
    /// The member that states it.
    pub member: Member,
    /// The object and version that was destroyed.
    pub subject: Subject,
    /// The identity that was taken off the release list.
    pub identity: Identity,
    /// The order on the ledger that demanded the destruction.
    pub order: Digest,
    /// The manifest of the shredded object.
    pub manifest: Digest,
    /// The shard that the member held, if it held one.
    pub shard: Option<u8>,
    /// The number of deleted segment files.
    pub segments: u64,
    /// The size of these files, in bytes.
    pub bytes: u64,
}

impl Attestation {
    /// The digest that is signed.
    pub fn digest(&self) -> Digest {
        tagged_hash("medveil/vault/attestation/v1", &[&self.encode()])
    }
}
