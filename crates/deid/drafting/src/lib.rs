//! Drafts the source dictionary of an export, and checks its claims against the data.
//!
//! **Internal:** users reach it through `medveil-deid`.
//!
//! | module | job |
//! |---|---|
//! | `input_tables` | profiles and indexes all tables before any is changed |
//! | `scan` | describes an export without a plan |
//! | `source_dictionary` | fits a stored dictionary to an export, and merges dictionaries |
//! | `check` | tests a dictionary against the data, and asks about doubtful columns |
//! | `meaning` | applies what it says of rows, derived columns, states and groups |
//! | `released_variables` | reads an earlier release by its variables |
//! | `record_store` | keeps the identifiers of the index within the run's memory |

pub mod check;
pub mod input_tables;
pub mod meaning;
pub mod record_store;
pub mod released_variables;
pub mod scan;
pub mod source_dictionary;
