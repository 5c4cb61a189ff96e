//! Keeps what the ledger cannot rebuild in `node-records`, apart from the chain's `data`.
//!
//! ```text
//! node-records/custodian/   consents, holds, labels, cohorts, query history, sources, releases
//! node-records/cases/       statements about incidents
//! node-records/documents/   applications and other documents
//! node-records/alerts/      people's decisions about alerts
//! node-records/staff.json   names and logins
//! data/NAME                 a symbolic link to each, for scripts and earlier versions
//! ```
//!
//! Each record is moved by one rename, so it is always whole in one place. Every start repairs the
//! links. A record that cannot be renamed, as on another disk, stays in `data` and is used there.

use std::{
    fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
};

use medveil_errors::phrase;
use walkdir::WalkDir;

use crate::{
    Folder, Refusal,
    files::{create_private, sync_folder},
    staff::Directory,
};

/// The name of the folder in a member's folder.
const FOLDER: &str = medveil_custodian::Settings::RECORDS;

/// The names of the records.
pub(crate) const NAMES: [&str; 5] = ["custodian", "cases", "documents", "alerts", Directory::FILE];

/// The two places of a file or folder that cannot be rebuilt.
pub(crate) struct Record {
    pub(crate) name: &'static str,
    /// Its place in `data`, where earlier versions keep it.
    pub(crate) former: PathBuf,
    /// Its place in `node-records`.
    pub(crate) apart: PathBuf,
}

impl Folder {
    /// `node-records`.
    pub(crate) fn records_folder(&self) -> PathBuf {
        self.root().join(FOLDER)
    }

    pub(crate) fn records(&self) -> [Record; 5] {
        NAMES.map(|name| Record {
            name,
            former: self.data().join(name),
            apart: self.records_folder().join(name),
        })
    }

    /// Moves the records out of `data`, or makes them. The caller must have locked the folder.
    pub(crate) fn separate_records(&self) -> Result<(), Refusal> {
        let folder = self.records_folder();
        // A service may be allowed to write only to `data`.
        if let Err(error) = create_private(&folder) {
            tracing::warn!(%error, "the node's records stay in `data`: never delete that folder");
            return Ok(());
        }
        sync_folder(&folder)?;

        // `..` leads elsewhere from a folder that is itself a link.
        let target = match self.data().is_symlink() {
            true => folder.canonicalize().map_err(|error| Refusal::file(&folder, error))?,
            false => Path::new("..").join(FOLDER),
        };
        for record in self.records() {
            if record.move_apart()? {
                record.link(&target.join(record.name))?;
            }
        }
        Ok(())
    }
}

impl Record {
    /// Whether the record is in `node-records`, and only there.
    pub(crate) fn is_apart(&self) -> bool {
        self.apart.exists() && (self.is_linked() || !is_present(&self.former))
    }

    fn is_linked(&self) -> bool {
        let own = Path::new(FOLDER).join(self.name);
        self.former.read_link().is_ok_and(|target| target.ends_with(own))
    }

    fn is_file(&self) -> bool {
        self.name == Directory::FILE
    }

    /// Returns `false` if the record must stay in `data`.
    fn move_apart(&self) -> Result<bool, Refusal> {
        if self.is_linked() {
            return self.require_target().map(|()| true);
        }
        if is_present(&self.former) && is_present(&self.apart) {
            self.drop_spare()?;
        }
        if is_present(&self.former) {
            return self.rename();
        }
        if !is_present(&self.apart) {
            self.create()?;
        }
        Ok(true)
    }

    /// An empty record must not take the place of one that was left behind in a copy of `data`.
    fn require_target(&self) -> Result<(), Refusal> {
        if self.apart.exists() {
            return Ok(());
        }
        let problem = phrase!(
            "this link's target in `node-records` is missing: put it back, or restore a backup",
            "此链接在 `node-records` 中的目标已不存在：请将其放回，或从备份恢复",
        );
        Err(Refusal::file(&self.former, problem))
    }

    /// Frees one of the two places, if that loses nothing.
    fn drop_spare(&self) -> Result<(), Refusal> {
        // After a rollback, an earlier version replaces the link by the changed file.
        if self.is_file() {
            let earlier = self.apart.with_added_extension("earlier");
            return fs::rename(&self.apart, earlier).map_err(fault(&self.apart));
        }
        let is_empty = |path: &&PathBuf| !path.is_symlink() && !has_files(path);
        if let Some(empty) = [&self.apart, &self.former].into_iter().find(is_empty) {
            return fs::remove_dir_all(empty).map_err(fault(empty));
        }
        let problem = phrase!(
            "`node-records` has a folder of the same name: keep the one with the current records, \
             and move the other away",
            "`node-records` 中有同名文件夹：请保留存有现行记录的一个，移走另一个",
        );
        Err(Refusal::file(&self.former, problem))
    }

    fn rename(&self) -> Result<bool, Refusal> {
        let path = self.former.display();
        // An operator's relative link would lead elsewhere from the new place.
        if self.former.read_link().is_ok_and(|target| target.is_relative()) {
            tracing::warn!(%path, "this link to records stays in `data`: never delete it");
            return Ok(false);
        }
        if let Err(error) = fs::rename(&self.former, &self.apart) {
            tracing::warn!(%path, %error, "these records stay in `data`: never delete them");
            return Ok(false);
        }
        sync_folder(&self.apart)?;
        sync_folder(&self.former)?;
        Ok(true)
    }

    fn create(&self) -> Result<(), Refusal> {
        match self.is_file() {
            true => Directory::create(&self.apart)?,
            false => create_private(&self.apart)?,
        }
        sync_folder(&self.apart)
    }

    fn link(&self, target: &Path) -> Result<(), Refusal> {
        match self.former.read_link() {
            Ok(present) if present == target => return Ok(()),
            Ok(_) => fs::remove_file(&self.former).map_err(fault(&self.former))?,
            Err(_) => {}
        }
        symlink(target, &self.former).map_err(fault(&self.former))
    }
}

/// Whether there is a file at or below a path. What cannot be read counts as one.
pub(crate) fn has_files(path: &Path) -> bool {
    let mut entries = WalkDir::new(path).into_iter();
    path.exists() && entries.any(|entry| !entry.is_ok_and(|entry| entry.path().is_dir()))
}

/// Unlike [`Path::exists`], it does not follow a link.
fn is_present(path: &Path) -> bool {
    path.symlink_metadata().is_ok()
}

fn fault(path: &Path) -> impl FnOnce(std::io::Error) -> Refusal {
    move |error| Refusal::file(path, error)
}
