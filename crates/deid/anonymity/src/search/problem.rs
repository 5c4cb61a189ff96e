//! The search problem: a table as distinct tuples, the hierarchies of its quasi-identifiers, and
//! the requirements for the result.

use std::sync::Arc;

use medveil_errors::Coded;

use super::tuples::Tuples;
use crate::hierarchy::Hierarchy;
use crate::metric::Metric;
use crate::model::Model;

/// A quasi-identifier.
#[derive(Clone, Debug)]
pub struct Attribute {
    /// The name of the column.
    pub name: String,
    /// The hierarchy by which it is generalised.
    pub hierarchy: Arc<Hierarchy>,
    /// The weight of its loss among the others. The default is 1.
    pub weight: f64,
}

/// A sensitive attribute.
#[derive(Clone, Debug)]
pub struct Sensitive {
    /// The name of the column.
    pub name: String,
    /// The number of its values. The codes in the tuples are below this number.
    pub values: usize,
    /// Its hierarchy, whose rows are the codes. `hierarchical-t` needs it, and `ordered-t` takes
    /// the order of values from it.
    pub hierarchy: Option<Arc<Hierarchy>>,
}

/// A search problem.
#[derive(Debug)]
pub struct Problem {
    /// The quasi-identifiers.
    pub attributes: Vec<Attribute>,
    /// The sensitive attributes.
    pub sensitive: Vec<Sensitive>,
    /// The table.
    pub tuples: Tuples,
    /// The models that the result must satisfy.
    pub models: Vec<Model>,
    /// The highest share of records that may be suppressed. Its product with the number of records
    /// is rounded down.
    pub suppression: f64,
    /// The metric to minimise.
    pub metric: Metric,
}

impl Problem {
    /// The number of combinations of levels, or the largest `u64` if there are more.
    pub fn lattice_size(&self) -> u64 {
        let levels = self.attributes.iter().map(|attribute| attribute.hierarchy.levels() as u64);
        levels.fold(1, u64::saturating_mul)
    }
}

/// The reason why a search cannot start.
#[derive(Clone, Debug, PartialEq, thiserror::Error, Coded)]
pub enum ProblemError {
    /// The tuples are too wide.
    #[error(
        "the quasi-identifiers and sensitive attributes need {bits} bits per record, and the \
         limit is {most}; use fewer of them, or coarser values"
    )]
    #[coded(
        "privacy.too_complex",
        "准标识符和敏感属性每条记录需要 {bits} 位，而上限为 {most} 位；请减少列数，或先泛化取值"
    )]
    TooWide {
        /// The number of bits that all codes need.
        bits: u32,
        /// The highest possible number of bits.
        most: u32,
    },
    /// There is no quasi-identifier.
    #[error("no quasi-identifier is named")]
    #[coded("privacy.roles", "未指定准标识符")]
    NoAttributes,
    /// There is no record.
    #[error("the table has no records")]
    #[coded("input.empty", "表中没有记录")]
    Empty,
    /// There is no privacy model.
    #[error("no privacy model is specified; use for example `k=5`")]
    #[coded("privacy.model", "未指定隐私模型；例如可用 `k=5`")]
    NoModels,
    /// The suppression limit is not a share.
    #[error("the suppression limit must be from 0 to 1")]
    #[coded("privacy.setting", "抑制比例上限须在 0 到 1 之间")]
    Suppression,
    /// A model requires larger classes than the table can have.
    #[error("`{model}` asks for classes of {k} records, and the table has {records}")]
    #[coded(
        "privacy.too_few_records",
        "`{model}` 要求每个等价类至少有 {k} 条记录，而表中只有 {records} 条"
    )]
    ClassLargerThanTable {
        model: String,
        /// The required number of records in a class.
        k: u64,
        /// The number of records in the table.
        records: u64,
    },
    /// A model needs a sensitive attribute, but there is none.
    #[error("`{model}` needs a sensitive attribute, but none is specified")]
    #[coded("privacy.roles", "`{model}` 需要敏感属性，但未指定")]
    NoSensitive { model: String },
    /// A model names an attribute that is not sensitive.
    #[error("`{model}`: `{attribute}` is not named as a sensitive attribute")]
    #[coded("privacy.roles", "`{model}`：`{attribute}` 未被指定为敏感属性")]
    UnknownSensitive { model: String, attribute: String },
    /// A model needs the population.
    #[error("`{model}` needs a population table")]
    #[coded("privacy.population", "`{model}` 需要总体表")]
    NoPopulation { model: String },
    /// Some records are not in the population.
    #[error(
        "{records} records have no match in the population table, of which the table must be a part"
    )]
    #[coded("privacy.population", "有 {records} 条记录在总体表中没有对应项；该表须是总体的子集")]
    NotInPopulation {
        /// The number of these records.
        records: u64,
    },
    /// A model needs a hierarchy.
    #[error("`{model}` needs a hierarchy of `{attribute}`")]
    #[coded("hierarchy.missing", "`{model}` 需要 `{attribute}` 的泛化层次")]
    NoHierarchy {
        model: String,
        /// The sensitive attribute.
        attribute: String,
    },
    /// The hierarchies have more levels than a node can hold.
    #[error(
        "the hierarchies of {attributes} quasi-identifiers have more levels together than are \
         supported; use fewer"
    )]
    #[coded(
        "privacy.too_complex",
        "{attributes} 个准标识符的泛化层级总数超出上限；请减少层级或列数"
    )]
    TooManyLevels {
        /// The number of attributes.
        attributes: usize,
    },
    /// A weight is not a number above 0.
    #[error("the weight of `{attribute}` must be a number above 0")]
    #[coded("privacy.setting", "`{attribute}` 的权重须大于 0")]
    Weight { attribute: String },
}
