//! The digests under which a study finds the linked codes of its patients.

use crate::cell::identity;
use crate::linked_codes::LinkedCode;
use crate::prf::Prf;
use crate::study::Study;

impl LinkedCode {
    /// The digest under which the table has the code of a hospital's patient number.
    pub fn digest(study: &Study, number: &str) -> [u8; 16] {
        let tag = digests(study).tag(&[identity(number).as_bytes()]);
        std::array::from_fn(|at| tag[at])
    }
}

/// The function behind [`LinkedCode::digest`]. Drawn codes have other digests, so none of them is
/// ever taken for a linked one.
pub(crate) fn digests(study: &Study) -> Prf {
    study.prf(&["linked-pseudonym"])
}
