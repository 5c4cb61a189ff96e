//! Writes a backup.

use std::{
    fs::{self, File, TryLockError},
    io,
    path::{Path, PathBuf},
    time::Duration,
};

use medveil_errors::{Message, phrase};
use medveil_run::temporary::PrivateFolder;
use medveil_vault::{
    DataKey, ObjectId,
    envelope::{Envelope, Subject, Suite},
};

use super::{
    INDEX, LOCK, SNAPSHOT,
    archive::{Entry, Name, Part, Sink, Writer},
    fault, history, is_saved,
    manifest::Encrypted,
    outside_paths,
    recovery_keys::{FallbackKeys, Recipients},
    require_absent,
    tree::Tree,
};
use crate::{
    Folder, Refusal, Settings,
    control::{self, Request, Response},
    files::sync_folder,
    records::Record,
};

/// The beginning of the name under which the node writes the snapshot into `data`.
const STAGED: &str = "backup-";

/// Entries of `data` that belong to one run or one copy of the chain. Old votes must never return.
const TRANSIENT: [&str; 9] = [
    "engine",
    crate::custody::care::INDEXES,
    "agent",
    INDEX,
    "lock",
    "operator.token",
    "starts.toml",
    SNAPSHOT,
    history::FILE,
];

/// The time limit for the custodian's present turn, and for the snapshot.
const TIMEOUT: Duration = Duration::from_secs(6 * 3600);

/// A complete backup.
#[derive(Clone, Debug)]
pub struct Saved {
    /// The height of the saved chain; `None` if no node runs.
    pub height: Option<u64>,
    /// The keys that open it, if the node has no recovery key.
    pub fallback_keys: Option<FallbackKeys>,
}

impl Folder {
    /// Writes an encrypted backup to a new folder, whole or not at all. The custodian pauses while
    /// its files are read.
    ///
    /// # Errors
    /// [`Refusal`] if `out` exists or is in the folder, or if a file cannot be copied.
    pub fn backup(&self, out: &Path) -> Result<Saved, Refusal> {
        let out = &std::path::absolute(out).map_err(fault(out))?;
        history::record(&self.data(), out, || self.write_backup(out))
    }

    fn write_backup(&self, out: &Path) -> Result<Saved, Refusal> {
        let settings = self.settings()?;
        let genesis = self.genesis()?;
        require_absent(out)?;
        let parent = out.parent().unwrap_or(out);
        if is_saved(parent, self.root(), &settings).map_err(fault(out))? {
            let problem = phrase!(
                "a backup cannot be inside a folder that it saves",
                "备份不能保存在被备份的文件夹内",
            );
            return Err(Refusal::file(out, problem));
        }
        let recipients = self.recipients(&settings, &genesis, parent)?;

        // Each backup has a data key of its own, which is stored only wrapped.
        let mut rng = crate::custody::rng()?;
        let key = DataKey::generate(&mut rng);
        let suite = if genesis.is_national() { Suite::Sm4Gcm } else { Suite::Aes256Gcm };
        let subject = Subject { object: ObjectId(genesis.chain_id().0), version: 1 };
        let envelope = Envelope::new(suite, subject, &key, &mut rng);
        let work = PrivateFolder::new_in(parent).map_err(fault(out))?;
        Encrypted::new(&envelope, &key, &recipients, &mut rng).write(work.path())?;

        let mut content = Writer::create(work.path(), out, &envelope, &key)?;
        self.save_files(&settings, &mut content)?;
        let height = self.save_chain(&mut content)?;
        let fallback_keys = match recipients {
            Recipients::RecoveryKeys(_) => None,
            Recipients::FallbackKeys(fallback_keys) => Some(fallback_keys),
        };
        let saved = Saved { height, fallback_keys };
        if let Some(history) = history::once_complete(&self.data(), out, &saved) {
            let entry = Entry::private(Part::Node, &format!("data/{}", history::FILE));
            content.put(&entry, &mut history.as_slice())?;
        }
        content.finish()?;

        fs::rename(work.path(), out).map_err(fault(out))?;
        sync_folder(out)?;
        Ok(saved)
    }

    fn save_files(&self, settings: &Settings, content: &mut Writer) -> Result<(), Refusal> {
        let custodian =
            settings.releases.clone().map(|releases| releases.within(self.root()).folder);
        let _paused =
            custodian.filter(|path| path.is_dir()).map(|path| pause(&path)).transpose()?;

        // Each record is saved once, under `data`. The first start moves it apart again.
        let moved = Vec::from_iter(self.records().into_iter().filter(Record::is_apart));
        let mut except = Vec::from(TRANSIENT.map(|name| self.data().join(name)));
        except
            .extend(moved.iter().flat_map(|record| [record.former.clone(), record.apart.clone()]));
        save(self.root(), Part::Node, "", &except, content)?;
        for record in &moved {
            save(&record.apart, Part::Node, &format!("data/{}", record.name), &[], content)?;
        }

        // The count tells a restored node that it lost votes. A read-only `keys` has none.
        let starts = self.data().join(crate::start_count::FILE);
        save(&starts, Part::Node, "keys/node.starts", &[], content)?;

        for named in outside_paths(settings) {
            save(&self.root().join(named), Part::Outside(Name::new(named)), "", &except, content)?;
        }
        Ok(())
    }

    /// Saves the index, and then a snapshot, so that nothing else is ahead of the snapshot.
    fn save_chain(&self, content: &mut Writer) -> Result<Option<u64>, Refusal> {
        if let Err(Refusal::NotRunning { .. }) = control::ask(self, &Request::Status, TIMEOUT) {
            return Ok(None);
        }
        save(&self.data().join(INDEX), Part::Chain, INDEX, &[], content)?;

        // A service may be allowed to write only to its own folder. The ledger names no patient.
        let path = self.data().join(format!("{STAGED}{}.partial", std::process::id()));
        let path = std::path::absolute(&path).map_err(fault(&path))?;
        match control::ask(self, &Request::Snapshot { path: path.clone() }, TIMEOUT)? {
            Response::Snapshot { height } => {
                // It loses its name first, so that an interruption does not leave it.
                let mut snapshot = File::open(&path).map_err(fault(&path))?;
                fs::remove_file(&path).map_err(fault(&path))?;
                content.put(&Entry::private(Part::Chain, SNAPSHOT), &mut snapshot)?;
                Ok(Some(height))
            }
            Response::Refused(reason) => {
                let message = Message::new(medveil_errors::OTHER, reason.english, reason.chinese);
                Err(Refusal::file(self.root(), message))
            }
            Response::Status { .. } => {
                Err(Refusal::file(self.root(), phrase!("unexpected answer", "节点响应异常")))
            }
        }
    }
}

/// Saves a file or folder, if it exists.
fn save(
    from: &Path,
    part: Part,
    name: &str,
    except: &[PathBuf],
    content: &mut Writer,
) -> Result<(), Refusal> {
    if !from.try_exists().map_err(fault(from))? {
        return Ok(());
    }
    Tree { from, part, name: Path::new(name), except, is_live: true }.read(content)
}

/// Removes the snapshots of backups during which the node was stopped. It must not be running.
pub(crate) fn remove_staged_snapshots(data: &Path) {
    for entry in fs::read_dir(data).into_iter().flatten().flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        if name.starts_with(STAGED) && name.ends_with(".partial") {
            let _ = fs::remove_file(entry.path());
        }
    }
}

/// Locks a custodian's folder for a turn or a backup. `None` if it is locked already.
pub(crate) fn try_lock(custodian: &Path) -> io::Result<Option<File>> {
    let file = File::options().append(true).create(true).open(custodian.join(LOCK))?;
    match file.try_lock() {
        Ok(()) => Ok(Some(file)),
        Err(TryLockError::WouldBlock) => Ok(None),
        Err(TryLockError::Error(error)) => Err(error),
    }
}

/// Waits for the end of the custodian's turn, and holds back the next.
fn pause(custodian: &Path) -> Result<File, Refusal> {
    let start = std::time::Instant::now();
    while start.elapsed() < TIMEOUT {
        if let Some(lock) = try_lock(custodian).map_err(fault(custodian))? {
            return Ok(lock);
        }
        std::thread::sleep(Duration::from_millis(5));
    }
    Err(Refusal::file(
        custodian,
        phrase!("timed out waiting for the custodian", "等待数据托管服务超时"),
    ))
}
