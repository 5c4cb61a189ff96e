//! Finds hospitals that code a two-valued column differently, such as 0/1 and 1/2.
//!
//! Each hospital adds a digest of its two codes, and its square. The sums show whether all digests
//! are equal. All records of a table decide, so no query can aim this check at a patient.

use std::collections::BTreeSet;

use medveil_cohort::value;
use sha2::{Digest, Sha256};

/// The number of digests, their sum and their sum of squares.
#[derive(Clone, Copy, Default)]
pub(super) struct CodeDigests(pub(super) [u64; 3]);

impl CodeDigests {
    /// One hospital's part. It is empty unless the column has exactly two values.
    pub(super) fn new(labels: &[String]) -> CodeDigests {
        let mut codes = BTreeSet::new();
        for label in labels.iter().filter(|label| !value::is_missing(label)) {
            if codes.insert(value::key(label)) && codes.len() > 2 {
                break;
            }
        }
        if codes.len() != 2 {
            return CodeDigests::default();
        }
        let hash = Sha256::digest(Vec::from_iter(codes).join("\0"));
        let digest = u64::from(u16::from_le_bytes([hash[0], hash[1]]));
        CodeDigests([1, digest, digest * digest])
    }

    /// Equal digests have no variance.
    pub(super) fn agree(self) -> bool {
        let [count, sum, squares] = self.0.map(u128::from);
        count * squares == sum * sum
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn agree(hospitals: [&str; 3]) -> bool {
        let labels = |text: &str| text.split(' ').map(str::to_owned).collect::<Vec<_>>();
        let parts = hospitals.map(|text| CodeDigests::new(&labels(text)).0);
        CodeDigests([0, 1, 2].map(|at| parts.iter().map(|part| part[at]).sum())).agree()
    }

    #[test]
    fn other_codes_disagree_but_other_spellings_do_not() {
        assert!(agree(["0 1", "1.0 NA 0.0", "0"]));
        assert!(agree(["yes no", "NO YES", "no yes maybe"]));
        assert!(!agree(["0 1", "0 1", "1 2"]));
        assert!(!agree(["yes no", "是 否", "yes no"]));
    }
}
