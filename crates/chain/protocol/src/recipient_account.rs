//! What a recipient has of a dataset, for its steward, the committee and the reviewers.

use medveil_ledger::{DatasetId, OrganisationId, RequestId, Text};
use serde::{Deserialize, Serialize};

use crate::message::messages;

messages! {
    /// All that one organisation has received of one dataset. It has no value of a patient.
    pub struct RecipientAccount {
        pub recipient: OrganisationId,
        pub dataset: DatasetId,
        /// The risk of all records that it holds, in parts per million. It is absent without
        /// records, and if those of several projects were not measured together.
        pub risk_ppm: Option<u32>,
        /// From the oldest.
        pub disclosures: Vec<Disclosure>,
    }

    /// What has left under one request.
    pub struct Disclosure {
        pub request: RequestId,
        /// The time at which it last did, in milliseconds since 1970.
        pub time_ms: u64,
        pub content: Disclosed,
    }
}

/// The content of a [`Disclosure`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum Disclosed {
    /// Released records.
    Records {
        /// The number of deliveries.
        deliveries: u64,
        /// The patients of the latest.
        patients: u64,
        /// The risk of these deliveries, in parts per million.
        risk_ppm: u32,
        /// Whether the recipient has attested their destruction.
        is_destroyed: bool,
    },
    /// The answer to a query.
    Answer {
        /// Whether its figures have no noise.
        is_exact: bool,
    },
    /// The approved outputs of scripts in a hosted project.
    Outputs {
        /// The number of runs whose outputs have left.
        runs: u64,
        /// The patients whom the scripts read.
        patients: u64,
    },
}

impl RecipientAccount {
    /// What all its records reveal together.
    pub fn summary(&self) -> Text<String> {
        let holds_records = self.disclosures.iter().any(|own| own.content.held_risk().is_some());
        match self.risk_ppm.map(percent) {
            Some(risk) => Text::new(
                format!("The risk of all its records together is {risk:.1} %."),
                format!("其持有的全部明细合并后，风险为 {risk:.1}%。"),
            ),
            None if holds_records => Text::new(
                "The risk of its records was not measured as a whole.",
                "其持有的明细未作合并风险度量。",
            )
            .into(),
            None => Text::new("It holds no records.", "未持有明细数据。").into(),
        }
    }
}

impl Disclosed {
    /// The risk of records that the recipient still holds, in parts per million.
    pub fn held_risk(self) -> Option<u32> {
        match self {
            Disclosed::Records { risk_ppm, is_destroyed: false, .. } => Some(risk_ppm),
            _ => None,
        }
    }

    /// The content and its protection.
    pub fn in_words(self) -> Text<String> {
        match self {
            Disclosed::Records { patients, is_destroyed: true, .. } => Text::new(
                format!("records of {patients} patients, destroyed"),
                format!("{patients} 名患者的明细，已销毁"),
            ),
            Disclosed::Records { deliveries, patients, risk_ppm, .. } => {
                let risk = percent(risk_ppm);
                Text::new(
                    format!(
                        "records of {patients} patients, delivery {deliveries}; risk {risk:.1} %"
                    ),
                    format!("{patients} 名患者的明细，第 {deliveries} 次交付；风险 {risk:.1}%"),
                )
            }
            Disclosed::Answer { is_exact: true } => Text::new("an exact answer", "精确答复").into(),
            Disclosed::Answer { .. } => Text::new("an answer with noise", "加噪答复").into(),
            Disclosed::Outputs { runs, patients } => Text::new(
                format!("scripts on {patients} patients; runs with approved outputs: {runs}"),
                format!("脚本读取 {patients} 名患者的数据；{runs} 次运行的结果已放行"),
            ),
        }
    }
}

fn percent(ppm: u32) -> f64 {
    f64::from(ppm) / 10_000.0
}
