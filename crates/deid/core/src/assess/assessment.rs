//! The results of measuring a table.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::Serialize;

use super::{Found, Risk, Utility};

/// The risk and utility of a table.
#[derive(Clone, Debug, PartialEq, Serialize, BorshSerialize, BorshDeserialize)]
pub struct Assessment {
    /// The number of records that were read.
    pub records: u64,
    /// The number of released records.
    pub released: u64,
    /// The number of records without any value. They belong to nobody and are not counted.
    #[serde(skip_serializing_if = "is_zero")]
    pub empty: u64,
    /// The number of records that were suppressed in an earlier release. They belong to no class.
    #[serde(skip_serializing_if = "is_zero")]
    pub suppressed_records: u64,
    /// The number of records that are left out only because another table of the run leaves out
    /// their patient or visit.
    #[serde(skip_serializing_if = "is_zero")]
    pub followed: u64,
    /// The column that names the patients. Without one, each record counts as a person.
    pub subject: Option<String>,
    /// The columns that an attacker may know.
    pub quasi_identifiers: Vec<String>,
    /// The columns that an attacker wants to learn.
    pub sensitive: Vec<String>,
    /// The columns of direct identifiers that are released unchanged.
    pub identified: Vec<String>,
    /// The risk of the original table. `None` if there are no quasi-identifiers or records.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub before: Option<Risk>,
    /// The risk of the released table.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after: Option<Risk>,
    /// The persons whom a recipient would find, if he knows the values that the plan says. `None`
    /// if the plan doesn't say, and until the whole release is [measured](super::Measurement).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub found: Option<Found>,
    /// The utility of the released table.
    pub utility: Utility,
}

impl Assessment {
    /// The risk figures, for a receipt.
    pub fn risk_json(&self) -> serde_json::Value {
        serde_json::json!({
            "records": self.records, "released": self.released, "subject": self.subject,
            "quasi_identifiers": self.quasi_identifiers,
            "sensitive": self.sensitive, "identified": self.identified, "before": self.before,
                "after": self.after, "found": self.found,
        })
    }

    /// The utility figures, for a receipt.
    pub fn utility_json(&self) -> serde_json::Value {
        serde_json::json!(self.utility)
    }

    /// The share of records that were dropped because of this table itself.
    pub fn suppressed(&self) -> f64 {
        let dropped = self.records - self.released - self.followed;
        if self.records == 0 { 0.0 } else { dropped as f64 / self.records as f64 }
    }
}

fn is_zero(number: &u64) -> bool {
    *number == 0
}
