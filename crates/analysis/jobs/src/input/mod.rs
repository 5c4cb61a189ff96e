//! Builds a query's input table from a hospital's files.
//!
//! | module | job |
//! |---|---|
//! | `fields` | the tables and columns that a query uses, and how |
//! | `records` | reads them, and settles which column is the patient |
//! | `placed` | gives the variables that are no columns, and withholds items |
//! | `preparation` | applies declared formats, or derives the analysis set |
//! | `profile` | additive counts of what is left out; agreement on types and units |
//! | `attrition` | the part of these counts that is published |

mod attrition;
mod codes;
pub(crate) mod completion;
mod fields;
mod fit;
mod placed;
mod preparation;
mod profile;
mod records;

pub use attrition::{Attrition, AttritionStep, Reason};
pub use placed::PlacedVariables;
pub(crate) use preparation::{Preparation, Prepared};
pub(crate) use profile::Profile;
pub use records::{Records, SCHEMA_FILE, read};
