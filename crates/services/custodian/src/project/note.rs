//! The files in which a delivery says what it has changed. Their extensions are not those of data,
//! so `verify` accepts them beside a receipt.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::path::Path;

use medveil_ledger::ReleaseId;
use medveil_ledger::state::project::PatientChanges;
use serde::{Deserialize, Serialize};

use super::comparison::Comparison;
use super::deletions::DeletionScope;

pub(super) const NOTE: &str = "delivery.toml";
const ADDED: &str = "delivery-added.lst";
const CHANGED: &str = "delivery-changed.lst";
/// The pseudonyms that a recipient must delete, one on each line, from all deliveries so far.
pub const WITHDRAWN: &str = "delivery-withdrawn.lst";

/// The summary of a delivery.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Note {
    pub release: ReleaseId,
    pub number: u64,
    /// The risk of all deliveries together, in parts per million.
    pub risk_ppm: u32,
    /// The code of the reason why the delivery lacks the new data that were ordered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub held_back: Option<String>,
    /// The rows that the list of withdrawn patients concerns. Earlier versions do not state it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deletion_scope: Option<DeletionScope>,
    /// How it differs from the delivery before.
    pub patients: PatientChanges,
}

impl Note {
    /// The note in a folder. A project's first delivery has none.
    pub fn read(folder: &Path) -> Option<Self> {
        toml::from_str(&fs::read_to_string(folder.join(NOTE)).ok()?).ok()
    }

    /// Writes the note and its lists.
    pub(super) fn write(
        &self,
        folder: &Path,
        found: &Comparison,
        withdrawn: &BTreeSet<String>,
    ) -> io::Result<()> {
        write_list(&folder.join(ADDED), &found.added)?;
        write_list(&folder.join(CHANGED), &found.changed)?;
        write_list(&folder.join(WITHDRAWN), withdrawn)?;
        write(&folder.join(NOTE), &toml::to_string(self).map_err(io::Error::other)?)
    }
}

pub(super) fn read_withdrawn(folder: &Path) -> BTreeSet<String> {
    let text = fs::read_to_string(folder.join(WITHDRAWN)).unwrap_or_default();
    text.lines().map(str::to_owned).collect()
}

pub(super) fn write_list(path: &Path, pseudonyms: &BTreeSet<String>) -> io::Result<()> {
    write(path, &String::from_iter(pseudonyms.iter().flat_map(|line| [line.as_str(), "\n"])))
}

fn write(path: &Path, text: &str) -> io::Result<()> {
    crate::durable::write(path, &path.with_extension("partial"), text.as_bytes())
}
