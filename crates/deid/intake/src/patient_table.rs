//! Adds the steward's table of patients to a key.

use std::path::Path;

use medveil_deid_core::identity::Roster;
use medveil_deid_core::study::MasterKey;

use crate::key_file::KeyFileError;

/// Adds the table of `--patients` to a key, if one is named.
pub fn with_patients(key: MasterKey, path: Option<&Path>) -> Result<MasterKey, KeyFileError> {
    let Some(path) = path else { return Ok(key) };
    // The reader of lists leaves out hidden sheets, and reports any error.
    if crate::source::is_named_as_workbook(path)
        && let Ok(found) = crate::discovery::Discovery::new(&[path.to_owned()])
    {
        found.report_skipped();
    }
    Ok(key.with_roster(Roster::open(path).map_err(KeyFileError::for_path(path))?))
}
