//! Key files, and the table of random codes beside a key file.
//!
//! The table of `hospital.key` is `hospital.key.codes`. It belongs to plans that draw codes instead
//! of deriving them.

use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};

use medveil_deid_core::codes::{Append, CodeTable};
use medveil_deid_core::study::MasterKey;
use medveil_errors::{Coded, Message};
use medveil_platform::private::StagedFile;
use medveil_platform::{private, sharing};
use zeroize::Zeroizing;

pub use crate::secret_files::holds_secret;

/// The reason why a key file cannot be used. It contains nothing of the file's content.
#[derive(Debug, thiserror::Error, Coded)]
#[error("{path}: {fault}")]
#[coded(fault.located(path))]
pub struct KeyFileError {
    /// The file.
    pub path: String,
    pub fault: Message,
}

impl KeyFileError {
    pub(crate) fn for_path<E: Coded>(path: &Path) -> impl Fn(E) -> KeyFileError {
        move |fault| KeyFileError { path: path.display().to_string(), fault: fault.to_message() }
    }
}

/// Writes a new random key into a file that only its owner can read. It never replaces a file.
pub fn create(path: &Path) -> Result<(), KeyFileError> {
    write_new(path).map_err(KeyFileError::for_path(path))
}

/// Reads a key file.
pub fn read(path: &Path) -> Result<MasterKey, KeyFileError> {
    // A key file has 80 bytes, so a much larger file is not one.
    const LARGEST: u64 = 4096;
    let mut bytes = Zeroizing::new(Vec::new());
    let read = File::open(path).and_then(|file| file.take(LARGEST).read_to_end(&mut bytes));
    read.map_err(KeyFileError::for_path(path))?;
    Ok(MasterKey::read(&bytes).map_err(KeyFileError::for_path(path))?.stored_in(path))
}

/// Reads a key file with its table of codes, which is created if it is missing. The table stays
/// locked as long as the key is in use.
pub fn read_to_draw(path: &Path) -> Result<MasterKey, KeyFileError> {
    let (key, table) = (read(path)?, table_of(path));
    let open = || {
        let mut file = private::open_to_append(&table)?;
        // Without the lock, two simultaneous runs would draw two codes for one patient.
        sharing::lock(&file)?;
        let text = text_of(&mut file)?;
        Ok::<_, io::Error>((file, text))
    };
    let (file, text) = open().map_err(KeyFileError::for_path(&table))?;
    let append = move |new: &str| {
        (&file).write_all(new.as_bytes())?;
        file.sync_all()
    };
    with_codes(key, &table, &text, Box::new(append))
}

/// Reads a key file with its table of codes, if there is one. No code can be added.
pub fn read_to_look_up(path: &Path) -> Result<MasterKey, KeyFileError> {
    let (key, table) = (read(path)?, table_of(path));
    let mut file = match File::open(&table) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(key),
        other => other.map_err(KeyFileError::for_path(&table))?,
    };
    let text = text_of(&mut file).map_err(KeyFileError::for_path(&table))?;
    with_codes(key, &table, &text, Box::new(|_| Ok(())))
}

/// The key appears at once, so that a crash leaves no empty file in its place.
fn write_new(path: &Path) -> io::Result<()> {
    let key = MasterKey::from_bytes(*random_bytes()?);
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    let mut file = StagedFile::new_in(folder.unwrap_or(Path::new(".")))?;
    file.write_all(key.to_text().as_bytes())?;
    file.as_file().sync_all()?;
    file.persist_new(path)
}

fn random_bytes() -> io::Result<Zeroizing<[u8; 32]>> {
    let mut bytes = Zeroizing::new([0; 32]);
    getrandom::fill(bytes.as_mut_slice()).map_err(|error| io::Error::other(error.to_string()))?;
    Ok(bytes)
}

fn table_of(key: &Path) -> PathBuf {
    let mut name = key.as_os_str().to_owned();
    name.push(".codes");
    name.into()
}

fn text_of(file: &mut File) -> io::Result<String> {
    let mut text = String::new();
    file.read_to_string(&mut text)?;
    Ok(text)
}

fn with_codes(
    key: MasterKey,
    table: &Path,
    text: &str,
    append: Append,
) -> Result<MasterKey, KeyFileError> {
    let seed = random_bytes().map_err(KeyFileError::for_path(table))?;
    let codes = CodeTable::new(text, *seed, append).map_err(KeyFileError::for_path(table))?;
    Ok(key.with_codes(codes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_key_is_private_and_replaces_no_file() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("hospital.key");
        create(&path).unwrap();
        let key = read(&path).unwrap().to_text();
        assert!(private::is_private(&File::open(&path).unwrap()).unwrap());

        assert_eq!(create(&path).unwrap_err().to_message().code(), "output.exists");
        assert_eq!(read(&path).unwrap().to_text(), key);
    }
}
