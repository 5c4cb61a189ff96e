//! The folder of a case: the statement, a new key, the notices, the list of patients, the report.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use medveil_errors::Coded as _;
use medveil_incidents::{Case, Notice, sha256};
use medveil_ledger::{AccountId, Digest, Suite};
use medveil_node::keys::{KeyFile, Kind};
use medveil_steward::command::write_new;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use crate::node_failure::unusable;

/// The statement, in a real case and in a drill.
const CASES: [&str; 2] = ["case.json", "DRILL-case.json"];

/// The digests of the drafts as they were written, to tell which ones people have changed.
const DRAFTS: &str = ".drafts.json";

/// As long as this file exists, no run orders the destruction of the leaked release.
const NO_DESTRUCTION: &str = "keep-release";

/// The largest statement that is read, in bytes.
const MAX_CASE: usize = 64 << 10;

/// The folder of a case. It is made when the first file is written.
pub struct Papers(PathBuf);

impl Papers {
    /// The papers in this folder.
    pub fn new(folder: PathBuf) -> Papers {
        Papers(folder)
    }

    pub fn folder(&self) -> &Path {
        &self.0
    }

    /// The case of an earlier run.
    ///
    /// # Errors
    /// It cannot be read.
    pub fn case(&self, console: &Console) -> Result<Option<Case>, Failure> {
        let Some(path) = CASES.iter().map(|name| self.0.join(name)).find(|path| path.exists())
        else {
            return Ok(None);
        };
        let case = Case::parse(&read_text(&path, MAX_CASE, console)?);
        case.map(Some).map_err(|fault| fail(&path, fault.words().in_language(console.language())))
    }

    /// Writes the case. A statement that it replaces is kept, since the ledger has its digest.
    pub(super) fn save_case(&self, case: &Case) -> Result<(), Failure> {
        let (name, text) = (case.file(CASES[0]), case.to_json());
        if let Some(old) =
            std::fs::read(self.0.join(&name)).ok().filter(|old| old != text.as_bytes())
        {
            self.write(&format!("case-{}.json", hex::encode(&sha256(&old).0[..6])), &old)?;
        }
        self.write(&name, text.as_bytes()).map(drop)
    }

    /// Writes a file for its owner alone, as a whole or not at all.
    ///
    /// # Errors
    /// It cannot be written.
    pub fn write(&self, name: &str, content: &[u8]) -> Result<PathBuf, Failure> {
        std::fs::create_dir_all(&self.0).map_err(|error| fail(&self.0, error))?;
        let path = self.0.join(name);
        write_new(&path, content, true, true).map(|()| path)
    }

    pub(super) fn forbid_destruction(&self) -> Result<(), Failure> {
        let text = "Remove this file to have the next run order the destruction of the release.\n\
                    删除本文件后，下次运行将下令销毁该发布。\n";
        self.write(NO_DESTRUCTION, text.as_bytes()).map(drop)
    }

    pub(super) fn forbids_destruction(&self) -> bool {
        self.0.join(NO_DESTRUCTION).exists()
    }

    /// The file of the key that replaces a stolen one.
    pub fn key_file(&self) -> PathBuf {
        self.0.join("new.key")
    }

    /// That key, if it was made.
    ///
    /// # Errors
    /// It cannot be read.
    pub fn key(&self, console: &Console) -> Result<Option<KeyFile>, Failure> {
        let path = self.key_file();
        let key = path.exists().then(|| KeyFile::read(&path, Kind::Account));
        key.transpose().map_err(|refusal| unusable(&refusal, console))
    }

    /// The same, made if there is none. It is on disk before the ledger hears of it.
    pub(super) fn make_key(
        &self,
        id: AccountId,
        suite: Suite,
        console: &Console,
    ) -> Result<KeyFile, Failure> {
        if let Some(key) = self.key(console)? {
            return Ok(key);
        }
        let key = KeyFile::generate(Kind::Account, suite).map(|key| key.with_account(id));
        let key = key.and_then(|key| key.write(&self.key_file()).map(|()| key));
        key.map_err(|refusal| unusable(&refusal, console))
    }

    /// Writes drafts. One that people have changed stays, and the new one is put beside it.
    pub(super) fn draft(&self, drafts: &[Notice]) -> Result<Vec<PathBuf>, Failure> {
        let known = std::fs::read(self.0.join(DRAFTS)).unwrap_or_default();
        let mut known: BTreeMap<String, Digest> =
            serde_json::from_slice(&known).unwrap_or_default();
        let mut files = Vec::new();
        for draft in drafts {
            let there = std::fs::read(self.0.join(&draft.file)).ok().map(|bytes| sha256(&bytes));
            let name = match there.is_none() || there.as_ref() == known.get(&draft.file) {
                true => draft.file.clone(),
                false => draft.file.replace(".txt", ".new.txt"),
            };
            files.push(self.write(&name, draft.text.as_bytes())?);
            known.insert(name, sha256(draft.text.as_bytes()));
        }
        self.write(DRAFTS, &serde_json::to_vec(&known).map_err(Failure::unusable)?)?;
        Ok(files)
    }
}

/// Reads a text file of at most `max` bytes.
///
/// # Errors
/// It cannot be read, is larger, or is not text.
pub fn read_text(path: &Path, max: usize, console: &Console) -> Result<String, Failure> {
    let text = medveil_deid_core::input::read_text(path, max as u64);
    text.map_err(|error| fail(path, error.to_message().in_language(console.language())))
}

pub(super) fn fail(path: &Path, fault: impl std::fmt::Display) -> Failure {
    Failure::unusable(format!("{}: {fault}", path.display()))
}

#[cfg(test)]
mod tests {
    use medveil_incidents::Addressee;

    use super::*;

    #[test]
    fn a_draft_that_people_have_changed_is_not_overwritten() {
        let folder = tempfile::tempdir().unwrap();
        let papers = Papers::new(folder.path().join("case"));
        let draft = |text: &str| {
            let (file, addressee) = ("a.en.txt".to_owned(), Addressee::Patients);
            papers.draft(&[Notice { file, addressee, text: text.into() }]).unwrap().remove(0)
        };
        let first = draft("one");
        assert_eq!(draft("two"), first);
        std::fs::write(&first, "by the lawyer").unwrap();
        assert!(draft("three").ends_with("a.en.new.txt"));
        assert_eq!(std::fs::read_to_string(first).unwrap(), "by the lawyer");
    }
}
