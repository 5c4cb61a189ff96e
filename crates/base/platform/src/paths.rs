//! File names that mean the same on every system.
//!
//! Windows takes `aux.csv` for a device and `a:b` for a hidden stream, drops final dots and spaces,
//! and refuses some characters.

use std::borrow::Cow;
use std::path::{Component, MAIN_SEPARATOR, Path, PathBuf};

use crate::system;

/// The environment variable that names the temporary folder.
pub const TEMP_VARIABLE: &str = if cfg!(windows) { "TMP" } else { "TMPDIR" };

/// The name of one file or folder, with underscores wherever Windows could not store it.
pub fn portable_name(name: &str) -> String {
    let mut name = name.replace(|letter| letter < ' ' || r#"<>:"/\|?*"#.contains(letter), "_");
    let stem = name.split('.').next().unwrap_or_default().trim_end_matches(' ');
    if is_device(stem) {
        name.insert(stem.len(), '_');
    }
    if name.ends_with(['.', ' ']) {
        name.push('_');
    }
    name
}

/// Whether this system gives a name in the path a special meaning, or refuses it.
pub fn is_reserved(path: &Path) -> bool {
    let is_reserved = |part| match part {
        Component::Normal(name) => name.to_str().is_some_and(|name| portable_name(name) != name),
        _ => false,
    };
    cfg!(windows) && path.components().any(is_reserved)
}

/// The path in a form that opens the file of that name, even if the name is reserved.
pub fn literal(path: &Path) -> Cow<'_, Path> {
    match is_reserved(path).then(|| system::verbatim(path)) {
        Some(Ok(verbatim)) => verbatim.into(),
        _ => path.into(),
    }
}

/// The [`literal`] path of a file in a folder, for names that come from data.
pub fn join(folder: &Path, name: impl AsRef<Path>) -> PathBuf {
    literal(&folder.join(name)).into_owned()
}

/// A relative path as receipts, archives and links write it.
pub fn with_slashes(path: &Path) -> String {
    path.to_string_lossy().replace(MAIN_SEPARATOR, "/")
}

/// A path for a message, without the prefix that Windows gives a canonical path.
pub fn display(path: &Path) -> String {
    let text = path.to_string_lossy();
    match text.strip_prefix(r"\\?\UNC\") {
        Some(share) => format!(r"\\{share}"),
        None => text.trim_start_matches(r"\\?\").to_owned(),
    }
}

fn is_device(stem: &str) -> bool {
    let stem = stem.to_ascii_uppercase();
    match stem.strip_prefix("COM").or(stem.strip_prefix("LPT")) {
        Some(port) => matches!(port.parse(), Ok('0'..='9' | '¹' | '²' | '³')),
        None => matches!(&*stem, "CON" | "PRN" | "AUX" | "NUL" | "CONIN$" | "CONOUT$"),
    }
}

/// The folder in which the program keeps its own state for this user. It may not exist yet.
pub fn state_folder() -> Option<PathBuf> {
    let stated = std::env::var_os(if cfg!(windows) { "LOCALAPPDATA" } else { "XDG_STATE_HOME" });
    let usual = || Some(std::env::home_dir()?.join(".local").join("state"));
    let folder = stated.map(PathBuf::from).filter(|path| path.is_absolute()).or_else(usual);
    folder.filter(|path| path.is_absolute()).map(|path| path.join("medveil"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_that_windows_cannot_store_change() {
        for name in ["就诊.csv", "console.csv", "com10.csv", "com.csv", "a.con", ".hidden", ""] {
            assert_eq!(portable_name(name), name);
        }
        for (name, portable) in [
            ("CON", "CON_"),
            ("aux.csv.gz", "aux_.csv.gz"),
            ("Nul .csv", "Nul_ .csv"),
            ("lpt².xlsx", "lpt²_.xlsx"),
            ("a:b?\\\n.csv", "a_b___.csv"),
            ("ward.", "ward._"),
            (".. ", ".. _"),
        ] {
            assert_eq!(portable_name(name), portable);
            assert_eq!(portable_name(portable), portable);
        }
    }

    #[test]
    fn a_file_with_a_reserved_name_can_be_read() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().canonicalize().unwrap().join("nul.csv"), "id").unwrap();
        assert_eq!(std::fs::read(join(folder.path(), "nul.csv")).unwrap(), b"id");
    }

    #[test]
    fn messages_show_paths_as_people_type_them() {
        assert_eq!(display(Path::new(r"\\?\D:\release")), r"D:\release");
        assert_eq!(display(Path::new(r"\\?\UNC\server\release")), r"\\server\release");
    }
}
