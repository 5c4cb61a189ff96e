//! The keys of one file.

use std::collections::BTreeMap;
use std::sync::Arc;

use medveil_detect::ColumnFinding;

use crate::cell::same_header;
use crate::kind::Kind;
use crate::prf::Prf;
use crate::study::noise::NoiseKey;

/// The keys of one file, and the kinds of its columns if they are settled before the run.
pub struct FileKeys {
    /// The key for the leaves of the input.
    pub input_leaves: Prf,
    /// The key for the leaves of the output.
    pub output_leaves: Prf,
    /// The key for the random choices.
    pub noise: NoiseKey,
    /// The kinds of the columns by name. A part of a larger file takes them from the whole file.
    /// Without them, they are detected.
    pub kinds: Option<Arc<BTreeMap<String, Option<Kind>>>>,
}

impl FileKeys {
    /// Replaces the detected kinds by the known ones.
    pub fn use_known_kinds(&self, findings: &mut [ColumnFinding]) {
        let Some(kinds) = &self.kinds else { return };
        for finding in findings {
            let alike = || {
                kinds
                    .iter()
                    .find(|(name, _)| same_header(name, &finding.name))
                    .map(|(_, kind)| kind)
            };
            if let Some(kind) = kinds.get(&finding.name).or_else(alike) {
                finding.kind = *kind;
            }
        }
    }
}
