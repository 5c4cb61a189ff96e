//! Keeps the number of a key's disclosures outside its folder of records.
//!
//! A lost folder looks like that of a new key, and an old backup like a current one. So the key
//! file ends with a line that counts the disclosures, and travels with it. A backup may bring back
//! both, so the user's own state has the count too. Either may be read-only, so no failure here
//! stops a run.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::path::{Path, PathBuf};

use medveil_deid_core::study::MasterKey;
use medveil_intake::commit::write_synced;
use medveil_platform::paths;
use sha2::{Digest, Sha256};
use zeroize::Zeroizing;

use crate::study_record::folder::hex;

/// The line has a fixed length, so it is overwritten in place, and the secret is never written.
const WORD: &str = "disclosures ";
const DIGITS: usize = 10;
const ID_BYTES: usize = 8;

/// The line in a key file.
struct Mark {
    count: u64,
    /// Random, so that a key which is made again from a seed starts afresh.
    id: String,
}

/// The highest count that a witness has.
pub(super) fn read(key_file: &Path, key: &MasterKey) -> u64 {
    let mark = content(key_file).ok().and_then(|bytes| Mark::find(&bytes));
    let id = mark.as_ref().map_or("", |mark| &mark.id);
    let kept = state_file(key_file, key, id).and_then(|path| fs::read_to_string(path).ok());
    let kept = kept.and_then(|text| text.lines().next()?.parse().ok());
    mark.map(|mark| mark.count).max(kept).unwrap_or_default()
}

pub(super) fn write(key_file: &Path, key: &MasterKey, count: u64) {
    let _ = mark_key(key_file, count);
    let mark = content(key_file).ok().and_then(|bytes| Mark::find(&bytes));
    if let Some(path) = state_file(key_file, key, mark.as_ref().map_or("", |mark| &mark.id)) {
        let _ = keep(&path, key_file, count);
    }
}

impl Mark {
    fn find(bytes: &[u8]) -> Option<Mark> {
        // An editor may have saved the file in UTF-16, and a later line then follows.
        let text = Zeroizing::new(String::from_iter(
            bytes.iter().filter(|byte| **byte != 0).map(|byte| char::from(*byte)),
        ));
        let (count, id) = text.rsplit_once(WORD)?.1.lines().next()?.split_once(' ')?;
        Some(Mark { count: count.parse().ok()?, id: id.trim().to_owned() })
    }
}

fn content(key_file: &Path) -> io::Result<Zeroizing<Vec<u8>>> {
    let mut bytes = Zeroizing::new(Vec::with_capacity(4096));
    File::open(key_file)?.take(4096).read_to_end(&mut bytes)?;
    Ok(bytes)
}

fn mark_key(key_file: &Path, count: u64) -> io::Result<()> {
    if fs::metadata(key_file)?.permissions().readonly() {
        return Ok(());
    }
    let bytes = content(key_file)?;
    let mut file = OpenOptions::new().write(true).open(key_file)?;
    let id = match Mark::find(&bytes) {
        Some(mark) => mark.id,
        None => {
            let mut id = [0; ID_BYTES];
            getrandom::fill(&mut id).map_err(|error| io::Error::other(error.to_string()))?;
            hex(&id)
        }
    };
    match bytes.windows(WORD.len()).rposition(|window| window == WORD.as_bytes()) {
        Some(start) => _ = file.seek(SeekFrom::Start(start as u64))?,
        None => {
            file.seek(SeekFrom::End(0))?;
            file.write_all(if bytes.ends_with(b"\n") { b"" } else { b"\n" })?;
        }
    }
    file.write_all(format!("{WORD}{count:0DIGITS$} {id}\n").as_bytes())?;
    file.sync_all()
}

fn state_file(key_file: &Path, key: &MasterKey, id: &str) -> Option<PathBuf> {
    let name = Sha256::new().chain_update(key.commitment()).chain_update(id);
    // A backup of a marked key shares its count, wherever it is restored.
    let place = if id.is_empty() { key_file.as_os_str().as_encoded_bytes() } else { &[] };
    let name = name.chain_update(place).finalize();
    Some(paths::state_folder()?.join("disclosures").join(hex(&name[..16])))
}

fn keep(path: &Path, key_file: &Path, count: u64) -> io::Result<()> {
    let folder = path.parent().unwrap_or(path);
    if !path.exists() {
        fs::create_dir_all(folder)?;
        forget_removed_keys(folder)?;
    }
    write_synced(path, format!("{count}\n{}", key_file.display()).as_bytes())
}

/// Keys in temporary folders would otherwise leave their files here for ever.
fn forget_removed_keys(folder: &Path) -> io::Result<()> {
    for path in folder.read_dir()?.flatten().map(|entry| entry.path()) {
        let text = fs::read_to_string(&path).unwrap_or_default();
        let home = text.split_once('\n').and_then(|(_, key_file)| Path::new(key_file).parent());
        if path.extension().is_none() && home.is_some_and(|home| !home.exists()) {
            let _ = fs::remove_file(path);
        }
    }
    Ok(())
}
