//! Why a custodian does not apply a selection.

use medveil_ledger::Text;

use super::ways_out::{WayOut, describe};
use crate::error::JobError;
use crate::reason::Reason;

/// The name for programs, and the explanation.
pub(crate) type Cause = (&'static str, Text);

pub(crate) const UNAVAILABLE: Cause = (
    "custodian.selection_unavailable",
    Text::new("the hospital has not received the selection", "医院尚未收到筛选条件"),
);
pub(super) const INVALID: Cause = (
    "custodian.selection_invalid",
    Text::new("the hospital cannot interpret the selection", "医院无法解析筛选条件"),
);
pub(super) const MISMATCH: Cause = (
    "custodian.selection_mismatch",
    Text::new(
        "a table or column is unknown, named twice, or of another type",
        "表或列不存在、被重复指定，或类型不符",
    ),
);
pub(super) const CODES: Cause = (
    "custodian.selection_codes",
    Text::new(
        "the hospital has no code of the system that the selection names, so nobody could match",
        "医院没有筛选条件所用编码体系的编码，不可能有患者符合",
    ),
);
pub(super) const HIDDEN: Cause = (
    "custodian.selection_hidden",
    Text::new(
        "the selection uses an identifier, a noisy column, or data that would not be released",
        "筛选条件使用了标识符、加噪的列或不会发布的数据",
    ),
);
pub(super) const COMBINED: Cause = (
    "custodian.selection_combined",
    Text::new(
        "a quasi-identifier needs a criterion of its own, or a table with `required = true`",
        "准标识符须单独作为一条纳入标准，或所在表须设 `required = true`",
    ),
);
pub(super) const SIZE: Cause = (
    "custodian.selection_size",
    Text::new(
        "the criteria include or exclude fewer patients than the minimum cohort",
        "纳入或排除的患者少于最少患者数",
    ),
);
pub(super) const COLUMNS: Cause = (
    "custodian.selection_columns",
    Text::new(
        "an earlier release of the dataset has other demographic columns or precisions",
        "该数据集此前的发布含有不同的人口学列或精度",
    ),
);
pub(crate) const NEEDS: Cause = (
    "custodian.selection_needs",
    Text::new(
        "the plan cannot give a variable as precisely as the application needs",
        "方案无法按申请所需的精度提供某个变量",
    ),
);
/// Only the audit logs of Medveil 0.4 have this one.
const NEEDS_PLAN: Cause = (
    "custodian.selection_plan",
    Text::new(
        "the contract's plan is too old for a list of precisions; select columns instead",
        "合同的方案版本过旧，不支持指定精度；请改为只选择列",
    ),
);
pub(crate) const QUOTA: Cause = (
    "custodian.selection_quota",
    Text::new(
        "the organisation has used its 10 counts of this dataset in 30 days",
        "本机构 30 天内对该数据集的 10 次计数已用完",
    ),
);

/// The causes that end a release.
pub(crate) const FINAL: &[Cause] =
    &[INVALID, MISMATCH, CODES, HIDDEN, COMBINED, SIZE, COLUMNS, NEEDS, NEEDS_PLAN, QUOTA];

/// Why work on a selection has stopped.
#[derive(Debug)]
pub(crate) enum Stop {
    /// With the offending name from the selection, which may be empty.
    Refused(Cause, String),
    /// A need by its name, with the changes that would let the release pass.
    Unmet(String, Vec<WayOut>),
    Other(JobError),
}

pub(super) fn refused(cause: Cause, name: &str) -> Stop {
    Stop::Refused(cause, name.to_owned())
}

impl Stop {
    /// The error with its explanation, for the steward.
    pub(crate) fn explained(self) -> JobError {
        let fault = match self {
            Stop::Refused((_, text), name) if name.is_empty() => text.en.to_owned(),
            Stop::Refused((_, text), name) => format!("`{name}`: {}", text.en),
            Stop::Unmet(name, ways) => format!("{} (`{name}`)", describe(&ways).en),
            Stop::Other(error) => return error,
        };
        Reason::PlanRefused { fault }.into()
    }
}

impl From<JobError> for Stop {
    fn from(error: JobError) -> Self {
        Stop::Other(error)
    }
}

impl From<Reason> for Stop {
    fn from(reason: Reason) -> Self {
        Stop::Other(reason.into())
    }
}

impl<E: Into<crate::CustodianError>> From<E> for Stop {
    fn from(error: E) -> Self {
        Stop::Other(JobError::Error(error.into()))
    }
}

impl From<Stop> for JobError {
    fn from(stop: Stop) -> Self {
        match stop {
            Stop::Refused((code, text), name) => {
                tracing::warn!(?name, "{}", text.en);
                Reason::Ledger { name: code.to_owned() }.into()
            }
            Stop::Unmet(..) | Stop::Other(_) => stop.explained(),
        }
    }
}
