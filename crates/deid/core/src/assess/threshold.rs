//! The acceptable risk: the requirements of standards, and the usual limits.
//!
//! GB/T 42460-2023 measures the risk (6.3; Annex D, informative, by k-anonymity), and ISO/IEC
//! 27559:2022 quantifies identifiability (8.2.2). Both compare it with a threshold that is chosen
//! for the purpose. GB/T 37964-2019 makes the protection depend on the release model.
//!
//! The sizes in [`BENCHMARKS`] are conventions of practice, and reports say so.

pub use medveil_anonymity::threshold::{BENCHMARKS, Benchmark};
use serde::Serialize;

use crate::kind::Text;
use crate::recipient::ReleaseModel;

/// The usual benchmark for a release model. Its class size is also the limit of GB/T 42460-2023,
/// D.1.5, an informative annex.
pub fn convention(model: ReleaseModel) -> &'static Benchmark {
    match model {
        ReleaseModel::Enclave => &BENCHMARKS[0],
        ReleaseModel::Controlled => &BENCHMARKS[1],
        ReleaseModel::Public => &BENCHMARKS[3],
    }
}

/// The degree to which data are separated from persons (GB/T 42460-2023, clause 4).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(into = "u8")]
pub enum Level {
    /// Data that identify a person directly.
    Identifying,
    /// Data without direct identifiers, whose risk is not shown to be acceptable.
    WithoutDirectIdentifiers,
    /// Data whose risk of re-identification is acceptable.
    AcceptableRisk,
    /// Aggregated data. Single records never reach this level.
    Aggregated,
}

impl Level {
    /// The number in the standard.
    pub fn number(self) -> u8 {
        self.into()
    }

    /// The meaning of the level.
    pub fn title(self) -> Text {
        match self {
            Level::Identifying => {
                Text { en: "identifies persons directly", zh: "能直接识别个人信息主体" }
            }
            Level::WithoutDirectIdentifiers => Text {
                en: "direct identifiers removed; risk not shown to be acceptable",
                zh: "已消除直接标识符，重标识风险尚未证明可接受",
            },
            Level::AcceptableRisk => {
                Text { en: "risk of re-identification acceptable", zh: "重标识风险可接受" }
            }
            Level::Aggregated => Text { en: "aggregated data", zh: "聚合数据" },
        }
    }

    /// The clause that defines the levels.
    pub const SOURCE: &str = "GB/T 42460-2023, 4";
}

impl From<Level> for u8 {
    fn from(level: Level) -> u8 {
        match level {
            Level::Identifying => 1,
            Level::WithoutDirectIdentifiers => 2,
            Level::AcceptableRisk => 3,
            Level::Aggregated => 4,
        }
    }
}
