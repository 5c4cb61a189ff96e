//! Locates the third-party test data. `CONTRIBUTING.md` lists their sources.

use std::path::{Path, PathBuf};

/// The path of `name` in `$MEDVEIL_TEST_DATA`, by default `../shared/data` beside the repository.
///
/// # Panics
/// If it does not exist.
pub fn path(name: &str) -> PathBuf {
    let default = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../../shared/data");
    let path = std::env::var_os("MEDVEIL_TEST_DATA").map_or(default, PathBuf::from).join(name);
    assert!(path.exists(), "{} is missing: see CONTRIBUTING.md", path.display());
    path
}
