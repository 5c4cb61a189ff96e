//! Transactions, in which accounts request actions.
//!
//! ```text
//! format 1 | chain 32 | account 32 | signer 1 + 32 or 33 | nonce 8 | expires 8 | action 2 + ..
//! \______________________________ digest = the transaction's id ______________________________/
//!
//! signature 1 + ..
//! ```
//!
//! The digest covers everything except the signature, also the signer's key. So a signature cannot
//! be moved to another key, and another spelling of the signature changes nothing on the ledger.

use std::fmt;

use borsh::BorshSerialize;
use serde::Serialize;

use crate::action::Action;
use crate::encoding::{self, Canonical, DecodeError};
use crate::id::{AccountId, ChainId, Digest};
use crate::public_key::{PublicKey, Suite};
use crate::signature::{RelyingParty, Signature, SignatureRefusal, SigningKey};

/// The size limit of transactions, in bytes. The parameter `max-transaction-bytes` may be lower.
pub const MAX_TRANSACTION_BYTES: usize = 64 * 1024;

/// The format of transactions that this software knows.
pub const FORMAT: u8 = 1;

/// The domain of transaction digests.
const DOMAIN: &str = "medveil/transaction/1";

/// The body of a transaction, which is everything except the signature.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, Serialize)]
pub struct Body {
    /// The chain of the transaction.
    pub chain: ChainId,
    /// The account that requests the action.
    pub account: AccountId,
    /// The key of the account that signs.
    pub signer: PublicKey,
    /// The number of earlier transactions of the account.
    pub nonce: u64,
    /// The last height at which a block may include it.
    pub expires: u64,
    /// The action.
    pub action: Action,
}

impl Body {
    /// The transaction's id.
    pub fn digest(&self) -> Digest {
        let mut bytes = Vec::with_capacity(256);
        self.write(&mut bytes);
        digest(&bytes)
    }

    /// Signs the transaction with a key of the account. Unless that key is `signer`, nodes refuse
    /// the signature.
    pub fn sign(self, key: &SigningKey) -> Transaction {
        let mut bytes = Vec::with_capacity(256);
        self.write(&mut bytes);
        let digest = digest(&bytes);
        let signature = key.sign_digest(digest);
        signature.encode_into(&mut bytes);
        Transaction { body: self, signature, digest, length: bytes.len() }
    }

    fn write(&self, bytes: &mut Vec<u8>) {
        bytes.push(FORMAT);
        BorshSerialize::serialize(self, bytes).expect("writing into memory does not fail");
    }
}

/// A signed transaction whose signature has not been checked.
#[derive(Clone, PartialEq, Eq)]
pub struct Transaction {
    body: Body,
    signature: Signature,
    digest: Digest,
    length: usize,
}

impl Transaction {
    /// Makes a transaction from a body and a signature that was made elsewhere, such as by a
    /// passkey.
    ///
    /// # Errors
    /// [`DecodeError::SuiteMismatch`] if key and signature belong to different suites,
    /// [`DecodeError::TooLarge`].
    pub fn new(body: Body, signature: Signature) -> Result<Self, DecodeError> {
        check_suites(&body.signer, &signature)?;
        let mut bytes = Vec::with_capacity(256);
        body.write(&mut bytes);
        let digest = digest(&bytes);
        signature.encode_into(&mut bytes);
        check_length(bytes.len())?;
        Ok(Transaction { body, signature, digest, length: bytes.len() })
    }

    /// Reads a transaction.
    ///
    /// # Errors
    /// [`DecodeError`] with the offset of the first fault.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        check_length(bytes.len())?;
        let (total, mut rest) = (bytes.len(), bytes);
        let rest = &mut rest;
        let format: u8 = encoding::part(total, rest)?;
        if format != FORMAT {
            return Err(DecodeError::UnknownFormat { found: format, expected: FORMAT });
        }
        let chain = encoding::part(total, rest)?;
        let account = encoding::part(total, rest)?;
        known_suite(total, rest)?;
        let signer = encoding::part(total, rest)?;
        let nonce = encoding::part(total, rest)?;
        let expires = encoding::part(total, rest)?;
        let action = Action::read(total, rest)?;
        let body = Body { chain, account, signer, nonce, expires, action };
        let signed = total - rest.len();
        known_suite(total, rest)?;
        let signature: Signature = encoding::part(total, rest)?;
        encoding::end(rest)?;
        check_suites(&body.signer, &signature)?;
        Ok(Transaction { body, signature, digest: digest(&bytes[..signed]), length: total })
    }

    /// The canonical bytes.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(self.length);
        self.body.write(&mut bytes);
        self.signature.encode_into(&mut bytes);
        bytes
    }

    /// The number of canonical bytes.
    pub fn encoded_len(&self) -> usize {
        self.length
    }

    /// The transaction's id.
    pub fn digest(&self) -> Digest {
        self.digest
    }

    /// The action.
    pub fn body(&self) -> &Body {
        &self.body
    }

    /// The signature, checked or not.
    pub fn signature(&self) -> &Signature {
        &self.signature
    }

    /// **Skips the check of the signature.** Use it only for transactions that
    /// [`verify_signatures`](crate::verify_signatures) has accepted before in this process.
    pub fn assume_signature_verified(self) -> Verified {
        Verified(self)
    }
}

impl fmt::Debug for Transaction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Transaction")
            .field("digest", &self.digest)
            .field("body", &self.body)
            .finish()
    }
}

/// A transaction whose signature matches the key that it names. Whether the key belongs to the
/// account is checked against the state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Verified(Transaction);

impl Verified {
    /// Checks the signature.
    ///
    /// # Errors
    /// [`SignatureRefusal`]: the check that fails.
    pub fn check(transaction: Transaction, party: &RelyingParty) -> Result<Self, SignatureRefusal> {
        crate::signature::verify(party, &transaction)?;
        Ok(Verified(transaction))
    }
}

impl std::ops::Deref for Verified {
    type Target = Transaction;

    fn deref(&self) -> &Transaction {
        &self.0
    }
}

fn digest(signed: &[u8]) -> Digest {
    Digest::of(DOMAIN, &[signed])
}

fn check_length(bytes: usize) -> Result<(), DecodeError> {
    if bytes > MAX_TRANSACTION_BYTES {
        return Err(DecodeError::TooLarge { bytes, limit: MAX_TRANSACTION_BYTES });
    }
    Ok(())
}

fn check_suites(key: &PublicKey, signature: &Signature) -> Result<(), DecodeError> {
    let (key, signature) = (key.suite(), signature.suite());
    if key == signature {
        return Ok(());
    }
    Err(DecodeError::SuiteMismatch { key: key.name(), signature: signature.name() })
}

/// Reports an unknown suite by name. The general decoder would only call it malformed.
fn known_suite(total: usize, rest: &[u8]) -> Result<(), DecodeError> {
    match rest.first() {
        Some(number) if Suite::from_number(*number).is_none() => {
            Err(DecodeError::UnknownSuite { number: *number, at: total - rest.len() })
        }
        _ => Ok(()),
    }
}
