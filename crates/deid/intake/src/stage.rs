//! Writes a folder that appears as a whole or not at all, together with the files beside it.

use std::fs::File;
use std::io;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

use medveil_deid_core::pipeline;
use medveil_errors::{message, phrase};
use medveil_platform::{paths, private, sharing};

use crate::commit::{self, Kind, Move, sync_folder};
use crate::own_files;
use crate::side_file::SideFile;
use crate::stage_error::StageError;
use crate::temporary::{self, PrivateFolder};

/// A folder that is written beside its destination. If it is dropped before [`Stage::publish`],
/// nothing is left.
#[derive(Debug)]
pub struct Stage {
    folder: PrivateFolder,
    destination: PathBuf,
    overwrite: bool,
    side_files: Vec<SideFile>,
}

impl Stage {
    /// Prepares to write `destination`. It must not exist, or be empty, unless `overwrite` is set
    /// and it holds only earlier output of Medveil. It must not overlap with any of the `inputs`.
    pub fn new(
        destination: &Path,
        inputs: &[PathBuf],
        overwrite: bool,
    ) -> Result<Stage, StageError> {
        let shown = || destination.display().to_string();
        let write_error = |error| StageError::Write { path: shown(), error };
        if destination.as_os_str() == "-" {
            return Err(StageError::StandardOutput);
        }
        if destination.is_file() {
            return Err(StageError::NotAFolder { path: shown() });
        }
        let absolute = std::path::absolute(destination).map_err(write_error)?;
        let parent = absolute.parent().unwrap_or(Path::new("/")).to_owned();
        // A killed run may have put the destination aside.
        temporary::remove_stale(&parent);
        if !overwrite
            && std::fs::read_dir(destination).is_ok_and(|mut entries| entries.next().is_some())
        {
            return Err(StageError::Exists { path: shown() });
        }
        std::fs::create_dir_all(&parent).map_err(write_error)?;
        let parent = resolved(&parent);
        let output = parent.join(absolute.file_name().unwrap_or_default());
        let output = resolved(&output);
        for input in inputs.iter().filter(|input| input.exists()) {
            let input = resolved(input);
            if output.starts_with(&input) || input.starts_with(&output) {
                return Err(StageError::Overlap { output: shown(), input: paths::display(&input) });
            }
        }
        if overwrite && output.exists() {
            check_replaceable(&output).map_err(write_error)?;
        }
        let folder = PrivateFolder::new_in(&parent).map_err(write_error)?;
        Ok(Stage { folder, destination: output, overwrite, side_files: Vec::new() })
    }

    /// The folder to write into.
    pub fn path(&self) -> &Path {
        self.folder.path()
    }

    /// Adds a file that appears together with the folder, and outside of it.
    pub fn add(&mut self, file: SideFile) -> Result<(), StageError> {
        let others = self.side_files.iter().map(SideFile::destination);
        file.check_apart(others.chain([self.destination()]))?;
        self.side_files.push(file);
        Ok(())
    }

    /// Puts everything in place at once. A later run may overwrite it.
    pub fn publish(self) -> Result<(), StageError> {
        own_files::record(self.path()).map_err(|error| self.write_error(error))?;
        self.publish_raw_data()
    }

    /// Like [`Stage::publish`], for an extract of raw data, which no later run may overwrite.
    pub fn publish_raw_data(self) -> Result<(), StageError> {
        let replaces = self.overwrite && self.destination.exists();
        if replaces {
            // Files may have been added during the run.
            check_replaceable(&self.destination).map_err(|error| self.write_error(error))?;
        }
        private::share_with_group(self.path()).map_err(|error| self.write_error(error))?;

        let mut moves = SideFile::moves(&self.side_files)?;
        moves.push(Move::new(&self.folder, self.path(), &self.destination, Kind::Folder, replaces));
        commit::commit(&moves)
    }

    /// Chooses another destination in the same folder, which must pass the same checks.
    pub(crate) fn redirect(&mut self, to: &Path, inputs: &[PathBuf]) -> Result<(), StageError> {
        self.destination = Stage::new(to, inputs, self.overwrite)?.destination;
        Ok(())
    }

    pub fn destination(&self) -> &Path {
        &self.destination
    }

    /// Completes the folder, and waits until it is on the disk.
    pub fn sync(&self) -> Result<(), StageError> {
        let synced = own_files::record(self.path()).and_then(|()| sync_tree(self.path()));
        synced.map_err(|error| self.write_error(error))
    }

    fn write_error(&self, error: io::Error) -> StageError {
        StageError::Write { path: paths::display(&self.destination), error }
    }
}

/// Does the longest part of [`Stage::sync`] for a folder, if there is one, beside other work.
pub fn sync_during<T>(
    folder: Option<&Path>,
    threads: NonZeroUsize,
    work: impl FnOnce() -> T,
) -> (io::Result<()>, T) {
    pipeline::join(threads, || folder.map_or(Ok(()), sync_large_files), work)
}

fn sync_large_files(folder: &Path) -> io::Result<()> {
    const LARGE: u64 = 4 << 20;
    for entry in folder.read_dir()? {
        let path = paths::join(folder, entry?.file_name());
        if path.metadata().is_ok_and(|file| file.is_file() && file.len() >= LARGE) {
            File::options().write(true).open(path)?.sync_data()?;
        }
    }
    Ok(())
}

fn sync_tree(root: &Path) -> io::Result<()> {
    // A file system commits simultaneous requests together, which matters for many images.
    const THREADS: usize = 32;
    let (mut entries, mut listed) = (vec![(root.to_owned(), true)], 0);
    while let Some((path, is_folder)) = entries.get(listed) {
        listed += 1;
        for entry in is_folder.then(|| path.read_dir()).transpose()?.into_iter().flatten() {
            let entry = entry?;
            entries.push((entry.path(), entry.file_type()?.is_dir()));
        }
    }
    let sync = |entries: &[(PathBuf, bool)]| -> io::Result<()> {
        for (path, is_folder) in entries {
            match is_folder {
                true => sync_folder(path),
                false => File::options().write(true).open(path)?.sync_all()?,
            }
        }
        Ok(())
    };
    std::thread::scope(|scope| {
        let parts = entries.chunks(entries.len().div_ceil(THREADS).max(THREADS));
        let threads: Vec<_> = parts.map(|part| scope.spawn(move || sync(part))).collect();
        threads.into_iter().try_for_each(|thread| thread.join().expect("syncing does not panic"))
    })
}

/// Refuses a folder with other files than Medveil's. Their names may identify patients, so the
/// error has only their number.
fn check_replaceable(folder: &Path) -> io::Result<()> {
    sharing::check_unused(folder)?;
    let files = match own_files::count_foreign(folder)? {
        0 => return Ok(()),
        1 => phrase!("1 file that is", "1 个文件"),
        count => phrase!("{count} files that are", "{count} 个文件"),
    };
    let message = message!(
        "output.foreign_files",
        "the folder holds {files} not recorded as Medveil's output, so nothing is replaced; \
         choose another folder",
        "文件夹中有 {files}不是 Medveil 的输出，因此未覆盖任何内容；请另选文件夹"
    );
    Err(io::Error::new(io::ErrorKind::DirectoryNotEmpty, message))
}

/// The path without links. Windows cannot tell that on a share with an unreadable parent folder.
fn resolved(path: &Path) -> PathBuf {
    path.canonicalize().or_else(|_| std::path::absolute(path)).unwrap_or_else(|_| path.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_is_left_unless_published() {
        let home = tempfile::tempdir().unwrap();
        let out = home.path().join("out");
        let stage = Stage::new(&out, &[], false).unwrap();
        std::fs::write(stage.path().join("x"), "1").unwrap();
        drop(stage);
        assert_eq!(std::fs::read_dir(home.path()).unwrap().count(), 0);
        let stage = Stage::new(&out, &[], false).unwrap();
        std::fs::write(stage.path().join("x"), "1").unwrap();
        stage.publish().unwrap();
        assert_eq!(std::fs::read_to_string(out.join("x")).unwrap(), "1");
        assert_eq!(std::fs::read_dir(home.path()).unwrap().count(), 1);
    }

    #[test]
    fn what_exists_is_replaced_only_when_asked() {
        let home = tempfile::tempdir().unwrap();
        let out = home.path().join("out");
        let stage = Stage::new(&out, &[], false).unwrap();
        std::fs::write(stage.path().join("old"), "1").unwrap();
        stage.publish().unwrap();
        assert!(matches!(Stage::new(&out, &[], false), Err(StageError::Exists { .. })));
        Stage::new(&out, &[], true).unwrap().publish().unwrap();
        assert_eq!(std::fs::read_dir(&out).unwrap().count(), 0);
    }

    #[test]
    fn output_and_input_must_lie_apart() {
        let home = tempfile::tempdir().unwrap();
        let input = home.path().join("in");
        std::fs::create_dir(&input).unwrap();
        let inputs = [input.clone()];
        assert!(matches!(
            Stage::new(&input.join("out"), &inputs, false),
            Err(StageError::Overlap { .. })
        ));
        assert!(matches!(Stage::new(home.path(), &inputs, true), Err(StageError::Overlap { .. })));
        assert!(matches!(Stage::new(&input, &inputs, true), Err(StageError::Overlap { .. })));
    }

    #[test]
    fn a_file_that_appears_during_the_run_is_kept() {
        let home = tempfile::tempdir().unwrap();
        let out = home.path().join("out");
        std::fs::create_dir(&out).unwrap();
        let stage = Stage::new(&out, &[], true).unwrap();
        std::fs::write(out.join("mine"), "1").unwrap();
        assert!(stage.publish().is_err());
        assert!(out.join("mine").exists());
        assert_eq!(std::fs::read_dir(home.path()).unwrap().count(), 1);
    }
}
