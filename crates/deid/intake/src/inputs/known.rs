//! The list of `--known` in any table format.

use std::io;
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use medveil_deid_core::input::ReadReport;
use medveil_deid_core::known_list::{KnownList, KnownListError};
use medveil_errors::{message, phrase};
use medveil_schema::Cells;
use medveil_table::{Codec, Hints, Job};

use super::entry::{InputFile, Scope};
use super::{archive, declared, parts, statistical};
use crate::format::Format;
use crate::formats::MAX_RECORD;
use crate::housekeeping;
use crate::packing::Packing;
use crate::source::{Source, Sources};
use crate::source_error::invalid;

/// Reads a list from text, a workbook, or one table in any format that inputs may have.
///
/// # Errors
/// The list is unreadable or too large, or only a part of it would be read.
pub fn open_known_list(path: &Path) -> Result<KnownList, KnownListError> {
    // A pipe can be read only once, so it is not examined.
    let is_table = path.is_dir() || path.is_file() && needs_extraction(path);
    if !is_table {
        return KnownList::open(path);
    }
    let (source, mut report) = (only_table(path)?, ReadReport::default());
    parts::require_all(&source).map_err(invalid)?;
    if source.format == Format::Parquet {
        let text = parquet_as_csv(&source, &mut report)?;
        return KnownList::from_extracted(path, text.as_bytes(), Some(b','), report);
    }
    let delimiter = source.hints(Hints::default()).delimiter;
    KnownList::from_extracted(path, source.content()?, delimiter, report)
}

fn needs_extraction(path: &Path) -> bool {
    let entry = InputFile::new(path.to_owned(), path.display().to_string());
    let head = entry.head().unwrap_or_default();
    entry.is_parquet()
        || archive::is_archive(&entry)
        || Packing::of_head(&head) != Packing::Plain
        || statistical::StatisticsPackage::detect(&head).is_some()
}

/// Fails if a file or sheet would be skipped, because its names would stay in the release.
fn only_table(path: &Path) -> io::Result<Source> {
    // Options such as `--delimiter` describe the data, not the list.
    let (hints, zone) = declared::reading();
    declared::declare_reading(Hints::default(), None);
    let found = super::list(&[path.to_owned()], Scope::ByContent);
    declared::declare_reading(hints, zone);
    let Sources { files, skipped, .. } = found.and_then(Sources::strict).map_err(invalid)?;
    match &files[..] {
        [source]
            if matches!(source.format, Format::Csv | Format::Parquet | Format::Text)
                && source.container.is_none()
                && source.hidden.sheets.is_empty()
                && skipped
                    .iter()
                    .all(|name| housekeeping::by_name(name) || name.ends_with(".DS_Store")) =>
        {
            Ok(source.clone())
        }
        _ => Err(invalid(message!(
            "input.sheets",
            "expected one table and nothing else; name the unpacked file that holds the list",
            "其中应当只有一张表；请指定解压后的清单文件"
        ))),
    }
}

fn parquet_as_csv(source: &Source, report: &mut ReadReport) -> Result<String, KnownListError> {
    let is_too_large = AtomicBool::new(false);
    let job = Job {
        threads: NonZeroUsize::MIN,
        memory: 64 << 20,
        max_record: MAX_RECORD,
        hints: Hints::default(),
        cancelled: &is_too_large,
        progress: &|_| (),
    };
    let columns = medveil_table::names(source.open_table(Codec::Parquet)?, &job)?;
    let mut text = csv_line(columns.iter().map(String::as_str));
    let mut empty: Vec<usize> = (0..columns.len()).collect();
    let mut copy = |block: &dyn Cells| {
        for row in 0..block.rows() {
            if text.len() as u64 > KnownList::MAX_BYTES {
                is_too_large.store(true, Ordering::Relaxed);
                break;
            }
            text += &csv_line((0..block.columns()).map(|at| block.text(row, at)));
            empty.retain(|at| block.text(row, *at).is_empty());
        }
    };
    let read = medveil_table::cells(source.open_table(Codec::Parquet)?, &mut copy, &job);
    if is_too_large.load(Ordering::Relaxed) {
        return Err(KnownListError::Large);
    }
    read?;
    for number in empty.iter().map(|at| at + 1) {
        let note = phrase!(
            "column {number} is empty, binary or nested, and was not used",
            "第 {number} 列为空，或为二进制、嵌套类型，未使用"
        );
        report.note(source.path.display(), &note);
    }
    Ok(text)
}

fn csv_line<'a>(cells: impl Iterator<Item = &'a str>) -> String {
    let quoted: Vec<_> = cells.map(|cell| format!("\"{}\"", cell.replace('"', "\"\""))).collect();
    quoted.join(",") + "\n"
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_parquet_list_keeps_its_cells_apart() {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/inputs/staff.parquet");
        let list = open_known_list(&path).unwrap();
        assert_eq!(list.text(), "\"Bell, Winter\",\"6175550100\"\n\"name\",\"phone\"\n");
        assert!(!list.known().is_empty());
    }

    #[test]
    fn a_compressed_list_equals_the_plain_one() {
        let (folder, text) = (tempfile::tempdir().unwrap(), "Hope Black\nWinter Bell\n");
        let path = folder.path().join("staff.csv.zst");
        fs::write(&path, zstd::encode_all(text.as_bytes(), 0).unwrap()).unwrap();
        assert_eq!(open_known_list(&path).unwrap().text(), text);
    }

    #[test]
    fn a_list_that_lacks_a_part_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        for name in ["part-1.csv", "part-2.csv"] {
            fs::write(folder.path().join(name), "name,ward\nHope Black,3\n").unwrap();
        }
        let error = open_known_list(folder.path()).err().unwrap();
        assert!(error.to_string().contains("part number 0 is missing"), "{error}");
    }

    #[test]
    fn a_folder_is_never_read_in_part() {
        let folder = tempfile::tempdir().unwrap();
        for name in ["doctors.csv", "nurses.bak"] {
            fs::write(folder.path().join(name), "name,ward\nHope Black,3\n").unwrap();
        }
        let error = open_known_list(folder.path()).err().unwrap();
        assert!(error.to_string().contains("expected one table"));
    }
}
