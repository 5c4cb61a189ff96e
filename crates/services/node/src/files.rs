//! Writes private folders and files so that a crash leaves them complete.

use std::{fs::File, path::Path};

pub(crate) use medveil_protocol::internal::replace;

use crate::{disk_check, refusal::Refusal};

/// Creates a folder that only its owner may enter, unless it exists.
pub(crate) fn create_private(path: &Path) -> Result<(), Refusal> {
    let mut builder = std::fs::DirBuilder::new();
    builder.recursive(true);
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.create(path).map_err(|error| disk_check::refusal(path, &error))
}

/// Flushes the folder of `path`, so that a file that was moved there is found after a crash.
pub(crate) fn sync_folder(path: &Path) -> Result<(), Refusal> {
    let folder = path.parent().unwrap_or(Path::new("."));
    File::open(folder)
        .and_then(|folder| folder.sync_all())
        .map_err(|error| Refusal::file(folder, error))
}
