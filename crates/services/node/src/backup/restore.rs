//! Recreates a member's folder from a backup.
//!
//! The backup is read twice: first to verify it, and then straight into its places. So decrypted
//! data never lie anywhere else.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io::{self, BufWriter, Read},
    os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _},
    path::{Component, Path, PathBuf},
};

use medveil_deid_core::input::{MAX_TEXT_BYTES, read_text_from};
use medveil_errors::phrase;
use medveil_ledger::Genesis;
use medveil_vault::{DataKey, envelope::Envelope};

use super::{
    SNAPSHOT,
    archive::{self, Entry, Kind, Name, Part, Sink},
    damaged, database, fault,
    manifest::Manifest,
    require_absent, unencrypted,
};
use crate::{
    Folder, Refusal, Settings,
    files::{create_private, sync_folder},
    folder::open_snapshot,
    records::has_files,
};

/// The name of `node.toml` until all else is there, so that half a node cannot be started.
const PENDING_SETTINGS: &str = "node.toml.partial";

/// Lies in each folder outside the node's until all is there. Such a folder is kept if it has
/// files, so half of one must not pass for the whole.
const INCOMPLETE: &str = "restore.partial";

/// What a restore needs besides the backup.
#[derive(Clone, Copy, Debug, Default)]
pub struct RestoreOptions<'a> {
    /// The file of a key that opens the backup.
    pub key: Option<&'a Path>,
    /// A snapshot that replaces the backup's own.
    pub snapshot: Option<&'a Path>,
}

impl Folder {
    /// Verifies a backup and recreates the folder from it. Existing paths outside the folder are
    /// kept. Returns the height after which the node starts.
    ///
    /// # Errors
    /// [`Refusal`] if the backup is damaged or the key does not open it, or if the folder contains
    /// a node.
    pub fn restore_backup(
        &self,
        backup: &Path,
        options: RestoreOptions<'_>,
        now_ms: u64,
    ) -> Result<u64, Refusal> {
        let source = Source::open(backup, options.key)?;
        require_absent(&self.engine())?;
        if has_files(&self.records_folder()) {
            return Err(Refusal::Exists { path: self.records_folder().display().to_string() });
        }

        // Nothing is written before everything is known to fit.
        let mut survey = Survey { backup, folder: self, genesis: String::new() };
        source.read(&mut survey)?;
        if let Some(snapshot) = options.snapshot {
            let genesis = Genesis::from_toml(&survey.genesis).map_err(|_| damaged(backup))?;
            open_snapshot(snapshot, &genesis)?;
        }

        let mut unpacker = Unpacker::new(self, options.snapshot.is_none());
        let unpacked = source.read(&mut unpacker).and_then(|()| unpacker.finish());
        unpacked.inspect_err(|_| unpacker.undo())?;

        if let Some(snapshot) = options.snapshot {
            return self.stage_snapshot(snapshot, now_ms);
        }
        let own = self.data().join(SNAPSHOT);
        if !own.exists() {
            return Ok(0);
        }
        Ok(open_snapshot(&own, &self.open(now_ms)?.genesis)?.height())
    }

    /// Where a name of a part belongs.
    fn place(&self, part: &Part, name: &Name) -> PathBuf {
        let mut path = match part {
            Part::Node => self.root().to_owned(),
            Part::Outside(named) => self.root().join(named.path()),
            Part::Chain => self.data(),
        };
        path.extend(name.path());
        path
    }
}

enum Source<'a> {
    Unencrypted(&'a Path),
    Encrypted(&'a Path, Envelope, DataKey),
}

impl<'a> Source<'a> {
    fn open(backup: &'a Path, key: Option<&Path>) -> Result<Self, Refusal> {
        match Manifest::read(backup)? {
            Manifest::Unencrypted(checksums) => {
                unencrypted::verify(backup, &checksums)?;
                Ok(Source::Unencrypted(backup))
            }
            Manifest::Encrypted(manifest) => {
                let (envelope, key) = manifest.unlock(backup, key)?;
                Ok(Source::Encrypted(backup, envelope, key))
            }
        }
    }

    fn read(&self, sink: &mut dyn Sink) -> Result<(), Refusal> {
        match self {
            Source::Unencrypted(backup) => unencrypted::read(backup, sink),
            Source::Encrypted(backup, envelope, key) => archive::read(backup, envelope, key, sink),
        }
    }
}

/// Checks that each file has a free place within its part, and finds the genesis.
struct Survey<'a> {
    backup: &'a Path,
    folder: &'a Folder,
    genesis: String,
}

impl Sink for Survey<'_> {
    fn put(&mut self, entry: &Entry, content: &mut dyn Read) -> Result<(), Refusal> {
        let links_outside = matches!(&entry.kind, Kind::Link(first) if !stays_within(first));
        if links_outside || !stays_within(&entry.name) {
            return Err(damaged(self.backup));
        }
        let path = self.folder.place(&entry.part, &entry.name);
        if is_outside_folder(entry) && path.join(INCOMPLETE).exists() {
            let problem = phrase!(
                "an interrupted restore has left this folder incomplete; remove it and try again",
                "上次恢复中断，此文件夹内容不完整；请删除后重试",
            );
            return Err(Refusal::file(&path, problem));
        }
        if matches!(entry.part, Part::Outside(_)) || matches!(entry.kind, Kind::Folder) {
            return Ok(());
        }
        if path == self.folder.genesis_file() {
            self.genesis = read_text_from(content, MAX_TEXT_BYTES).map_err(fault(self.backup))?;
        }
        require_absent(&path)
    }
}

fn stays_within(name: &Name) -> bool {
    name.path().components().all(|part| matches!(part, Component::Normal(_)))
}

/// Whether an entry is a folder that the settings name outside the node's.
fn is_outside_folder(entry: &Entry) -> bool {
    matches!((&entry.part, &entry.kind), (Part::Outside(_), Kind::Folder))
        && entry.name.path().as_os_str().is_empty()
}

/// Writes the entries to their places.
struct Unpacker<'a> {
    folder: &'a Folder,
    /// Whether a part is restored. For a path outside the folder, its first entry decides.
    is_wanted: BTreeMap<Part, bool>,
    written: BTreeSet<PathBuf>,
    /// The databases that came with a log.
    databases: BTreeSet<PathBuf>,
}

impl<'a> Unpacker<'a> {
    fn new(folder: &'a Folder, wants_chain: bool) -> Self {
        let is_wanted = BTreeMap::from([(Part::Node, true), (Part::Chain, wants_chain)]);
        Self { folder, is_wanted, written: BTreeSet::new(), databases: BTreeSet::new() }
    }

    fn finish(&self) -> Result<(), Refusal> {
        self.databases.iter().try_for_each(|path| database::recover(path))?;
        for mark in self.written.iter().filter(|path| path.ends_with(INCOMPLETE)) {
            fs::remove_file(mark).map_err(fault(mark))?;
        }
        let settings = self.folder.settings_file();
        let pending = self.folder.root().join(PENDING_SETTINGS);
        fs::rename(pending, &settings).map_err(fault(&settings))?;
        sync_folder(&settings)
    }

    /// Removes the files of a failed restore, so that it can be repeated.
    fn undo(&self) {
        for path in &self.written {
            let _ = fs::remove_file(path);
        }
    }

    fn place(&self, part: &Part, name: &Name) -> PathBuf {
        match (part, name.path().to_str()) {
            (Part::Node, Some(Settings::FILE)) => self.folder.root().join(PENDING_SETTINGS),
            _ => self.folder.place(part, name),
        }
    }

    /// Makes room for a file. Only a file of this restore is ever replaced.
    fn prepare(&mut self, path: &Path) -> Result<(), Refusal> {
        if self.written.contains(path) {
            return fs::remove_file(path).map_err(fault(path));
        }
        path.parent().map_or(Ok(()), create_private)?;
        require_absent(path)?;
        self.written.insert(path.to_owned());
        Ok(())
    }

    fn write(&mut self, path: &Path, mode: u32, content: &mut dyn Read) -> Result<(), Refusal> {
        self.prepare(path)?;
        write_new(path, mode, content).map_err(fault(path))
    }
}

impl Sink for Unpacker<'_> {
    fn put(&mut self, entry: &Entry, content: &mut dyn Read) -> Result<(), Refusal> {
        let path = self.place(&entry.part, &entry.name);
        if !*self.is_wanted.entry(entry.part.clone()).or_insert_with(|| !has_files(&path)) {
            return Ok(());
        }
        match &entry.kind {
            Kind::Folder if is_outside_folder(entry) => {
                self.write(&path.join(INCOMPLETE), 0o600, &mut io::empty())
            }
            Kind::Folder => create_private(&path),
            Kind::File { mode } => self.write(&path, *mode, content),
            Kind::Log { mode } => {
                self.write(&database::log_path(&path), *mode, content)?;
                self.databases.insert(path);
                Ok(())
            }
            Kind::Link(first) => {
                // The two names may now be on different disks.
                let first = self.place(&entry.part, first);
                self.prepare(&path)?;
                fs::hard_link(&first, &path).or_else(|_| copy(&first, &path)).map_err(fault(&path))
            }
        }
    }
}

fn write_new(path: &Path, mode: u32, content: &mut dyn Read) -> io::Result<()> {
    let file = File::options().write(true).create_new(true).mode(0o600).open(path)?;
    let mut writer = BufWriter::with_capacity(1 << 16, file);
    io::copy(content, &mut writer)?;
    let file = writer.into_inner()?;
    file.set_permissions(fs::Permissions::from_mode(mode & 0o777))?;
    file.sync_all()
}

fn copy(from: &Path, to: &Path) -> io::Result<()> {
    fs::copy(from, to)?;
    File::open(to)?.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_that_a_killed_restore_has_left_is_not_kept_as_whole() {
        let home = tempfile::tempdir().unwrap();
        let folder = Folder::new(home.path().join("node"));
        let plans = home.path().join("plans");
        let part = Part::Outside(Name::new(&plans));
        let root = Entry { part: part.clone(), name: Name::new(""), kind: Kind::Folder };
        let settings = Entry::private(Part::Node, Settings::FILE);
        let mut survey = Survey { backup: home.path(), folder: &folder, genesis: String::new() };

        let mut unpacker = Unpacker::new(&folder, true);
        for entry in [&settings, &root, &Entry::private(part, "study.toml")] {
            unpacker.put(entry, &mut io::empty()).unwrap();
        }
        assert!(survey.put(&root, &mut io::empty()).is_err());

        unpacker.finish().unwrap();
        survey.put(&root, &mut io::empty()).unwrap();
        assert_eq!(plans.read_dir().unwrap().count(), 1);
    }
}
