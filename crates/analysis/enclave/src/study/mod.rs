//! A study that one hospital hosts in a folder.
//!
//! ```text
//! heart.key             the host's key, beside the folder
//! heart/sandbox.toml    limits and software, for the operator to edit
//! heart/state           members, deliveries and runs
//! heart/private/        the current tables, the register, and outputs that wait for review
//! heart/kept/           dummy tables, scripts and released results
//! heart/history/        keyed sketches of the groups of patients behind the library's tables
//! heart/memory/         empty, except to the process that loads tables
//! ```
//!
//! Data, scripts and outputs are encrypted. A step writes its files and then replaces `state`,
//! under a lock, so a crash leaves the step either done or undone.

mod changes;
mod data;
mod history;
mod members;
mod recipient;
mod review;
mod runner;
mod runs;
mod signed;
mod store;
mod withdrawals;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

use medveil_dummy::Invented;
use medveil_errors::Coded;
use medveil_platform::private::{self, StagedFile};
use medveil_sandbox::SandboxError;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

pub use self::changes::DataChange;
pub use self::data::{Extract, Loaded};
pub use self::members::{Member, Role};
pub use self::recipient::{Holdings, Recipient, ReleasedRun};
pub use self::review::{Decision, Held};
pub use self::runner::Admission;
pub use self::runs::{Run, RunView, Status, Submission};
pub use self::signed::{SignedRun, Signing};
pub use self::withdrawals::{RegisterLock, Withdrawal};
use crate::evidence::Delivery;
use crate::key::random;
use crate::script::is_hidden;
use crate::{EnclaveError, Files, HostKey, Interpreter, Result, Runtime, Sandbox, Table, kit};

/// A hosted study. Several threads and processes may use the same folder.
pub struct Study {
    folder: PathBuf,
    key: HostKey,
}

/// What every member may know of a study.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Overview {
    pub name: String,
    pub purpose: String,
    /// The id of its project, if a ledger governs it.
    pub project: Option<String>,
    /// The public key that verifies its evidence.
    pub host_key: String,
    /// How often dummy tables were made, and the epsilon of all those times together.
    pub dummy_editions: u32,
    pub epsilon_spent: u32,
    /// About how many patients a category needs to appear in the dummy tables.
    pub threshold: usize,
    /// The day on which its data were destroyed.
    pub destroyed: Option<String>,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct State {
    overview: Overview,
    members: Vec<members::Account>,
    tables: Vec<Table>,
    /// By table and column, how much the dummy tables leave out.
    hidden_percentages: Vec<Vec<Option<usize>>>,
    #[serde(default)]
    inventions: Vec<Vec<Option<Invented>>>,
    /// The budget of the current dummy tables.
    epsilon: u16,
    deliveries: Vec<Delivery>,
    /// By the number of a delivery, what tells how it differs from another.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    contents: BTreeMap<u32, changes::Contents>,
    /// The key of the latest delivery and its held outputs. Earlier keys are forgotten.
    data_key: Option<[u8; 32]>,
    /// The number of the file with the patients' numbers and withdrawals.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    register: Option<u32>,
    /// Whether one of its lines keeps outputs from being approved.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_held: bool,
    /// Keyed digests of numbers, which version 1 has in place of a register.
    #[serde(rename = "withdrawn")]
    unchecked_withdrawals: BTreeSet<String>,
    runs: Vec<runs::Entry>,
    /// Without one, the study is its own recipient.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    recipient: Option<Recipient>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    holdings: Option<Holdings>,
}

#[derive(Deserialize)]
struct KeyFile {
    secret: String,
}

impl Study {
    /// Makes the folder, and a key beside it.
    pub fn create(folder: &Path, name: &str, purpose: &str) -> Result<Self> {
        Self::create_for(folder, name, purpose, None)
    }

    /// Like [`Study::create`], perhaps for a project on a ledger.
    pub fn create_for(
        folder: &Path,
        name: &str,
        purpose: &str,
        project: Option<String>,
    ) -> Result<Self> {
        let (name, purpose, secret) = (label(name)?, label(purpose)?, random()?);
        private::create_folder(folder).map_err(|error| error.located(folder.display()))?;
        let study = Self { folder: folder.canonicalize()?, key: HostKey::from_bytes(secret) };

        let mut file = StagedFile::new_in(folder)?;
        writeln!(file, "# The key of a hosted study.\nsecret = \"{}\"", hex::encode(secret))?;
        file.as_file().sync_all()?;
        if let Err(error) = file.persist_new(&key_path(&study.folder)) {
            fs::remove_dir(folder)?;
            return Err(error.located(key_path(&study.folder).display()).into());
        }

        let settings = toml::to_string(&Sandbox::default()).expect("the settings are TOML");
        fs::write(folder.join(SETTINGS), settings)?;
        let overview = Overview {
            name,
            purpose,
            project,
            host_key: study.key.public(),
            ..Overview::default()
        };
        study.initialise(&State { overview, ..State::default() })?;
        Ok(study)
    }

    /// Opens a study, and settles a run that a dead host has left.
    pub fn open(folder: &Path) -> Result<Self> {
        if !folder.join(SETTINGS).try_exists().map_err(|error| error.located(folder.display()))? {
            return Err(EnclaveError::NoStudy(folder.display().to_string()));
        }
        let folder = folder.canonicalize()?;
        let KeyFile { secret } = read_toml(&key_path(&folder))?;
        let secret = hex::FromHex::from_hex(secret).map_err(|_| EnclaveError::Damaged)?;
        let study = Self { folder, key: HostKey::from_bytes(secret) };
        study.recover()?;
        Ok(study)
    }

    pub fn overview(&self) -> Result<Overview> {
        Ok(self.state()?.overview)
    }

    /// The interpreters that scripts can use. Fails if the sandbox does not work, or has none.
    pub fn runtimes(&self) -> Result<Vec<Runtime>> {
        let (sandbox, mut found, mut missing) = (self.sandbox()?, Vec::new(), None);
        for interpreter in Interpreter::ALL {
            match sandbox.runtime(interpreter) {
                Err(error @ SandboxError::NoRuntime(..)) => missing = missing.or(Some(error)),
                other => found.push(other?),
            }
        }
        missing.filter(|_| found.is_empty()).map_or(Ok(found), |error| Err(error.into()))
    }

    /// The operator's current settings.
    fn sandbox(&self) -> Result<Sandbox> {
        let sandbox = read_settings(&self.folder)?;
        for path in [&self.folder, &key_path(&self.folder)] {
            if sandbox.exposes(path)? {
                return Err(EnclaveError::Exposed(path.display().to_string()));
            }
        }
        Ok(sandbox)
    }

    /// The dummy tables, with starter scripts and the list of packages.
    pub fn kit(&self) -> Result<Files> {
        let state = self.state()?;
        let dummies = self.dummy_tables(&state)?;
        let mut files = kit::files(&state.overview, &self.sandbox()?, &self.runtimes()?);
        files.extend(state.library());
        files.extend(dummies.0.into_iter().map(|(file, text)| (format!("data/{file}"), text)));
        Ok(files)
    }
}

impl Overview {
    /// Begins the id of each of its entries in an account. Its name and its folder may change.
    pub fn identity(&self) -> String {
        format!("hosted{:.16}", self.host_key)
    }
}

impl State {
    fn library(&self) -> Files {
        let (hidden_percentages, inventions) = (&self.hidden_percentages, &self.inventions);
        kit::library(&self.tables, &kit::Differences { hidden_percentages, inventions })
    }
}

/// The settings of the sandbox in the folder of a study, or of a runner.
pub fn read_settings(folder: &Path) -> Result<Sandbox> {
    read_toml(&folder.join(SETTINGS))
}

fn key_path(folder: &Path) -> PathBuf {
    folder.with_added_extension("key")
}

/// The parser's own message would quote the line, which may be a secret.
fn read_toml<T: DeserializeOwned>(path: &Path) -> Result<T> {
    let text = fs::read_to_string(path).map_err(|error| error.located(path.display()))?;
    toml::from_str(&text).map_err(|error| {
        let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
        EnclaveError::Syntax(path.display().to_string(), before.matches('\n').count() + 1)
    })
}

/// A short text that a person has typed, with single spaces.
fn label(text: &str) -> Result<String> {
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    let is_valid = (1..=500).contains(&text.chars().count()) && !text.contains(is_hidden);
    is_valid.then_some(text).ok_or(EnclaveError::Label)
}

fn today() -> String {
    chrono::Local::now().date_naive().to_string()
}

const SETTINGS: &str = "sandbox.toml";
