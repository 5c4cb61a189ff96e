//! The files that a system or Medveil itself puts beside data, by their names.

use std::path::Path;

use medveil_dicom::exchange::INCOMPLETE_FOLDER;
use medveil_scratch::stored_path;

/// Its name in the release. It is no `.csv`, so that scripts which load every table skip it.
pub const FILE: &str = "data-dictionary.md";

/// The bounds of its bands, for programs.
pub const BANDS: &str = "data-dictionary.json";

/// Folders of archivers, version control and unfinished transfers.
const FOLDERS: [&str; 5] = ["__MACOSX", ".git", ".svn", "$RECYCLE.BIN", INCOMPLETE_FOLDER];

/// Whether the name is that of a side file, whatever its extension.
pub(super) fn by_name(name: &str) -> bool {
    is_lock(name) || name.split('/').any(|part| FOLDERS.contains(&part) || part.starts_with("._"))
}

/// Whether a system or Medveil itself has put the file beside the data, so that nobody misses it.
pub(crate) fn is_housekeeping(path: &Path, name: &str) -> bool {
    match name.rsplit('/').next().unwrap_or(name) {
        INCOMPLETE_FOLDER => false,
        ".DS_Store" | "Thumbs.db" | "desktop.ini" | "_SUCCESS" => true,
        "receipt.json" | "schema.toml" | "delivery.toml" => true,
        medveil_decisions::FILE_NAME => true,
        "common-model.toml" | "coverage.toml" => true,
        "report.html" | "report.json" | BANDS => {
            stored_path(&path.with_file_name("receipt.json")).exists()
        }
        _ => by_name(name),
    }
}

/// Whether it is a lock file, which spreadsheet programs put beside an open workbook.
pub(super) fn is_lock(name: &str) -> bool {
    let file = name.rsplit('/').next().unwrap_or(name);
    file.starts_with("~$") || file.starts_with(".~lock.")
}

/// A receiver may be moving these files, so those that cannot be found count as empty.
pub(crate) fn size_below(folder: &Path) -> u64 {
    let size = |entry: std::fs::DirEntry| match entry.metadata() {
        Ok(found) if found.is_dir() => size_below(&entry.path()),
        found => found.map_or(0, |found| found.len()),
    };
    folder.read_dir().into_iter().flatten().flatten().map(size).sum()
}
