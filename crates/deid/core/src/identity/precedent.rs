//! How the earlier releases of a study linked the numbers of its patients.

use serde::{Deserialize, Serialize};

use super::Origin;

/// What a run does differently, so that its patients keep their pseudonyms and date shifts. A
/// receipt states it, unless it is the default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Precedent {
    /// Whether every number stands for itself, as in Medveil 0.2.
    pub unlinked: bool,
    /// The formats in the order in which they supply canonical ids, if not that of [`Origin`].
    pub formats: Option<[Origin; 4]>,
    /// Whether a record number beside a table's patient column keeps a pseudonym of its own.
    pub record_numbers_apart: bool,
}

impl Precedent {
    /// Sorts the preferred format first.
    pub(super) fn rank(self, origin: Origin) -> (usize, Origin) {
        let formats = self.formats.iter().flatten();
        (formats.take_while(|format| **format != origin).count(), origin)
    }
}
