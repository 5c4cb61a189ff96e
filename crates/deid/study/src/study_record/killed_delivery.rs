//! Settles a delivery that Medveil 0.4 was putting in place when it was killed.
//!
//! It has left `NAME.move`, which names the release's folders, and the new record as `NAME.next`.

use std::ffi::OsString;
use std::path::Path;
use std::{fs, io};

use medveil_intake::commit::sync_folder;
use medveil_platform::sharing;
use serde::Deserialize;

use super::file::RecordFile;

#[derive(Deserialize)]
struct Placement {
    /// The release, until it has reached its destination.
    ready: OsString,
    /// The release that it replaces.
    old: OsString,
    destination: OsString,
}

pub(super) fn exists(file: &RecordFile) -> bool {
    file.sibling(MOVE).exists()
}

/// Undoes the delivery if its release is still waiting, and otherwise finishes it. The caller holds
/// the lock. Each part can be repeated, should this be killed as well.
pub(super) fn settle(file: &RecordFile) -> io::Result<()> {
    let note = file.sibling(MOVE);
    let next = file.sibling(NEXT);
    let placement: Placement = serde_json::from_slice(&fs::read(&note)?)?;
    let [ready, old, destination] =
        [&placement.ready, &placement.old, &placement.destination].map(Path::new);
    match (next.exists(), ready.try_exists()?) {
        (true, true) => fs::remove_file(&next)?,
        (true, false) => sharing::rename(&next, file.path())?,
        (false, _) => {}
    }
    note.parent().into_iter().for_each(sync_folder);

    if ready.exists() && old.exists() && !destination.exists() {
        sharing::rename(old, destination)?;
    }
    for folder in [old, ready].into_iter().filter(|path| is_hidden_copy(path)) {
        fs::remove_dir_all(folder)?;
    }
    fs::remove_file(note)
}

/// The paths come from a file, so no other folder may be removed by them.
fn is_hidden_copy(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default();
    path.exists() && name.to_string_lossy().starts_with(".medveil-")
}

const MOVE: &str = "move";
const NEXT: &str = "next";
