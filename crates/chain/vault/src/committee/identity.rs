//! Identities, which bind a wrapped key to one use.

use std::fmt;

use borsh::{BorshDeserialize, BorshSerialize};

use crate::Digest;
use crate::digest::tagged_hash;
use crate::envelope::Subject;

/// Names one wrapped key by chain, object, data, policy and version. If any of these differs, the
/// identity differs, and the partials for one identity do not open the key of another.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, BorshSerialize, BorshDeserialize)]
pub struct Identity(pub Digest);

impl Identity {
    /// Computes an identity. `chain` is the ledger's id, `commitment` the ledger's digest of the
    /// data (the release's root), and `policy` the digest of the contract's policy.
    pub fn new(
        chain: &Digest,
        subject: &Subject,
        commitment: &Digest,
        policy: &Digest,
    ) -> Identity {
        Identity(tagged_hash(
            "medveil/vault/identity/v1",
            &[
                &chain.0,
                &subject.object.0,
                &commitment.0,
                &policy.0,
                &subject.version.to_le_bytes(),
            ],
        ))
    }
}

impl fmt::Debug for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Identity({})", self.0)
    }
}

impl fmt::Display for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The domain of all signatures with shares of the committee's key.
pub(super) const NAMESPACE: &[u8] = b"medveil/vault/release/v1";
