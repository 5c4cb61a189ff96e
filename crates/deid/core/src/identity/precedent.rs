//! What a study's earlier releases have settled about its pseudonyms, date shifts and noise.

use serde::{Deserialize, Serialize};

use super::Origin;

/// What a run derives differently, so that the recipient can join it to the study's earlier
/// releases. It protects no value less. A receipt states it, unless it is the default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Precedent {
    /// Whether every number stands for itself, even if its patient has others.
    pub unlinked: bool,
    /// The formats in the order in which they supply canonical ids, if not that of [`Origin`].
    pub formats: Option<[Origin; 4]>,
    /// Whether a record number beside a table's patient column keeps a pseudonym of its own.
    pub record_numbers_apart: bool,
    /// Whether the keys of tables are pseudonymised as they are written: without spaces of their
    /// own, integer pseudonyms or restored zeros.
    #[serde(skip_serializing_if = "is_false")]
    pub plain_keys: bool,
    /// Whether a UID gets an ordinary pseudonym, and not the new UID that it has in images.
    #[serde(skip_serializing_if = "is_false")]
    pub plain_uids: bool,
    /// Whether shifts follow from the hospital's key, although pseudonyms are the consortium's.
    #[serde(skip_serializing_if = "is_false")]
    pub local_shifts: bool,
    /// Whether a column's noise follows from its header, and not from its position.
    #[serde(skip_serializing_if = "is_false")]
    pub noise_by_header: bool,
    /// Whether dates that would give the shifts away are removed, even if the plan does not need
    /// that. The stated risk of the earlier releases holds only while the shifts are secret.
    #[serde(skip_serializing_if = "is_false")]
    pub secret_shifts: bool,
}

impl Precedent {
    /// Reads the version of the rules that receipts and study records up to Medveil 0.4 name.
    /// Whether numbers were linked does not follow from it.
    pub fn implied_by_rules(version: u32) -> Precedent {
        Precedent {
            plain_keys: version < 3,
            plain_uids: version < 4,
            local_shifts: version < 4,
            noise_by_header: version < 5,
            secret_shifts: version < 5,
            ..Precedent::default()
        }
    }

    /// Sorts the preferred format first.
    pub(super) fn rank(self, origin: Origin) -> (usize, Origin) {
        let formats = self.formats.iter().flatten();
        (formats.take_while(|format| **format != origin).count(), origin)
    }
}

fn is_false(flag: &bool) -> bool {
    !flag
}
