//! Keeps uploaded files over a restart, if the steward asks for that.
//!
//! They are raw data, so they lie apart from the studies, which are backed up. They are encrypted
//! under a key of their own, which lies with the work's answers and is deleted with them. Their
//! names often identify, so they are numbered, and a sealed list has the names.

use std::{
    fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use medveil_platform::private::{self, StagedFile};
use medveil_scratch::{SealKey, SealedNames, Storage};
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
        let storage = self.new_key()?;
        let partial = self.folder.join("partial");
        copy_numbered(inputs, &partial, &storage)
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
            let mut hidden = SealedNames::new(inputs)?;
            for file in files_under(&plain) {
                let name = file.strip_prefix(&plain).map_err(io::Error::other)?;
                Storage::Temporary.copy(&file, &hidden.place(name)?)?;
            }
            hidden.finish(&Storage::Temporary)?;
            return self.store(inputs);
        }

        let files = self.folder.join(COMPLETE);
        files.metadata()?;
        let secret = Zeroizing::new(fs::read(&self.key)?);
        SealKey::new(secret.as_slice().try_into().map_err(io::Error::other)?);
        let names = medveil_scratch::read(files.join(NAMES))?;
        for (number, name) in serde_json::from_slice::<Vec<PathBuf>>(&names)?.iter().enumerate() {
            let from = files.join(number.to_string());
            let to = inputs.join(name);
            to.parent().map(fs::create_dir_all).transpose()?;
            fs::hard_link(&from, &to).or_else(|_| fs::copy(&from, &to).map(drop))?;
        }
        Ok(())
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

fn copy_numbered(from: &Path, to: &Path, storage: &Storage) -> io::Result<()> {
    fs::create_dir(to)?;
    let mut names = Vec::new();
    for (number, file) in files_under(from).into_iter().enumerate() {
        storage.copy(&file, &to.join(number.to_string()))?;
        names.push(file.strip_prefix(from).map_err(io::Error::other)?.to_owned());
    }
    storage.write(&to.join(NAMES), serde_json::to_vec(&names)?.as_slice()).map(drop)
}

const COMPLETE: &str = "sealed";
const NAMES: &str = "names";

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
        let names = format!("{:?}", files_under(home.path()));
        assert!(names.contains(NAMES) && !names.contains("a.csv"), "{names}");
    }
}
