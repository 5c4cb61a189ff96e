//! Puts all files of a run in place as one step, in whichever folders they lie.
//!
//! Each waits in a [private folder](PrivateFolder) beside its destination.
//!
//! ```text
//!  1  in each private folder, write a pointer to the journal
//!  2  write the journal, which lists the moves
//!  3  move each file into place, and what it replaces into its private folder
//!  4  move the last one, which is the release                    <- the step has happened
//!  5  remove the journal
//! ```
//!
//! So a release never exists without its other files. Whoever removes a private folder first
//! [settles](settle) its journal, and undoes the moves if the last one is still waiting. A failed
//! run does so itself, and the next run in any of these folders does it for a killed one.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use medveil_platform::{paths, sharing};
use serde::{Deserialize, Serialize};

use crate::stage_error::StageError;
use crate::temporary::{PrivateFolder, uninterrupted};

/// One entry of a journal. Its paths are absolute, and need not be Unicode.
#[derive(Serialize, Deserialize)]
pub(crate) struct Move {
    /// The private folder, with its lock and the pointer.
    home: OsString,
    waiting: OsString,
    destination: OsString,
    kind: Kind,
    /// Whether the destination may exist.
    replaces: bool,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Kind {
    Folder,
    File(Version),
    /// The destination is taken away, and nothing takes its place.
    Removal,
}

/// Tells a file from one that somebody has put in its place since.
#[derive(PartialEq, Serialize, Deserialize)]
pub(crate) struct Version {
    size: u64,
    modified: Option<SystemTime>,
}

impl Version {
    pub(crate) fn of(path: &Path) -> io::Result<Version> {
        let metadata = path.metadata()?;
        Ok(Version { size: metadata.len(), modified: metadata.modified().ok() })
    }
}

impl Move {
    /// The move of `waiting`, which lies in `home`.
    pub(crate) fn new(
        home: &PrivateFolder,
        waiting: &Path,
        destination: &Path,
        kind: Kind,
        replaces: bool,
    ) -> Move {
        let [home, waiting, destination] = [home.outer(), waiting, destination].map(OsString::from);
        Move { home, waiting, destination, kind, replaces }
    }

    fn apply(&self) -> io::Result<()> {
        let destination = Path::new(&self.destination);
        let old = self.in_home(OLD);
        if destination.exists() {
            match (&self.kind, self.replaces) {
                (Kind::Folder, false) => fs::remove_dir(destination)?,
                (_, false) => return Err(ErrorKind::AlreadyExists.into()),
                // With a link, a reader finds either the old file or the new one.
                (Kind::File(_), true) if fs::hard_link(destination, &old).is_ok() => {}
                (_, true) => sharing::rename(destination, &old)?,
            }
        }
        match self.kind {
            Kind::Removal => Ok(()),
            Kind::Folder | Kind::File(_) => sharing::rename(Path::new(&self.waiting), destination),
        }
    }

    /// Undoes as much as has been applied. It can be repeated, should it be killed as well.
    fn undo(&self) -> io::Result<()> {
        let [waiting, destination] = [&self.waiting, &self.destination].map(Path::new);

        // Takes the new file back, unless somebody has changed it since.
        if let Kind::File(version) = &self.kind
            && !waiting.exists()
            && Version::of(destination).is_ok_and(|found| found == *version)
        {
            sharing::rename(destination, waiting)?;
        }

        // Returns the old one. It may be a relative link, which dangles in the private folder.
        let old = self.in_home(OLD);
        if old.symlink_metadata().is_ok() && !destination.exists() {
            sharing::rename(&old, destination)?;
        }
        self.sync();
        Ok(())
    }

    fn sync(&self) {
        Path::new(&self.destination).parent().into_iter().for_each(sync_folder);
    }

    fn in_home(&self, name: &str) -> PathBuf {
        Path::new(&self.home).join(name)
    }

    fn error(&self, error: io::Error) -> StageError {
        StageError::Write { path: paths::display(Path::new(&self.destination)), error }
    }
}

/// Makes all moves or none. The last one, which is no removal, decides.
pub(crate) fn commit(moves: &[Move]) -> Result<(), StageError> {
    let Some(last) = moves.last() else { return Ok(()) };
    let is_one_rename = moves.len() == 1 && !last.replaces;
    uninterrupted(|| {
        if is_one_rename {
            return last.apply().map_err(|error| last.error(error));
        }
        write_journal(moves, last)?;
        let applied = apply_all(moves);
        // If this fails, the private folders stay, and the next run settles them.
        let _ = end(moves, &last.in_home(JOURNAL));
        applied
    })
}

/// Ends the commit in which a private folder takes part, if there is one. Returns the private
/// folders of that commit.
pub fn settle(home: &Path) -> io::Result<Vec<PathBuf>> {
    let Some((path, file)) = open_journal(home)? else { return Ok(Vec::new()) };

    // Two runs may have found it, through different folders.
    let _ = sharing::lock(&file);
    if !path.exists() {
        return Ok(Vec::new());
    }

    let moves: Vec<Move> = serde_json::from_reader(io::BufReader::new(&file))?;
    end(&moves, &path)?;
    Ok(moves.into_iter().map(|settled| settled.home.into()).collect())
}

/// Undoes the moves unless the last one has happened, and removes their journal.
fn end(moves: &[Move], journal: &Path) -> io::Result<()> {
    if let Some(last) = moves.last()
        && Path::new(&last.waiting).try_exists()?
    {
        moves.iter().rev().try_for_each(Move::undo)?;
    }
    fs::remove_file(journal)?;
    journal.parent().into_iter().for_each(sync_folder);
    Ok(())
}

/// Waits until a folder's entries are on the disk, on the file systems that offer this.
pub fn sync_folder(folder: &Path) {
    let _ = File::open(folder).and_then(|folder| folder.sync_all());
}

/// Replaces a file as a whole, and waits until it is on the disk.
pub fn write_synced(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let new = path.with_extension("new");
    if let Err(error) = write_new(&new, bytes).and_then(|()| sharing::rename(&new, path)) {
        let _ = fs::remove_file(&new);
        return Err(error);
    }
    // The folder itself may be new.
    path.ancestors().skip(1).take(2).for_each(sync_folder);
    Ok(())
}

fn write_new(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut file = File::create(path)?;
    file.write_all(bytes)?;
    file.sync_all()
}

fn write_journal(moves: &[Move], last: &Move) -> Result<(), StageError> {
    let journal = last.in_home(JOURNAL);
    for one in moves {
        write_json(&one.in_home(POINTER), journal.as_os_str()).map_err(|error| one.error(error))?;
    }
    write_json(&journal, moves).map_err(|error| last.error(error))
}

fn write_json(path: &Path, value: &(impl Serialize + ?Sized)) -> io::Result<()> {
    write_synced(path, &serde_json::to_vec(value)?)
}

fn apply_all(moves: &[Move]) -> Result<(), StageError> {
    for one in moves {
        one.apply().map_err(|error| one.error(error))?;
        // After a power cut, no move may have overtaken the one before it.
        one.sync();
    }
    Ok(())
}

/// `None` if the commit has not begun, or has been settled.
fn open_journal(home: &Path) -> io::Result<Option<(PathBuf, File)>> {
    match follow_pointer(home) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        opened => opened.map(Some),
    }
}

fn follow_pointer(home: &Path) -> io::Result<(PathBuf, File)> {
    let path: OsString = serde_json::from_slice(&fs::read(home.join(POINTER))?)?;
    // NFS grants an exclusive lock only on a file that is open for writing.
    let file = File::options().read(true).write(true).open(&path)?;
    check_owner(home, &file)?;
    Ok((path.into(), file))
}

/// A journal moves files, so one that another user has left in a shared folder is not followed.
#[cfg(unix)]
fn check_owner(home: &Path, journal: &File) -> io::Result<()> {
    use std::os::unix::fs::MetadataExt as _;

    // A network share may give this user's files another owner.
    let user = tempfile::tempfile_in(home)?.metadata()?.uid();
    match [home.metadata()?.uid(), journal.metadata()?.uid()] == [user; 2] {
        true => Ok(()),
        false => Err(ErrorKind::PermissionDenied.into()),
    }
}

/// On Windows, only its owner can open what a private folder holds.
#[cfg(not(unix))]
fn check_owner(home: &Path, _: &File) -> io::Result<()> {
    home.metadata().map(drop)
}

const JOURNAL: &str = "journal";
const POINTER: &str = "commit";
/// What a move has replaced.
const OLD: &str = "old";

#[cfg(test)]
mod tests {
    use super::*;
    use crate::temporary::remove_stale;

    /// A run that replaces a table, adds a report, removes a sheet and replaces its release.
    struct Run {
        root: tempfile::TempDir,
        moves: Vec<Move>,
    }

    const NAMES: [&str; 4] = ["a/table", "b/report", "c/sheet", "c/release"];
    const BEFORE: [Option<&str>; 4] = [Some("old"), None, Some("old"), Some("old")];
    const AFTER: [Option<&str>; 4] = [Some("new"), Some("new"), None, Some("new")];

    impl Run {
        /// Its private folders are unlocked, as those of a killed process are.
        fn new() -> Run {
            let root = tempfile::tempdir().unwrap();
            let mut moves = Vec::new();
            for (at, name) in NAMES.into_iter().enumerate() {
                let destination = root.path().join(name);
                let home = destination.with_file_name(format!(".medveil-{at}.partial"));
                let waiting = home.join("files");
                write(&home.join("lock"), "");
                for (path, text) in [(&destination, BEFORE[at]), (&waiting, AFTER[at])] {
                    text.inspect(|text| write(&content_of(at, path), text));
                }
                let kind = match at {
                    2 => Kind::Removal,
                    3 => Kind::Folder,
                    _ => Kind::File(Version::of(&waiting).unwrap()),
                };
                let [home, waiting, destination] = [home, waiting, destination].map(OsString::from);
                moves.push(Move { home, waiting, destination, kind, replaces: true });
            }
            Run { root, moves }
        }

        fn kill_after(&self, moves: usize) {
            write_journal(&self.moves, &self.moves[3]).unwrap();
            apply_all(&self.moves[..moves]).unwrap();
        }

        #[track_caller]
        fn assert_has(&self, expected: [Option<&str>; 4]) {
            for (at, name) in NAMES.into_iter().enumerate() {
                let found = fs::read_to_string(content_of(at, &self.root.path().join(name))).ok();
                assert_eq!(found.as_deref(), expected[at], "{name}");
            }
        }
    }

    fn content_of(at: usize, path: &Path) -> PathBuf {
        if at == 3 { path.join("data") } else { path.to_owned() }
    }

    fn write(path: &Path, text: &str) {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    #[test]
    fn the_next_run_in_any_folder_leaves_all_of_a_killed_commit_or_nothing() {
        for folder in ["a", "b", "c"] {
            for moves in 0..=4 {
                let run = Run::new();
                run.kill_after(moves);
                remove_stale(&run.root.path().join(folder));
                run.assert_has(if moves == 4 { AFTER } else { BEFORE });
                assert!(run.moves.iter().all(|one| !Path::new(&one.home).exists()));
            }
        }
    }

    #[test]
    fn a_release_that_was_put_aside_returns_even_if_the_undoing_was_killed_too() {
        let run = Run::new();
        run.kill_after(3);
        fs::rename(&run.moves[3].destination, run.moves[3].in_home(OLD)).unwrap();
        run.moves[0].undo().unwrap();
        remove_stale(&run.root.path().join("c"));
        run.assert_has(BEFORE);
    }

    #[test]
    fn a_move_that_fails_undoes_the_others() {
        let mut run = Run::new();
        run.moves[3].replaces = false;
        assert!(commit(&run.moves).is_err());
        run.assert_has(BEFORE);
    }

    #[test]
    fn a_file_that_was_edited_after_the_kill_is_kept() {
        let run = Run::new();
        run.kill_after(3);
        write(&run.root.path().join("b/report"), "edited");
        remove_stale(&run.root.path().join("c"));
        run.assert_has([Some("old"), Some("edited"), Some("old"), Some("old")]);
    }

    #[test]
    #[cfg(unix)]
    fn a_replaced_link_returns_when_the_commit_is_undone() {
        let run = Run::new();
        let table = run.root.path().join("a/table");
        fs::rename(&table, table.with_file_name("target")).unwrap();
        std::os::unix::fs::symlink("target", &table).unwrap();
        run.kill_after(3);
        remove_stale(&run.root.path().join("c"));
        run.assert_has(BEFORE);
        assert!(table.is_symlink());
    }
}
