//! The file of `--known`.

use std::path::Path;

use medveil_deid::known_list::KnownList;
use medveil_deid::study::MasterKey;
use medveil_errors::message;

use crate::console::Console;
use crate::failure::Failure;

/// Reads a list of known people.
pub(super) fn open(path: &Path) -> Result<KnownList, Failure> {
    KnownList::open(path).map_err(|error| {
        Failure::invalid(message!(
            error,
            "cannot read the known names, `{}`: {error}",
            "无法读取已知人员清单 `{}`：{error}",
            path.display()
        ))
    })
}

/// Reads a list, and warns of an empty one.
pub(super) fn read(path: &Path, console: &Console) -> Result<KnownList, Failure> {
    let list = open(path)?;
    warn_if_empty(&list, path, console);
    Ok(list)
}

/// A failed export leaves an empty list.
pub(super) fn warn_if_empty(list: &KnownList, path: &Path, console: &Console) {
    if list.known().is_empty() {
        let said = console.text("the list of known names is empty", "已知人员清单为空");
        console.note(format_args!("{}: {said}", path.display()));
    }
}

/// The key together with the list at `path`, if one is named.
pub(super) fn beside(
    key: MasterKey,
    path: Option<&Path>,
    console: &Console,
) -> Result<MasterKey, Failure> {
    match path {
        Some(path) => Ok(key.with_known(read(path, console)?)),
        None => Ok(key),
    }
}
