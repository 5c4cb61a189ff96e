//! The host's secret. It encrypts a study and signs its evidence, but makes no pseudonyms.

use std::io;

use ed25519_zebra::{SigningKey, VerificationKey};
use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;
use zeroize::Zeroizing;

/// The secret of one hosted study.
pub struct HostKey(Zeroizing<[u8; 32]>);

impl HostKey {
    pub fn from_bytes(secret: [u8; 32]) -> Self {
        Self(Zeroizing::new(secret))
    }

    /// The Ed25519 key that verifies the host's evidence, in hexadecimal.
    pub fn public(&self) -> String {
        hex::encode(VerificationKey::from(&self.signing_key()))
    }

    pub(crate) fn signing_key(&self) -> SigningKey {
        SigningKey::from(*self.derive("sign", &[]))
    }

    /// An independent secret for each purpose and context.
    pub(crate) fn derive(&self, purpose: &str, context: &[u8]) -> Zeroizing<[u8; 32]> {
        let mac = Hmac::<Sha256>::new_from_slice(&*self.0).expect("HMAC takes any key");
        let mac = mac.chain_update(purpose).chain_update([0]).chain_update(context);
        Zeroizing::new(mac.finalize().into_bytes().into())
    }

    /// Recognises a text without storing it.
    pub(crate) fn tag(&self, purpose: &str, text: &str) -> String {
        hex::encode(&self.derive(purpose, text.trim().as_bytes())[..16])
    }
}

pub(crate) fn random() -> io::Result<[u8; 32]> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(|error| io::Error::other(error.to_string()))?;
    Ok(bytes)
}
