//! Loads UCI Adult as ARX distributes it: 30162 records of nine columns, with hierarchies.

use std::path::{Path, PathBuf};

/// The folder of the data.
pub fn folder() -> PathBuf {
    crate::test_data::path("tabular/adult")
}

/// The lines of a file, split into cells.
pub fn lines(folder: &Path, name: &str) -> Vec<Vec<String>> {
    let text = std::fs::read_to_string(folder.join(name)).unwrap();
    text.lines().map(|line| line.split(';').map(str::to_owned).collect()).collect()
}
