//! Keeps uploaded files over a restart, if the steward asks for that.
//!
//! They are raw data, so they lie apart from the studies, which are backed up. They are encrypted
//! under a key of their own, which lies with the work's answers and is deleted with them.

use std::{
    fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use medveil_platform::private::{self, StagedFile};
use medveil_scratch::{SealKey, Storage};
use zeroize::Zeroizing;

use crate::files::files_under;

/// The private folder for the files of one work, and the file of their key. Neither need exist.
pub(crate) struct KeptUpload {
    pub(super) folder: PathBuf,
    pub(super) key: PathBuf,
}

impl KeptUpload {
    /// An interrupted copy must not pass for the export, so it gets its name last.
    pub(crate) fn store(&self, inputs: &Path) -> io::Result<()> {
        self.delete();
        self.folder.parent().map(fs::create_dir_all).transpose()?;
        private::create_folder(&self.folder)?;
        let (storage, partial) = (self.new_key()?, self.folder.join("partial"));
        each_file(inputs, &partial, |from, to| storage.copy(from, to).map(drop))
            .and_then(|()| fs::rename(&partial, self.folder.join(COMPLETE)))
            .inspect_err(|_| self.delete())
    }

    /// Returns whether `inputs` has the files again.
    pub(super) fn restore(&self, inputs: &Path) -> bool {
        self.try_restore(inputs).is_ok()
    }

    fn try_restore(&self, inputs: &Path) -> io::Result<()> {
        // Medveil 0.4 kept the files readable.
        let plain = self.folder.join("files");
        if plain.is_dir() {
            each_file(&plain, inputs, |from, to| Storage::Temporary.copy(from, to).map(drop))?;
            return self.store(inputs);
        }

        let files = self.folder.join(COMPLETE);
        files.metadata()?;
        let secret = Zeroizing::new(fs::read(&self.key)?);
        SealKey::new(secret.as_slice().try_into().map_err(io::Error::other)?);
        each_file(&files, inputs, |from, to| {
            fs::hard_link(from, to).or_else(|_| fs::copy(from, to).map(drop))
        })
    }

    pub(super) fn delete(&self) {
        // Most works have neither.
        let _ = fs::remove_dir_all(&self.folder);
        let _ = fs::remove_file(&self.key);
    }

    fn new_key(&self) -> io::Result<Storage> {
        let mut secret = Zeroizing::new([0; 32]);
        getrandom::fill(&mut *secret).map_err(|error| io::Error::other(error.to_string()))?;
        let mut file = StagedFile::new_in(self.key.parent().unwrap_or(&self.folder))?;
        file.write_all(&*secret)?;
        file.as_file().sync_all()?;
        file.persist(&self.key)?;
        Ok(Storage::Lasting(SealKey::new(&secret)))
    }
}

fn each_file(
    from: &Path,
    to: &Path,
    copy: impl Fn(&Path, &Path) -> io::Result<()>,
) -> io::Result<()> {
    for file in files_under(from) {
        let target = to.join(file.strip_prefix(from).map_err(io::Error::other)?);
        target.parent().map(fs::create_dir_all).transpose()?;
        copy(&file, &target)?;
    }
    Ok(())
}

const COMPLETE: &str = "sealed";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_that_was_kept_readable_is_restored_and_then_encrypted() {
        let home = tempfile::tempdir().unwrap();
        let [folder, key] = ["upload", "key"].map(|name| home.path().join(name));
        fs::create_dir_all(folder.join("files/ward")).unwrap();
        fs::write(folder.join("files/ward/a.csv"), "name\nAda Brook\n").unwrap();

        let kept = KeptUpload { folder, key };
        for inputs in ["first", "second"].map(|name| home.path().join(name)) {
            assert!(kept.restore(&inputs));
            let text = medveil_scratch::read(inputs.join("ward/a.csv")).unwrap();
            assert_eq!(text, b"name\nAda Brook\n");
        }
        for file in files_under(home.path()) {
            assert!(!String::from_utf8_lossy(&fs::read(file).unwrap()).contains("Brook"));
        }
    }
}
