//! The file of `--known`.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use medveil_deid::known_list::KnownList;
use medveil_deid::study::MasterKey;

use crate::failure::Failure;

/// The largest list in MiB. It has room for some 400,000 names.
const MOST: u64 = 4;

/// Reads a list of known people.
pub(super) fn read(path: &Path) -> Result<KnownList, Failure> {
    let failed = |error: &dyn std::fmt::Display| {
        Failure::unusable(format!("cannot read the known names, `{}`: {error}", path.display()))
    };
    let mut bytes = Vec::new();
    let size =
        File::open(path).and_then(|file| file.take((MOST << 20) + 1).read_to_end(&mut bytes));
    if size.map_err(|error| failed(&error))? as u64 > MOST << 20 {
        return Err(failed(&format!("the list is larger than {MOST} MiB")));
    }
    KnownList::read(&bytes).map_err(|error| failed(&error))
}

/// The key together with the list at `path`, if one is named.
pub(super) fn beside(key: MasterKey, path: Option<&Path>) -> Result<MasterKey, Failure> {
    match path {
        Some(path) => Ok(key.with_known(read(path)?)),
        None => Ok(key),
    }
}
