//! Data keys, wrapped to the committee.

use borsh::{BorshDeserialize, BorshSerialize};
use commonware_codec::{Copying, DecodeExt, Encode};
use commonware_cryptography::bls12381::primitives::group::G2;
use commonware_cryptography::bls12381::primitives::variant::MinPk;
use commonware_cryptography::bls12381::tle;
use rand_core::CryptoRng;
use zeroize::Zeroizing;

use super::group::Committee;
use super::identity::{Identity, NAMESPACE};
use crate::DataKey;

/// A data key that a quorum of the committee can open for one identity. It is on the ledger and not
/// secret.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct WrappedKey([u8; 112]);

/// The reason why a key cannot be wrapped, or a wrapped key is invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WrapError {
    /// The committee's key would keep nothing secret.
    #[error("the committee's key is invalid")]
    BadKey,
    /// The bytes do not encode a wrapped key.
    #[error("not a wrapped key")]
    Malformed,
}

impl WrappedKey {
    /// Wraps `key` for `identity`.
    ///
    /// # Errors
    /// [`WrapError::BadKey`], which cannot happen with a key from a ceremony.
    pub fn wrap(
        committee: &Committee,
        identity: &Identity,
        key: &DataKey,
        rng: &mut impl CryptoRng,
    ) -> Result<WrappedKey, WrapError> {
        let block = Zeroizing::new(tle::Block::new(*key.expose()));
        let target = (NAMESPACE, identity.0.as_ref());
        let wrapped = tle::encrypt::<_, MinPk>(rng, *committee.key(), target, &block)
            .map_err(|tle::Error::InvalidPublicKey| WrapError::BadKey)?;
        Ok(WrappedKey(wrapped.encode().as_ref().try_into().expect("48 + 32 + 32 = 112 bytes")))
    }

    /// Checks the form of a wrapped key, as the ledger does before it accepts one. Only opening it
    /// shows whether it opens.
    ///
    /// # Errors
    /// [`WrapError::Malformed`].
    pub fn check(&self) -> Result<(), WrapError> {
        self.parse().map(|_| ())
    }

    /// Opens the key with the committee's signature of the identity.
    pub(super) fn open(&self, release: &G2) -> Option<DataKey> {
        let block = Zeroizing::new(tle::decrypt::<MinPk>(release, &self.parse().ok()?)?);
        Some(DataKey::from_bytes(block.as_ref().try_into().expect("a block has 32 bytes")))
    }

    fn parse(&self) -> Result<tle::Ciphertext<MinPk>, WrapError> {
        tle::Ciphertext::decode(Copying(&self.0)).map_err(|_| WrapError::Malformed)
    }
}
