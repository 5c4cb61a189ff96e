//! What a variable means to grants, consents and clinical views.

use serde::{Deserialize, Serialize};

/// The class of data by which grants and consents cover a variable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum VariableClass {
    Demographics,
}

/// A variable's part in a clinical statement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ClinicalRole {
    Value,
}
