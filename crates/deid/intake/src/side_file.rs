//! A file that appears together with the other output of its run, or not at all.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use medveil_errors::{io_error, message};
use medveil_platform::private::StagedFile;
use medveil_platform::{paths, sharing};
use medveil_scratch::Spooled;

use crate::commit::{self, Kind, Move, Version};
use crate::stage_error::StageError;
use crate::temporary::PrivateFolder;

/// A file that waits for a stage, or for [`SideFile::publish`]. If it is
/// dropped before, nothing is left.
#[derive(Debug)]
pub struct SideFile {
    home: PrivateFolder,
    destination: PathBuf,
    replaces: bool,
    content: Pending,
}

#[derive(Debug)]
enum Pending {
    /// The caller writes the file.
    Written,
    /// It may identify patients, so zeros hold its room on the disk until the commit.
    Held(Spooled),
    Removal,
}

impl SideFile {
    /// Begins a file that only its owner can read. Unless it `replaces`, `path` must not exist.
    pub fn private(path: &Path, replaces: bool) -> Result<SideFile, StageError> {
        let file = SideFile::new(path, replaces)?;
        file.create(StagedFile::new_in(file.home.path()))?;
        Ok(file)
    }

    /// Like [`SideFile::private`], for a file that colleagues may read.
    pub fn shared(path: &Path, replaces: bool) -> Result<SideFile, StageError> {
        let file = SideFile::new(path, replaces)?;
        // On Windows, it keeps the permissions of the folder in which it is created.
        let folder = file.destination.parent().filter(|_| cfg!(windows));
        file.create(StagedFile::shared_in(folder.unwrap_or(file.home.path())))?;
        Ok(file)
    }

    /// Takes away a file of an earlier run, if there is one.
    pub fn removal(path: &Path) -> Result<SideFile, StageError> {
        Ok(SideFile { content: Pending::Removal, ..SideFile::new(path, true)? })
    }

    fn new(path: &Path, replaces: bool) -> Result<SideFile, StageError> {
        SideFile::begin(path, replaces)
            .map_err(|error| StageError::Write { path: path.display().to_string(), error })
    }

    fn begin(path: &Path, replaces: bool) -> io::Result<SideFile> {
        // A link is replaced, and not the file that it leads to.
        let whole = std::path::absolute(path)?;
        let (folder, name) =
            whole.parent().zip(whole.file_name()).ok_or(io::ErrorKind::IsADirectory)?;
        let folder = resolved(folder)?;
        let destination = folder.join(name);

        // This undoes what a killed run has left at the destination.
        let home = PrivateFolder::new_in(&folder)?;
        if destination.exists() && !replaces {
            return Err(io_error(message!(
                "output.exists",
                "exists; choose another name, or use --overwrite",
                "已存在；请另选名称，或加 --overwrite"
            )));
        }
        // Neither a folder nor a device is replaced.
        if destination.exists() && !destination.is_file() {
            return Err(io_error(message!(
                "output.exists",
                "is not a regular file; choose another name",
                "不是普通文件；请另选名称"
            )));
        }
        sharing::check_unused(&destination)?;
        Ok(SideFile { home, destination, replaces, content: Pending::Written })
    }

    /// Gives it its content, and takes the room for that on the disk.
    pub fn with(self, content: Spooled) -> Result<SideFile, StageError> {
        let zeros = content.size().map(|size| io::repeat(0).take(size));
        zeros.and_then(|zeros| self.write(zeros)).map_err(|error| self.error(error))?;
        Ok(SideFile { content: Pending::Held(content), ..self })
    }

    /// Like [`SideFile::with`], for content in memory.
    pub fn with_bytes(self, content: impl AsRef<[u8]>) -> Result<SideFile, StageError> {
        self.with(Spooled::in_memory(content.as_ref()))
    }

    /// Where it waits. A caller may write data there that identify nobody.
    pub fn path(&self) -> PathBuf {
        // Readers tell a format by the ending.
        self.home.path().join(self.destination.file_name().unwrap_or_default())
    }

    /// A private folder on its disk.
    pub fn scratch_folder(&self) -> &Path {
        self.home.path()
    }

    /// Publishes the files of a run that writes no folder. Its main output comes last.
    pub fn publish(files: &[SideFile]) -> Result<(), StageError> {
        for (at, file) in files.iter().enumerate() {
            file.check_apart(files[..at].iter().map(SideFile::destination))?;
        }
        commit::commit(&SideFile::moves(files)?)
    }

    /// Refuses a destination at or below one of the `others`, since one would replace the other.
    pub(crate) fn check_apart<'a>(
        &self,
        mut others: impl Iterator<Item = &'a Path>,
    ) -> Result<(), StageError> {
        if others.any(|other| self.destination.starts_with(other)) {
            return Err(StageError::Taken { path: paths::display(&self.destination) });
        }
        Ok(())
    }

    pub(crate) fn destination(&self) -> &Path {
        &self.destination
    }

    /// Completes the files, and waits until they are on the disk.
    pub(crate) fn moves(files: &[SideFile]) -> Result<Vec<Move>, StageError> {
        files.iter().map(|file| file.complete().map_err(|error| file.error(error))).collect()
    }

    fn complete(&self) -> io::Result<Move> {
        let written = match &self.content {
            Pending::Written => Some(self.write(io::empty())?),
            Pending::Held(content) => Some(self.write(content.open())?),
            Pending::Removal => None,
        };
        // Some file systems set a file's time when it is closed.
        let kind = match written.map(|file| file.sync_all()).transpose()? {
            Some(()) => Kind::File(Version::of(&self.path())?),
            None => Kind::Removal,
        };
        Ok(Move::new(&self.home, &self.path(), &self.destination, kind, self.replaces))
    }

    fn create(&self, file: io::Result<StagedFile>) -> Result<(), StageError> {
        file.and_then(|file| file.persist(&self.path())).map_err(|error| self.error(error))
    }

    /// Writes over the start of the file, which keeps its room.
    fn write(&self, content: impl io::Read) -> io::Result<File> {
        let mut file = File::options().write(true).open(self.path())?;
        io::copy(&mut io::BufReader::with_capacity(1 << 16, content), &mut file)?;
        Ok(file)
    }

    fn error(&self, error: io::Error) -> StageError {
        StageError::Write { path: paths::display(&self.destination), error }
    }
}

/// A path without links, as far as it exists.
pub fn resolved(path: &Path) -> io::Result<PathBuf> {
    let path = std::path::absolute(path)?;
    match (path.canonicalize(), path.parent().zip(path.file_name())) {
        (Err(_), Some((parent, name))) => Ok(resolved(parent)?.join(name)),
        (whole, _) => whole,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_files_for_one_path_are_refused_and_replace_nothing() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("table.csv");
        std::fs::write(&path, "old").unwrap();
        let files = ["report", "table"]
            .map(|text| SideFile::shared(&path, true).unwrap().with_bytes(text).unwrap());

        assert!(matches!(SideFile::publish(&files), Err(StageError::Taken { .. })));
        assert_eq!(std::fs::read_to_string(&path).unwrap(), "old");
    }
}
