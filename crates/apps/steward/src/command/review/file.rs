//! The file of a dictionary, which several people may review at once.

use std::fs::File;
use std::io;
use std::path::Path;

use medveil_errors::Coded;
use medveil_run::SideFile;
use medveil_schema::Schema;

use crate::command::plan_file::load_schema;
use crate::command::write_new;
use crate::failure::Failure;

/// Replaces the file by what `merge` makes of its present content. Nobody else saves meanwhile.
/// The file of a sheet appears in the same step.
pub(super) fn update(
    path: &Path,
    mut sheet_file: Option<SideFile>,
    mut merge: impl FnMut(Schema) -> Result<Schema, Failure>,
) -> Result<(), Failure> {
    loop {
        let exists = path.exists();
        let lock = exists.then(|| lock(path)).transpose();
        let _lock = lock.map_err(|error| Failure::invalid(error.located(path.display())))?;
        let text = merge(load_schema(exists.then_some(path))?)?.to_toml();
        if let Some(sheet_file) = sheet_file.take() {
            let dictionary = SideFile::shared(path, exists).and_then(|file| file.with_bytes(text));
            let files = [sheet_file, dictionary.map_err(Failure::invalid)?];
            return SideFile::publish(&files).map_err(Failure::invalid);
        }
        match write_new(path, text.as_bytes(), exists, false) {
            // Somebody else has created it first.
            Err(_) if !exists && path.exists() => {}
            written => return written,
        }
    }
}

#[cfg(not(windows))]
fn lock(path: &Path) -> io::Result<File> {
    loop {
        let file = File::open(path)?;
        match medveil_platform::sharing::lock(&file) {
            // Some network drives have no locks. The merge then leaves only a moment for a race.
            Err(error) if error.kind() != io::ErrorKind::Interrupted => return Ok(file),
            locked => locked?,
        }

        // Whoever had the lock may have put another file in this one's place.
        let mut content = Vec::new();
        io::Read::read_to_end(&mut &file, &mut content)?;
        if content == std::fs::read(path)? {
            return Ok(file);
        }
    }
}

/// Windows cannot replace an open file on a network drive. So the lock is a file beside it, which
/// nobody else can open, and which disappears when it is closed.
#[cfg(windows)]
fn lock(path: &Path) -> io::Result<File> {
    use std::os::windows::fs::OpenOptionsExt as _;
    use std::time::{Duration, Instant};

    const DELETE_ON_CLOSE: u32 = 0x0400_0000;
    const TIMEOUT: Duration = Duration::from_secs(60);

    let mut options = File::options();
    options.write(true).create(true).truncate(false).share_mode(0).custom_flags(DELETE_ON_CLOSE);
    let start = Instant::now();
    loop {
        match options.open(path.with_added_extension("lock")) {
            Err(_) if start.elapsed() < TIMEOUT => std::thread::sleep(Duration::from_millis(50)),
            opened => return opened,
        }
    }
}
