//! The file of a study's record.

use std::collections::BTreeSet;
use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::Duration;

use medveil_deid_core::delivery::Sealed;
use medveil_deid_core::input;
use medveil_deid_core::study::{MasterKey, Study, Suite};
use medveil_errors::{io_error, phrase};
use medveil_intake::commit::write_synced;
use medveil_intake::error::DatasetError;
use medveil_intake::key_file;
use medveil_platform::sharing;
use serde::Deserialize;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::folder::{LOCK, RecordFolder, hex};
use super::migration;
use super::record::StoredRecord;

pub(super) struct RecordFile {
    home: RecordFolder,
    path: PathBuf,
    study: Study,
    key_commitment: String,
}

/// What is in a record's place.
pub(super) enum RecordState {
    Nothing,
    Record(Box<StoredRecord>),
    /// The record of another key or study.
    Foreign,
    Damaged,
    /// A record in a later format.
    Newer,
}

/// Another run has kept its turn for five seconds.
pub(super) struct Busy;

impl RecordFile {
    /// `None` if the key is not in a regular file, but for example in a pipe.
    pub(super) fn new(key_path: &Path, key: &MasterKey, study: &str) -> Option<RecordFile> {
        // The digest tells apart names that a file system takes for equal, or cannot store.
        let is_safe = |letter: &char| letter.is_alphanumeric() || *letter == '-';
        let readable: String = study.chars().filter(is_safe).take(40).collect();
        let name = format!("{readable}_{}.json", hex(&Sha256::digest(study)[..8]));
        let home = RecordFolder::new(key_path)?;
        Some(RecordFile {
            path: home.path().join(name),
            home,
            study: Study::new(key, study, Suite::International, None),
            key_commitment: hex(&key.commitment()),
        })
    }

    /// The studies that the files beside a key name.
    pub(super) fn studies(key_path: &Path) -> BTreeSet<String> {
        let entries = RecordFolder::new(key_path).and_then(|folder| folder.path().read_dir().ok());
        let paths = entries.into_iter().flatten().flatten().map(|entry| entry.path());
        let is_record = |path: &PathBuf| {
            path.is_file() && path.extension().is_some_and(|it| it == "json" || it == "next")
        };
        let study = |path: PathBuf| Some(read_json(&path)?["study"].as_str()?.to_owned());
        paths.filter(is_record).filter_map(study).collect()
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn sibling(&self, extension: &str) -> PathBuf {
        self.path.with_extension(extension)
    }

    pub(super) fn study(&self) -> &Study {
        &self.study
    }

    pub(super) fn error(&self, error: io::Error) -> DatasetError {
        DatasetError::File { file: self.path.display().to_string(), error }
    }

    pub(super) fn read(&self) -> RecordState {
        match fs::metadata(&self.path).as_ref().map_err(io::Error::kind) {
            Err(ErrorKind::NotFound | ErrorKind::NotADirectory | ErrorKind::InvalidFilename) => {
                RecordState::Nothing
            }
            Ok(metadata) if metadata.is_file() => self.parse().unwrap_or(RecordState::Damaged),
            _ => RecordState::Damaged,
        }
    }

    fn parse(&self) -> Option<RecordState> {
        let mut file = read_json(&self.path)?;
        let version: u32 = file["format"].as_str()?.strip_prefix(FORMAT)?.parse().ok()?;
        if version > VERSION {
            return Some(RecordState::Newer);
        }
        let mac = file.as_object_mut()?.remove("mac")?;
        let is_own = file["study"].as_str()? == self.study.id()
            && file["key_commitment"].as_str()? == self.key_commitment;
        // A record in which only these two fields are damaged is still this study's.
        file["study"] = self.study.id().into();
        file["key_commitment"] = self.key_commitment.as_str().into();
        if mac == self.mac(&mut file) {
            let history = Option::deserialize(&file["history"]).ok()?.unwrap_or_default();
            let mut record =
                StoredRecord { history, ..StoredRecord::deserialize(&file["choices"]).ok()? };
            if version < 4 {
                migration::complete(&mut record, &file["choices"])?;
            }
            return Some(RecordState::Record(Box::new(record)));
        }
        (!is_own).then_some(RecordState::Foreign)
    }

    /// The record to add to. An unusable one is set aside, so the caller must hold the lock.
    pub(super) fn read_to_replace(&self) -> io::Result<StoredRecord> {
        match self.read() {
            RecordState::Record(record) => Ok(*record),
            RecordState::Nothing => Ok(StoredRecord::default()),
            RecordState::Foreign | RecordState::Damaged => {
                self.set_aside().map(|()| StoredRecord::default())
            }
            RecordState::Newer => {
                Err(io_error(phrase!("it is from a later version", "该记录由更新的版本生成")))
            }
        }
    }

    /// `None` if it is missing.
    pub(super) fn read_register(&self, id: &str) -> Option<Sealed> {
        // The id may come from a receipt.
        let is_id = id.bytes().all(|byte| byte.is_ascii_hexdigit());
        let bytes = is_id.then(|| fs::read(self.registers().join(id)).ok())??;
        Some(Sealed::from_bytes(bytes)).filter(|register| register.id() == id)
    }

    pub(super) fn write_register(&self, register: &Sealed) -> io::Result<()> {
        let id = register.id();
        if id.is_empty() || self.read_register(&id).as_ref() == Some(register) {
            return Ok(());
        }
        fs::create_dir_all(self.registers())?;
        write_synced(&self.registers().join(id), register.as_bytes())
    }

    /// Removes all other registers, unless a record that was set aside may need them.
    pub(super) fn keep_registers(&self, ids: &BTreeSet<&str>) {
        let all = fs::read_dir(self.registers()).ok().filter(|_| !self.sibling("old1").exists());
        for entry in all.into_iter().flatten().flatten() {
            if !ids.contains(&*entry.file_name().to_string_lossy()) {
                let _ = fs::remove_file(entry.path());
            }
        }
    }

    fn registers(&self) -> PathBuf {
        self.sibling("registers")
    }

    /// Lets runs that end together record their choices one after the other. It locks the key file,
    /// so that a run that fails later has created nothing.
    pub(super) fn wait_for_turn(&self) -> Result<Option<File>, Busy> {
        let Ok(key) = File::open(self.home.key_file()) else { return Ok(None) };
        // The wait is bounded, because the other run may be writing to a pipe that waits for us.
        for _ in 0..500 {
            match sharing::try_lock(&key) {
                Err(TryLockError::WouldBlock) => std::thread::sleep(Duration::from_millis(10)),
                result => return Ok(result.ok().map(|()| key)),
            }
        }
        Err(Busy)
    }

    pub(super) fn lock(&self) -> io::Result<File> {
        self.home.lock()
    }

    /// Fails if the record could not be written. It creates nothing, since the run may yet fail.
    pub(super) fn check_writable(&self) -> io::Result<()> {
        match self.folder().parent().filter(|_| !self.folder().exists()) {
            Some(beside_key) => tempfile::tempfile_in(beside_key).map(drop),
            None => self.lock().map(drop),
        }
    }

    /// Removes the folders that a failed run has made for a key's first record. The caller holds
    /// the lock.
    pub(super) fn remove_empty_folders(&self) {
        let _ = fs::remove_dir(self.registers());
        let has_only_lock = self.folder().read_dir().is_ok_and(|entries| entries.count() == 1);
        // Elsewhere, a waiting run could not tell that its lock is gone.
        if cfg!(unix) && has_only_lock {
            let _ = fs::remove_file(self.folder().join(LOCK));
            let _ = fs::remove_dir(self.folder());
        }
    }

    /// The folder of all records of the key.
    pub(super) fn folder(&self) -> &Path {
        self.home.path()
    }

    pub(super) fn home(&self) -> &RecordFolder {
        &self.home
    }

    /// The other key may return, and a damaged record may still be of use to its owner.
    fn set_aside(&self) -> io::Result<()> {
        let mut names = (1..).map(|number: u32| self.path.with_extension(format!("old{number}")));
        let free = names.find(|name| name.symlink_metadata().is_err());
        sharing::rename(&self.path, &free.unwrap_or_default())
    }

    /// Replaces the record, without a release.
    pub(super) fn write(&self, record: &StoredRecord) -> io::Result<()> {
        write_synced(&self.path, self.text(record).as_bytes())
    }

    /// The content of the file for a record.
    pub(super) fn text(&self, record: &StoredRecord) -> String {
        let mut content = json!({
            "format": format!("{FORMAT}{VERSION}"),
            "study": self.study.id(),
            "key_commitment": self.key_commitment,
            "choices": record,
            "history": record.history,
        });
        content["mac"] = self.mac(&mut content).into();
        format!("{content:#}\n")
    }

    /// The record can release a column, so only the key holder may write it.
    fn mac(&self, content: &mut Value) -> String {
        content.sort_all_objects();
        hex(&self.study.prf(&["study-record"]).tag(&[content.to_string().as_bytes()]))
    }
}

fn read_json(path: &Path) -> Option<Value> {
    serde_json::from_str(&input::decode(&fs::read(path).ok()?).ok()?).ok()
}

const FORMAT: &str = "medveil-study-v";
const VERSION: u32 = 4;

pub(super) fn read_key(path: &Path) -> Result<MasterKey, DatasetError> {
    key_file::read(path)
        .map_err(|error| DatasetError::Unusable { file: error.path, reason: error.fault })
}
