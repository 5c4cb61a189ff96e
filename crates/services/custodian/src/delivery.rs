//! The delivery status of a granted release, derived from the request's audit log.
//!
//! The audit log has the digest of a reason's name. Explanations are fixed, so they hold no patient
//! data; the details stay in the owner's log.

use std::collections::BTreeSet;

use medveil_ledger::{DatasetId, Digest, ReleaseId, Text};

use crate::custodian::reason_digest;
use crate::selection::refusal;

/// A reason that a custodian has noted for a release.
#[derive(Clone, Copy, Debug)]
pub struct Obstacle {
    /// The name for programs.
    pub name: &'static str,
    /// The explanation for the requester.
    pub text: Text,
    /// Whether the custodian has given up.
    pub is_final: bool,
}

impl Obstacle {
    /// Whether a release waits for the reason with this code, and does not end.
    pub(crate) fn may_pass(code: &str) -> bool {
        WAITING.iter().any(|(name, ..)| *name == code)
    }

    /// Decodes the details of an audit log entry; `None` if they are not about this version.
    pub fn decode(details: Digest, release: ReleaseId, version: u64) -> Option<Obstacle> {
        [(WAITING, false), (FAILED, true), (refusal::FINAL, true)].into_iter().find_map(
            |(reasons, is_final)| {
                let digest = |name| reason_digest(name, Digest(release.0), version);
                let &(name, text) = reasons.iter().find(|reason| digest(reason.0) == details)?;
                Some(Obstacle { name, text, is_final })
            },
        )
    }
}

/// The numbers of releases that a custodian owes under grants in force.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Backlog {
    /// Those that it will try again.
    pub waiting: u64,
    /// Those that it has given up.
    pub failed: u64,
    /// The datasets whose source dictionary a waiting release needs confirmed or corrected.
    pub unconfirmed: BTreeSet<DatasetId>,
}

const WAITING: &[(&str, Text)] = &[
    refusal::UNAVAILABLE,
    (
        crate::confirmed_schema::UNCONFIRMED,
        Text::new(
            "the hospital must confirm the dataset's source dictionary",
            "医院须先确认该数据集的源数据字典",
        ),
    ),
    (
        crate::confirmed_schema::DISPUTED,
        Text::new(
            "the data contradict the dataset's source dictionary; the hospital must answer that \
             with `medveil review`",
            "数据与该数据集的源数据字典不符，医院须先用 `medveil review` 处理",
        ),
    ),
    (
        "custodian.plan_unknown",
        Text::new(
            "the hospital has not installed the contract's plan",
            "医院尚未安装合同约定的方案",
        ),
    ),
    (
        "custodian.known_list",
        Text::new("the hospital's list of staff is unreadable", "医院的员工名单无法读取"),
    ),
    (
        "custodian.source_changed",
        Text::new("the source must be corrected or registered again", "数据源需要修正或重新登记"),
    ),
    ("custodian.source", Text::new("the source is unreadable", "数据源无法读取")),
    ("custodian.source_unsteady", Text::new("the source is being changed", "数据源正在变动")),
    (
        "custodian.store_denied",
        Text::new("the hospital's storage denies access", "医院的存储拒绝访问"),
    ),
    (
        "custodian.store_unreachable",
        Text::new("the hospital's storage is unreachable", "无法连接医院的存储"),
    ),
    (
        "custodian.dataset_unknown",
        Text::new("the dataset is not configured on the node", "节点未配置该数据集"),
    ),
    ("custodian.cohort_small", Text::new("too few patients are eligible", "符合条件的患者不足")),
    (
        "custodian.held",
        Text::new(
            "a freeze, a suspension or a lack of consents blocks it",
            "因冻结、暂停或授权不足而受阻",
        ),
    ),
    (
        "custodian.linkage_waits",
        Text::new("record linkage is not available yet", "记录关联尚不可用"),
    ),
    (
        "custodian.register_incomplete",
        Text::new("the hospital must restore its consent register", "医院须先恢复知情同意登记簿"),
    ),
    (
        "custodian.unlinked_denials",
        Text::new("some objections are not linked to records yet", "部分拒绝声明尚未关联到病历"),
    ),
    (
        "custodian.unresolved_refusals",
        Text::new(
            "the hospital must resolve refusals that it could not apply",
            "医院须先处理未能生效的拒绝或撤回记录",
        ),
    ),
    (
        "custodian.history_missing",
        Text::new(
            "the hospital's node lacks part of the ledger's history",
            "医院节点缺少部分账本历史",
        ),
    ),
    (
        "custodian.release_lost",
        Text::new("the hospital must restore an earlier release", "医院需要先恢复此前的发布"),
    ),
];

const FAILED: &[(&str, Text)] = &[
    (
        "custodian.plan_files",
        Text::new(
            "the plan needs files that the contract does not cover",
            "方案依赖合同未涵盖的文件",
        ),
    ),
    (
        "custodian.plan_failed",
        Text::new("the plan cannot run on this dataset", "方案无法在该数据集上运行"),
    ),
    (
        "custodian.plan_refused",
        Text::new("the result does not meet the plan's requirements", "结果不满足方案的要求"),
    ),
    (
        "custodian.needed_column",
        Text::new(
            "protecting these patients would lose a column that the contract marks as needed",
            "保护这些患者所需的处理会使合同规定的必需列无法保留",
        ),
    ),
    (
        "custodian.plan_knowledge",
        Text::new(
            "the plan assumes that the recipient knows less than the contract states",
            "方案假定的接收方背景知识少于合同约定",
        ),
    ),
    (
        "custodian.handle_unknown",
        Text::new(
            "no record matches the request, or the patient has refused on a form",
            "没有与申请对应的记录，或患者已书面拒绝",
        ),
    ),
    (
        "custodian.differencing",
        Text::new("the cohort is too similar to an earlier release", "队列与此前的发布过于接近"),
    ),
    (
        "custodian.other_project",
        Text::new(
            "together with another project of the recipient, it would single out patients",
            "与该接收方的另一项目合并后，可能识别出个别患者",
        ),
    ),
    (
        "custodian.exact_answer",
        Text::new(
            "the cohort differs by only a few patients from an exact answer to the recipient",
            "队列与该接收方已获得的某项精确答复仅相差少数患者",
        ),
    ),
    (
        "custodian.empty",
        Text::new(
            "the granted classes and the plan leave no records",
            "按获批类别和方案处理后没有记录",
        ),
    ),
    (
        "custodian.risk",
        Text::new(
            "the re-identification risk exceeds the contract's limit",
            "重标识风险超过合同上限",
        ),
    ),
    (
        "custodian.epsilon",
        Text::new(
            "the plan needs more privacy budget than was granted",
            "方案所需隐私预算超过获批额度",
        ),
    ),
    ("custodian.ledger", Text::new("the ledger refused the release", "账本拒绝了该发布")),
    ("custodian.not_granted", Text::new("the grant or its contract has ended", "授权或合同已终止")),
    ("custodian.destroyed", Text::new("the release was destroyed", "该发布已销毁")),
    (
        "custodian.linkage_unfit",
        Text::new("the records cannot be linked as the plan requires", "记录无法按方案要求关联"),
    ),
];
