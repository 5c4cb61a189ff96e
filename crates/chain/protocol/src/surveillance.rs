//! Syndromic surveillance: the hospitals' protected counts, and the health office's view of them.

use medveil_ledger::{ContractId, Digest, ObjectRef, OrganisationId, Text};
use serde::{Deserialize, Serialize};

use crate::message::messages;

/// The most counts in one report.
pub const MAX_COUNTS: usize = 5_000;
/// The number of days that a view shows by default.
pub const DEFAULT_DAYS: u16 = 28;
/// The most days that a view shows: five reference years and the present one.
pub const MAX_DAYS: u16 = 2_200;

messages! {
    /// What `medveil syndromes` hands to its hospital's node. Without counts, it is a heartbeat.
    pub struct SyndromeReport {
        pub contract: ContractId,
        /// Identifies the folder that counts. The counts of different sources are added up.
        pub source: Digest,
        /// In millionths, if the counts have noise.
        pub epsilon: Option<u64>,
        /// Whether the source has stopped receiving visits.
        pub idle: bool,
        pub counts: Vec<SyndromeCount>,
    }

    /// The node's answer to a report.
    pub struct AcceptedReport {
        /// The number of totals that are below the same source's earlier ones, and were ignored.
        pub behind: u32,
    }

    /// The published total of a day so far. It replaces earlier totals of that day.
    pub struct SyndromeCount {
        /// The hospital's calendar day, counted from 1970.
        pub day: i32,
        pub district: String,
        pub syndrome: String,
        /// Noise may make it negative.
        pub cases: i32,
        /// With noise: the hours of the day that it covers.
        pub hours: Option<u8>,
    }

    /// The ledger's record of a report.
    pub struct ReportAnchor {
        /// The object whose audit log has the entry.
        pub object: ObjectRef,
        pub entry: u64,
        pub digest: Digest,
        pub height: u64,
        pub time_ms: Option<u64>,
    }

    /// A recipient's request for the reports that it lacks.
    pub struct ReportsRequest {
        pub contract: ContractId,
        /// The last entry that it has.
        pub after: u64,
        /// The one-time key to which the answer is sealed.
        pub key: Digest,
    }

    /// The combined counts of all hospitals that report to a recipient.
    #[derive(Default)]
    pub struct SurveillanceView {
        /// The days of each series, oldest first.
        pub dates: Vec<String>,
        pub hospitals: Vec<ReportingHospital>,
        pub series: Vec<SyndromeSeries>,
        /// The signals of the last seven days. Those on which more methods agree come first.
        pub signals: Vec<OutbreakSignal>,
    }

    /// A hospital under one contract.
    pub struct ReportingHospital {
        pub hospital: OrganisationId,
        pub contract: ContractId,
        pub status: ReportingStatus,
        /// The code of the reason why the contract does not allow reading.
        pub reason: Option<String>,
        /// Whether any of its counts have noise.
        pub noise: bool,
        pub last_report: Option<ReportAnchor>,
    }

    /// The daily cases of a syndrome.
    pub struct SyndromeSeries {
        /// Absent for all districts together.
        pub district: Option<String>,
        pub syndrome: String,
        pub cases: Vec<u64>,
    }

    /// The newest unusually high count of a series.
    pub struct OutbreakSignal {
        /// Absent for all districts together.
        pub district: Option<String>,
        pub syndrome: String,
        pub methods: Vec<String>,
        /// The day, or the Monday of the week.
        pub date: String,
        pub cases: u64,
        /// The highest count that would not have been a signal.
        pub limit: f64,
    }
}

impl SyndromeCount {
    /// Orders the totals of one day without a clock: groups only add cases, and noise adds hours.
    pub fn revision(&self) -> i32 {
        self.hours.map_or(self.cases, i32::from)
    }
}

/// Whether a hospital's counts are arriving, or why not.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum ReportingStatus {
    Reporting,
    CatchingUp,
    NoVisits,
    NotCounting,
    Unreachable,
    Rejected,
    NotAllowed,
}

impl ReportingStatus {
    /// The status in words.
    pub const fn label(self) -> Text {
        match self {
            Self::Reporting => Text::new("reporting", "正常上报"),
            Self::CatchingUp => Text::new("catching up", "正在同步"),
            Self::NoVisits => Text::new("silent: it receives no visits", "未上报：未收到就诊消息"),
            Self::NotCounting => Text::new("silent: it sends no counts", "未上报：计数程序未连接"),
            Self::Unreachable => Text::new("silent: its node is unavailable", "未上报：节点不可用"),
            Self::Rejected => Text::new("a report was not accepted", "有报告未能接收"),
            Self::NotAllowed => Text::new("the contract does not allow it", "合同不允许读取"),
        }
    }
}
