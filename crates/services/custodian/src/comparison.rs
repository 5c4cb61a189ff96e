//! Compares a live source with the copy of its latest version, without copying it.

use std::collections::BTreeMap;
use std::io::{BufReader, Read};
use std::path::Path;

use medveil_dicom::Image;
use medveil_run::Source;
use medveil_scratch::{Content, stored_path};

use crate::error::JobError;
use crate::source::live;
use crate::versions::{image_fault, record_fault, source_file_fault};

/// The difference between a live source and the copy of its latest version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    None,
    /// There are new files, or records after the last one.
    Added,
    /// Registered records are missing, or written differently.
    Altered,
}

/// Whether two files exist and have the same content.
pub(crate) fn same_bytes(one: &Path, other: &Path) -> bool {
    let size =
        |path: &Path| stored_path(path).is_file().then(|| Content::open(path).ok()?.size().ok())?;
    size(one).is_some_and(|found| size(other) == Some(found))
        && matches!(begins_with(one, other), Ok(Some(_)))
}

/// Compares the registered images with the present ones. Both are in the order of their names.
fn compare_images(old: &[Image], new: &[Image]) -> Result<Change, JobError> {
    for (record, old) in (0..).zip(old) {
        let found = new.binary_search_by(|new| new.name.cmp(&old.name)).map(|at| &new[at]);
        let same = match found {
            Ok(new) if new.size == old.size => begins_with(&new.path, &old.path)
                .map_err(|error| image_fault(record, error))?
                .is_some(),
            _ => false,
        };
        if !same {
            return Ok(Change::Altered);
        }
    }
    Ok(if new.len() > old.len() { Change::Added } else { Change::None })
}

/// Compares the copy of a version with the live source, which may have new files and additional
/// records at the ends of files.
pub(crate) fn compare(copy: &Path, sources: &[Source]) -> Result<Change, JobError> {
    let mut change = Change::None;
    let before = live(copy)?;
    let now: BTreeMap<&str, &Source> =
        sources.iter().map(|source| (source.name.as_str(), source)).collect();
    if now.len() > before.len() {
        change = Change::Added;
    }
    for old in &before {
        let Some(new) = now.get(old.name.as_str()) else {
            return Ok(Change::Altered);
        };
        if old.format.is_folder() {
            match compare_images(old.images(), new.images())? {
                Change::None => {}
                Change::Added => change = Change::Added,
                Change::Altered => return Ok(Change::Altered),
            }
            continue;
        }
        match more_than(new, old)? {
            None => return Ok(Change::Altered),
            Some(true) => change = Change::Added,
            Some(false) => {}
        }
    }
    Ok(change)
}

/// Whether a file has more records than its old version; `None` if old records are missing.
fn more_than(new: &Source, old: &Source) -> Result<Option<bool>, JobError> {
    let boundary = begins_with(&new.path, &old.path).map_err(source_file_fault(new))?;
    if boundary.is_some() && new.size <= old.size {
        return Ok(Some(false));
    }
    let Some(access) = old.format.access() else { return Ok(None) };
    access.has_more(old, new, boundary).map_err(|fault| record_fault(fault, &new.name, &new.path))
}

/// Whether a file begins with another one. If so, the result tells whether a line ends at that
/// point.
fn begins_with(longer: &Path, shorter: &Path) -> std::io::Result<Option<bool>> {
    let (mut a, mut b) =
        (BufReader::new(Content::open(longer)?), BufReader::new(Content::open(shorter)?));
    let (mut one, mut other) = ([0; 64 << 10], [0; 64 << 10]);
    let mut last = b'\n';
    loop {
        let read = b.read(&mut other)?;
        if read == 0 {
            break;
        }
        let same = match a.read_exact(&mut one[..read]) {
            Err(error) if error.kind() == std::io::ErrorKind::UnexpectedEof => false,
            Err(error) => return Err(error),
            Ok(()) => one[..read] == other[..read],
        };
        if !same {
            return Ok(None);
        }
        last = other[read - 1];
    }
    let mut next = [0];
    let more = a.read(&mut next)? > 0;
    Ok(Some(last == b'\n' || !more || matches!(next[0], b'\n' | b'\r')))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_parquet_records_are_compared_and_a_file_of_json_is_one() {
        use medveil_table::parquet_record::record;
        let home = tempfile::tempdir().unwrap();
        let (copy, now) = (home.path().join("copy"), home.path().join("now"));
        let write = |folder: &Path, rows: &[(&str, &str)], of: &str| {
            let header = record(["id", "text", "x", of].map(|word| Some(word.as_bytes())));
            let rows: Vec<_> = rows
                .iter()
                .map(|(id, x)| record([id, x].map(|cell| Some(cell.as_bytes()))))
                .collect();
            let rows: Vec<&[u8]> = rows.iter().map(Vec::as_slice).collect();
            let _ = std::fs::create_dir(folder);
            crate::records::write_opened(
                crate::layout::Layout::of_source("parquet (zstd)").unwrap(),
                Some(&header),
                &rows,
                &folder.join("a.parquet"),
                &medveil_scratch::Storage::Temporary,
            )
            .unwrap();
        };
        let change = || compare(&copy, &live(&now).unwrap()).unwrap();
        write(&copy, &[("P1", "1"), ("P2", "2")], "int32");
        write(&now, &[("P1", "1"), ("P2", "2")], "int32");
        assert_eq!(change(), Change::None);
        write(&now, &[("P1", "1"), ("P2", "2"), ("P3", "3")], "int32");
        assert_eq!(change(), Change::Added);
        write(&now, &[("P1", "1"), ("P2", "7"), ("P3", "3")], "int32");
        assert_eq!(change(), Change::Altered);
        write(&now, &[("P1", "1")], "int32");
        assert_eq!(change(), Change::Altered, "a record is gone");
        write(&now, &[("P1", "1"), ("P2", "2")], "int64");
        assert_eq!(change(), Change::Altered, "a type is another");
        write(&now, &[("P1", "1"), ("P2", "2")], "int32");
        let json = |folder: &Path, name: &str, text: &str| {
            std::fs::write(folder.join(name), text).unwrap()
        };
        json(&copy, "b.json", "{\n\"resourceType\":\"Patient\"}");
        json(&now, "b.json", "{\n\"resourceType\":\"Patient\"}");
        json(&now, "c.json", "{\n\"resourceType\":\"Patient\"}");
        assert_eq!(change(), Change::Added);
        json(&now, "b.json", "{\n\"resourceType\":\"Patient\"}\n");
        assert_eq!(change(), Change::Altered, "the record is not what it was");
    }

    #[test]
    fn additions_are_told_from_changes() {
        let home = tempfile::tempdir().unwrap();
        let (copy, now) = (home.path().join("copy"), home.path().join("now"));
        for folder in [&copy, &now] {
            std::fs::create_dir(folder).unwrap();
        }
        let write = |folder: &Path, name: &str, text: &str| {
            std::fs::write(folder.join(name), text).unwrap()
        };
        write(&copy, "a.csv", "id,x\nP1,1\n");
        write(&copy, "b.csv", "id,y\nP1,2");
        let change = || compare(&copy, &live(&now).unwrap()).unwrap();
        write(&now, "a.csv", "id,x\nP1,1\n");
        assert_eq!(change(), Change::Altered, "a file is gone");
        write(&now, "b.csv", "id,y\nP1,2");
        assert_eq!(change(), Change::None);
        write(&now, "b.csv", "id,y\nP1,25\n");
        assert_eq!(change(), Change::Altered, "the last value was continued");
        write(&now, "b.csv", "id,y\nP1,2\nP2,5\n");
        assert_eq!(change(), Change::Added);
        write(&now, "b.csv", "id,y\nP1,2");
        write(&now, "c.csv", "id,z\nP1,2\n");
        assert_eq!(change(), Change::Added);
        write(&now, "a.csv", "id,x\nP1,7\n");
        assert_eq!(change(), Change::Altered);
        write(&now, "a.csv", "id,x\n");
        assert_eq!(change(), Change::Altered, "a record is gone");
    }
}
