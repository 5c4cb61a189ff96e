//! Signatures, which authorise transactions.
//!
//! There are a few suites. Each has one acceptance rule, which is the same on every replica and in
//! every batch: [`ed25519`] (ZIP 215), [`sm2`] (GB/T 32918.2) and
//! [`webauthn`] (passkeys, with P-256 or [`rsa`]). The signature is not a part of a transaction's
//! id. So a second valid spelling of a signature changes nothing on the ledger.

pub mod ed25519;
pub mod rsa;
pub mod sm2;
pub mod webauthn;

use std::fmt;

use borsh::io::{Read, Result as IoResult};
use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use crate::encoding::invalid;
use crate::id::{ChainId, Digest};
use crate::public_key::{PublicKey, Suite};
use crate::refusal::refusals;
use crate::transaction::Transaction;

/// A signature over a transaction's digest.
#[derive(Clone, PartialEq, Eq)]
pub enum Signature {
    /// R and s (RFC 8032, 5.1.6) over the 32 bytes of the digest.
    Ed25519([u8; 64]),
    /// r and s over the 32 bytes of the digest, with the identity [`sm2::IDENTITY`].
    Sm2([u8; 64]),
    /// A passkey's assertion. Its challenge is the digest.
    WebAuthn(Box<Assertion>),
    /// The assertion of a passkey that signs with RSA.
    WebAuthnRsa(Box<RsaAssertion>),
}

/// The answer of an authenticator (Web Authentication Level 2, 5.2.2). The signature is converted
/// from DER to r and low s.
#[derive(Clone, PartialEq, Eq, BorshSerialize)]
pub struct Assertion {
    /// `authenticatorData`.
    pub authenticator_data: Vec<u8>,
    /// `clientDataJSON`.
    pub client_data_json: Vec<u8>,
    /// r and s, each 32 bytes, s at most half the order.
    pub signature: [u8; 64],
}

/// The answer of an authenticator that signs with RSA. It contains the key, since the ledger has
/// only its digest.
#[derive(Clone, PartialEq, Eq, BorshSerialize)]
pub struct RsaAssertion {
    /// `authenticatorData`.
    pub authenticator_data: Vec<u8>,
    /// `clientDataJSON`.
    pub client_data_json: Vec<u8>,
    /// The modulus, big-endian; the exponent is 65537.
    pub modulus: [u8; rsa::BYTES],
    /// RSASSA-PKCS1-v1_5 with SHA-256.
    pub signature: [u8; rsa::BYTES],
}

impl Assertion {
    /// The size limit of `authenticatorData`. It has room for the header and extensions, but not
    /// for an attested credential.
    pub const MAX_AUTHENTICATOR_DATA: usize = 512;

    /// The size limit of `clientDataJSON`.
    pub const MAX_CLIENT_DATA: usize = 1024;
}

impl Signature {
    /// The suite.
    pub const fn suite(&self) -> Suite {
        match self {
            Signature::Ed25519(_) => Suite::Ed25519,
            Signature::Sm2(_) => Suite::Sm2,
            Signature::WebAuthn(_) => Suite::WebAuthn,
            Signature::WebAuthnRsa(_) => Suite::WebAuthnRsa,
        }
    }

    /// `clientDataJSON` of a passkey's assertion.
    pub(crate) fn client_data_json(&self) -> Option<&[u8]> {
        match self {
            Signature::WebAuthn(assertion) => Some(&assertion.client_data_json),
            Signature::WebAuthnRsa(assertion) => Some(&assertion.client_data_json),
            Signature::Ed25519(_) | Signature::Sm2(_) => None,
        }
    }
}

impl fmt::Debug for Signature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // The origin in an assertion may name a person's device. A log only needs the suite.
        write!(f, "Signature({})", self.suite())
    }
}

impl fmt::Debug for Assertion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Assertion")
    }
}

impl fmt::Debug for RsaAssertion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RsaAssertion")
    }
}

impl BorshSerialize for Signature {
    fn serialize<W: borsh::io::Write>(&self, writer: &mut W) -> IoResult<()> {
        writer.write_all(&[self.suite() as u8])?;
        match self {
            Signature::Ed25519(bytes) | Signature::Sm2(bytes) => writer.write_all(bytes),
            Signature::WebAuthn(assertion) => assertion.serialize(writer),
            Signature::WebAuthnRsa(assertion) => assertion.serialize(writer),
        }
    }
}

impl BorshDeserialize for Signature {
    fn deserialize_reader<R: Read>(reader: &mut R) -> IoResult<Self> {
        let number = u8::deserialize_reader(reader)?;
        match Suite::from_number(number) {
            Some(Suite::Ed25519) => <[u8; 64]>::deserialize_reader(reader).map(Signature::Ed25519),
            Some(Suite::Sm2) => <[u8; 64]>::deserialize_reader(reader).map(Signature::Sm2),
            Some(Suite::WebAuthn) => Assertion::deserialize_reader(reader)
                .map(|assertion| Signature::WebAuthn(Box::new(assertion))),
            Some(Suite::WebAuthnRsa) => RsaAssertion::deserialize_reader(reader)
                .map(|assertion| Signature::WebAuthnRsa(Box::new(assertion))),
            None => Err(invalid(format!("unknown signature suite {number}"))),
        }
    }
}

impl BorshDeserialize for Assertion {
    fn deserialize_reader<R: Read>(reader: &mut R) -> IoResult<Self> {
        let authenticator_data = bounded(reader, Assertion::MAX_AUTHENTICATOR_DATA)?;
        let client_data_json = bounded(reader, Assertion::MAX_CLIENT_DATA)?;
        let signature = <[u8; 64]>::deserialize_reader(reader)?;
        Ok(Assertion { authenticator_data, client_data_json, signature })
    }
}

impl BorshDeserialize for RsaAssertion {
    fn deserialize_reader<R: Read>(reader: &mut R) -> IoResult<Self> {
        Ok(RsaAssertion {
            authenticator_data: bounded(reader, Assertion::MAX_AUTHENTICATOR_DATA)?,
            client_data_json: bounded(reader, Assertion::MAX_CLIENT_DATA)?,
            modulus: <[u8; rsa::BYTES]>::deserialize_reader(reader)?,
            signature: <[u8; rsa::BYTES]>::deserialize_reader(reader)?,
        })
    }
}

fn bounded<R: Read>(reader: &mut R, limit: usize) -> IoResult<Vec<u8>> {
    let length = u32::deserialize_reader(reader)? as usize;
    if length > limit {
        return Err(invalid(format!("{length} bytes where at most {limit} are allowed")));
    }
    let mut bytes = vec![0; length];
    reader.read_exact(&mut bytes).map_err(|_| invalid("the input is truncated"))?;
    Ok(bytes)
}

refusals! {
    /// The reasons why a signature does not authorise a transaction.
    pub enum SignatureRefusal in "signature" {
        /// TX-4: the equation of the suite does not hold, or the key is no point.
        Invalid { suite: Suite } = "invalid",
            "the {suite} signature is invalid for this transaction and key",
            "签名与交易或公钥不符";
        /// TX-6: `clientDataJSON` cannot be read.
        ClientData { expected: &'static str } = "client_data",
            "the passkey's client data lacks {expected}", "通行密钥的客户端数据无法读取";
        /// TX-6: the assertion's type.
        AssertionType { expected: &'static str } = "assertion_type",
            "the passkey's client data is not of type `{expected}`", "通行密钥断言类型不符";
        /// TX-6: the challenge is not the transaction's digest.
        Challenge { expected: Digest } = "challenge",
            "the passkey's challenge is not the transaction's digest {expected}",
            "通行密钥的挑战值不是交易摘要";
        /// TX-6: the origin can be none of the relying party's.
        Origin { allowed: u64 } = "origin",
            "the passkey's origin is not among the {allowed} in the genesis, and cannot be added",
            "通行密钥的来源不在允许之列";
        /// TX-6: the assertion was made inside a frame of another origin.
        CrossOrigin {} = "cross_origin",
            "the passkey was used from a page of another origin", "通行密钥被跨来源使用";
        /// TX-6: the authenticator data are for another relying party.
        RelyingParty { expected: String } = "relying_party",
            "the passkey is not registered for `{expected}`", "通行密钥不属于本依赖方";
        /// TX-6: the authenticator data are shorter than their header.
        AuthenticatorData { bytes: u64, expected: u64 } = "authenticator_data",
            "the authenticator data have {bytes} bytes, at least {expected} are expected",
            "认证器数据过短";
        /// TX-6: the person was not present.
        UserPresence {} = "user_presence",
            "the passkey does not attest that the user was present", "通行密钥未证明用户在场";
        /// TX-6: the person was not verified.
        UserVerification {} = "user_verification",
            "the passkey does not attest that the user was verified", "通行密钥未验证用户身份";
    }
}

impl From<Suite> for crate::refusal::FactValue {
    fn from(suite: Suite) -> Self {
        suite.name().into()
    }
}

/// The relying party for which passkeys must sign. It is a constant of the genesis.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct RelyingParty {
    /// The relying party's id: a domain, such as `wallet.example.cn`.
    pub id: String,
    /// Origins of the wallet's pages, such as `https://wallet.example.cn`.
    pub origins: Vec<String>,
}

/// Checks the signature of one transaction. Whether members allow a passkey's origin and algorithm
/// depends on the state ([`passkeys`](crate::passkeys)).
///
/// # Errors
/// [`SignatureRefusal`]: the check that fails.
pub fn verify(party: &RelyingParty, transaction: &Transaction) -> Result<(), SignatureRefusal> {
    let digest = transaction.digest();
    let holds = match (&transaction.body().signer, transaction.signature()) {
        (PublicKey::Ed25519(key), Signature::Ed25519(signature)) => {
            ed25519::verify(key, &digest.0, signature)
        }
        (PublicKey::Sm2(key), Signature::Sm2(signature)) => sm2::verify(key, &digest.0, signature),
        (PublicKey::WebAuthn(key), Signature::WebAuthn(assertion)) => {
            return webauthn::verify(party, key, digest, assertion);
        }
        (PublicKey::WebAuthnRsa(key), Signature::WebAuthnRsa(assertion)) => {
            return webauthn::verify_rsa(party, key, digest, assertion);
        }
        // A transaction with a key and a signature of different suites cannot be constructed. If it
        // could, it would be invalid.
        _ => false,
    };
    if holds {
        Ok(())
    } else {
        Err(SignatureRefusal::Invalid { suite: transaction.body().signer.suite() })
    }
}

/// Checks the signatures of many transactions. The results have the same order.
///
/// Ed25519 signatures are checked as one batch, which accepts exactly the same ones as single
/// checks (ZIP 215). The probability of an exception is 2^-128, and no sender can influence it
/// without breaking SHA-256. If the batch fails, its transactions are checked one by one. Pass 128
/// to 512 transactions in a call, and use as many threads as there are cores.
pub fn verify_signatures(
    party: &RelyingParty,
    transactions: &[Transaction],
) -> Vec<Result<(), SignatureRefusal>> {
    let mut results = vec![Ok(()); transactions.len()];
    let mut batch = Vec::with_capacity(transactions.len());
    for (index, transaction) in transactions.iter().enumerate() {
        match (&transaction.body().signer, transaction.signature()) {
            (PublicKey::Ed25519(key), Signature::Ed25519(signature)) => {
                batch.push((
                    index,
                    ed25519::Entry { key, message: transaction.digest().0, signature },
                ));
            }
            _ => results[index] = verify(party, transaction),
        }
    }
    if !ed25519::verify_batch(batch.iter().map(|(_, entry)| *entry)) {
        for (index, _) in batch {
            results[index] = verify(party, &transactions[index]);
        }
    }
    results
}

/// A private key that software holds. It is zeroised when it is dropped.
///
/// Signing is deterministic (RFC 8032; RFC 6979 for SM2), so it needs no randomness.
pub struct SigningKey {
    secret: Secret,
    public: PublicKey,
}

enum Secret {
    Ed25519(Zeroizing<[u8; 32]>),
    Sm2(medveil_sm2::SigningKey),
}

impl SigningKey {
    /// Makes an Ed25519 key from its seed (RFC 8032, 5.1.5).
    pub fn ed25519(seed: [u8; 32]) -> Self {
        let secret = Zeroizing::new(seed);
        let public = PublicKey::Ed25519(ed25519::public(&secret));
        SigningKey { secret: Secret::Ed25519(secret), public }
    }

    /// Makes an SM2 key from its scalar; `None` if that is not between 1 and the order less 2.
    pub fn sm2(scalar: [u8; 32]) -> Option<Self> {
        let key = medveil_sm2::SigningKey::from_bytes(&Zeroizing::new(scalar))?;
        let public = PublicKey::Sm2(key.verifying_key().to_compressed());
        Some(SigningKey { secret: Secret::Sm2(key), public })
    }

    /// The public key.
    pub fn public(&self) -> PublicKey {
        self.public
    }

    /// The SM2 signature over the DER of a certificate or a request; `None` for a key of another
    /// suite.
    ///
    /// A transaction's signature covers the 32 bytes of its digest. Such DER is always longer, so
    /// one signature cannot be used as the other.
    pub fn sign_der(&self, der: &[u8]) -> Option<[u8; 64]> {
        let Secret::Sm2(key) = &self.secret else { return None };
        (der.len() > 32).then(|| key.sign(der))
    }

    /// The signature over a digest.
    pub fn sign_digest(&self, digest: Digest) -> Signature {
        match &self.secret {
            Secret::Sm2(key) => Signature::Sm2(key.sign(&digest.0)),
            Secret::Ed25519(seed) => Signature::Ed25519(ed25519::sign(seed, &digest.0)),
        }
    }
}

impl fmt::Debug for SigningKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SigningKey({})", self.public)
    }
}

/// The message that a validator's key signs to prove that its holder wants the seat (VAL-4).
pub fn possession_digest(
    chain: ChainId,
    organisation: crate::OrganisationId,
    key: &[u8; 32],
) -> Digest {
    Digest::of("medveil/validator-possession/1", &[&chain.0, organisation.padded(), key])
}
