//! Keeps uploaded files over a restart, if the steward asks for that.
//!
//! They are raw data, so they lie apart from the studies, which are backed up.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use medveil_platform::private;

use crate::files::files_under;

/// The private folder for the files of one work. It need not exist.
pub(crate) struct KeptUpload(pub(super) PathBuf);

impl KeptUpload {
    /// An interrupted copy must not pass for the export, so it gets its name last.
    pub(crate) fn store(&self, inputs: &Path) -> io::Result<()> {
        self.delete();
        self.0.parent().map(fs::create_dir_all).transpose()?;
        private::create_folder(&self.0)?;
        let partial = self.0.join("partial");
        copy_files(inputs, &partial)
            .and_then(|()| fs::rename(&partial, self.0.join(COMPLETE)))
            .inspect_err(|_| self.delete())
    }

    /// Returns whether `inputs` has the files again.
    pub(super) fn restore(&self, inputs: &Path) -> bool {
        let files = self.0.join(COMPLETE);
        files.is_dir() && copy_files(&files, inputs).is_ok()
    }

    pub(super) fn delete(&self) {
        // Most works have no such folder.
        let _ = fs::remove_dir_all(&self.0);
    }
}

fn copy_files(from: &Path, to: &Path) -> io::Result<()> {
    for file in files_under(from) {
        let target = to.join(file.strip_prefix(from).map_err(io::Error::other)?);
        target.parent().map(fs::create_dir_all).transpose()?;
        fs::hard_link(&file, &target).or_else(|_| fs::copy(&file, &target).map(drop))?;
    }
    Ok(())
}

const COMPLETE: &str = "files";
