//! SM4 (GB/T 32907-2016) in Galois/Counter Mode.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! Processors with the right vector instructions encrypt many blocks at once, others one after the
//! other. The tests of `medveil-transport` check the result against RFC 8998.

mod block;

use aes_gcm::aead::{array::Array, consts::U12};
use aes_gcm::{AeadInOut as _, AesGcm, KeyInit as _};

/// An SM4-GCM key. It is erased when dropped.
pub struct Sm4Gcm(AesGcm<block::Sm4, U12>);

impl Sm4Gcm {
    /// Expands a key.
    pub fn new(key: &[u8; 16]) -> Self {
        Self(AesGcm::new(key.into()))
    }

    /// Encrypts `text` in place and returns its tag.
    ///
    /// # Panics
    /// If `text` exceeds GCM's limit of 64 GiB.
    pub fn seal(&self, nonce: [u8; 12], associated: &[u8], text: &mut [u8]) -> [u8; 16] {
        let tag = self.0.encrypt_inout_detached(&Array(nonce), associated, text.into());
        tag.expect("the text is shorter than 64 GiB").0
    }

    /// Decrypts `text` in place if `tag` is right. Otherwise it stays encrypted.
    #[must_use]
    pub fn open(&self, nonce: [u8; 12], associated: &[u8], text: &mut [u8], tag: [u8; 16]) -> bool {
        self.0.decrypt_inout_detached(&Array(nonce), associated, text.into(), &Array(tag)).is_ok()
    }
}
