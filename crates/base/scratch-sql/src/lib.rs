//! Temporary SQLite databases whose pages never reach the disk unencrypted.
//!
//! **Internal:** its items may change in any version.

#[expect(unsafe_code, reason = "SQLite takes a file system as C callbacks")]
mod vfs;

use rusqlite::{Connection, OpenFlags};

/// Opens an empty database that ends with its connection.
///
/// What exceeds the cache goes into [encrypted files](medveil_scratch::BlockFile) without a name.
/// So do the sorted runs and the temporary tables of its queries.
///
/// # Errors
/// SQLite cannot be set up.
pub fn open() -> rusqlite::Result<Connection> {
    Connection::open_with_flags_and_vfs("", OpenFlags::default(), vfs::register()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_database_beyond_its_cache_answers_and_shows_nothing() {
        let database = open().unwrap();
        let fill = "PRAGMA cache_size = 10; CREATE TABLE patients (name TEXT);
            WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers LIMIT 90000)
            INSERT INTO patients SELECT 'Ada Brook ' || (n * 7919 % 90000) FROM numbers";
        database.execute_batch(fill).unwrap();
        let mut sorted = database.prepare("SELECT name FROM patients ORDER BY name").unwrap();
        let mut rows = sorted.query_map([], |row| row.get::<_, String>(0)).unwrap();
        let mut names = vec![rows.next().unwrap().unwrap()];

        // Now both the table and the sorted runs are on the disk.
        if cfg!(target_os = "linux") {
            let files = unnamed_files();
            assert!(files.iter().any(|file| file.len() > 1 << 20));
            assert!(files.iter().all(|file| !String::from_utf8_lossy(file).contains("Brook")));
        }

        names.extend(rows.map(Result::unwrap));
        let mut expected = Vec::from_iter((0..90_000).map(|number| format!("Ada Brook {number}")));
        expected.sort();
        assert!(names == expected);
    }

    /// The content of this process's open files without a name.
    fn unnamed_files() -> Vec<Vec<u8>> {
        let open = std::fs::read_dir("/proc/self/fd").unwrap().map(|entry| entry.unwrap().path());
        let unnamed = open.filter(|path| {
            path.read_link().is_ok_and(|target| target.to_string_lossy().ends_with("(deleted)"))
        });
        unnamed.filter(|path| path.is_file()).filter_map(|path| std::fs::read(path).ok()).collect()
    }
}
