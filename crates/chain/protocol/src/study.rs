//! Studies and their threshold keys.

use std::collections::BTreeMap;

use medveil_ledger::state::study::{Contribution, StudyTerms};
use medveil_ledger::{Digest, OrganisationId, Slug};

use crate::message::messages;

messages! {
    /// A study with its quotas and key.
    pub struct Study {
        pub id: Digest,
        pub sponsor: OrganisationId,
        pub label: Slug,
        pub revision: u64,
        pub granted: Option<StudyTerms>,
        pub proposed: Option<StudyTerms>,
        /// The hospitals that have yet to approve the proposed terms.
        pub awaiting: Vec<OrganisationId>,
        /// The evaluations that each hospital has used.
        pub spent: BTreeMap<OrganisationId, u64>,
        pub ceremony: Option<StudyCeremony>,
        pub key: Option<StudyKey>,
        pub contributions: BTreeMap<OrganisationId, Contribution>,
        pub finalised: Option<u64>,
        pub closed: Option<u64>,
        /// The canonical bytes of the ledger's record, in hexadecimal.
        pub record: String,
    }

    /// The latest key ceremony of a study.
    pub struct StudyCeremony {
        pub number: u64,
        /// `joining`, `dealing`, `confirming`, `done` or `failed`.
        pub phase: String,
        pub awaited: Vec<OrganisationId>,
        /// The members that dealt an invalid share.
        pub guilty: Vec<OrganisationId>,
    }

    /// The public part of a study's key.
    pub struct StudyKey {
        pub ceremony: u64,
        pub public_key: String,
        pub threshold: u32,
        pub holders: Vec<OrganisationId>,
    }
}
