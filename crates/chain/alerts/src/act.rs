//! User activity, extracted from ledger events.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_ledger::{AccountId, DatasetId, Digest, OrganisationId, vocabulary::DataClass};
use serde::Deserialize;

use crate::alert::Place;

macro_rules! acts {
    ($($(#[doc = $doc:literal])+ $variant:ident = $text:literal;)*) => {
        /// A kind of act that rules can count.
        #[derive(
            Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord,
            BorshSerialize, BorshDeserialize, Deserialize,
        )]
        pub enum ActKind { $($(#[doc = $doc])+ #[serde(rename = $text)] $variant,)* }

        impl ActKind {
            /// Every kind, with its name in files.
            pub const ALL: &[(ActKind, &str)] = &[$((ActKind::$variant, $text)),*];
        }
    };
}

acts! {
    /// Somebody asked for the data of one patient, or opened a referral.
    LookUp = "look-up";
    /// The same, and the patient had not agreed or is another hospital's.
    RefusedLookUp = "refused-look-up";
    /// Somebody asked for the data of a group.
    Application = "application";
    /// A request for data was refused for what it asks for, and not because a contract has ended or
    /// a budget is exhausted.
    Refusal = "refusal";
    /// Somebody used a release, or challenged it to see raw rows.
    Access = "access";
    /// A group was released. It counts for the one who asked.
    Release = "release";
    /// There were too few patients to release anything. It counts for the one who asked.
    TooFew = "too-few";
    /// A release differs from an earlier one to the same organisation by some patients, or was
    /// refused since these are too few. It counts for the one who asked.
    Difference = "difference";
    /// A member gave a partial key that is wrong.
    BadPartial = "bad-partial";
    /// A member gave no partial key within 15 minutes, though others did.
    MissingPartial = "missing-partial";
    /// A release of a member failed a challenge.
    FailedRelease = "failed-release";
    /// A member attested late that it has destroyed something, or has not attested the deletion of
    /// withdrawn patients in time. Only the latter has a number of patients.
    LateDestruction = "late-destruction";
    /// A hospital asked for another key for a patient, with which one could sign consents.
    PatientKey = "patient-key";
    /// A member noted that a shard which it kept is damaged or lost.
    LostShard = "lost-shard";
}

/// One thing that somebody did, as read from an event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Act {
    pub(crate) kind: ActKind,
    pub(crate) at: Place,
    pub(crate) time_ms: u64,
    /// The account that did it, or on whose behalf it was done.
    pub(crate) account: Option<AccountId>,
    /// The organisation that is responsible.
    pub(crate) organisation: Option<OrganisationId>,
    /// The patient whom it is about.
    pub(crate) patient: Option<AccountId>,
    /// The data that were requested.
    pub(crate) asked: Asked,
    /// How many patients it concerns, if that is known.
    pub(crate) patients: Option<u64>,
}

/// The parts of a request that rules need.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct Asked {
    pub(crate) datasets: Vec<DatasetId>,
    pub(crate) classes: Vec<DataClass>,
    /// The beginning of a digest of how it was asked for.
    pub(crate) wording: u64,
}

/// The beginning of a digest, to tell things apart.
pub(crate) fn short(Digest(digest): Digest) -> u64 {
    let [a, b, c, d, e, f, g, h, ..] = digest;
    u64::from_be_bytes([a, b, c, d, e, f, g, h])
}
