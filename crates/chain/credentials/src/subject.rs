//! A commitment to the patient of a statement, which only the verifier and the patient can open.

use crate::credential::BASES;
use crate::curve::{POINT_BYTES, Scalar, hash, point_bytes, secret_sum};

/// A patient's name in a Pedersen commitment. The commitment tells nothing without the salt, so
/// nobody can run the identity numbers of a district through it. It opens to one name only.
pub struct Subject {
    pub(crate) name: Scalar,
    pub(crate) blinding: Scalar,
}

impl Subject {
    /// The patient known by this number. `salt` is random, and new for each question.
    pub fn new(known_as: &str, salt: &[u8; 32]) -> Self {
        Subject { name: name(known_as), blinding: hash("subject-blinding", &[salt]) }
    }

    /// The commitment, which may be public.
    pub fn commitment(&self) -> [u8; POINT_BYTES] {
        let terms = [(BASES.name, self.name.clone()), (BASES.blinding, self.blinding.clone())];
        point_bytes(&secret_sum(terms))
    }
}

/// The scalar of a patient's number.
pub(crate) fn name(known_as: &str) -> Scalar {
    hash("subject", &[plain(known_as).as_bytes()])
}

/// A patient's number without spaces. The check letter of an identity number may be small.
pub(crate) fn plain(number: &str) -> String {
    let number: String = number.split_ascii_whitespace().collect();
    match number.strip_suffix('x') {
        Some(digits) if digits.len() == 17 => format!("{digits}X"),
        _ => number,
    }
}
