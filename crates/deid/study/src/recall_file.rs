//! What a project's earlier deliveries tell the check, in a file beside a node's dictionary.
//!
//! Only the custodian knows those deliveries. Without this file, a review would accept a column
//! that the custodian disputes. It has the names of files and columns, and no values.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use medveil_deid_core::extract::Recalled;
use medveil_intake::error::DatasetError;
use medveil_intake::side_file::SideFile;
use medveil_intake::stage_error::StageError;

/// What is recalled of each table of this dictionary; nothing if no file lies beside it.
///
/// # Errors
/// The file is unreadable or damaged.
pub fn read(dictionary: &Path) -> Result<BTreeMap<String, Recalled>, DatasetError> {
    let path = beside(dictionary);
    let parsed = std::fs::read(&path)
        .and_then(|bytes| serde_json::from_slice(&bytes).map_err(io::Error::from));
    match parsed {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(BTreeMap::new()),
        other => {
            other.map_err(|error| DatasetError::File { file: path.display().to_string(), error })
        }
    }
}

/// Replaces the file, unless it says the same already.
///
/// # Errors
/// The dictionary's folder cannot be written.
pub fn write(dictionary: &Path, recalled: &BTreeMap<String, Recalled>) -> Result<(), StageError> {
    if read(dictionary).is_ok_and(|saved| saved == *recalled) {
        return Ok(());
    }
    let text = serde_json::json!(recalled).to_string();
    SideFile::publish(&[SideFile::shared(&beside(dictionary), true)?.with_bytes(text)?])
}

fn beside(dictionary: &Path) -> PathBuf {
    dictionary.with_extension("recalled.json")
}
