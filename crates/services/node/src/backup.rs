//! Backups of a member's folder, whether its node runs or not.
//!
//! ```text
//! backup.json      the format, and the SHA-256 of every other file
//! node/            the folder, without the engine's data: old votes must never return
//! node/data/       also the content of `node-records`, where every version expects it
//! external/N       what node.toml names outside the folder, except sources
//! chain.snapshot   state and blocks, if the node was running
//! index.sqlite     the read model, which outlasts pruned blocks
//! ```

use std::{
    collections::BTreeMap,
    fs::{self, File, TryLockError},
    io::{self, Read as _},
    os::unix::fs::MetadataExt as _,
    path::{Component, Path, PathBuf},
    time::Duration,
};

use medveil_errors::{Message, phrase};
use medveil_run::temporary::PrivateFolder;
use rusqlite::{Connection, OpenFlags};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use walkdir::WalkDir;

use crate::{
    Folder, Refusal, Settings, backup_history,
    control::{self, Request, Response},
    files::{create_private, replace, sync_folder},
    records::{Record, has_files},
};

const FORMAT: u64 = 1;
const MANIFEST: &str = "backup.json";
const SNAPSHOT: &str = "chain.snapshot";
const INDEX: &str = "index.sqlite";
const LOCK: &str = "backup.lock";
/// The beginning of the name under which the node writes the snapshot into `data`.
const STAGED: &str = "backup-";

/// Entries of `data` that belong to one run or one copy of the chain.
const TRANSIENT: [&str; 9] = [
    "engine",
    crate::custody::care::INDEXES,
    "agent",
    INDEX,
    "lock",
    "operator.token",
    "starts.toml",
    "restored.snapshot",
    backup_history::FILE,
];

/// The time limit for the custodian's present turn, and for the snapshot.
const TIMEOUT: Duration = Duration::from_secs(6 * 3600);

#[derive(Serialize, Deserialize)]
struct Manifest {
    format: u64,
    files: BTreeMap<PathBuf, String>,
}

impl Folder {
    /// Writes a backup to a new folder, whole or not at all. The custodian pauses while files are
    /// copied. Returns the height of the saved chain; `None` if no node runs.
    ///
    /// # Errors
    /// [`Refusal`] if `out` exists or is in the folder, or if a file cannot be copied.
    pub fn backup(&self, out: &Path) -> Result<Option<u64>, Refusal> {
        let out = &std::path::absolute(out).map_err(fault(out))?;
        backup_history::record(&self.data(), out, || self.write_backup(out))
    }

    fn write_backup(&self, out: &Path) -> Result<Option<u64>, Refusal> {
        let settings = self.settings()?;
        require_absent(out)?;
        let parent = out.parent().unwrap_or(out).canonicalize().map_err(fault(out))?;
        let parts = parts(self.root(), &settings);
        if parts
            .iter()
            .flat_map(|(path, _)| path.canonicalize())
            .any(|path| parent.starts_with(path))
        {
            return Err(Refusal::file(
                out,
                phrase!(
                    "a backup cannot be inside a folder that it saves",
                    "备份不能保存在被备份的文件夹内",
                ),
            ));
        }
        let temporary = PrivateFolder::new_in(&parent).map_err(fault(out))?;
        let work = temporary.path().join("backup");
        create_private(&work)?;

        let custodian = settings.releases.map(|releases| releases.within(self.root()).folder);
        let paused = custodian.filter(|path| path.is_dir()).map(|path| pause(&path)).transpose()?;
        let moved = Vec::from_iter(self.records().into_iter().filter(Record::is_apart));
        let mut except = Vec::from(TRANSIENT.map(|name| self.data().join(name)));
        except.extend(moved.iter().flat_map(|it| [it.former.clone(), it.apart.clone()]));
        for (path, name) in parts.iter().filter(|(path, _)| path.exists()) {
            copy_tree(path, &work.join(name), &except, copy_live)?;
        }
        for record in &moved {
            copy_tree(&record.apart, &work.join("node/data").join(record.name), &[], copy_live)?;
        }
        drop(paused);
        // The count tells a restored node that it lost votes. A read-only `keys` has none.
        let starts = self.data().join(crate::start_count::FILE);
        if starts.exists() {
            copy_file(&starts, &work.join("node/keys/node.starts")).map_err(fault(&starts))?;
        }
        let height = self.save_chain(&work)?;
        backup_history::copy(&self.data(), &work.join("node/data"), out, height);

        let manifest = Manifest { format: FORMAT, files: checksums(&work)? };
        let manifest = serde_json::to_vec_pretty(&manifest).map_err(quoted(out))?;
        replace(&work.join(MANIFEST), &manifest).map_err(fault(out))?;
        fs::rename(&work, out).map_err(fault(out))?;
        sync_folder(out)?;
        Ok(height)
    }

    /// Verifies a backup and recreates the folder from it. `snapshot` replaces the backup's own.
    /// Existing paths outside the folder are kept. Returns the height after which the node starts.
    ///
    /// # Errors
    /// [`Refusal`] if the backup is damaged, or if the folder contains a node.
    pub fn restore_backup(
        &self,
        backup: &Path,
        snapshot: Option<&Path>,
        now_ms: u64,
    ) -> Result<u64, Refusal> {
        let manifest = verify(backup)?;
        let files = manifest.files.keys().filter_map(|path| path.strip_prefix("node").ok());
        files.map(|path| self.root().join(path)).try_for_each(|path| require_absent(&path))?;
        require_absent(&self.engine())?;
        if has_files(&self.records_folder()) {
            return Err(Refusal::Exists { path: self.records_folder().display().to_string() });
        }
        let saved = Folder::new(backup.join("node"));
        if let Some(snapshot) = snapshot {
            crate::folder::open_snapshot(snapshot, &saved.genesis()?)?;
        }
        // After a rollback, an earlier version follows the links, and saves each record twice.
        let records = saved.records().into_iter().filter(|record| record.former.exists());
        let twice = Vec::from_iter(records.map(|record| record.apart));
        for (path, name) in parts(self.root(), &saved.settings()?) {
            if backup.join(&name).exists() && (path == self.root() || !has_files(&path)) {
                copy_tree(&backup.join(name), &path, &twice, copy_file)?;
            }
        }
        if let Some(snapshot) = snapshot {
            return self.stage_snapshot(snapshot, now_ms);
        }
        if !backup.join(SNAPSHOT).exists() {
            return Ok(0);
        }
        let height = self.stage_snapshot(&backup.join(SNAPSHOT), now_ms)?;
        copy_tree(&backup.join(INDEX), &self.data().join(INDEX), &[], copy_file)?;
        Ok(height)
    }

    /// Saves the index, and then a snapshot, so that nothing else is ahead of the snapshot.
    fn save_chain(&self, backup: &Path) -> Result<Option<u64>, Refusal> {
        if let Err(Refusal::NotRunning { .. }) = control::ask(self, &Request::Status, TIMEOUT) {
            return Ok(None);
        }
        copy_tree(&self.data().join(INDEX), &backup.join(INDEX), &[], copy_live)?;
        // A service may be allowed to write only to its own folder.
        let path = self.data().join(format!("{STAGED}{}.partial", std::process::id()));
        let path = std::path::absolute(&path).map_err(fault(&path))?;
        match control::ask(self, &Request::Snapshot { path: path.clone() }, TIMEOUT)? {
            Response::Snapshot { height } => {
                move_file(&path, &backup.join(SNAPSHOT)).map_err(fault(&path))?;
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

/// The paths to save, with their names in a backup. The order is part of the format.
fn parts(root: &Path, settings: &Settings) -> Vec<(PathBuf, String)> {
    let mut named: Vec<&PathBuf> =
        settings.tls.iter().flat_map(|tls| [&tls.certificate, &tls.key]).collect();
    if let Some(releases) = &settings.releases {
        named.extend([&releases.folder, &releases.plans]);
        named.extend(&releases.known);
        named.extend(releases.datasets.iter().map(|dataset| &dataset.key));
    }
    named.retain(|path| {
        path.is_absolute() || path.components().any(|part| part == Component::ParentDir)
    });
    let external =
        named.iter().enumerate().map(|(at, path)| (root.join(path), format!("external/{at}")));
    std::iter::once((root.to_owned(), "node".to_owned())).chain(external).collect()
}

/// Copies a file or folder. Follows symbolic links, and keeps hard links.
fn copy_tree(
    from: &Path,
    to: &Path,
    except: &[PathBuf],
    copy: fn(&Path, &Path) -> io::Result<()>,
) -> Result<(), Refusal> {
    let is_wanted = |entry: &walkdir::DirEntry| {
        let name = entry.file_name().to_string_lossy();
        let endings = [".sqlite-wal", ".sqlite-shm", ".partial", "lost+found", LOCK];
        !except.iter().any(|path| path == entry.path())
            && !endings.iter().any(|ending| name.ends_with(ending))
    };
    let mut linked: BTreeMap<(u64, u64), PathBuf> = BTreeMap::new();
    to.parent().map_or(Ok(()), create_private)?;
    for entry in WalkDir::new(from).follow_links(true).into_iter().filter_entry(is_wanted) {
        let (metadata, path) =
            match entry.and_then(|entry| Ok((entry.metadata()?, entry.into_path()))) {
                // A running node deletes shards and seeds.
                Err(error) if error.path().is_some_and(is_deleted) => continue,
                found => found.map_err(quoted(from))?,
            };
        let mut target = to.to_owned();
        target.extend(path.strip_prefix(from).map_err(quoted(&path))?);
        let inode = (metadata.dev(), metadata.ino());
        if metadata.is_dir() {
            create_private(&target)?;
        } else if metadata.is_file()
            && linked.get(&inode).is_none_or(|first| fs::hard_link(first, &target).is_err())
        {
            match copy(&path, &target) {
                Err(_) if is_deleted(&path) => continue,
                copied => copied.map_err(fault(&path))?,
            }
            if metadata.nlink() > 1 {
                linked.insert(inode, target);
            }
        }
    }
    Ok(())
}

fn copy_file(from: &Path, to: &Path) -> io::Result<()> {
    fs::copy(from, to)?;
    File::open(to)?.sync_all()
}

/// Moves a file to any disk. It loses its name first, so that an interruption does not leave it.
fn move_file(from: &Path, to: &Path) -> io::Result<()> {
    let mut source = File::open(from)?;
    fs::remove_file(from)?;
    let mut target = File::create(to)?;
    io::copy(&mut source, &mut target)?;
    target.sync_all()
}

/// Copies a file of a running node. A database is read in one transaction.
fn copy_live(from: &Path, to: &Path) -> io::Result<()> {
    if from.extension().is_none_or(|extension| extension != "sqlite") {
        return copy_file(from, to);
    }
    Connection::open_with_flags(from, OpenFlags::SQLITE_OPEN_READ_ONLY)
        .and_then(|database| database.execute("VACUUM INTO ?1", [to.to_str()]))
        .map_err(io::Error::other)?;
    fs::set_permissions(to, fs::metadata(from)?.permissions())?;
    File::open(to)?.sync_all()
}

fn verify(backup: &Path) -> Result<Manifest, Refusal> {
    let path = backup.join(MANIFEST);
    let text = fs::read(&path).map_err(fault(&path))?;
    let manifest: Manifest = serde_json::from_slice(&text).map_err(quoted(&path))?;
    if manifest.format != FORMAT {
        return Err(Refusal::file(
            &path,
            phrase!(
                "unknown backup format; use a newer version",
                "无法识别备份格式，请使用更新的版本",
            ),
        ));
    }
    let (found, listed) = (checksums(backup)?, &manifest.files);
    match listed.keys().chain(found.keys()).find(|name| listed.get(*name) != found.get(*name)) {
        Some(name) => Err(Refusal::file(
            &backup.join(name),
            phrase!("damaged backup: checksum mismatch", "备份已损坏：校验和不符"),
        )),
        None => Ok(manifest),
    }
}

fn checksums(backup: &Path) -> Result<BTreeMap<PathBuf, String>, Refusal> {
    let (mut sums, mut buffer) = (BTreeMap::new(), vec![0; 1 << 16]);
    for entry in WalkDir::new(backup).follow_links(true) {
        let path = entry.map_err(quoted(backup))?.into_path();
        let name = path.strip_prefix(backup).map_err(quoted(&path))?;
        if path.is_file() && name != Path::new(MANIFEST) {
            let (mut file, mut hash) = (File::open(&path).map_err(fault(&path))?, Sha256::new());
            while let read @ 1.. = file.read(&mut buffer).map_err(fault(&path))? {
                hash.update(&buffer[..read]);
            }
            sums.insert(name.to_owned(), hex::encode(hash.finalize()));
        }
    }
    Ok(sums)
}

fn is_deleted(path: &Path) -> bool {
    path.symlink_metadata().is_err_and(|error| error.kind() == io::ErrorKind::NotFound)
}

fn require_absent(path: &Path) -> Result<(), Refusal> {
    if path.symlink_metadata().is_ok() {
        return Err(Refusal::Exists { path: path.display().to_string() });
    }
    Ok(())
}

fn fault(path: &Path) -> impl FnOnce(io::Error) -> Refusal {
    move |error| Refusal::file(path, error)
}

/// Like [`fault`], for the error of a library, which has no translation.
fn quoted<E: std::error::Error>(path: &Path) -> impl FnOnce(E) -> Refusal {
    move |error| Refusal::file(path, Message::verbatim(error))
}
