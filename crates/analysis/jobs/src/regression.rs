//! The result of a regression over the selected records.
//!
//! Each record counts as one observation, as in most software. Records in which a value is missing
//! are left out.
//!
//! A model tells about single patients if it has nearly as many coefficients as observations, or if
//! a coefficient stands for a few patients. Such a question gets no answer.

use serde::Serialize;

/// A fitted regression.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct Regression {
    /// `linear`, `logistic` or `poisson`.
    pub model: &'static str,
    /// The column of the outcome.
    pub outcome: String,
    /// Distinct patients.
    pub patients: u64,
    /// Records with all values.
    pub records: u64,
    /// The constant, then the coefficients.
    pub coefficients: Vec<Coefficient>,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct Coefficient {
    /// The column. It is empty for the constant.
    pub column: String,
    /// The group, and the one that it is compared with. `None` for an amount.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<(String, String)>,
    /// The coefficient.
    pub estimate: f64,
    pub standard_error: f64,
}
