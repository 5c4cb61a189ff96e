//! The deliveries of a study, as its record lists them.

use std::collections::BTreeSet;

use medveil_deid_core::delivery::{DeliveryCounts, Exports, Sealed};
use medveil_deid_core::plan::Knowledge;
use medveil_deid_core::study::Study;
use serde::{Deserialize, Serialize};

/// A study, with its deliveries from the oldest.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct StudyHistory {
    pub study: String,
    pub recipient: Option<String>,
    pub purpose: Option<String>,
    /// `None` if nobody has said what its exports hold.
    pub exports: Option<Exports>,
    /// The plan that the next run follows, as `NAME@VERSION`.
    pub plan: Option<String>,
    pub deliveries: Vec<Delivery>,
}

/// One delivery, and how it differs from the one before.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Delivery {
    pub number: u32,
    pub time: String,
    /// The start of its receipt's authentication code.
    pub release: String,
    /// As `NAME@VERSION`.
    pub plan: String,
    pub draft: bool,
    /// `None` if its patients were not followed.
    pub counts: Option<DeliveryCounts>,
    /// The columns that leave, as `TABLE.COLUMN`.
    pub columns: Vec<String>,
    pub added_columns: Vec<String>,
    pub removed_columns: Vec<String>,
    /// The share of patients who are found by a recipient who `knows` this.
    pub risk: Option<f64>,
    pub knows: Option<Knowledge>,
    /// The pseudonyms that the recipient must delete.
    pub deletions: Vec<String>,
}

/// The stored form of a [`StudyHistory`].
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct StoredHistory {
    pub(super) recipient: Option<String>,
    pub(super) purpose: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) exports: Option<Exports>,
    /// The lines of all lists of withdrawals, with their patients.
    #[serde(default, skip_serializing_if = "Sealed::is_empty")]
    pub(super) withdrawals: Sealed,
    /// The bare numbers that version 3 has in their place.
    #[serde(default, rename = "withdrawn", skip_serializing_if = "Sealed::is_empty")]
    pub(super) unchecked_withdrawals: Sealed,
    /// The id of the register with the numbers of all patients.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) numbers: Option<String>,
    pub(super) entries: Vec<StoredDelivery>,
}

/// The stored form of a [`Delivery`].
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct StoredDelivery {
    /// Without its deletions, which are sealed.
    pub(super) delivery: Delivery,
    pub(super) deletions: Sealed,
    /// The register that it has followed, and the one that it has left.
    pub(super) follows: RegisterId,
    pub(super) register: Option<RegisterId>,
    /// The id of the register with the patients whom it has left out; empty if there were none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(super) excludes: String,
    /// These recognise a second run on the same export.
    pub(super) input_bytes: u64,
    pub(super) input_root: String,
    pub(super) plan_sha256: String,
}

/// Names a stored register. An empty id stands for that of a new study.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct RegisterId {
    pub(super) id: String,
    pub(super) has_labels: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) has_risk: bool,
}

impl Delivery {
    /// The deletions as a CSV file for the recipient.
    pub fn deletion_list(&self) -> String {
        // A plan may keep the source's numbers, which can be any text.
        let line = |name: &String| {
            let guard = if name.starts_with(['=', '+', '-', '@', '\t', '\r']) { "'" } else { "" };
            match name.contains([',', '"', '\r', '\n']) {
                true => format!("\"{guard}{}\"\n", name.replace('"', "\"\"")),
                false => format!("{guard}{name}\n"),
            }
        };
        std::iter::once("pseudonym\n".to_owned()).chain(self.deletions.iter().map(line)).collect()
    }
}

impl StoredHistory {
    pub(super) fn last_release(&self) -> Option<&str> {
        self.entries.last().map(|entry| &*entry.delivery.release)
    }

    /// The registers that are still needed: to repeat a delivery, or to make the next.
    pub(super) fn registers(&self) -> BTreeSet<&str> {
        let dependent = self.entries.iter().filter(|entry| {
            entry.follows.has_labels
                || entry.follows.has_risk
                || entry.has_labels() && entry.delivery.number > 1
        });
        let latest = self.entries.iter().rev().find(|entry| entry.register.is_some());
        let latest = latest.into_iter().flat_map(|own| own.register.iter().chain([&own.follows]));
        let of_labels = dependent.map(|entry| &entry.follows).chain(latest).map(|own| &own.id);
        let of_withdrawals = self.entries.iter().map(|entry| &entry.excludes).chain(&self.numbers);
        of_labels.chain(of_withdrawals).map(String::as_str).collect()
    }
}

impl StoredDelivery {
    /// Whether the recipient gets the same from both.
    pub(super) fn repeats(&self, other: &StoredDelivery) -> bool {
        (&self.input_root, &self.plan_sha256) == (&other.input_root, &other.plan_sha256)
            && self.register == other.register
            && self.delivery.columns == other.delivery.columns
    }

    /// Whether it is right only directly after the delivery that it has followed.
    pub(super) fn has_labels(&self) -> bool {
        self.register.as_ref().is_some_and(|register| register.has_labels)
    }

    pub(super) fn open(&self, study: &Study) -> Delivery {
        let deletions = self.deletions.open(study).unwrap_or_default();
        Delivery { deletions, ..self.delivery.clone() }
    }
}
