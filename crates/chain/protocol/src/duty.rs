//! Duties: the things that wait for a person.

use medveil_ledger::{ObjectRef, OrganisationId, Text};
use serde::{Deserialize, Serialize};

use crate::Notice;
use crate::message::messages;

messages! {
    /// Something that an organisation's people have yet to do. It has no patient data, and no text
    /// that a user wrote.
    pub struct Duty {
        /// It stays the same while the duty is open.
        pub id: String,
        pub kind: DutyKind,
        /// The organisation that must act.
        pub organisation: OrganisationId,
        /// What it is about.
        pub object: ObjectRef,
        /// The organisation that waits for it.
        pub requested_by: Option<OrganisationId>,
        /// When it arose, in milliseconds since 1970.
        pub since_ms: Option<u64>,
        /// Its deadline. That of a proposal from before rules 5 is an estimate.
        pub due_ms: Option<u64>,
        /// The node's warning, if that is its cause.
        pub warning: Option<Notice>,
        /// The path of its page in the console.
        pub page: String,
    }
}

/// The kind of a duty.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
#[serde(rename_all = "kebab-case")]
pub enum DutyKind {
    /// Withdrawn patients must be deleted from a release.
    Deletion,
    /// A whole release must be destroyed.
    Destruction,
    /// A proposal awaits a vote.
    Proposal,
    /// A request for data awaits a vote.
    Application,
    /// The renewal of a project awaits approval.
    Renewal,
    /// A contract awaits a signature.
    Countersignature,
    /// A query's result is held for review.
    ResultReview,
    /// The papers of a transfer abroad await review.
    Filing,
    /// Releases are held until patients' refusals are resolved.
    Hold,
    /// The latest export of a dataset is not in use.
    Export,
    /// Notifications cannot be sent.
    Undelivered,
    /// The recipient of a release has left the consortium without attesting its destruction.
    FormerMember,
    /// A project's term ends soon.
    ProjectEnd,
    /// A project gets no more deliveries, since its contract has a new revision.
    ProjectStopped,
    /// A contract's term ends soon.
    ContractEnd,
    /// The term of a contract's linkage study ends soon.
    StudyEnd,
    /// The extension of a contract awaits a signature.
    Extension,
    /// The outputs of a hosted script await a reviewer.
    OutputReview,
    /// A hosted script has an outcome that its author has not seen.
    ScriptResult,
    /// A release waits until the source dictionary of its dataset is confirmed.
    Dictionary,
}

impl DutyKind {
    /// The duty that a node's warning gives its own staff, by the warning's code.
    pub fn for_warning(code: &str) -> Option<Self> {
        match code {
            "custodian.unresolved_refusals"
            | "custodian.unlinked_denials"
            | "custodian.register_incomplete" => Some(Self::Hold),
            "notifications.mail" | "notifications.webhook" => Some(Self::Undelivered),
            _ => None,
        }
    }

    /// Whether it ends at its deadline, so that it is never overdue.
    pub const fn lapses(self) -> bool {
        matches!(
            self,
            Self::Proposal
                | Self::Renewal
                | Self::ResultReview
                | Self::ProjectEnd
                | Self::ContractEnd
                | Self::StudyEnd
        )
    }

    /// What a person has to do.
    pub const fn title(self) -> Text {
        match self {
            Self::Deletion => Text::new("Delete withdrawn patients", "删除已撤回患者的数据"),
            Self::Destruction => Text::new("Destroy a release", "销毁发布包"),
            Self::Proposal => Text::new("Vote on a proposal", "对议案进行表决"),
            Self::Application => Text::new("Decide on an application", "审批数据申请"),
            Self::Renewal => Text::new("Decide on a project's renewal", "审批项目续期"),
            Self::Countersignature => Text::new("Countersign a contract", "会签合同"),
            Self::ResultReview => Text::new("Review a held query result", "审核暂扣的查询结果"),
            Self::OutputReview => Text::new("Review a script's outputs", "审核脚本的结果"),
            Self::ScriptResult => Text::new("See the outcome of your script", "查看脚本的处理结果"),
            Self::Filing => Text::new("Review a cross-border filing", "审核数据出境材料"),
            Self::Hold => Text::new("Resolve a hold on releases", "处理导致发布暂停的记录"),
            Self::Export => Text::new("Check an export that waits", "检查未被采用的导出"),
            Self::Dictionary => Text::new(
                "Confirm a dataset's columns: a release waits",
                "确认数据集的各列：有发布在等待",
            ),
            Self::FormerMember => {
                Text::new("Have a former member destroy a release", "督促已退出的机构销毁发布包")
            }
            Self::ProjectEnd => Text::new("Renew a project, or let it end", "决定项目是否续期"),
            Self::ProjectStopped => Text::new(
                "The contract was revised: apply again, and cancel this project",
                "合同已修订：请重新申请，并撤销本项目",
            ),
            Self::ContractEnd => Text::new("Extend a contract, or let it end", "决定合同是否延期"),
            Self::StudyEnd => Text::new(
                "Propose a new term for a contract's study, or let it end",
                "决定合同所属研究是否延期",
            ),
            Self::Extension => Text::new("Decide on a contract's extension", "会签合同延期"),
            Self::Undelivered => Text::new("Restore notifications", "恢复待办通知的发送"),
        }
    }
}
