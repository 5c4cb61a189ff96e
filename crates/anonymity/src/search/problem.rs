//! The search problem: a table as distinct tuples, the hierarchies of its quasi-identifiers, and
//! the requirements for the result.

use std::sync::Arc;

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
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum ProblemError {
    /// The tuples are too wide.
    #[error(
        "the quasi-identifiers and sensitive attributes need {bits} bits a record, and at most \
         {most} are possible; use fewer of them, or coarser values"
    )]
    TooWide {
        /// The number of bits that all codes need.
        bits: u32,
        /// The highest possible number of bits.
        most: u32,
    },
    /// There is no quasi-identifier.
    #[error("no quasi-identifier is named")]
    NoAttributes,
    /// There is no record.
    #[error("the table has no records")]
    Empty,
    /// There is no privacy model.
    #[error("no privacy model is asked for; say for instance `k=5`")]
    NoModels,
    /// The suppression limit is not a share.
    #[error("the suppression limit is a share from 0 to 1")]
    Suppression,
    /// A model requires larger classes than the table can have.
    #[error("`{model}` asks for classes of {k} records, and the table has {records}")]
    ClassLargerThanTable {
        /// The model.
        model: String,
        /// The required number of records in a class.
        k: u64,
        /// The number of records in the table.
        records: u64,
    },
    /// A model needs a sensitive attribute, but there is none.
    #[error("`{model}` is about a sensitive attribute, and none is named")]
    NoSensitive {
        /// The model.
        model: String,
    },
    /// A model names an attribute that is not sensitive.
    #[error("`{model}`: `{attribute}` is not named as a sensitive attribute")]
    UnknownSensitive {
        /// The model.
        model: String,
        /// The attribute.
        attribute: String,
    },
    /// A model needs the population.
    #[error("`{model}` needs a table of the population")]
    NoPopulation {
        /// The model.
        model: String,
    },
    /// Some records are not in the population.
    #[error(
        "{records} records have no match in the population table, of which the table must be a part"
    )]
    NotInPopulation {
        /// The number of these records.
        records: u64,
    },
    /// A model needs a hierarchy.
    #[error("`{model}` needs a hierarchy of `{attribute}`")]
    NoHierarchy {
        /// The model.
        model: String,
        /// The sensitive attribute.
        attribute: String,
    },
    /// The hierarchies have more levels than a node can hold.
    #[error(
        "the hierarchies of {attributes} quasi-identifiers have more levels together than are \
         supported; use fewer"
    )]
    TooManyLevels {
        /// The number of attributes.
        attributes: usize,
    },
    /// A weight is not a number above 0.
    #[error("the weight of `{attribute}` must be a number above 0")]
    Weight {
        /// The attribute.
        attribute: String,
    },
}
