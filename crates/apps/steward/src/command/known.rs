//! The file of `--known`.

use std::path::Path;

use medveil_deid_core::known_list::KnownList;
use medveil_deid_core::study::MasterKey;
use medveil_errors::message;

use crate::console::Console;
use crate::failure::Failure;

/// Reads a list of known people.
pub(super) fn open(path: &Path) -> Result<KnownList, Failure> {
    medveil_run::open_known_list(path).map_err(|error| {
        Failure::invalid(message!(
            error,
            "cannot read the known names, `{}`: {error}",
            "无法读取已知人员清单 `{}`：{error}",
            path.display()
        ))
    })
}

/// Reads a list, and reports how it was read.
pub(super) fn read(path: &Path, console: &Console) -> Result<KnownList, Failure> {
    let list = open(path)?;
    report(&list, path, console);
    Ok(list)
}

/// Says what was used of a list. A failed export leaves an empty one.
pub(super) fn report(list: &KnownList, path: &Path, console: &Console) {
    console.report(list.report());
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
