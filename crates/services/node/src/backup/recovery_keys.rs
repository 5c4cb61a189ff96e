//! The keys that open a node's backups.
//!
//! The node has only the public halves of its recovery keys, in `keys/recovery.pub`. Until its
//! operator has made one, backups must neither stop nor be lost with the node. So two kinds of key
//! stand in: those of the administrators, which outlast the host unless they were left on it, and a
//! spare key outside the node's folder, which outlasts that folder.
//!
//! `keys/recovery.paths` notes where each secret was written, so that every backup can tell the
//! operator about those that are still on the host.

use std::{
    collections::BTreeSet,
    fs, io,
    path::{Path, PathBuf},
};

use medveil_errors::phrase;
use medveil_ledger::{Genesis, PublicKey, Suite};

use super::{administrators, fault, is_saved, wrap};
use crate::{
    Folder, KeyFile, Refusal, Settings,
    config::read_text,
    files::{create_private, replace, sync_folder},
    keys::Kind,
};

const HEADING: &str = "\
# Each of these keys opens new backups. To retire one, delete its line.
# 以下每把密钥都能打开此后的备份；如须停用，请删去相应的行。
";

pub(super) enum Recipients {
    RecoveryKeys(Vec<PublicKey>),
    FallbackKeys(FallbackKeys),
}

/// The keys that open a backup of a node without a recovery key.
#[derive(Clone, Debug)]
pub struct FallbackKeys {
    /// The administrators' keys, as the node has last seen them on the ledger.
    pub administrators: Vec<PublicKey>,
    /// The spare key and its file, unless no place for it can be written.
    pub spare: Option<(PublicKey, PathBuf)>,
}

impl Recipients {
    pub(super) fn keys(&self) -> Vec<PublicKey> {
        match self {
            Recipients::RecoveryKeys(keys) => keys.clone(),
            Recipients::FallbackKeys(FallbackKeys { administrators, spare }) => {
                administrators.iter().copied().chain(spare.as_ref().map(|(key, _)| *key)).collect()
            }
        }
    }

    pub(super) fn spare_file(&self) -> Option<PathBuf> {
        let Recipients::FallbackKeys(fallback_keys) = self else { return None };
        fallback_keys.spare.as_ref().map(|(_, path)| path.clone())
    }
}

impl Folder {
    /// Writes a new recovery key to `out`, and lets it open all later backups.
    ///
    /// # Errors
    /// [`Refusal`] if `out` exists or would be lost with the node's folder.
    pub fn add_recovery_key(&self, out: &Path) -> Result<PublicKey, Refusal> {
        let out = &std::path::absolute(out).map_err(fault(out))?;
        let parent = out.parent().unwrap_or(out);
        if is_saved(parent, self.root(), &self.settings()?).map_err(fault(out))? {
            let problem = phrase!(
                "a recovery key must be kept outside the folders that a backup saves",
                "恢复密钥须保存在被备份的文件夹之外",
            );
            return Err(Refusal::file(out, problem));
        }
        let mut keys = self.recovery_keys()?;

        // The secret is on disk before any backup depends on it.
        let key = generate(&self.genesis()?)?;
        key.write(out)?;
        sync_folder(out)?;

        keys.push(key.public());
        let lines = Vec::from_iter(keys.iter().map(PublicKey::to_string)).join("\n");
        let list = self.recovery_keys_file();
        let noted = self.note_place(out);
        let text = format!("{HEADING}{lines}\n");
        if let Err(error) = noted.and_then(|()| replace(&list, text.as_bytes())) {
            // Nobody should carry a key to the safe that opens nothing.
            let _ = fs::remove_file(out);
            return Err(Refusal::file(&list, error));
        }
        Ok(key.public())
    }

    /// The recovery keys and spare keys that still lie where they were written.
    ///
    /// # Errors
    /// [`Refusal`] if the node's settings cannot be read.
    pub fn backup_keys_on_host(&self) -> Result<Vec<PathBuf>, Refusal> {
        let noted = fs::read_to_string(self.places_file()).unwrap_or_default();
        let mut paths = BTreeSet::from_iter(noted.lines().map(PathBuf::from));
        paths.extend(self.spare_files(&self.settings()?, &self.genesis()?));
        Ok(paths.into_iter().filter(|path| path.is_file()).collect())
    }

    /// The keys for the next backup, which goes into the folder `backups`. There is at least one
    /// that is not in the node's folder.
    pub(super) fn recipients(
        &self,
        settings: &Settings,
        genesis: &Genesis,
        backups: &Path,
    ) -> Result<Recipients, Refusal> {
        let keys = self.recovery_keys()?;
        if !keys.is_empty() {
            return Ok(Recipients::RecoveryKeys(keys));
        }
        let mut administrators = administrators::read(&self.data())?;
        administrators.retain(wrap::is_usable);
        let spare = self.spare_key(settings, genesis, backups);
        let is_handed_over = !administrators.is_empty() && !self.administrator_key_file().exists();
        if spare.is_none() && !is_handed_over {
            return Err(Refusal::NoRecoveryKey { path: self.root().display().to_string() });
        }
        Ok(Recipients::FallbackKeys(FallbackKeys { administrators, spare }))
    }

    fn places_file(&self) -> PathBuf {
        self.root().join("keys").join("recovery.paths")
    }

    fn note_place(&self, key: &Path) -> io::Result<()> {
        let noted = fs::read_to_string(self.places_file()).unwrap_or_default();
        replace(&self.places_file(), format!("{noted}{}\n", key.display()).as_bytes())
    }

    fn recovery_keys_file(&self) -> PathBuf {
        self.root().join("keys").join("recovery.pub")
    }

    fn recovery_keys(&self) -> Result<Vec<PublicKey>, Refusal> {
        let path = self.recovery_keys_file();
        if !path.try_exists().map_err(fault(&path))? {
            return Ok(Vec::new());
        }
        let mut keys = Vec::new();
        for (line, number) in read_text(&path)?.lines().map(str::trim).zip(1_usize..) {
            if line.is_empty() || line.starts_with('#') {
                continue;
            }
            let Some(key) = line.parse().ok().filter(wrap::is_usable) else {
                let problem =
                    phrase!("line {number} is not a public key", "第 {number} 行不是有效的公钥");
                return Err(Refusal::file(&path, problem));
            };
            keys.push(key);
        }
        Ok(keys)
    }

    /// Finds or makes the spare key.
    fn spare_key(
        &self,
        settings: &Settings,
        genesis: &Genesis,
        backups: &Path,
    ) -> Option<(PublicKey, PathBuf)> {
        // Whoever carries a folder of backups away must not get their key with it. A folder
        // around the node's own has all its secrets anyway.
        let backups = backups.canonicalize().ok()?;
        let root = self.root().canonicalize().ok()?;
        let is_apart = |path: &PathBuf| !path.starts_with(&backups) || root.starts_with(&backups);
        let mut files = self.spare_files(settings, genesis).into_iter().filter(is_apart);
        files.find_map(|path| Some((read_or_create(&path, genesis).ok()?, path)))
    }

    /// Where the spare key may lie: in the user's home, or else beside the node's folder.
    fn spare_files(&self, settings: &Settings, genesis: &Genesis) -> Vec<PathBuf> {
        let name = format!("{}-{:.8}.key", settings.organisation, genesis.chain_id().to_string());
        let beside = self.root().join("..");
        let places = std::env::home_dir().into_iter().chain([beside]);
        let places = places.flat_map(|place| place.canonicalize());
        places
            .filter(|place| is_saved(place, self.root(), settings).is_ok_and(|is_saved| !is_saved))
            .map(|place| place.join(".medveil-recovery").join(&name))
            .filter(|path| path.to_str().is_some())
            .collect()
    }
}

/// A recovery key of the chain's suite.
fn generate(genesis: &Genesis) -> Result<KeyFile, Refusal> {
    let suite = if genesis.is_national() { Suite::Sm2 } else { Suite::Ed25519 };
    KeyFile::generate(Kind::Recovery, suite)
}

fn read_or_create(path: &Path, genesis: &Genesis) -> Result<PublicKey, Refusal> {
    if !path.exists() {
        let folder = path.parent().unwrap_or(path);
        create_private(folder)?;
        sync_folder(folder)?;

        // A link gives the file its name whole, and never replaces the key of another backup.
        let staging = tempfile::tempdir_in(folder).map_err(fault(folder))?;
        let staged = staging.path().join("key");
        generate(genesis)?.write(&staged)?;
        if let Err(error) = fs::hard_link(&staged, path)
            && !path.exists()
        {
            return Err(Refusal::file(path, error));
        }
        sync_folder(path)?;
    }
    Ok(KeyFile::read(path, Kind::Recovery)?.public())
}
