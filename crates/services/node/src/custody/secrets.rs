//! A member's storage secrets: its key, its threshold share, and the seeds of unfinished key
//! generations.
//!
//! ```text
//! keys/custody/
//!   member.key        the custody key (an RFC 8032 seed)
//!   share-DIGEST      the share in the committee with this digest
//!   seed-NUMBER       the seed of an unfinished ceremony
//!   study-ID-NUMBER   the secret of a study's ceremony, which gives the share of its key
//! ```
//!
//! They are not in `data/`, since that folder can be restored from the other members, but the
//! secrets cannot. Each file is written once, for its owner only, and overwritten before it is
//! removed. If the node's key is locked with a passphrase, new secrets are locked too. Existing
//! ones are locked at the next start.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    fs::File,
    io::Write as _,
    path::{Path, PathBuf},
    sync::Mutex,
};

use medveil_errors::{Message, phrase};
use medveil_ledger::Digest as StudyId;
use medveil_vault::{
    Digest,
    committee::{Committee, KeyShare, MemberKey, OneTimeKeys, OneTimeSecret},
    keys::{
        Passphrase, SecretFileError, WorkFactor, is_locked, lock as locked, read_secret,
        write_secret,
    },
};
use zeroize::Zeroizing;

use super::{lock, random, rng};
use crate::{files::create_private, keys::passphrase, refusal::Refusal};

/// The secrets of a member.
pub(super) struct Secrets {
    folder: PathBuf,
    key: MemberKey,
    /// Derived from the key, for the answers of jobs that were submitted in the console.
    answer_keys: OneTimeKeys,
    /// The passphrase that locks files, if there is one.
    passphrase: Option<Passphrase>,
    /// The last seed that was read. Unlocking a seed takes 128 MiB (scrypt at 2^17).
    last_seed: Mutex<Option<(u64, Seed)>>,
    /// The secrets of studies that were read, by study and ceremony.
    of_studies: Mutex<BTreeMap<(StudyId, u64), Seed>>,
}

type Seed = Zeroizing<[u8; 32]>;

const ANSWER_KEYS: &str = "medveil/answer-keys/1";

impl fmt::Debug for Secrets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Secrets").field("member", &self.key.member()).finish_non_exhaustive()
    }
}

impl Secrets {
    /// Opens the secrets in a folder, and locks them if there is a passphrase. Makes the key if
    /// there is none yet.
    pub(super) fn open(folder: PathBuf, passphrase: Option<Passphrase>) -> Result<Self, Refusal> {
        create_private(&folder)?;
        if let Some(passphrase) = &passphrase {
            lock_all(&folder, passphrase)?;
        }
        let path = folder.join("member.key");
        let derive = |seed: &[u8]| {
            let answers = Zeroizing::new(medveil_ledger::Digest::of(ANSWER_KEYS, &[seed]).0);
            key_of(&path, seed).map(|key| (key, OneTimeKeys::from_seed(&answers)))
        };
        let (key, answer_keys) = match read(&path, passphrase.as_ref())? {
            Some(seed) => derive(&seed)?,
            None => {
                let seed = random::<32>()?;
                write(&path, seed.as_slice(), passphrase.as_ref())?;
                derive(seed.as_slice())?
            }
        };
        Ok(Self {
            folder,
            key,
            answer_keys,
            passphrase,
            last_seed: Mutex::default(),
            of_studies: Mutex::default(),
        })
    }

    pub(super) fn key(&self) -> &MemberKey {
        &self.key
    }

    pub(super) fn answer_secret(&self, context: medveil_ledger::Digest) -> OneTimeSecret {
        self.answer_keys.secret(&Digest(context.0), &self.key.member())
    }

    /// The member's share in a committee; `None` if there is none here.
    pub(super) fn share(&self, committee: &Committee) -> Result<Option<KeyShare>, Refusal> {
        let path = self.share_file(&committee.digest());
        let Some(bytes) = read(&path, self.passphrase.as_ref())? else { return Ok(None) };
        let share = KeyShare::from_secret_bytes(&bytes, self.key.member(), committee);
        share.map(Some).map_err(|error| Refusal::file(&path, Message::verbatim(error)))
    }

    /// Stores a share. Then erases the shares of other committees, since a quorum of former shares
    /// opens every key.
    pub(super) fn store_share(&self, share: &KeyShare) -> Result<(), Refusal> {
        let path = self.share_file(&share.committee());
        if !path.exists() {
            write(&path, &share.to_secret_bytes(), self.passphrase.as_ref())?;
        }
        self.erase(|name| name.starts_with("share-") && self.folder.join(name) != path)
    }

    /// The seed of a ceremony. It is made at the first call and then stays the same.
    pub(super) fn seed(&self, number: u64) -> Result<OneTimeKeys, Refusal> {
        let mut last = lock(&self.last_seed);
        if let Some((_, seed)) = last.as_ref().filter(|(of, _)| *of == number) {
            return Ok(OneTimeKeys::from_seed(seed));
        }
        let path = self.folder.join(format!("seed-{number}"));
        let seed = match read(&path, self.passphrase.as_ref())? {
            Some(seed) => Zeroizing::new(seed.as_slice().try_into().map_err(|_| {
                Refusal::file(&path, phrase!("is not a 32-byte seed", "不是 32 字节的种子"))
            })?),
            None => {
                let seed = random::<32>()?;
                write(&path, seed.as_slice(), self.passphrase.as_ref())?;
                seed
            }
        };
        let keys = OneTimeKeys::from_seed(&seed);
        *last = Some((number, seed));
        Ok(keys)
    }

    /// Whether there is a seed for a ceremony.
    pub(super) fn has_seed(&self, number: u64) -> bool {
        self.folder.join(format!("seed-{number}")).exists()
    }

    /// Erases the seeds of ceremonies up to this number. Whoever has such a seed and the ledger
    /// could compute the share.
    pub(super) fn erase_seeds(&self, upto: u64) -> Result<(), Refusal> {
        drop(lock(&self.last_seed).take_if(|(number, _)| *number <= upto));
        self.erase(|name| {
            name.strip_prefix("seed-")
                .and_then(|number| number.parse().ok())
                .is_some_and(|number: u64| number <= upto)
        })
    }

    /// The secret of a study's ceremony. With `make`, it is made if there is none.
    pub(super) fn study_secret(
        &self,
        study: StudyId,
        ceremony: u64,
        make: bool,
    ) -> Result<Option<Seed>, Refusal> {
        let mut known = lock(&self.of_studies);
        if let Some(secret) = known.get(&(study, ceremony)) {
            return Ok(Some(secret.clone()));
        }
        let path = self.folder.join(format!("study-{study}-{ceremony}"));
        let secret: Seed = match read(&path, self.passphrase.as_ref())? {
            Some(bytes) => Zeroizing::new(bytes.as_slice().try_into().map_err(|_| {
                Refusal::file(&path, phrase!("is not a 32-byte secret", "不是 32 字节的秘密值"))
            })?),
            None if make => {
                let secret = random::<32>()?;
                write(&path, secret.as_slice(), self.passphrase.as_ref())?;
                secret
            }
            None => return Ok(None),
        };
        known.insert((study, ceremony), secret.clone());
        Ok(Some(secret))
    }

    /// Whether the secret of a study's ceremony is on the disk.
    pub(super) fn has_study_secret(&self, study: StudyId, ceremony: u64) -> bool {
        self.folder.join(format!("study-{study}-{ceremony}")).exists()
    }

    /// The studies of which there are secrets.
    pub(super) fn studies(&self) -> Result<BTreeSet<StudyId>, Refusal> {
        Ok(self.study_files()?.into_iter().map(|(study, _)| study).collect())
    }

    /// Erases the secrets of some ceremonies of a study.
    pub(super) fn erase_study(
        &self,
        study: StudyId,
        which: impl Fn(u64) -> bool,
    ) -> Result<(), Refusal> {
        let is_meant = |(of, ceremony): &(StudyId, u64)| *of == study && which(*ceremony);
        let mut known = lock(&self.of_studies);
        known.retain(|of, _| !is_meant(of));
        if !self.study_files()?.iter().any(is_meant) {
            return Ok(());
        }
        self.erase(|name| study_file(name).as_ref().is_some_and(is_meant))
    }

    fn study_files(&self) -> Result<Vec<(StudyId, u64)>, Refusal> {
        let entries =
            std::fs::read_dir(&self.folder).map_err(|error| Refusal::file(&self.folder, error))?;
        Ok(entries.flatten().filter_map(|it| study_file(it.file_name().to_str()?)).collect())
    }

    fn share_file(&self, committee: &Digest) -> PathBuf {
        self.folder.join(format!("share-{committee}"))
    }

    fn erase(&self, which: impl Fn(&str) -> bool) -> Result<(), Refusal> {
        let entries =
            std::fs::read_dir(&self.folder).map_err(|error| Refusal::file(&self.folder, error))?;
        for entry in entries.flatten() {
            if entry.file_name().to_str().is_some_and(&which) {
                overwrite(&entry.path()).map_err(|error| Refusal::file(&entry.path(), error))?;
            }
        }
        flush(&self.folder)
    }
}

/// The study and the ceremony whose secret has this name.
fn study_file(name: &str) -> Option<(StudyId, u64)> {
    let (study, ceremony) = name.strip_prefix("study-")?.split_once('-')?;
    Some((study.parse().ok()?, ceremony.parse().ok()?))
}

/// Overwrites a file with zeros and removes it. Copies that the disk itself has made cannot be
/// reached.
pub(crate) fn overwrite(path: &Path) -> std::io::Result<()> {
    blank(&File::options().write(true).open(path)?)?;
    std::fs::remove_file(path)
}

/// Overwrites a file with zeros, whatever its present name is.
pub(super) fn blank(mut file: &File) -> std::io::Result<()> {
    let length = usize::try_from(file.metadata()?.len()).unwrap_or(0);
    file.write_all(&vec![0; length])?;
    file.sync_all()
}

/// Reads a secret, locked or not. If it is locked although the node's key is not, asks for its
/// passphrase.
fn read(path: &Path, known: Option<&Passphrase>) -> Result<Option<Zeroizing<Vec<u8>>>, Refusal> {
    let name = || path.display().to_string();
    match read_secret(path, known) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(SecretFileError::Missing { .. }) => Ok(None),
        Err(SecretFileError::Exposed { mode, .. }) => {
            Err(Refusal::KeyOpen { path: name(), mode: format!("{mode:03o}") })
        }
        Err(SecretFileError::Locked { .. }) if known.is_none() => {
            read(path, Some(&passphrase(path)?))
        }
        Err(SecretFileError::Passphrase { error, .. }) => {
            Err(Refusal::KeyPassphrase { path: name(), error: error.to_string() })
        }
        Err(error) => Err(Refusal::file(path, Message::verbatim(error))),
    }
}

/// Writes a new secret, which is on disk when this returns.
fn write(path: &Path, secret: &[u8], passphrase: Option<&Passphrase>) -> Result<(), Refusal> {
    let fail = |error: &dyn fmt::Display| Refusal::file(path, Message::verbatim(error));
    let written = match passphrase {
        None => write_secret(path, secret),
        Some(passphrase) => {
            let bytes = locked(secret, passphrase, WorkFactor::default(), &mut rng()?);
            write_secret(path, &bytes.map_err(|error| fail(&error))?)
        }
    };
    written.map_err(|error| fail(&error))?;
    flush(path.parent().unwrap_or(Path::new(".")))
}

/// Locks the secrets that were written before the node's key was locked. At any moment, each file
/// is either the old or the new one.
fn lock_all(folder: &Path, passphrase: &Passphrase) -> Result<(), Refusal> {
    let entries = std::fs::read_dir(folder).and_then(Iterator::collect::<std::io::Result<Vec<_>>>);
    let entries = entries.map_err(|error| Refusal::file(folder, error))?;
    let (partial, whole): (Vec<PathBuf>, Vec<PathBuf>) = entries
        .into_iter()
        .map(|entry| entry.path())
        .filter(|path| path.is_file())
        .partition(|path| path.extension().is_some_and(|ending| ending == "partial"));
    for path in partial {
        std::fs::remove_file(&path).map_err(|error| Refusal::file(&path, error))?;
    }
    for path in whole {
        let fail = |error: std::io::Error| Refusal::file(&path, error);
        let bytes = Zeroizing::new(std::fs::read(&path).map_err(fail)?);
        if is_locked(&bytes) {
            continue;
        }
        let Some(secret) = read(&path, Some(passphrase))? else { continue };
        let partial = path.with_extension("partial");
        write(&partial, &secret, Some(passphrase))?;
        let clear = File::options().write(true).open(&path).map_err(fail)?;
        std::fs::rename(&partial, &path).map_err(fail)?;
        flush(folder)?;
        blank(&clear).map_err(fail)?;
    }
    Ok(())
}

fn key_of(path: &Path, seed: &[u8]) -> Result<MemberKey, Refusal> {
    let seed = seed
        .try_into()
        .map_err(|_| Refusal::file(path, phrase!("is not a 32-byte key", "不是 32 字节的密钥")))?;
    Ok(MemberKey::from_seed(seed))
}

fn flush(folder: &Path) -> Result<(), Refusal> {
    File::open(folder)
        .and_then(|folder| folder.sync_all())
        .map_err(|error| Refusal::file(folder, error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_made_once_and_seeds_are_erased_with_their_ceremony() {
        let folder = tempfile::tempdir().unwrap();
        let place = folder.path().join("custody");
        let secrets = Secrets::open(place.clone(), None).unwrap();
        let member = secrets.key().member();
        let first = *secrets.seed(1).unwrap().seed();
        assert_eq!(first, *secrets.seed(1).unwrap().seed());
        assert_ne!(first, *secrets.seed(2).unwrap().seed());
        secrets.erase_seeds(1).unwrap();
        assert!(!secrets.has_seed(1) && secrets.has_seed(2));
        assert_eq!(Secrets::open(place.clone(), None).unwrap().key().member(), member);
        std::fs::write(place.join("member.key"), "short").unwrap();
        assert!(Secrets::open(place.clone(), None).is_err());
        #[cfg(unix)]
        {
            use std::os::unix::fs::PermissionsExt as _;
            std::fs::set_permissions(
                place.join("member.key"),
                std::fs::Permissions::from_mode(0o644),
            )
            .unwrap();
            assert_eq!(Secrets::open(place, None).unwrap_err().name(), "key.open");
        }
    }

    #[test]
    fn with_a_passphrase_everything_is_locked_also_what_was_there_before() {
        let folder = tempfile::tempdir().unwrap();
        let place = folder.path().join("custody");
        let passphrase = || Passphrase::new("correct horse battery staple".into());
        let member = {
            let secrets = Secrets::open(place.clone(), None).unwrap();
            secrets.seed(1).unwrap();
            secrets.key().member()
        };
        let secrets = Secrets::open(place.clone(), Some(passphrase())).unwrap();
        assert_eq!(secrets.key().member(), member);
        let seeds = [1, 2].map(|number| *secrets.seed(number).unwrap().seed());
        let names = ["member.key", "seed-1", "seed-2"];
        let mut found: Vec<_> = std::fs::read_dir(&place)
            .unwrap()
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .collect();
        found.sort();
        assert_eq!(found, names);
        for name in names {
            assert!(is_locked(&std::fs::read(place.join(name)).unwrap()), "{name}");
        }
        let again = Secrets::open(place.clone(), Some(passphrase())).unwrap();
        assert_eq!([1, 2].map(|number| *again.seed(number).unwrap().seed()), seeds);
        let wrong = Secrets::open(place, Some(Passphrase::new("wrong".into())));
        assert_eq!(wrong.unwrap_err().name(), "key.passphrase");
    }
}
