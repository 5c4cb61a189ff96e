//! Holds a run to the [needs](medveil_deid_core::needs) of its study.
//!
//! | module | job |
//! |---|---|
//! | `unmet` | needs that the source lacks or the plan forbids |
//! | `lost` | needs of which the written release has too little |
//! | `files` | keeps the tables and formats in the hospital of which nothing is listed |
//! | `notices` | says what the list and the calendar did |
//! | `changes` | needs that differ from those of the study's earlier deliveries |
//! | `ways_out` | hands a conflict to a custodian, who tells the applicant |

pub(crate) mod changes;
pub mod files;
pub mod lost;
pub mod notices;
pub mod unmet;
pub mod ways_out;
