//! The result of a search within a run, for receipts, reports and the privacy check. It contains
//! figures, but no value.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_words::Words;
use serde::{Deserialize, Serialize};

/// The result of the search for a table.
#[derive(Clone, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
pub enum SearchResult {
    /// A transformation that satisfies every model.
    Found(Box<Searched>),
    /// No transformation satisfies every model within the suppression limit.
    Nothing {
        /// For each model, in the plan's words, the number of records in classes that violate it
        /// without generalisation.
        violations: Vec<(String, u64)>,
        /// The number of records that may be suppressed.
        allowed: u64,
        /// The number of records in the table.
        records: u64,
        /// The number of records that the best transformation suppresses if there is no limit.
        best: Option<u64>,
    },
    /// The table or the plan cannot be searched.
    Impossible { reason: Words },
}

/// The best transformation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(deny_unknown_fields)]
pub struct Searched {
    /// The metric that was minimised.
    pub metric: String,
    /// The cost of the transformation by this metric.
    pub score: f64,
    /// The number of records that it suppresses. A run drops them.
    pub suppressed: u64,
    /// The number of records that it was allowed to suppress.
    pub allowed: u64,
    /// The number of classes that it keeps.
    pub classes: u64,
    /// The released quasi-identifiers, in the order of the table.
    pub columns: Vec<SearchedColumn>,
    /// The models that it satisfies.
    pub models: Vec<SearchedModel>,
    /// Models for sensitive attributes that the table does not release.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub without_attribute: Vec<String>,
    /// The alternatives, which are not part of a receipt.
    #[serde(skip)]
    pub comparison: Comparison,
}

/// A quasi-identifier and its level.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(deny_unknown_fields)]
pub struct SearchedColumn {
    /// The name of the column.
    pub column: String,
    /// The name of the builder that made its hierarchy.
    pub hierarchy: String,
    /// The level to which it is generalised. Level 0 has the values that the rules release.
    pub level: u8,
    /// The highest level.
    pub highest: u8,
    /// The number of different values at level 0.
    pub values: u64,
    /// The number of different labels at its level.
    pub labels: u64,
    /// The information loss of the column, from 0 to 1.
    pub loss: f64,
}

/// A model, with the achieved figure.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(deny_unknown_fields)]
pub struct SearchedModel {
    /// The model, as the plan writes it.
    pub model: String,
    /// The figure of the worst kept class, or of the table.
    pub achieved: Option<f64>,
    /// The number of records in classes that violate the model at these levels. They are among the
    /// suppressed records.
    pub violating: u64,
}

/// The alternatives to the chosen transformation.
#[derive(Clone, Debug, Default, PartialEq, Serialize, BorshSerialize, BorshDeserialize)]
pub struct Comparison {
    /// The number of possible transformations.
    pub lattice_size: u64,
    /// The transformations that differ by one level of one column.
    pub steps: Vec<Step>,
}

/// A transformation that differs from the best one by one level of one column.
#[derive(Clone, Debug, PartialEq, Serialize, BorshSerialize, BorshDeserialize)]
pub struct Step {
    pub column: String,
    /// The level of the column in this transformation.
    pub level: u8,
    /// The score; `None` if it suppresses more records than allowed.
    pub score: Option<f64>,
    /// The number of records that it would have to suppress.
    pub suppressed: u64,
}

impl SearchResult {
    /// The transformation, if there is one.
    pub fn found(&self) -> Option<&Searched> {
        match self {
            SearchResult::Found(found) => Some(found),
            _ => None,
        }
    }
}

impl Searched {
    /// Whether the search shows that `model`, in the plan's words, holds.
    pub fn shows(&self, model: &str) -> bool {
        self.models.iter().any(|shown| shown.model == model)
            || self.without_attribute.iter().any(|shown| shown == model)
    }

    /// Whether any record was generalised or dropped.
    pub fn changed(&self) -> bool {
        self.suppressed > 0 || self.columns.iter().any(|column| column.level > 0)
    }

    /// The best transformation one level away that satisfies the models.
    pub fn next_best(&self) -> Option<&Step> {
        let scored = self.comparison.steps.iter().filter(|step| step.score.is_some());
        scored.min_by(|a, b| {
            a.score.unwrap_or(f64::INFINITY).total_cmp(&b.score.unwrap_or(f64::INFINITY))
        })
    }
}
