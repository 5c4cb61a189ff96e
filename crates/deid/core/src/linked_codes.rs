//! The codes of `pseudonymize = { linkage = "consortium" }`.
//!
//! The members of a consortium compute them, so this crate only looks them up in the
//! [table of codes](crate::codes). A patient who is not there stops the run. Each code tells how
//! its patient was recognised, and the report counts that.

use std::collections::HashSet;
use std::sync::{Mutex, PoisonError};

use serde::Serialize;

/// The means by which a patient is recognised in other hospitals.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KnownBy {
    /// The resident identity number.
    Id = 1,
    /// Name and birth date.
    Name = 2,
    /// Nothing. The pseudonym matches nobody elsewhere.
    Nothing = 3,
}

/// A patient's code in a study: 120 bits, and one byte for [`KnownBy`].
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct LinkedCode(pub [u8; 16]);

impl LinkedCode {
    /// The code from the members' output. For [`KnownBy::Nothing`] it is made of a local secret.
    pub fn new(output: &[u8; 32], known_by: KnownBy) -> Self {
        Self(std::array::from_fn(|at| if at < 15 { output[at] } else { known_by as u8 }))
    }
}

impl std::fmt::Debug for LinkedCode {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("LinkedCode(..)")
    }
}

/// The patients of a run with linked pseudonyms, by the means that recognise them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct LinkedPatients {
    /// By the resident identity number.
    pub by_id: u64,
    /// By name and birth date.
    pub by_name: u64,
    /// By nothing. Their pseudonyms match nobody elsewhere.
    pub unidentified: u64,
}

/// The codes that a run has used.
#[derive(Debug, Default)]
pub(crate) struct UsedCodes(Mutex<HashSet<LinkedCode>>);

impl UsedCodes {
    pub(crate) fn add(&self, code: LinkedCode) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(code);
    }

    pub(crate) fn count(&self) -> LinkedPatients {
        let codes = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let count = |by: KnownBy| codes.iter().filter(|it| it.0[15] == by as u8).count() as u64;
        let (by_id, by_name) = (count(KnownBy::Id), count(KnownBy::Name));
        LinkedPatients { by_id, by_name, unidentified: codes.len() as u64 - by_id - by_name }
    }
}
