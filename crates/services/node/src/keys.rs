//! Key files of a node. [`medveil_protocol::keys`] has their format; this module adds the
//! consensus engine's key, which clients do not need.

use std::{fmt, path::Path};

use medveil_engine::NodeKey;
use medveil_ledger::{
    AccountId, OrganisationId, PublicKey, SigningKey, Suite, state::validators::Address,
};
pub use medveil_protocol::keys::Kind;
pub(crate) use medveil_protocol::keys::{passphrase, passphrase_of, read_text};
use medveil_protocol::{AccountKey, Refusal, keys};
use zeroize::Zeroizing;

/// The content of a key file. It is erased when dropped.
pub struct KeyFile(keys::KeyFile);

impl KeyFile {
    /// Generates a key.
    ///
    /// # Errors
    /// As [`keys::KeyFile::generate`].
    pub fn generate(kind: Kind, suite: Suite) -> Result<Self, Refusal> {
        keys::KeyFile::generate(kind, suite).map(Self)
    }

    /// Reads a key file of a given kind.
    ///
    /// # Errors
    /// As [`keys::KeyFile::read`].
    pub fn read(path: &Path, kind: Kind) -> Result<Self, Refusal> {
        keys::KeyFile::read(path, kind).map(Self)
    }

    /// Writes a new key file that only its owner can read.
    ///
    /// # Errors
    /// Fails if the file exists or cannot be written.
    pub fn write(&self, path: &Path) -> Result<(), Refusal> {
        self.0.write(path)
    }

    /// The same key, for an account whose first key was another one.
    pub fn with_account(self, account: AccountId) -> Self {
        Self(self.0.with_account(account))
    }

    /// The account that the file names; `None` if it is that of the key itself.
    pub fn account(&self) -> Option<AccountId> {
        self.0.account()
    }

    /// The public key.
    pub fn public(&self) -> PublicKey {
        self.0.public()
    }

    /// See [`keys::KeyFile::holder_seed`].
    pub fn holder_seed(&self, hospital: OrganisationId) -> Zeroizing<[u8; 32]> {
        self.0.holder_seed(hospital)
    }

    /// See [`keys::KeyFile::expose_backup_secret`].
    pub(crate) fn expose_backup_secret(&self) -> Option<&[u8; 32]> {
        self.0.expose_backup_secret()
    }

    /// The key that votes and connects; `None` for a key of another kind.
    pub fn node_key(&self) -> Option<NodeKey> {
        self.0.expose_node_seed().map(|seed| NodeKey::from_seed(*seed))
    }

    /// The address of this node's seat on a national chain. A key of another kind changes nothing.
    pub fn national_address(&self, address: Address) -> Address {
        match self.node_key() {
            Some(key) => address.with_sm2_key(key.sm2().verifying_key().to_compressed()),
            None => address,
        }
    }

    /// The key that signs transactions, and proves the possession of a seat.
    pub fn signing_key(&self) -> SigningKey {
        self.0.signing_key()
    }
}

impl fmt::Debug for KeyFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl From<KeyFile> for AccountKey {
    fn from(file: KeyFile) -> Self {
        file.0.into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_node_key_votes_and_it_has_the_public_key_of_its_file() {
        let file = KeyFile::generate(Kind::Node, Suite::Ed25519).unwrap();
        assert_eq!(file.node_key().unwrap().public().as_ref(), file.public().bytes());
        assert!(KeyFile::generate(Kind::Account, Suite::Ed25519).unwrap().node_key().is_none());
    }
}
