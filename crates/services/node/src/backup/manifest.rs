//! `backup.json`: all that a backup shows without a key.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use medveil_errors::phrase;
use medveil_ledger::PublicKey;
use medveil_vault::{DataKey, envelope::Envelope};
use rand_core::CryptoRng;
use serde::{Deserialize, Serialize};

use super::{damaged, fault, quoted, recovery_keys::Recipients, wrap};
use crate::{
    Refusal,
    files::replace,
    keys::{KeyFile, Kind},
};

pub(super) const FILE: &str = "backup.json";
const FORMAT: u64 = 2;

pub(super) enum Manifest {
    /// Format 1, with the SHA-256 of every other file.
    Unencrypted(BTreeMap<PathBuf, String>),
    Encrypted(Encrypted),
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) struct Encrypted {
    format: u64,
    /// The cipher's parameters: Borsh, in hexadecimal digits.
    envelope: String,
    /// The data key, wrapped for each key that opens the backup.
    keys: BTreeMap<PublicKey, String>,
    /// Where the spare key was, if the node had no recovery key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    spare_key: Option<PathBuf>,
}

/// The fields that decide how the rest is read.
#[derive(Deserialize)]
struct Head {
    format: u64,
    files: Option<BTreeMap<PathBuf, String>>,
}

impl Manifest {
    pub(super) fn read(backup: &Path) -> Result<Self, Refusal> {
        let path = backup.join(FILE);
        let text = fs::read(&path).map_err(fault(&path))?;
        let head: Head = serde_json::from_slice(&text).map_err(|_| damaged(&path))?;
        let manifest = match head.format {
            1 => head.files.map(Manifest::Unencrypted),
            FORMAT => serde_json::from_slice(&text).ok().map(Manifest::Encrypted),
            _ => {
                let problem = phrase!(
                    "unknown backup format; use a newer version",
                    "无法识别备份格式，请使用更新的版本",
                );
                return Err(Refusal::file(&path, problem));
            }
        };
        manifest.ok_or_else(|| damaged(&path))
    }
}

impl Encrypted {
    pub(super) fn new(
        envelope: &Envelope,
        key: &DataKey,
        recipients: &Recipients,
        rng: &mut impl CryptoRng,
    ) -> Self {
        let mut keys = BTreeMap::new();
        for recipient in recipients.keys() {
            let wrapped = wrap::wrap(key, &recipient, rng).expect("each recipient was checked");
            keys.insert(recipient, hex::encode(wrapped));
        }
        let envelope = hex::encode(borsh::to_vec(envelope).expect("a vector takes all bytes"));
        Self { format: FORMAT, envelope, keys, spare_key: recipients.spare_file() }
    }

    pub(super) fn write(&self, backup: &Path) -> Result<(), Refusal> {
        let path = backup.join(FILE);
        let text = serde_json::to_vec_pretty(self).map_err(quoted(&path))?;
        replace(&path, &text).map_err(fault(&path))
    }

    /// Recovers the data key with the key in `file`, or else with the spare key.
    pub(super) fn unlock(
        &self,
        backup: &Path,
        file: Option<&Path>,
    ) -> Result<(Envelope, DataKey), Refusal> {
        let locked = || Refusal::BackupLocked {
            path: backup.display().to_string(),
            keys: Vec::from_iter(self.keys.keys().map(PublicKey::to_string)).join(", "),
        };

        // A spare key that this user may not read is named, and not passed over.
        let spare = self.spare_key.as_deref().filter(|path| path.try_exists().unwrap_or(true));
        let file = file.or(spare).ok_or_else(locked)?;
        let secret = match KeyFile::read(file, Kind::Recovery) {
            Err(Refusal::KeyKind { .. }) => KeyFile::read(file, Kind::Account)?,
            read => read?,
        };
        let wrapped = self.keys.get(&secret.public()).ok_or_else(locked)?;

        let key = hex::decode(wrapped).ok().and_then(|bytes| wrap::unwrap(&bytes, &secret));
        let envelope = hex::decode(&self.envelope).ok();
        let envelope = envelope.and_then(|bytes| borsh::from_slice(&bytes).ok());
        envelope.zip(key).ok_or_else(|| damaged(&backup.join(FILE)))
    }
}
