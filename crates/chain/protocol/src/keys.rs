//! Key files, which contain the secrets of a node or an account.
//!
//! A key file is a TOML file that states the use of its key. So nobody can vote with an account's
//! key or sign transactions with a node's key. It is refused if anybody but its owner can read it.
//! It may be locked with a passphrase, as an [age](https://age-encryption.org/v1) file (`age -p`).
//! Alternatively, an account's key may be in a token ([`AccountKey`](crate::AccountKey)).

use std::{
    fmt,
    fs::File,
    io::{Read as _, Write as _},
    path::Path,
};

use medveil_errors::phrase;
use medveil_ledger::{AccountId, PublicKey, SigningKey, Suite};
use medveil_vault::keys::{Passphrase, is_locked, unlock};
use serde::{Deserialize, Deserializer};
use zeroize::Zeroizing;

use crate::refusal::{Refusal, line_at};

/// The use of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    /// For votes and connections of a member's node. Always Ed25519.
    Node,
    /// For transactions of an account.
    Account,
    /// For certificates of a certification authority. Always SM2.
    Authority,
    /// For opening a node's backups.
    Recovery,
}

impl Kind {
    /// The name in the file.
    pub const fn name(self) -> &'static str {
        match self {
            Kind::Node => "node",
            Kind::Account => "account",
            Kind::Authority => "authority",
            Kind::Recovery => "recovery",
        }
    }
}

/// The content of a key file. It is erased when dropped.
pub struct KeyFile {
    kind: Kind,
    suite: Suite,
    secret: Zeroizing<[u8; 32]>,
    public: PublicKey,
    account: Option<AccountId>,
}

impl fmt::Debug for KeyFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("KeyFile")
            .field("kind", &self.kind)
            .field("public", &self.public)
            .finish_non_exhaustive()
    }
}

/// The content of a key file.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Content {
    kind: Kind,
    suite: String,
    public: String,
    secret: Secret,
    #[serde(default)]
    account: Option<AccountId>,
}

struct Secret(Zeroizing<String>);

impl<'de> Deserialize<'de> for Secret {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer).map(|text| Secret(Zeroizing::new(text)))
    }
}

impl KeyFile {
    /// Makes a new key from random numbers of the system.
    ///
    /// # Errors
    /// Fails if the system provides no random numbers, and for passkeys, which are not kept in
    /// files.
    pub fn generate(kind: Kind, suite: Suite) -> Result<Self, Refusal> {
        loop {
            let mut secret = Zeroizing::new([0; 32]);
            getrandom::fill(secret.as_mut_slice())
                .map_err(|error| Refusal::NoRandomness { error: error.to_string() })?;
            match Self::new(kind, suite, secret) {
                Ok(key) => return Ok(key),
                // About 2^224 of the 2^256 numbers are not valid for SM2.
                Err(KeyFileError::Secret) => {}
                Err(fault) => return Err(fault.at("the new key", 0)),
            }
        }
    }

    fn new(kind: Kind, suite: Suite, secret: Zeroizing<[u8; 32]>) -> Result<Self, KeyFileError> {
        let key = match (kind, suite) {
            (Kind::Node | Kind::Account | Kind::Recovery, Suite::Ed25519) => {
                SigningKey::ed25519(*secret)
            }
            (Kind::Account | Kind::Authority | Kind::Recovery, Suite::Sm2) => {
                SigningKey::sm2(*secret).ok_or(KeyFileError::Secret)?
            }
            _ => return Err(KeyFileError::Suite),
        };
        Ok(Self { kind, suite, public: key.public(), secret, account: None })
    }

    /// Reads a key file of a given kind.
    ///
    /// # Errors
    /// Fails if the file cannot be read, if others may read it, or if it is damaged. Also fails if
    /// its secret does not belong to its public key, or if it is of another kind.
    pub fn read(path: &Path, kind: Kind) -> Result<Self, Refusal> {
        let text = read_text(path)?;
        Self::of_text(&text, path, kind)
    }

    /// Parses the text from [`read_text`] as a key of a given kind.
    pub(crate) fn of_text(text: &str, path: &Path, kind: Kind) -> Result<Self, Refusal> {
        let path = path.display().to_string();
        if names_token(text) {
            return Err(Refusal::KeyInToken { path });
        }
        let key = Self::parse(text, &path)?;
        if key.kind != kind {
            return Err(Refusal::KeyKind { path, found: key.kind.name(), needed: kind.name() });
        }
        Ok(key)
    }

    fn parse(text: &str, path: &str) -> Result<Self, Refusal> {
        // The parser's message may quote a part of the secret, so only its line is used.
        let content: Content = toml::from_str(text).map_err(|error| {
            KeyFileError::Content.at(path, error.span().map_or(1, |span| line_at(text, span.start)))
        })?;
        let line = |field: &str| {
            text.lines()
                .position(|line| line.trim_start().starts_with(field))
                .map_or(0, |line| line + 1)
        };
        let suite = Suite::ALL.iter().copied().find(|suite| suite.name() == content.suite);
        let suite = suite.ok_or_else(|| KeyFileError::Suite.at(path, line("suite")))?;
        let mut secret = Zeroizing::new([0; 32]);
        hex::decode_to_slice(content.secret.0.as_bytes(), secret.as_mut_slice())
            .map_err(|_| KeyFileError::Secret.at(path, line("secret")))?;
        let mut key = Self::new(content.kind, suite, secret).map_err(|fault| {
            let field = if matches!(fault, KeyFileError::Suite) { "suite" } else { "secret" };
            fault.at(path, line(field))
        })?;
        if key.public.to_string() != content.public {
            return Err(KeyFileError::Halves.at(path, line("public")));
        }
        key.account = content.account;
        Ok(key)
    }

    /// Writes a new key file that only its owner can read.
    ///
    /// # Errors
    /// Fails if the file exists or cannot be written.
    pub fn write(&self, path: &Path) -> Result<(), Refusal> {
        let mut options = File::options();
        options.write(true).create_new(true);
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        let mut file = options.open(path).map_err(|error| match error.kind() {
            std::io::ErrorKind::AlreadyExists => {
                Refusal::Exists { path: path.display().to_string() }
            }
            _ => Refusal::file(path, error),
        })?;
        let text = self.to_text();
        file.write_all(text.as_bytes())
            .and_then(|()| file.sync_all())
            .map_err(|error| Refusal::file(path, error))
    }

    fn to_text(&self) -> Zeroizing<String> {
        let secret = Zeroizing::new(hex::encode(self.secret.as_slice()));
        let (says, zh) = match self.kind {
            Kind::Node => (
                "The key of a node: whoever has it votes and connects in the member's name.",
                "节点密钥：持有者可以该成员的名义投票和连接。",
            ),
            Kind::Account => (
                "The key of an account: whoever has it signs transactions in the account's name.",
                "账户密钥：持有者可以该账户的名义签署交易。",
            ),
            Kind::Authority => (
                "The key of a certification authority: whoever has it certifies whom they like.",
                "证书签发机构密钥：持有者可以该机构的名义签发任何证书。",
            ),
            Kind::Recovery => (
                "A recovery key: it opens a node's backups. Keep it apart from them and the node.",
                "恢复密钥：用于打开节点的备份，须与节点和备份分开存放。",
            ),
        };
        let account =
            self.account.map(|account| format!("account = \"{account}\"\n")).unwrap_or_default();
        Zeroizing::new(format!(
            "# {says}\n# Keep it, keep a copy in a safe, and show it to nobody.\n\
             # {zh}请妥善保管并离线备份，切勿出示给任何人。\nkind = \"{}\"\nsuite = \"{}\"\n\
             public = \"{}\"\nsecret = \"{}\"\n{account}",
            self.kind.name(),
            self.suite,
            self.public,
            *secret,
        ))
    }

    /// The same key, for an account whose first key was another one, such as a patient's wallet.
    pub fn with_account(self, account: AccountId) -> Self {
        KeyFile { account: Some(account), ..self }
    }

    /// The account that the file names; `None` if it is that of the key itself.
    pub fn account(&self) -> Option<AccountId> {
        self.account
    }

    /// The public key.
    pub fn public(&self) -> PublicKey {
        self.public
    }

    /// The seed of the secret to which a hospital's credentials are issued. It differs from
    /// hospital to hospital, and tells nothing of the key.
    pub fn holder_seed(&self, hospital: medveil_ledger::OrganisationId) -> Zeroizing<[u8; 32]> {
        let parts: [&[u8]; 2] = [self.secret.as_slice(), hospital.padded()];
        Zeroizing::new(medveil_ledger::Digest::of("medveil/holder/1", &parts).0)
    }

    /// The seed of the key that votes and connects; `None` for a key of another kind.
    pub fn expose_node_seed(&self) -> Option<&[u8; 32]> {
        (self.kind == Kind::Node).then_some(&*self.secret)
    }

    /// The secret that decrypts backups; `None` unless this is a recovery key or an account's.
    pub fn expose_backup_secret(&self) -> Option<&[u8; 32]> {
        matches!(self.kind, Kind::Recovery | Kind::Account).then_some(&*self.secret)
    }

    /// The key that signs transactions, and proves the possession of a seat.
    pub fn signing_key(&self) -> SigningKey {
        match self.suite {
            Suite::Sm2 => SigningKey::sm2(*self.secret)
                .expect("the secret was a scalar when the key was made"),
            _ => SigningKey::ed25519(*self.secret),
        }
    }
}

/// A fault of a key.
#[derive(Debug)]
enum KeyFileError {
    Content,
    Suite,
    Secret,
    Halves,
}

impl KeyFileError {
    fn at(&self, path: &str, line: usize) -> Refusal {
        let fault = match self {
            KeyFileError::Content => {
                "a key file needs exactly the fields kind (node, account, authority or \
                 recovery), suite, public and secret"
            }
            KeyFileError::Suite => {
                "a node key must be `ed25519` and an authority key `sm2`; an account key may be \
                 either"
            }
            KeyFileError::Secret => "the secret is not a valid key in 64 hexadecimal digits",
            KeyFileError::Halves => "the public key does not match the secret",
        };
        Refusal::KeyDamaged { path: path.into(), line, fault: fault.into() }
    }
}

/// The maximum size of a key file.
const MAX_BYTES: u64 = 8192;

/// Reads a file that only its owner may read, and unlocks it if necessary.
pub fn read_text(path: &Path) -> Result<Zeroizing<String>, Refusal> {
    let mut bytes = read_private(path)?;
    if is_locked(&bytes) {
        let passphrase = passphrase(path)?;
        let name = || path.display().to_string();
        bytes = unlock(&bytes, &passphrase)
            .map_err(|error| Refusal::KeyPassphrase { path: name(), error: error.to_string() })?;
    }
    match std::str::from_utf8(&bytes) {
        Ok(text) => Ok(Zeroizing::new(text.to_owned())),
        Err(_) => Err(Refusal::file(path, phrase!("is no text", "不是文本文件"))),
    }
}

/// The bytes of a file that only its owner may read.
fn read_private(path: &Path) -> Result<Zeroizing<Vec<u8>>, Refusal> {
    let file = File::open(path).map_err(|error| Refusal::file(path, error))?;
    check_mode(path, &file)?;
    // The buffer has its full size from the start, since growing it would leave copies of the
    // secret in memory.
    let mut bytes = Zeroizing::new(Vec::with_capacity(MAX_BYTES as usize));
    file.take(MAX_BYTES).read_to_end(&mut bytes).map_err(|error| Refusal::file(path, error))?;
    Ok(bytes)
}

/// The first line of a file or an environment variable with a secret, such as a passphrase or a
/// PIN.
pub(crate) fn first_line(
    file: Option<&Path>,
    variable: &str,
) -> Result<Option<Zeroizing<String>>, Refusal> {
    let bytes = match file {
        Some(path) => Some(read_private(path)?),
        None => std::env::var(variable).ok().map(|text| Zeroizing::new(text.into_bytes())),
    };
    let Some(bytes) = bytes else { return Ok(None) };
    let line = bytes.split(|byte| matches!(byte, b'\r' | b'\n')).next().unwrap_or_default();
    let named = file.map_or_else(|| variable.into(), Path::to_path_buf);
    let text = std::str::from_utf8(line)
        .map_err(|_| Refusal::file(&named, phrase!("is no text", "不是文本文件")))?;
    Ok((!text.is_empty()).then(|| Zeroizing::new(text.to_owned())))
}

/// The passphrase of a locked key file; `None` if it is not locked.
pub fn passphrase_of(path: &Path) -> Result<Option<Passphrase>, Refusal> {
    is_locked(&read_private(path)?).then(|| passphrase(path)).transpose()
}

pub fn passphrase(path: &Path) -> Result<Passphrase, Refusal> {
    let file = std::env::var_os("MEDVEIL_PASSPHRASE_FILE").map(std::path::PathBuf::from);
    let found = first_line(file.as_deref(), "MEDVEIL_PASSPHRASE")?;
    let found = found.ok_or_else(|| Refusal::KeyLocked { path: path.display().to_string() })?;
    Ok(Passphrase::new(found.as_str().to_owned()))
}

/// Whether a key file only names the token that contains the key.
pub(crate) fn names_token(text: &str) -> bool {
    text.lines().any(|line| line.trim() == "[token]")
}

/// Refuses a file that its group or others can read.
#[cfg(unix)]
fn check_mode(path: &Path, file: &File) -> Result<(), Refusal> {
    use std::os::unix::fs::PermissionsExt as _;
    let mode = file.metadata().map_err(|error| Refusal::file(path, error))?.permissions().mode();
    if mode & 0o077 != 0 {
        return Err(Refusal::KeyOpen {
            path: path.display().to_string(),
            mode: format!("{:03o}", mode & 0o777),
        });
    }
    Ok(())
}

#[cfg(not(unix))]
fn check_mode(_: &Path, _: &File) -> Result<(), Refusal> {
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(kind: Kind, suite: Suite) -> (tempfile::TempDir, std::path::PathBuf, KeyFile) {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a.key");
        let key = KeyFile::generate(kind, suite).unwrap();
        key.write(&path).unwrap();
        (folder, path, key)
    }

    #[test]
    fn a_key_reads_as_it_was_written() {
        for (kind, suite) in [
            (Kind::Node, Suite::Ed25519),
            (Kind::Account, Suite::Ed25519),
            (Kind::Account, Suite::Sm2),
            (Kind::Authority, Suite::Sm2),
        ] {
            let (_folder, path, key) = written(kind, suite);
            let read = KeyFile::read(&path, kind).unwrap();
            assert_eq!((read.public(), read.signing_key().public()), (key.public(), key.public()));
            assert_eq!(read.expose_node_seed().is_some(), kind == Kind::Node);
        }
    }

    #[test]
    fn a_wallet_names_the_account_that_it_signs_for() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("wallet.key");
        let account = AccountId([7; 32]);
        let key = KeyFile::generate(Kind::Account, Suite::Ed25519).unwrap();
        assert_eq!(key.account(), None);
        key.with_account(account).write(&path).unwrap();
        assert_eq!(KeyFile::read(&path, Kind::Account).unwrap().account(), Some(account));
    }

    #[cfg(unix)]
    #[test]
    fn a_key_is_its_owners_alone_or_refused() {
        use std::os::unix::fs::PermissionsExt as _;
        let (_folder, path, _) = written(Kind::Node, Suite::Ed25519);
        assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        for mode in [0o640, 0o604, 0o666] {
            std::fs::set_permissions(&path, std::fs::Permissions::from_mode(mode)).unwrap();
            let refusal = KeyFile::read(&path, Kind::Node).unwrap_err();
            assert_eq!(refusal.name(), "key.open", "{mode:o}");
        }
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o400)).unwrap();
        assert!(KeyFile::read(&path, Kind::Node).is_ok());
    }

    #[test]
    fn nothing_shows_the_secret() {
        let key = KeyFile::new(Kind::Account, Suite::Ed25519, Zeroizing::new([0xab; 32])).unwrap();
        let secret = "ab".repeat(32);
        assert!(key.to_text().contains(&secret));
        assert!(!format!("{key:?} {key:#?}").contains("abab"));
        let text = key.to_text();
        for damaged in [
            text.replace("secret = \"", "secret = \"ab"),
            text.replace("secret = ", "secret == "),
            text.replace("secret = ", "secrets = "),
            text.replace("abab\"\n", "abab\n"),
            text.replace("kind = \"account\"", &format!("kind = \"{secret}\"")),
            text.replace("kind = ", &format!("{secret} = ")),
        ] {
            let refusal = KeyFile::parse(&damaged, "a.key").unwrap_err();
            assert_eq!(refusal.name(), "key.damaged");
            let said = format!("{refusal} {refusal:?} {}", refusal.words().zh);
            assert!(!said.contains("abab"), "{said}");
        }
    }

    #[test]
    fn what_is_no_key_is_refused_with_its_line() {
        let text = KeyFile::generate(Kind::Account, Suite::Ed25519).unwrap().to_text();
        let other = KeyFile::generate(Kind::Account, Suite::Ed25519).unwrap().public().to_string();
        let public = text
            .lines()
            .find_map(|line| line.strip_prefix("public = "))
            .unwrap()
            .trim_matches('"')
            .to_owned();
        for (damaged, line) in [
            (text.replace("ed25519\"", "rsa\""), 5),
            (text.replace("suite = \"ed25519\"", "suite = \"webauthn\""), 5),
            (
                text.replace(
                    "kind = \"account\"\nsuite = \"ed25519\"",
                    "kind = \"node\"\nsuite = \"sm2\"",
                ),
                5,
            ),
            (text.replace(&public, &other), 6),
            (format!("{}more = 1\n", *text), 8),
            (String::new(), 1),
        ] {
            match KeyFile::parse(&damaged, "a.key").unwrap_err() {
                Refusal::KeyDamaged { line: found, fault, .. } => {
                    assert_eq!(found, line, "{fault}")
                }
                other => panic!("{other}"),
            }
        }
    }

    #[test]
    fn a_locked_key_file_is_named_as_such_and_opens_with_its_passphrase_alone() {
        use medveil_vault::keys::{WorkFactor, lock};
        let (folder, path, key) = written(Kind::Node, Suite::Ed25519);
        let text = std::fs::read(&path).unwrap();
        let (right, wrong) =
            (Passphrase::new("correct horse".into()), Passphrase::new("battery".into()));
        let mut rng = <chacha20::ChaCha20Rng as rand_core::SeedableRng>::from_seed([1; 32]);
        let locked = lock(&text, &right, WorkFactor::new(1).unwrap(), &mut rng).unwrap();
        let locked_path = folder.path().join("locked.key");
        std::fs::copy(&path, &locked_path).unwrap();
        std::fs::write(&locked_path, &locked).unwrap();
        // Tests have no passphrase.
        assert_eq!(KeyFile::read(&locked_path, Kind::Node).unwrap_err().name(), "key.locked");
        let opened = unlock(&locked, &right).unwrap();
        let opened =
            KeyFile::of_text(std::str::from_utf8(&opened).unwrap(), &locked_path, Kind::Node);
        assert_eq!(opened.unwrap().public(), key.public());
        assert!(unlock(&locked, &wrong).is_err());
    }

    #[test]
    fn an_account_does_not_vote_and_nothing_is_overwritten() {
        let (_folder, path, key) = written(Kind::Account, Suite::Sm2);
        assert_eq!(KeyFile::read(&path, Kind::Node).unwrap_err().name(), "key.kind");
        assert_eq!(key.write(&path).unwrap_err().name(), "node.exists");
        assert_eq!(KeyFile::read(&path, Kind::Authority).unwrap_err().name(), "key.kind");
        for (kind, suite) in [(Kind::Node, Suite::Sm2), (Kind::Authority, Suite::Ed25519)] {
            assert_eq!(KeyFile::generate(kind, suite).unwrap_err().name(), "key.damaged");
        }
    }
}
