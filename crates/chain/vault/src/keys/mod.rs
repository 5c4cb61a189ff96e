//! Keeps a member's keys in files that can be locked with a passphrase, or in a token behind
//! PKCS#11 (feature `hsm`).
//!
//! A locked file is an [age](https://age-encryption.org/v1) file with a `scrypt` recipient. So
//! `age -d FILE` opens it without this software.

#[cfg(feature = "hsm")]
mod hsm;
mod passphrase;
mod secret_file;

#[cfg(feature = "hsm")]
pub use hsm::{HsmError, HsmKey, Pin, Token};
pub use passphrase::{MAX_SECRET_BYTES, Passphrase, PassphraseError, WorkFactor, lock, unlock};
pub use secret_file::{SecretFileError, is_locked, read_secret, write_secret};
