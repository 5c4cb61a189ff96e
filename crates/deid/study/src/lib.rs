//! The record of a study: its choices and deliveries, with their patients and labels.
//!
//! **Internal:** users reach it through `medveil-deid`.
//!
//! | module | job |
//! |---|---|
//! | `study_record` | remembers a study's choices and deliveries, so that its releases join |
//! | `recipients` | the account of each recipient: all releases and answers that it has |
//! | `succession` | carries its patients' labels from one delivery to the next |
//! | `flattened` | the records of other formats as tables, for the risk of several deliveries |
//! | `needs` | holds a run to the columns and precision that its study needs |
//! | `registered`, `recall_file` | the same memory for a dataset that a node has registered |

pub mod flattened;
pub mod needs;
pub mod recall_file;
pub mod recipients;
pub mod registered;
pub mod study_record;
pub mod succession;
