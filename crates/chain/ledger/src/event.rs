//! Events: human-readable records of state changes.
//!
//! An event names the action, its object, the account and organisation that caused it, and the
//! reason. Its canonical bytes are a leaf of the block's event root, so anyone can verify it later.

use std::borrow::Cow;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::Serialize;

use crate::Text;
use crate::id::{AccountId, Digest, ObjectRef, OrganisationId};
use crate::refusal::{Fact, FactValue, as_map};

/// A change on the ledger.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize)]
pub struct Event {
    /// The kind: one of [`KINDS`], such as `dataset.registered`.
    pub kind: Cow<'static, str>,
    /// The block's height.
    pub height: u64,
    /// The transaction that caused it; `None` for events at the end of an epoch.
    pub transaction: Option<Digest>,
    /// The account that acted.
    pub actor: Option<AccountId>,
    /// The organisation that is responsible for the actor.
    pub organisation: Option<OrganisationId>,
    /// The object of the event.
    pub object: ObjectRef,
    /// Further facts, by name.
    #[serde(serialize_with = "as_map")]
    pub facts: Vec<Fact>,
}

impl Event {
    /// The value of a fact.
    pub fn fact(&self, name: &str) -> Option<&FactValue> {
        self.facts.iter().find(|fact| fact.name == name).map(|fact| &fact.value)
    }
}

/// The registration of a kind of event.
#[derive(Clone, Copy, Debug)]
pub struct Kind {
    /// The name; it keeps its meaning forever.
    pub name: &'static str,
    /// Its description.
    pub doc: Text,
}

macro_rules! kinds {
    ($($name:literal $en:literal $zh:literal;)*) => {
        /// Every kind of event.
        pub const KINDS: &[Kind] = &[$(Kind { name: $name, doc: Text { en: $en, zh: $zh } }),*];
    };
}

kinds! {
    "account.created" "an account was created" "已创建账户";
    "account.keys-set" "an account's keys were changed" "账户密钥已更换";
    "account.closed" "an account was closed" "账户已关闭";
    "account.reset" "an account's keys were reset by vote" "账户密钥已经表决重置";
    "organisation.admitted" "an organisation was admitted" "已接纳机构";
    "organisation.suspended" "an organisation was suspended" "机构已暂停";
    "organisation.reinstated" "an organisation was reinstated" "机构已恢复";
    "organisation.removed" "an organisation was removed" "机构已移除";
    "validator.seated"
        "an organisation's validator begins with the next epoch" "机构验证者将于下一纪元生效";
    "validator.unseated"
        "an organisation's validator ends with the epoch" "机构验证者将于本纪元末退出";
    "validator.rotated"
        "an organisation's validator has another key or address from the next epoch on"
        "机构验证者将于下一纪元更换密钥或地址";
    "validators.chosen" "the validators of the next epoch" "下一纪元验证者集合";
    "parameters.changed" "parameters change with the next block" "参数自下一区块起更改";
    "freeze.frozen" "something was frozen" "已冻结";
    "freeze.unfrozen" "a freeze was lifted" "已解除冻结";
    "governance.proposed" "a proposal was put to the vote" "已提出议案";
    "governance.voted" "an organisation has voted" "机构已表决";
    "governance.enacted" "a proposal was enacted" "议案已执行";
    "governance.rejected" "a proposal was rejected" "议案已否决";
    "governance.failed" "an approved proposal could no longer be enacted" "议案已无法执行";
    "dataset.registered" "a version of a dataset was registered" "已登记数据集版本";
    "dataset.updated" "the changes of a dataset's version were counted" "已记录数据集版本的变更";
    "audit.notarised" "an entry was appended to an audit log" "审计记录已追加";
    "patient.invited" "a hospital invited a patient" "已建立患者账号";
    "patient.enrolled" "a patient enrolled" "患者已绑定密钥";
    "patient.recovery-asked"
        "a hospital requested a patient's key replacement" "医院已申请更换患者密钥";
    "patient.recovery-stopped" "a patient objected to a key replacement" "患者已阻止更换密钥";
    "patient.reenrolled" "a patient's key was replaced" "患者密钥已更换";
    "patient.guardians-set" "a patient named guardians" "患者已指定监护人";
    "consent.granted" "a patient consented or objected" "患者已作出授权或拒绝";
    "consent.narrowed" "a consent was narrowed" "授权已缩小";
    "consent.withdrawn" "a consent or an objection was withdrawn" "授权或拒绝已撤回";
    "consent.recorded" "a hospital recorded patients' decisions" "医院已代录患者的决定";
    "contract.signatures-required"
        "a contract accepts only consents that patients signed" "合同仅采用患者本人签名的授权";
    "contract.assumed"
        "the knowledge and controls of a contract's recipients were stated"
        "已声明合同接收方的背景知识与安全控制";
    "contract.published" "a contract was published or revised" "合同已发布";
    "contract.countersigned" "a data owner countersigned a contract" "数据方已会签合同";
    "contract.extension-pending"
        "an extension awaits the other data owners" "合同延期待其他数据方同意";
    "contract.extended" "a contract was extended" "合同已延期";
    "contract.standing-set" "a contract was frozen, opened or closed" "合同状态已变更";
    "contract.classified" "the diseases of a contract were named" "已标明合同涉及的疾病类别";
    "budget.set" "the privacy budget of a dataset was set" "已设定隐私预算";
    "request.submitted" "a data request was submitted" "已提交申请";
    "request.voted" "a committee member voted on a request" "委员会成员已审批";
    "request.granted" "a request was granted, with its obligations" "申请已批准";
    "request.refused" "a request was refused" "申请已拒绝";
    "request.ended" "a request's grant has ended" "授权已终止";
    "request.cancelled" "a request was cancelled" "申请已撤销";
    "project.team-set" "the team of a project was changed" "项目组成员已变更";
    "project.ordered" "a delivery was ordered" "已申请下一次交付";
    "project.scheduled" "the schedule of a project was set or ended" "已设定或取消定期交付";
    "project.renewal-pending" "a renewal awaits the committee's approvals" "项目续期待委员会批准";
    "project.renewal-opposed" "a committee member voted against a renewal" "委员会成员反对续期";
    "project.renewal-refused" "the committee refused a renewal" "委员会已驳回续期";
    "project.renewed" "a project was renewed" "项目已续期";
    "delivery.described" "an owner said what a delivery has changed" "已登记交付的变更情况";
    "deletion.ordered" "a recipient must delete withdrawn patients" "接收方须删除撤回患者的数据";
    "deletion.attested" "a recipient attested a deletion" "接收方已确认删除";
    "release.posted" "an owner committed to a release" "已登记发布";
    "release.failed" "a release failed an audit" "发布未通过质询";
    "access.granted" "a release was accessed" "已授予访问";
    "contract.hosted"
        "a host named its runner and its reviewers" "托管方已指定运行账户和审核人";
    "run.started" "a script was started on hosted data" "脚本已在托管数据上启动";
    "run.approved" "a reviewer approved a script's outputs" "审核人已批准脚本的结果";
    "run.released" "a script's approved outputs left the host" "脚本的结果已获放行";
    "care.opened" "a doctor was shown a patient's records" "医生已调阅患者病历";
    "contract.summaries-allowed" "a contract allows FHIR summaries" "合同允许导出 FHIR 摘要";
    "tariff.set" "a contract was given a tariff" "已设定计费标准";
    "tariff.credit-set" "the credit of a tariff was changed" "信用额度已更改";
    "payment.recorded" "a recipient's deposit or refund was recorded" "已登记入账或退款";
    "use.charged" "a use was charged" "使用已计费";
    "settlement.closed" "a period was settled" "结算期已结算";
    "settlement.distributed" "a hospital divided its patients' part" "患者分成已分配";
    "settlement.paid" "a settlement was paid" "结算已支付";
    "sandbox.opened" "a regulator opened a sandbox" "监管沙盒已开启";
    "sandbox.enrolled" "an organisation was enrolled in a sandbox" "机构已加入沙盒";
    "sandbox.removed" "an organisation was removed from a sandbox" "机构已移出沙盒";
    "sandbox.ended" "a sandbox has ended with a finding" "监管沙盒已结束";
    "export.rule-set" "the cross-border transfer rule was set" "已设定数据出境规则";
    "export.filed" "a cross-border filing was submitted" "已提交出境材料";
    "export.reviewed" "a cross-border filing was confirmed or revoked" "出境材料已确认或撤销";
    "export.declared"
        "an owner declared the new persons of a delivery abroad" "数据方已申报出境交付的新增人数";
    "export.counted" "data have left the country" "数据已出境并计数";
    "job.submitted" "a federated query was submitted" "已提交联合计算任务";
    "job.key-ordered" "the members make a key for a job" "成员开始为联合计算任务生成密钥";
    "job.joined" "a hospital joined a job" "医院已加入联合计算";
    "job.begun" "the rounds of a job have begun" "联合计算已开始";
    "job.shared" "a hospital committed to its share of a round" "医院已提交本轮份额";
    "job.called" "the next round of a job was called" "联合计算进入下一轮";
    "job.dropped" "a hospital was dropped from a job" "医院已退出联合计算";
    "job.restarted" "another attempt at a job begins" "联合计算重新开始";
    "job.confirmed" "a hospital checked the consents of a job again" "医院已复核联合计算的授权";
    "job.held" "an answer is held for the hospitals' review" "联合计算结果待医院审核";
    "job.reviewed" "a hospital released or refused a held answer" "医院已审核联合计算结果";
    "job.answered" "a job was answered" "联合计算已得出结果";
    "job.failed" "a job ended without an answer" "联合计算结束且无结果";
    "audit.challenged" "rows of a release were challenged" "发布受到质询";
    "audit.answered" "a challenge was answered" "质询已答复";
    "audit.opened" "an auditor was given access to raw rows" "已向审计方开启原始记录";
    "audit.decided" "there is a verdict on a challenge" "质询已有结论";
    "destruction.ordered" "a destruction was ordered" "已下令销毁";
    "destruction.attested" "an organisation attested a destruction" "已证明销毁";
    "destruction.node-attested"
        "a recipient's node destroyed its own copy" "接收方节点已销毁自身副本";
    "incident.opened" "an incident was reported" "事件已立案并定责";
    "incident.notified" "a hospital notified its patients of an incident" "医院已向患者通知事件";
    "custody.retired"
        "versions of an object in custody are to be replaced and destroyed" "托管对象的版本已废止";
    "custody.registered" "an object, or a version of it, is in custody" "托管对象已登记";
    "custody.key-requested" "an owner asked for the key of its object" "已申请托管对象密钥";
    "custody.partial-posted" "a member gave its partial key" "密钥分片已提交";
    "custody.partial-reported" "a partial key was reported as bad" "密钥分片被举报";
    "committee.posted" "a message of the committee's key generation" "密钥生成消息已发布";
    "study.proposed" "a study was proposed or revised" "已提出研究";
    "study.approved" "a hospital approved the terms of a study" "医院已批准研究条款";
    "study.granted" "all hospitals have approved a study's quotas" "研究配额已获全部医院批准";
    "study.ceremony-begun" "a study's key is shared again" "开始重新分发研究密钥";
    "study.dealer-caught"
        "a member dealt an invalid share of a study's key" "有成员分发了错误的研究密钥份额";
    "study.key-shared" "the members hold a study's key" "成员已共同持有研究密钥";
    "study.ceremony-failed"
        "too few members took part in a study's key generation" "参与成员不足，研究密钥未能分发";
    "study.evaluation-granted" "a hospital took evaluations from its quota" "医院已使用研究配额";
    "study.contributed" "a hospital committed to its encrypted counts" "医院已登记加密计数";
    "study.finalised" "the counts whose sum is decrypted were fixed" "参与合计的计数已确定";
    "study.reader-named"
        "the sponsor named a key that opens a study's sums" "发起机构已指定可打开合计的密钥";
    "study.closed" "a study was closed" "研究已关闭";
    "certificate.registered" "the certificate of an SM2 key was registered" "已登记 SM2 密钥证书";
    "certificate.revoked" "a certificate was revoked" "证书已吊销";
    "credential.key-published" "a hospital published its key for credentials" "医院已发布凭证密钥";
    "credential.revoked"
        "a hospital revoked the credentials of a patient" "医院已吊销一名患者的凭证";
    "proof.offered"
        "the proof of a fact about a patient was asked for" "已请求证明有关一名患者的事实";
    "proof.accepted" "a fact was proven without the record" "事实已获证明，未出示病历";
    "proof.rejected" "a proof was rejected" "证明不成立";
    "issuer.admitted" "a certification authority was admitted" "已接纳证书签发机构";
    "issuer.removed" "a certification authority was removed" "证书签发机构已移除";
    "transaction.refused" "a transaction was refused by a rule" "交易请求被规则拒绝";
}

/// The kind with this name.
pub fn kind(name: &str) -> Option<&'static Kind> {
    KINDS.iter().find(|kind| kind.name == name)
}
