//! Previews of releases, for owners before they sign and for committees before they vote.

use std::collections::BTreeMap;

use medveil_ledger::state::job::JobFault;
use medveil_ledger::terms::Terms;
use medveil_ledger::{ContractId, DatasetId, OrganisationId, Text};
use serde::{Deserialize, Serialize};

use crate::message::messages;
use crate::{Notice, RecipientAccount};

messages! {
    /// Terms that need not be on the ledger yet.
    #[serde(deny_unknown_fields)]
    pub struct DraftContract {
        pub contract: ContractId,
        pub terms: Terms,
    }

    /// The previews that owners have made so far.
    #[derive(Default)]
    pub struct Previews {
        pub datasets: Vec<ReleasePreview>,
        /// Whether a preview is still running. Ask again for its result.
        pub pending: bool,
        /// The owners whose nodes gave no preview.
        pub unavailable: Vec<OrganisationId>,
        /// For a query, its trial on each dataset.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub queries: Vec<QueryTrial>,
        /// What the applicant already has from the owners.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub accounts: Vec<RecipientAccount>,
    }

    /// Whether a query fits one dataset. No figure of it is computed.
    pub struct QueryTrial {
        pub dataset: DatasetId,
        pub verdict: PreviewVerdict,
        /// Why the hospital would leave the job.
        pub fault: Option<JobFault>,
        /// The minimum that the selected patients, or those with the event, probably do not reach.
        /// It is judged with noise.
        pub below: Option<u64>,
    }

    /// What a release of one dataset would be. A committee gets a noisy size.
    pub struct ReleasePreview {
        pub dataset: DatasetId,
        pub verdict: PreviewVerdict,
        /// The number of consenting patients.
        pub patients: Option<u64>,
        /// The minimum that this number does not reach.
        pub below: Option<u64>,
        /// The risk of re-identification, in parts per million. A committee gets an upper bound.
        pub risk_ppm: Option<u32>,
        /// The columns that lose most of their information, by file.
        pub lost_columns: BTreeMap<String, Vec<String>>,
        /// Why the release would wait or fail.
        pub obstacle: Option<Notice>,
        /// A committee gets rounded risks, and under criteria only upper bounds.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub statement: Option<ReleaseStatement>,
    }

    /// The two parts of a release's `report.json` by which people decide on it.
    pub struct ReleaseStatement {
        /// The verdict, with the risk for each knowledge of a recipient.
        pub conclusion: serde_json::Value,
        /// The number of patients, and every column that leaves.
        pub manifest: serde_json::Value,
    }
}

/// What the steward of a dataset without a confirmed source dictionary must do.
pub const CONFIRM_DICTIONARY: Text = Text {
    en: "The data steward confirms the columns in the node's folder, with `medveil review SOURCE \
         --plan PLAN --schema plans/schemas/LABEL.toml`. Waiting releases then continue.",
    zh: "请数据管理员在节点目录中运行 `medveil review SOURCE --plan PLAN --schema \
         plans/schemas/LABEL.toml` 确认各列，等待中的发布随后会自动继续。",
};

/// Whether a custodian would make a release.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
#[serde(rename_all = "kebab-case")]
pub enum PreviewVerdict {
    /// It would be made.
    Passes,
    /// It would wait, for example for more consents.
    Waits,
    /// It would fail.
    Fails,
    /// The plan was not tried, because its result could reveal a patient.
    Untried,
}

impl ReleasePreview {
    /// The cohort and the verdict in one sentence. `is_exact` is false for a committee's preview.
    pub fn summary(&self, is_exact: bool) -> Text<String> {
        let (about, about_zh) = if is_exact { ("", "") } else { ("about ", "约 ") };
        let (size, size_zh) = match (self.patients, self.below) {
            (Some(count), _) => {
                (format!("{about}{count} patients; "), format!("{about_zh}{count} 名患者；"))
            }
            (None, Some(least)) => (
                format!("probably fewer than {least} patients; "),
                format!("可能不足 {least} 名患者；"),
            ),
            (None, None) => Default::default(),
        };
        let (verdict, verdict_zh) = match self.verdict {
            PreviewVerdict::Passes => ("the release would succeed", "可以发布"),
            PreviewVerdict::Waits => ("the release would wait", "发布须等待"),
            PreviewVerdict::Fails => ("the release would fail", "发布将失败"),
            PreviewVerdict::Untried => ("the plan was not tried", "未试运行方案"),
        };
        let (mut en, mut zh) = (size + verdict, size_zh + verdict_zh);
        if let Some(Notice { reason, detail, detail_zh }) = &self.obstacle {
            en += &format!(": {detail} ({reason})");
            zh += &format!("：{detail_zh}（{reason}）");
        }
        // Another member may have written the text.
        let [en, zh] = [en, zh].map(|text| text.replace(char::is_control, " "));
        Text { en, zh }
    }

    /// Whether the release waits for a confirmed source dictionary.
    pub fn lacks_dictionary(&self) -> bool {
        self.obstacle.as_ref().is_some_and(|obstacle| obstacle.reason == "custodian.unconfirmed")
    }

    /// The way out, if no release of records can meet the contract's requirements.
    pub fn advice(&self) -> Option<Text> {
        let unfit = ["custodian.risk", "custodian.plan_refused", "custodian.needed_column"];
        let is_unfit = unfit.contains(&self.obstacle.as_ref()?.reason.as_str());
        is_unfit.then_some(Text {
            en: "Choose another plan, or offer federated queries, which release no records",
            zh: "请改用其他方案，或改为提供不发布明细记录的联合统计",
        })
    }
}

impl QueryTrial {
    /// The verdict in one sentence.
    pub fn summary(&self) -> Text<String> {
        match (self.verdict, self.fault, self.below) {
            (_, Some(fault), _) => Text::new(
                format!("the query would fail here ({})", fault.name()),
                format!("查询在此将失败（{}）", fault.chinese()),
            ),
            (_, _, Some(least)) => Text::new(
                format!("probably fewer than {least} patients here are selected or have the event"),
                format!("此处入选或发生事件的患者可能不足 {least} 名"),
            ),
            (PreviewVerdict::Passes, ..) => {
                Text::new("the query fits the data", "查询与数据相符").into()
            }
            _ => Text::new("the query cannot be tried now", "暂时无法试运行查询").into(),
        }
    }

    /// What the applicant should change.
    pub fn advice(&self) -> Option<Text> {
        self.fault.or(self.below.map(|_| JobFault::Disclosure))?.advice()
    }
}
