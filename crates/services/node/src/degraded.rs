//! Work that a node cannot do although it follows the chain.

use medveil_words::reasons;

use crate::Node;

reasons! {
    /// A loss that the operator must repair.
    pub enum Degraded {
        /// The index lacks the first blocks.
        HistoryMissing {
            /// The first indexed height.
            since: u64
        } = "node.history_missing",
            "blocks before {since} are missing, so lists, custody and releases are incomplete: \
             restore a snapshot from a member that has all blocks",
            "缺少高度 {since} 之前的区块，列表、托管和发布功能不完整：\
             请用保有全部区块的成员的快照恢复";
        /// Denials are linked to no record.
        UnlinkedDenials {
            /// The number of their handles.
            count: usize
        } = "custodian.unlinked_denials",
            "releases wait for handles that have a denial but no record ({count}): the \
             log lists them for `medveil patient link`",
            "{count} 个已表示拒绝的患者账号未关联病历，相关发布已暂停：\
             请按日志所列账号运行 `medveil patient link`";
        /// The consent register lacks decisions that the ledger commits to.
        RegisterIncomplete {} = "custodian.register_incomplete",
            "the consent register is older than the ledger, so releases and jobs are stopped: \
             repeat the imports since the backup with `medveil consent import`",
            "知情同意登记簿落后于账本，发布和联合计算已暂停：\
             请用 `medveil consent import` 重新导入备份之后的记录";
        /// Refusals could not be read, or matched to a patient.
        UnresolvedRefusals {
            /// Their number.
            count: usize
        } = "custodian.unresolved_refusals",
            "releases wait for refusals that could not be applied ({count}): \
             list them with `medveil consent holds`",
            "{count} 条拒绝或撤回记录未能生效，相关发布已暂停：请用 `medveil consent holds` 查看";
        /// The custodian lacks holds or steward's decisions that the ledger has anchors for.
        ChangesLost {
            /// Their number.
            count: usize,
            /// The time of the first.
            since: String
        } = "custodian.changes_lost",
            "holds or decisions about them are lost ({count}, since {since}), so releases, \
             statistics and referrals are stopped: see `medveil consent holds`",
            "自 {since} 起的 {count} 次暂停记录或处理决定已丢失，发布、统计和转诊调阅已暂停：\
             请用 `medveil consent holds` 查看";
        /// Posted releases cannot be restored.
        ReleaseLost {
            /// Their number.
            count: usize
        } = "custodian.release_lost",
            "posted releases cannot be restored ({count}): the log says what is missing. One \
             whose patients are unknown is destroyed a week after a withdrawal",
            "{count} 项已登记的发布无法恢复：缺失的内容见日志。\
             患者不明的发布将在有人撤回一周后被销毁";
    }
}

impl Node {
    /// The losses that limit the node's work; empty if there are none.
    pub fn degraded(&self) -> Vec<Degraded> {
        let since = self.index().progress().borrow().since;
        let (denials, releases) =
            self.monitor().with_unrecovered(|lost| (lost.denials.len(), lost.releases.len()));
        let lacks_decisions = self.monitor().with_unrecovered(|lost| lost.lacks_decisions);
        let refusals = self.monitor().with_unrecovered(|lost| lost.unresolved_refusals);
        let changes = self.monitor().with_unrecovered(|lost| lost.lost_changes.clone());
        let found = [
            changes.first().map(|first| Degraded::ChangesLost {
                count: changes.len(),
                since: first.to_string(),
            }),
            lacks_decisions.then_some(Degraded::RegisterIncomplete {}),
            (since > 1).then_some(Degraded::HistoryMissing { since }),
            (denials > 0).then_some(Degraded::UnlinkedDenials { count: denials }),
            (refusals > 0).then_some(Degraded::UnresolvedRefusals { count: refusals }),
            (releases > 0).then_some(Degraded::ReleaseLost { count: releases }),
        ];
        found.into_iter().flatten().collect()
    }
}
