//! What a plan and a dictionary require of each column of a table.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! A [`TableTreatment`] has the rule of each column, and its action as a pure function of value,
//! patient and record. The engine applies these functions, and the checker holds a release against
//! them. Studies rely on their results from delivery to delivery, so nothing here guesses or
//! searches.
//!
//! | module | job |
//! |---|---|
//! | `table`, `fate`, `model` | the action of each column; its entry in the dictionary |
//! | `actions`, `spelling` | fits an action to how its column writes values |
//! | `variables` | variables that are no columns of their file |
//! | `refused_rows`, `listed_items` | rows that are treated as if the export lacked them |
//! | [`labels`] | what the labels of local recoding mean |
//! | [`names`] | finds columns by name |

mod actions;
mod fate;
pub mod labels;
mod listed_items;
mod model;
pub mod names;
mod refused_rows;
mod spelling;
mod table;
mod variables;

pub use self::actions::adapters::is_rounded;
pub use self::actions::keys::{IntegerPseudonyms, patient_pseudonyms};
pub use self::fate::{BoundColumn, Fate};
pub use self::model::{KnownDays, TableModel, stated};
pub use self::spelling::TableSpelling;
pub use self::table::{ColumnFilter, SUBJECT_KINDS, TableTreatment, find_subject, subject_of};
