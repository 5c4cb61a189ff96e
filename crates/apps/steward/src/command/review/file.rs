//! The file of a dictionary, which several people may review at once.

use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::Path;

use medveil_errors::Coded;
use medveil_platform::sharing;
use medveil_schema::Schema;

use crate::command::plan_file::load_schema;
use crate::command::write_new;
use crate::failure::Failure;

/// Replaces the file by what `merge` makes of its present content. Nobody else saves meanwhile.
pub(super) fn update(
    path: &Path,
    mut merge: impl FnMut(Schema) -> Result<Schema, Failure>,
) -> Result<(), Failure> {
    loop {
        let lock = lock(path).map_err(|error| Failure::invalid(error.located(path.display())))?;
        let saved = load_schema(lock.as_ref().map(|_| path))?;
        let text = merge(saved)?.to_toml();
        match write_new(path, text.as_bytes(), lock.is_some(), false) {
            // Somebody else has created it first.
            Err(_) if lock.is_none() && path.exists() => {}
            written => return written,
        }
    }
}

/// `None` if there is no file yet.
fn lock(path: &Path) -> io::Result<Option<File>> {
    loop {
        let mut file = match File::open(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            opened => opened?,
        };
        match sharing::lock(&file) {
            // Some network drives have no locks. The merge then leaves only a moment for a race.
            Err(error) if error.kind() != ErrorKind::Interrupted => return Ok(Some(file)),
            locked => locked?,
        }

        // Whoever had the lock may have put another file in this one's place.
        let mut content = Vec::new();
        file.read_to_end(&mut content)?;
        if content == std::fs::read(path)? {
            return Ok(Some(file));
        }
    }
}
