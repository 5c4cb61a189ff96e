//! The folder of a release while it is written.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;

use medveil_platform::paths;

use crate::error::DatasetError;
use crate::packing::Output;
use crate::source::Source;
use crate::source_error::SourceError;

/// The folder of a release while it is written.
#[derive(Clone, Copy)]
pub struct Place<'a>(pub &'a Path);

/// The size of the buffer for small writes. Larger blocks bypass it. It is smaller than the
/// smallest block of a [`Job`](medveil_deid_core::job::Job).
const SMALL_WRITES: usize = 32 << 10;

impl<'a> Place<'a> {
    /// Writes the release of a source by `write`. What it writes is packed as the source was.
    pub fn write<T>(
        self,
        source: &Source,
        write: impl FnOnce(&mut (dyn Write + Send)) -> Result<T, DatasetError>,
    ) -> Result<T, DatasetError> {
        let fail = |error| DatasetError::File { file: source.name.clone(), error };
        let path = paths::join(self.0, &source.name);
        if let Some(folder) = path.parent() {
            std::fs::create_dir_all(folder).map_err(fail)?;
        }
        let file = File::create_new(path).map_err(fail)?;
        let mut file = Output::new(file, source.packing, self.scratch_folder()).map_err(fail)?;
        file.typed.clone_from(&source.typed_names);
        let mut output = BufWriter::with_capacity(SMALL_WRITES, file.text());
        let done = write(&mut output)?;
        output.flush().map_err(fail)?;
        drop(output);
        file.finish(self.scratch_folder())
            .map_err(|error| SourceError::Sheet { path: source.name.clone(), error })?;
        Ok(done)
    }

    /// The private folder around the release. Temporary files are there, on the release's disk,
    /// because Windows and NFS cannot empty a folder that holds an open file.
    pub fn scratch_folder(self) -> &'a Path {
        self.0.parent().unwrap_or(self.0)
    }

    /// Makes the file for a store.
    pub fn scratch(self) -> io::Result<File> {
        tempfile::tempfile_in(self.scratch_folder())
    }
}

/// Removes what an abandoned attempt has written.
pub fn clear(folder: &Path) -> Result<(), DatasetError> {
    let remove = |entry: io::Result<std::fs::DirEntry>| {
        let path = entry?.path();
        if path.is_dir() { std::fs::remove_dir_all(path) } else { std::fs::remove_file(path) }
    };
    let cleared = folder.read_dir().and_then(|mut entries| entries.try_for_each(remove));
    cleared.map_err(|error| DatasetError::File { file: folder.display().to_string(), error })
}
