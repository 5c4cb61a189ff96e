//! The key of a custodian's copies of a dataset, which follows from the dataset's key.
//!
//! The copies lie in `sources/LABEL`. Beside that folder, `LABEL.key-path` names the key file, so
//! that whoever may read the key can give a copy to any command.

use std::io;
use std::path::{Path, PathBuf};

use medveil_deid_core::study::{MasterKey, Study, Suite};
use medveil_scratch::{SealKey, Storage};

use crate::commit::write_synced;
use crate::key_file;

/// How the copies of a dataset with this key are written. From now on this process can read them.
pub fn storage(key: &MasterKey) -> Storage {
    let study = Study::new(key, "", Suite::International, None);
    Storage::Lasting(SealKey::new(&study.subkey(&["sealed-copies"])))
}

/// Whether the key of a folder of copies has been noted.
pub fn has_key(copies: &Path) -> bool {
    note_of(copies).exists()
}

/// Notes where the key of a folder of copies is.
pub fn note_key(copies: &Path, key_file: &Path) -> io::Result<()> {
    let path = std::path::absolute(key_file)?.to_string_lossy().into_owned();
    if noted_key(copies).as_ref() == Some(&path) {
        return Ok(());
    }
    write_synced(&note_of(copies), path.as_bytes())
}

/// Loads the key of an input among such copies. If that fails, reading the input says so.
pub fn unlock(input: &Path) {
    let Ok(input) = std::path::absolute(input) else { return };
    let is_in_sources =
        |folder: &&Path| folder.parent().is_some_and(|parent| parent.ends_with("sources"));
    for path in input.ancestors().filter(is_in_sources).filter_map(noted_key) {
        load_key(Path::new(&path));
    }
}

/// Lets this process read the copies under a key file. If that fails, reading them says so.
pub fn load_key(key_file: &Path) {
    if let Ok(key) = key_file::read(key_file) {
        storage(&key);
    }
}

fn noted_key(copies: &Path) -> Option<String> {
    std::fs::read_to_string(note_of(copies)).ok()
}

fn note_of(copies: &Path) -> PathBuf {
    copies.with_added_extension("key-path")
}
