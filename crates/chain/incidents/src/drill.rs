//! The file of a drill.

use serde::{Deserialize, Serialize};

use crate::case::{Emergency, Holder};
use crate::law::Law;

/// An exercise.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Drill {
    /// The emergency that is played.
    pub emergency: Emergency,
    /// Of a leak: whose copy got out.
    pub leaked_by: Option<Holder>,
    /// A description of the pretended emergency.
    pub description: Option<String>,
    /// The contact in the notices.
    pub contact: Option<String>,
    /// The laws that apply.
    #[serde(default = "china")]
    pub laws: Vec<Law>,
    /// On one machine: the synthetic patients of the hospital.
    #[serde(default = "patients")]
    pub patients: u64,
    /// On a real consortium: the number of other organisations that must answer.
    #[serde(default)]
    pub answers: usize,
    /// The time limits.
    #[serde(default)]
    pub seconds: Limits,
}

/// The time limits of a drill, in seconds after the alarm.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Limits {
    /// Until further harm is stopped.
    pub contained: u64,
    /// Until the notices are drafted.
    pub notices: u64,
    /// Until the other members have done their part.
    pub finished: u64,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits { contained: 30, notices: 30, finished: 90 }
    }
}

fn china() -> Vec<Law> {
    vec![Law::Cn]
}

fn patients() -> u64 {
    300
}

medveil_words::reasons! {
    /// The faults of a drill's file.
    pub enum DrillError {
        /// It is not the TOML of a drill.
        Unreadable {
            /// The line of the fault.
            line: usize,
            /// The parser's words.
            fault: String,
        } = "drill.unreadable", "line {line}: {fault}", "第 {line} 行：{fault}";
        /// A number is out of its range.
        Range {
            /// The setting.
            key: &'static str,
            /// The least value.
            min: u64,
            /// The maximum value.
            max: u64,
        } = "drill.range", "`{key}` is from {min} to {max}", "`{key}` 应在 {min} 至 {max} 之间";
        /// `leaked-by` does not fit the emergency.
        LeakedBy {} = "drill.leaked_by",
            "`leaked-by` is needed for `leaked-release`, and for nothing else",
            "`leaked-release` 必须设置 `leaked-by`，其他情况不得设置";
    }
}

impl Drill {
    /// The largest file that is read, in bytes.
    pub const MAX_BYTES: usize = 64 << 10;

    /// The file of the ready-made drill of an emergency.
    pub const fn ready_made(emergency: Emergency) -> &'static str {
        match emergency {
            Emergency::StolenKey => include_str!("../drills/stolen-key.toml"),
            Emergency::BreachedMember => include_str!("../drills/breached-member.toml"),
            Emergency::LeakedRelease => include_str!("../drills/leaked-release.toml"),
            Emergency::FaultyContract => include_str!("../drills/faulty-contract.toml"),
        }
    }

    /// Reads and checks a file.
    ///
    /// # Errors
    /// [`DrillError`].
    pub fn parse(text: &str) -> Result<Drill, DrillError> {
        let drill: Drill = toml::from_str(text).map_err(|error| {
            let before = text.bytes().take(error.span().map_or(0, |span| span.start));
            let line = before.filter(|byte| *byte == b'\n').count() + 1;
            DrillError::Unreadable { line, fault: error.message().to_owned() }
        })?;
        for (key, value, min, max) in [
            ("patients", drill.patients, 200, 100_000),
            ("answers", drill.answers as u64, 0, 127),
            ("laws", drill.laws.len() as u64, 1, 4),
            ("seconds.contained", drill.seconds.contained, 1, 86_400),
            ("seconds.notices", drill.seconds.notices, 1, 86_400),
            ("seconds.finished", drill.seconds.finished, 1, 86_400),
        ] {
            if !(min..=max).contains(&value) {
                return Err(DrillError::Range { key, min, max });
            }
        }
        if drill.leaked_by.is_some() != (drill.emergency == Emergency::LeakedRelease) {
            return Err(DrillError::LeakedBy {});
        }
        Ok(drill)
    }
}
