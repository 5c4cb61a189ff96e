//! Events and decisions.

use medveil_ledger::state::consent::ConsentEffect;
use medveil_ledger::{AccountId, Digest, Facts, ObjectRef, OrganisationId, Text, event};

use crate::document::DocumentKind;
use crate::message::messages;

messages! {
    /// An event with its position in the chain.
    pub struct Event {
        /// Such as `dataset.registered`.
        pub kind: String,
        pub height: u64,
        pub transaction: Option<Digest>,
        pub actor: Option<AccountId>,
        pub organisation: Option<OrganisationId>,
        pub object: ObjectRef,
        pub facts: Facts,
        /// `HEIGHT:INDEX`.
        pub id: String,
        pub index: u16,
        pub time_ms: u64,
        /// For `consent.granted` and `consent.withdrawn`, what the consent does.
        /// Live events omit it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub consent_effect: Option<ConsentEffect>,
        /// For `destruction.attested` and `deletion.attested`, whether a node and not a person
        /// attested. A node speaks only for its own copy. Live events omit it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub by_node: Option<bool>,
    }
}

impl Event {
    /// What happened, in words; `None` for a kind of event that this version does not know.
    pub fn description(&self) -> Option<Text> {
        match (self.kind.as_str(), self.consent_effect) {
            ("consent.granted", Some(effect)) => Some(effect.granted()),
            ("consent.withdrawn", Some(effect)) => Some(effect.withdrawn()),
            _ if self.by_node == Some(true) => {
                Some(Text::new("a node attested for its own copy only", "节点仅就自身副本作出确认"))
            }
            (kind, _) => self.audit_entry().or_else(|| event::kind(kind).map(|kind| kind.doc)),
        }
    }

    /// What an entry of an audit log records: a document, or else a step in the life of data.
    fn audit_entry(&self) -> Option<Text> {
        let step = self.facts.text("step").filter(|_| self.kind == "audit.notarised")?;
        let details = self.facts.get("details").and_then(|value| value.to_string().parse().ok());
        Some(match (details.and_then(DocumentKind::from_digest), step) {
            (Some(DocumentKind::Description), _) => {
                Text::new("a description was filed", "已提交数据集说明")
            }
            (Some(DocumentKind::Application), _) => {
                Text::new("a study was described", "已提交申请书")
            }
            (Some(DocumentKind::Reason), _) => {
                Text::new("a reason for a vote was filed", "已提交审批意见")
            }
            (Some(DocumentKind::Title), _) => Text::new("a title was filed", "已提交合同标题"),
            (_, "capture") => {
                Text::new("a note on collection was recorded", "已记录采集环节的存证")
            }
            (_, "deidentify") => {
                Text::new("a note on de-identification was recorded", "已记录去标识化环节的存证")
            }
            (_, "authorise") => {
                Text::new("a note on a permission was recorded", "已记录授权环节的存证")
            }
            (_, "access") => Text::new("a note on an access was recorded", "已记录访问环节的存证"),
            (_, "result") => Text::new("a note on a result was recorded", "已记录计算结果的存证"),
            (_, "export") => Text::new("a note on an export was recorded", "已记录导出环节的存证"),
            (_, "correct") => {
                Text::new("a note on a correction was recorded", "已记录更正环节的存证")
            }
            (_, "destroy") => {
                Text::new("a note on a destruction was recorded", "已记录销毁环节的存证")
            }
            (_, "incident") => {
                Text::new("a note on a problem was recorded", "已记录异常情况的存证")
            }
            _ => return None,
        })
    }
}
