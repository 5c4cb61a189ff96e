//! The file of a study's record. The records of `hospital.key` are in `hospital.key.studies`.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use medveil_deid_core::input;
use medveil_deid_core::study::{MasterKey, Prf, Study, Suite};
use medveil_errors::{io_error, phrase};
use serde::Deserialize;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::choices::Choices;
use super::record::Record;
use crate::key_file;

pub(super) struct RecordFile {
    path: PathBuf,
    study: String,
    key_commitment: String,
    /// The record can release a column, so only the key holder may write it.
    authenticator: Prf,
}

/// What is in a record's place.
pub(super) enum Found {
    Nothing,
    Record(Record),
    /// The record of another key or study.
    Foreign,
    Damaged,
    /// A record in a later format.
    Newer,
}

impl RecordFile {
    /// `None` if the key is not in a regular file, but for example in a pipe.
    pub(super) fn new(key_path: &Path, key: &MasterKey, study: &str) -> Option<RecordFile> {
        // All links to one key share its records.
        let mut folder =
            key_path.canonicalize().ok().filter(|path| path.is_file())?.into_os_string();
        folder.push(FOLDER_SUFFIX);
        // The digest tells apart names that a file system takes for equal, or cannot store.
        let is_safe = |letter: &char| letter.is_alphanumeric() || *letter == '-';
        let readable: String = study.chars().filter(is_safe).take(40).collect();
        let name = format!("{readable}_{}.json", hex(&Sha256::digest(study)[..8]));
        Some(RecordFile {
            path: Path::new(&folder).join(name),
            study: study.to_owned(),
            key_commitment: hex(&key.commitment()),
            authenticator: Study::new(key, study, Suite::International, None)
                .prf(&["study-record"]),
        })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn read(&self) -> Found {
        match fs::metadata(&self.path).as_ref().map_err(io::Error::kind) {
            Err(ErrorKind::NotFound | ErrorKind::NotADirectory | ErrorKind::InvalidFilename) => {
                Found::Nothing
            }
            Ok(metadata) if metadata.is_file() => self.parse().unwrap_or(Found::Damaged),
            _ => Found::Damaged,
        }
    }

    fn parse(&self) -> Option<Found> {
        let bytes = fs::read(&self.path).ok()?;
        let mut file: Value = serde_json::from_str(&input::decode(&bytes).ok()?).ok()?;
        let version: u32 = file["format"].as_str()?.strip_prefix(FORMAT)?.parse().ok()?;
        if version > VERSION {
            return Some(Found::Newer);
        }
        let mac = file.as_object_mut()?.remove("mac")?;
        let is_own = file["study"].as_str()? == self.study
            && file["key_commitment"].as_str()? == self.key_commitment;
        // A record in which only these two fields are damaged is still this study's.
        file["study"] = self.study.as_str().into();
        file["key_commitment"] = self.key_commitment.as_str().into();
        if mac == self.mac(&mut file) {
            return Record::deserialize(&file["choices"]).ok().map(Found::Record);
        }
        (!is_own).then_some(Found::Foreign)
    }

    /// Adds a release and the earlier ones that it names. Returns the record without the former.
    pub(super) fn add(&self, earlier: &[Choices], choices: &Choices) -> io::Result<Record> {
        let lock = self.lock();
        let stored = match self.read() {
            Found::Record(record) => record,
            Found::Newer => {
                return Err(io_error(phrase!(
                    "it is from a later version",
                    "该记录由更新的版本生成"
                )));
            }
            Found::Foreign | Found::Damaged if lock.is_ok() => {
                self.set_aside().map(|()| Record::default())?
            }
            _ => Record::default(),
        };
        let mut before = stored.clone();
        before.add_earlier(earlier);
        let mut after = before.clone();
        after.add(choices);
        match lock.and_then(|_lock| self.write(&after)) {
            // A record that has all choices already may lie in a read-only folder.
            Err(error) if !after.has_choices_of(&stored) => Err(error),
            _ => Ok(before),
        }
    }

    /// Lets runs that end together record their choices one after the other. It locks the key file,
    /// so that a run that fails later has created nothing.
    pub(super) fn wait_for_turn(&self) -> Option<File> {
        // Elsewhere, a lock would keep other runs from reading the key.
        let key = self.path.parent().filter(|_| cfg!(unix))?.with_extension("");
        let key = File::open(key).ok()?;
        // The wait is bounded, because the other run may be writing to a pipe that waits for us.
        for _ in 0..500 {
            match key.try_lock() {
                Err(TryLockError::WouldBlock) => std::thread::sleep(Duration::from_millis(10)),
                result => return result.ok().map(|()| key),
            }
        }
        None
    }

    pub(super) fn check_writable(&self) -> io::Result<()> {
        self.lock().map(drop)
    }

    /// Without the lock, one of two simultaneous runs could undo the other's update.
    fn lock(&self) -> io::Result<File> {
        let path = self.path.with_file_name("lock");
        fs::create_dir_all(path.parent().unwrap_or(&path))?;
        let file = OpenOptions::new().append(true).create(true).open(path)?;
        file.lock().map(|()| file)
    }

    /// The other key may return, and a damaged record may still be of use to its owner.
    fn set_aside(&self) -> io::Result<()> {
        let mut names = (1..).map(|number: u32| self.path.with_extension(format!("old{number}")));
        let free = names.find(|name| name.symlink_metadata().is_err());
        fs::rename(&self.path, free.unwrap_or_default())
    }

    fn write(&self, record: &Record) -> io::Result<()> {
        let mut content = json!({
            "format": format!("{FORMAT}{VERSION}"),
            "study": self.study,
            "key_commitment": self.key_commitment,
            "choices": record,
        });
        content["mac"] = self.mac(&mut content).into();
        let new = self.path.with_extension("new");
        let mut file = File::create(&new)?;
        file.write_all(format!("{content:#}\n").as_bytes())?;
        file.sync_all()?;
        fs::rename(new, &self.path)
    }

    fn mac(&self, content: &mut Value) -> String {
        content.sort_all_objects();
        hex(&self.authenticator.tag(&[content.to_string().as_bytes()]))
    }
}

/// Whether a folder has the records of a key beside it. They are no input, even among the data.
pub(crate) fn is_folder_of_records(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == &FOLDER_SUFFIX[1..])
        && path.is_dir()
        && key_file::holds_secret(&path.with_extension(""))
}

pub(super) fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

const FOLDER_SUFFIX: &str = ".studies";
const FORMAT: &str = "medveil-study-v";
const VERSION: u32 = 1;
