//! Reads an SQLite database while a node writes to it, without a copy on disk.
//!
//! SQLite's own backups need an unencrypted file, or memory for the whole database. So the files
//! are read as they are, within a read transaction. While that lasts, a checkpoint changes only
//! pages that were in the write-ahead log at its start ([WAL], 2.2). The log is saved too, so
//! SQLite's recovery repairs any such page. Without a log, the transaction keeps writers out.
//!
//! [WAL]: https://sqlite.org/wal.html

use std::{
    fs::File,
    io::{self, Read as _},
    path::{Path, PathBuf},
};

use medveil_errors::phrase;
use rusqlite::{Connection, OpenFlags};

use super::{
    archive::{Entry, Sink},
    fault, quoted,
};
use crate::Refusal;

/// The size of a log's header, whose salts change whenever the log starts over.
const HEADER_BYTES: u64 = 32;

pub(super) fn is_database(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "sqlite")
}

pub(super) fn log_path(database: &Path) -> PathBuf {
    database.with_extension("sqlite-wal")
}

/// Gives `sink` the log and the database, which together are one committed state.
pub(super) fn read(
    path: &Path,
    log: &Entry,
    database: &Entry,
    sink: &mut dyn Sink,
) -> Result<(), Refusal> {
    // Closing the file would release this process's locks on it, so it outlives the connection.
    let path = &path.canonicalize().map_err(fault(path))?;
    let mut file = File::open(path).map_err(fault(path))?;
    let connection = Connection::open_with_flags(path, OpenFlags::SQLITE_OPEN_READ_ONLY);
    let connection = connection.map_err(quoted(path))?;

    // The check starts the transaction. A damaged database must not pass for a good backup.
    connection.execute_batch("BEGIN").map_err(quoted(path))?;
    let verdict = connection.query_row("PRAGMA quick_check(1)", [], |row| row.get::<_, String>(0));
    if verdict.map_err(quoted(path))? != "ok" {
        return Err(Refusal::file(path, phrase!("damaged database", "数据库已损坏")));
    }

    read_log(&log_path(path), log, sink)?;
    sink.put(database, &mut file)
}

/// Applies the restored log, so that the database is one file again.
pub(super) fn recover(path: &Path) -> Result<(), Refusal> {
    let connection = Connection::open(path).map_err(quoted(path))?;
    let checkpoint = connection.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |_| Ok(()));
    checkpoint.map_err(quoted(path))
}

/// A log that was fully checkpointed can start over once during the transaction. A part of the old
/// log would then undo later changes, so it is read again.
fn read_log(path: &Path, entry: &Entry, sink: &mut dyn Sink) -> Result<(), Refusal> {
    if !path.exists() {
        return Ok(());
    }
    loop {
        let before = header(path).map_err(fault(path))?;
        let file = File::open(path).map_err(fault(path))?;

        // The end is fixed, since a busy writer could keep ahead of the reader.
        let length = file.metadata().map_err(fault(path))?.len();
        sink.put(entry, &mut file.take(length))?;
        if header(path).map_err(fault(path))? == before {
            return Ok(());
        }
    }
}

fn header(log: &Path) -> io::Result<Vec<u8>> {
    let mut header = Vec::new();
    File::open(log)?.take(HEADER_BYTES).read_to_end(&mut header)?;
    Ok(header)
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write as _};

    use super::{
        super::archive::{Kind, Name, Part},
        *,
    };

    /// Copies slowly, and lets a writer commit and checkpoint between the pieces.
    struct Interleaved<'a> {
        writer: &'a Connection,
        copy: &'a Path,
        commits: u32,
    }

    impl Sink for Interleaved<'_> {
        fn put(&mut self, entry: &Entry, content: &mut dyn Read) -> Result<(), Refusal> {
            let mut file = match entry.kind {
                Kind::Log { .. } => File::create(log_path(self.copy)).unwrap(),
                _ => File::create(self.copy).unwrap(),
            };
            let mut piece = vec![0; 150_000];
            while let length @ 1.. = content.read(&mut piece).unwrap() {
                file.write_all(&piece[..length]).unwrap();
                if self.commits > 0 {
                    self.commits -= 1;
                    self.writer.execute_batch(COMMIT).unwrap();
                    self.writer.execute_batch("PRAGMA wal_checkpoint").unwrap();
                }
            }
            Ok(())
        }
    }

    const COMMIT: &str = "UPDATE item SET round = round + 1";

    #[test]
    fn a_database_that_changes_meanwhile_is_saved_in_one_committed_state() {
        for is_checkpointed in [false, true] {
            let folder = tempfile::tempdir().unwrap();
            let [path, copy] = ["a.sqlite", "b.sqlite"].map(|name| folder.path().join(name));
            let writer = Connection::open(&path).unwrap();
            let fill = "PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF;
                CREATE TABLE item AS
                WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 100)
                SELECT 0 AS round, zeroblob(3000) AS padding FROM n";
            for statement in [fill, COMMIT, COMMIT] {
                writer.execute_batch(statement).unwrap();
            }
            if is_checkpointed {
                writer.execute_batch("PRAGMA wal_checkpoint").unwrap();
            }

            let entry = |kind| Entry { part: Part::Node, name: Name::new("a.sqlite"), kind };
            let (log, file) = (entry(Kind::Log { mode: 0 }), entry(Kind::File { mode: 0 }));
            let mut sink = Interleaved { writer: &writer, copy: &copy, commits: 40 };
            read(&path, &log, &file, &mut sink).unwrap();
            recover(&copy).unwrap();

            assert!(!log_path(&copy).exists());
            let query = "SELECT count(*), count(DISTINCT round), min(round) >= 2 FROM item";
            let found = Connection::open(&copy).unwrap().query_row(query, [], |row| row.try_into());
            assert_eq!(found, Ok((100, 1, true)), "checkpointed: {is_checkpointed}");
        }
    }
}
