//! What an auditor gets in place of the drawn rows that must not leave the hospital.
//!
//! A leaf commits to a whole record, so nothing can tie a row to its patient without showing the
//! row. The auditor therefore checks the exclusions themselves, and has the owner's word that the
//! withheld rows are those patients'. Not even such a row's leaf is given: it would prove nothing,
//! and would let the auditor test guesses of the row.

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_ledger::{AccountId, Digest};

/// The withheld rows of an answer, with the evidence for them.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct Exclusions {
    /// By the numbers of the rows over all files.
    pub(crate) grounds: BTreeMap<u64, Ground>,
    /// The patients who are said to be excluded. They are apart from the rows, since a row's table
    /// and place would say something about its patient.
    pub(crate) witnesses: BTreeSet<Witness>,
}

/// The reason why a row is withheld.
#[derive(Clone, Copy, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) enum Ground {
    /// Its patient's decisions did not admit them when this version or an earlier one was selected.
    NotAdmitted,
    /// They did, but the patient withdrew before the challenge.
    Withdrawn,
    /// The grant does not cover its file, or its class of records.
    NotGranted,
    /// It names no patient, so it may be the row of one who refuses.
    NoPatient,
    /// It is not in the release, and the evidence for the selection ends before its patient.
    NotSampled,
}

/// The means by which an auditor finds a patient's decisions. With neither, it stands for any
/// patient who has made none.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub(crate) struct Witness {
    /// The handle and its salt, for signed decisions.
    pub(crate) tie: Option<(AccountId, Digest)>,
    /// The record number, for recorded decisions.
    pub(crate) number: Option<String>,
}
