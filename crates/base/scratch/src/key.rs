//! The keys of sealed files that this process knows.

use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::process::Command;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use aes_gcm::{Aes256Gcm, KeyInit as _};
use hkdf::Hkdf;
use sha2::Sha256;
use zeroize::Zeroizing;

/// A key of sealed files. Once it is made, this process can read them.
#[derive(Clone)]
pub struct SealKey {
    id: KeyId,
    secret: Arc<Secret>,
}

/// Names a key in its files, and tells nothing about it.
pub(crate) type KeyId = [u8; 16];
type Secret = Zeroizing<[u8; 32]>;

impl SealKey {
    pub fn new(secret: &[u8; 32]) -> SealKey {
        let id = *derive(secret, b"medveil/sealed/id", &[]);
        let key = SealKey { id, secret: Arc::new(Zeroizing::new(*secret)) };
        known().insert(id, key.clone());
        key
    }

    /// The key of [temporary](crate::Storage::Temporary) files. It exists only in memory.
    pub(crate) fn of_process() -> io::Result<SealKey> {
        static OWN: OnceLock<SealKey> = OnceLock::new();
        if let Some(key) = OWN.get() {
            return Ok(key.clone());
        }
        let secret = Zeroizing::new(random()?);
        Ok(OWN.get_or_init(|| SealKey::new(&secret)).clone())
    }

    pub(crate) fn find(id: KeyId) -> Option<SealKey> {
        let found = known().get(&id).cloned();
        found.or_else(|| SealKey::of_parent().filter(|key| key.id == id))
    }

    fn of_parent() -> Option<SealKey> {
        let mut secret = Secret::default();
        hex::decode_to_slice(std::env::var(PARENT_KEY).ok()?, &mut *secret).ok()?;
        Some(SealKey::new(&secret))
    }

    pub(crate) fn id(&self) -> KeyId {
        self.id
    }

    /// The cipher of the one file that has this salt.
    pub(crate) fn cipher(&self, salt: &[u8]) -> Box<Aes256Gcm> {
        let key: Secret = derive(&self.secret, b"medveil/sealed/file", salt);
        Box::new(Aes256Gcm::new((&*key).into()))
    }
}

impl fmt::Debug for SealKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SealKey(..)")
    }
}

/// Lets a command of Medveil read the [temporary](crate::Storage::Temporary) files of this process.
/// The key travels in its environment, which other users cannot read.
pub fn share_temporary_key(command: &mut Command) -> io::Result<()> {
    command.env(PARENT_KEY, hex::encode(SealKey::of_process()?.secret.as_slice()));
    Ok(())
}

pub(crate) fn random<const N: usize>() -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).map_err(|error| io::Error::other(error.to_string()))?;
    Ok(bytes)
}

fn derive<const N: usize>(secret: &[u8; 32], purpose: &[u8], salt: &[u8]) -> Zeroizing<[u8; N]> {
    let mut derived = Zeroizing::new([0; N]);
    let expanded = Hkdf::<Sha256>::new(Some(salt), secret).expand(purpose, &mut *derived);
    expanded.expect("no more than one block is derived");
    derived
}

fn known() -> MutexGuard<'static, BTreeMap<KeyId, SealKey>> {
    static KNOWN: Mutex<BTreeMap<KeyId, SealKey>> = Mutex::new(BTreeMap::new());
    KNOWN.lock().unwrap_or_else(PoisonError::into_inner)
}

const PARENT_KEY: &str = "MEDVEIL_PARENT_KEY";
