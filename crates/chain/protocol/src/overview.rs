//! The overview of a consortium's sharing: flows, monthly counts and overdue deletions.

use std::iter::Sum;

use medveil_ledger::{ObjectRef, OrganisationId, ReleaseId};
use serde::{Deserialize, Serialize};

use crate::Event;
use crate::message::messages;

messages! {
    /// What members have sent to each other.
    pub struct Overview {
        /// The time of the newest block that is counted.
        pub time_ms: u64,
        /// Set if this node lacks the blocks before this time, and cannot count their events.
        pub since_ms: Option<u64>,
        /// Twelve months in UTC, as `YYYY-MM`, the oldest first.
        pub months: Vec<String>,
        pub series: Vec<MonthlyCounts>,
        /// The flows of the chosen month, or of all twelve, the largest first.
        pub flows: Vec<DataFlow>,
        /// The number of releases whose recipient has missed a deadline for a deletion.
        pub overdue_count: u64,
        /// The first 200 of them, the longest overdue first.
        pub overdue: Vec<OverdueDeletion>,
    }

    /// How often something happened in each month.
    pub struct MonthlyCounts {
        pub activity: Activity,
        pub counts: Vec<CountRange>,
    }

    /// The bounds of a count. They differ if single patients are counted.
    #[derive(Copy, Default, PartialEq, Eq)]
    pub struct CountRange {
        pub least: u64,
        pub most: u64,
    }

    /// One kind of data that one member has sent to another.
    pub struct DataFlow {
        pub activity: Activity,
        pub sender: OrganisationId,
        pub recipient: OrganisationId,
        pub count: CountRange,
        /// The newest release, in a flow of releases.
        pub latest: Option<ReleaseId>,
    }

    /// A deletion that a recipient has not confirmed in time.
    pub struct OverdueDeletion {
        pub release: ObjectRef,
        pub sender: OrganisationId,
        pub recipient: OrganisationId,
        pub due_ms: u64,
        /// Whether the whole release must be destroyed, and not only its withdrawn patients.
        pub whole: bool,
    }

    /// An event that the overview has counted.
    pub struct CountedEvent {
        /// The owner of the data, or the hospital of the patient.
        pub sender: OrganisationId,
        pub recipient: Option<OrganisationId>,
        pub event: Event,
    }
}

/// What the overview counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
#[serde(rename_all = "kebab-case")]
pub enum Activity {
    /// A delivery of a cohort's records.
    Release,
    /// A hospital's part in an answered query.
    Answer,
    /// One patient's records, opened by a doctor or released.
    Referral,
    /// A patient's withdrawal of a consent or an objection.
    Withdrawal,
    /// An order to delete a release, or some of its patients.
    Deletion,
}

impl Activity {
    /// Every activity.
    pub const ALL: &[Self] =
        &[Self::Release, Self::Answer, Self::Referral, Self::Withdrawal, Self::Deletion];

    /// Its name in JSON and in addresses.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Release => "release",
            Self::Answer => "answer",
            Self::Referral => "referral",
            Self::Withdrawal => "withdrawal",
            Self::Deletion => "deletion",
        }
    }

    /// The activity with this name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|activity| activity.name() == name)
    }

    /// Whether data go from the sender to the recipient.
    pub const fn is_flow(self) -> bool {
        matches!(self, Self::Release | Self::Answer | Self::Referral)
    }

    /// What may be shown of the count for one month, sender and recipient. A count of single
    /// patients becomes a band: 1 to 9, 10 to 19, and so on.
    ///
    /// Totals must be sums of these bands. An exact total would give a part away by subtraction.
    pub const fn protect(self, count: u64) -> CountRange {
        if count == 0 || !matches!(self, Self::Referral | Self::Withdrawal) {
            return CountRange { least: count, most: count };
        }
        let start = count / BAND * BAND;
        CountRange { least: if start == 0 { 1 } else { start }, most: start + BAND - 1 }
    }
}

impl Sum for CountRange {
    fn sum<I: Iterator<Item = Self>>(ranges: I) -> Self {
        ranges.fold(Self::default(), |sum, range| Self {
            least: sum.least + range.least,
            most: sum.most + range.most,
        })
    }
}

const BAND: u64 = 10;
