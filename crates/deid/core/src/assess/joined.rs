//! The classes of patients across joined tables or releases, as reports and receipts state them.
//!
//! In one table, a patient hides among the records that agree with his own. Someone who holds
//! several tables with the same pseudonyms can join them. Then the patient must hide in all of them
//! at once. The same holds for several releases to one recipient (intersection attack; Ganta,
//! Kasiviswanathan and Smith, *Composition attacks and auxiliary information in data privacy*, KDD
//! 2008). `medveil-risk` counts these classes.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_detect::Language;
use medveil_words::counted;
use serde::{Deserialize, Serialize};

use crate::merkle::{Hash, hex_hash};

/// The joined classes of patients over several tables or releases.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(deny_unknown_fields)]
pub struct Joined {
    /// The names of the joined parts: files of tables, or roots of releases.
    pub parts: Vec<String>,
    /// The number of patients in any of the parts.
    pub patients: u64,
    /// The number of joined classes.
    pub classes: u64,
    /// The number of patients in the smallest joined class.
    pub min_class: u64,
    /// The number of patients in joined classes that are smaller than required.
    pub below: u64,
    /// The plan's k, or the class size that follows from its `max-risk`. `None` if the plan has
    /// neither.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub required: Option<u64>,
}

/// The earlier releases to the same recipient.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Earlier {
    /// The releases, in the given order.
    pub releases: Vec<EarlierRelease>,
    /// The joined classes over all of these releases and this one.
    pub joined: Joined,
    /// The sum of epsilon over all of these releases and this one.
    pub epsilon: f64,
    /// The sum of delta over all of these releases and this one.
    pub delta: f64,
}

/// An earlier release, as described by its receipt.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EarlierRelease {
    #[serde(with = "hex_hash")]
    pub output_root: Hash,
    pub study: String,
    /// The number of its patients.
    pub patients: u64,
    /// The number of its patients who are in this release, too.
    pub tied: u64,
    /// The epsilon that it spent for each record.
    pub epsilon: f64,
    /// The delta that it spent for each record.
    pub delta: f64,
}

impl Joined {
    /// Whether a patient stands out more than the plan allows.
    pub fn breaches(&self) -> bool {
        self.below > 0
    }

    /// Describes the breach in a sentence, for tables or for releases.
    pub fn explain(&self, language: Language, over_releases: bool) -> String {
        let (required, min, below) = (self.required.unwrap_or(1), self.min_class, self.below);
        let smallest = counted(min, "patient", "patients");
        let are = if below == 1 { "is" } else { "are" };
        match (language, over_releases) {
            (Language::En, false) => format!(
                "linked: joined over {}, the smallest class has {smallest} and {below} of {} \
                 {are} in classes of fewer than {required}; drop what joins the tables, release \
                 fewer of them, or set linked = \"report\" under [privacy]",
                self.parts.join(", "),
                self.patients
            ),
            (Language::Zh, false) => format!(
                "联表（linked）：{} 联合后，最小等价类为 {min} 名患者，共 {} 名患者中有 {below} \
                 名所在等价类小于 {required}；请删除可用于联表的列、减少发布的表，或在 [privacy] \
                 中设 linked = \"report\"",
                self.parts.join("、"),
                self.patients
            ),
            (Language::En, true) => format!(
                "earlier: together with {}, the smallest class has {smallest} and {below} of {} \
                 {are} in classes of fewer than {required}",
                counted(self.parts.len().saturating_sub(1), "earlier release", "earlier releases"),
                self.patients
            ),
            (Language::Zh, true) => format!(
                "历次发布（earlier）：与此前 {} 次发布联合后，最小等价类为 {min} 名患者，共 {} \
                 名患者中有 {below} 名所在等价类小于 {required}",
                self.parts.len().saturating_sub(1),
                self.patients
            ),
        }
    }
}
