//! Follows the validators of a chain without its blocks.

use bytes::BufMut;
use commonware_codec::{Buf, EncodeSize, Error as CodecError, Read, ReadExt as _, Write};

use crate::{Finality, Genesis, Header, ValidatorSet};

/// The reason why a header, or a change of validators, is not trusted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Untrusted {
    /// The header does not fit the genesis: it names another chain, its epoch does not match its
    /// height, or next validators are missing or not due.
    #[error("the header at height {height} does not match the genesis")]
    Misplaced {
        /// The header's height.
        height: u64,
    },
    /// A header is not the child of the previous one.
    #[error("the header of height {height} does not follow the one before it")]
    BrokenAncestry {
        /// The height of the child.
        height: u64,
    },
    /// The certificate is for another block.
    #[error("the certificate is not for the block of height {height}")]
    OtherBlock {
        /// The height of the block that the certificate should confirm.
        height: u64,
    },
    /// The certificate was signed in another epoch.
    #[error("the certificate is of epoch {certificate}, the header of epoch {header}")]
    OtherEpoch {
        /// The epoch of the certificate.
        certificate: u64,
        /// The epoch of the header.
        header: u64,
    },
    /// The header names validators other than the known ones.
    #[error("the header of epoch {epoch} names other validators than those known for it")]
    OtherValidators {
        /// The epoch of the header.
        epoch: u64,
    },
    /// No quorum signed the certificate.
    #[error("the certificate of height {height} is not signed by a quorum")]
    NotSigned {
        /// The height of the block.
        height: u64,
    },
    /// The certificate's epoch is before the first epoch whose validators are known.
    #[error("epoch {epoch} precedes epoch {known_from}, the first with known validators")]
    TooOld {
        /// The epoch of the certificate.
        epoch: u64,
        /// The first epoch whose validators are known.
        known_from: u64,
    },
    /// The header of a link does not commit to the next validators that the link contains.
    #[error("the header of height {height} does not commit to the validators that follow")]
    OtherNextValidators {
        /// The height of the header.
        height: u64,
    },
    /// The link does not change the validators.
    #[error("the link at height {height} does not change the validators")]
    NoChange {
        /// The height of its header.
        height: u64,
    },
}

/// A change of the validators: the last header of an epoch, which is final, and the new validators
/// to which it commits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Link {
    /// The last header of the epoch.
    pub header: Header,
    /// The proof that the header is final, by the validators before the change.
    pub finality: Finality,
    /// The validators after the change.
    pub next: ValidatorSet,
}

/// Knows the validators of a chain from a certain epoch on, and checks headers with them.
///
/// Epochs without a change of the validators need no link. Every header contains the digest of its
/// validators. So if a quorum of a set signs a header of a later epoch, it confirms that the set is
/// still in office.
#[derive(Clone, Debug)]
pub struct LightClient {
    genesis: Genesis,
    validators: ValidatorSet,
    known_from: u64,
}

impl LightClient {
    /// A client that trusts only the genesis.
    pub fn new(genesis: Genesis) -> Self {
        let validators = genesis.validators().clone();
        Self { genesis, validators, known_from: 0 }
    }

    /// A client that starts with the validators of a given epoch. **They are not checked**, so take
    /// them from a verified header.
    pub fn from_checkpoint(genesis: Genesis, epoch: u64, validators: ValidatorSet) -> Self {
        Self { genesis, validators, known_from: epoch }
    }

    /// The chain's genesis.
    pub fn genesis(&self) -> &Genesis {
        &self.genesis
    }

    /// The latest known validators.
    pub fn validators(&self) -> &ValidatorSet {
        &self.validators
    }

    /// Changes to the new validators of a link.
    ///
    /// # Errors
    /// Names the first fault. The client is then unchanged.
    pub fn follow(&mut self, link: &Link) -> Result<(), Untrusted> {
        let height = link.header.height;
        let next = link.next.digest();
        if link.header.next_validators != Some(next) {
            return Err(Untrusted::OtherNextValidators { height });
        }
        if link.header.validators == next {
            return Err(Untrusted::NoChange { height });
        }
        // The certificate must come from the epoch that ends, since later blocks belong to the next
        // validators.
        if link.finality.epoch() != link.header.epoch {
            return Err(Untrusted::OtherEpoch {
                certificate: link.finality.epoch(),
                header: link.header.epoch,
            });
        }
        self.verify(&link.header, &link.finality)?;
        self.validators = link.next.clone();
        self.known_from = link.header.epoch + 1;
        Ok(())
    }

    /// Checks that a header is final.
    ///
    /// # Errors
    /// Names the first fault, or tells that the certificate is older than the known validators.
    pub fn verify(&self, header: &Header, finality: &Finality) -> Result<(), Untrusted> {
        if finality.epoch() < self.known_from {
            return Err(Untrusted::TooOld { epoch: finality.epoch(), known_from: self.known_from });
        }
        finality.verify(header, &self.validators, &self.genesis)
    }
}

impl Write for Link {
    fn write(&self, buf: &mut impl BufMut) {
        self.header.write(buf);
        self.finality.write(buf);
        self.next.write(buf);
    }
}

impl EncodeSize for Link {
    fn encode_size(&self) -> usize {
        self.header.encode_size() + self.finality.encode_size() + self.next.encode_size()
    }
}

impl Read for Link {
    type Cfg = ();

    fn read_cfg(buf: &mut impl Buf, (): &()) -> Result<Self, CodecError> {
        Ok(Self {
            header: Header::read(buf)?,
            finality: Finality::read(buf)?,
            next: ValidatorSet::read(buf)?,
        })
    }
}
