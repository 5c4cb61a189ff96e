//! Local recoding of all tables of a run together.
//!
//! **Internal:** `medveil-table` observes the tables and writes the labels.
//!
//! ```text
//!   pass 1: rules -> observations of each table
//!           patients are partitioned, then the visits within each class of patients
//!   pass 2: rules -> the labels of each record -> output
//! ```
//!
//! A patient's attributes are recoded once, and appear alike in every row. Together with all that
//! one visit shows, in whichever table, they fit at least k patients.
//!
//! | module | job |
//! |---|---|
//! | `observe` | holds the quasi-identifiers and the length of each stay |
//! | `visits` | holds those of formats that have no tables |
//! | `cohort` | number the patients and visits |
//! | `attributes`, `companions` | find the columns that hold the same fact |
//! | `entries` | line up the values of each visit |
//! | `scale` | arranges an attribute's values, and labels a class |
//! | `bands` | keep labels true, let newcomers join classes, and name conflicts |
//! | `sensitive` | prepare the models for sensitive columns |
//! | `solve`, `parallel` | partition patients and visits |
//! | `recoder`, `preparation` | keep what does not change from one try to the next |
//! | `finish`, `column`, `labels` | label each table, and check its classes |
//! | `lists` | finds the tables of diagnoses and procedures, whose rows may be omitted |
//! | `omissions` | hide which visits had an entry omitted |
//! | `births`, `timeline` | keep births before visits; move dates with recoded stays |
//! | `tightening` | gives up more when the risk is too high |
//! | `group`, `public` | recode some tables together; cut the links of a public release |
//! | `shards`, `spill` | recode the demographics of a large cohort in parts, which wait in files |
//! | `settings`, `models` | what the plan and the run ask of a recoding |
//! | `frozen`, `returning` | keep the labels of a study's earlier deliveries |
//! | [`register`] | the patients and the frozen labels of those deliveries |
//! | `outcome`, `generalisation` | the result for a run; for one table |
//! | `need` | advise when a needed column is lost |

mod attributes;
mod bands;
mod births;
mod categories;
pub mod cohort;
mod column;
mod companions;
mod entries;
mod finish;
mod frozen;
pub mod generalisation;
mod group;
pub mod labels;
mod lists;
pub mod models;
mod need;
pub mod observe;
mod omissions;
pub mod outcome;
mod parallel;
mod preparation;
mod public;
mod recoder;
pub mod register;
mod returning;
pub mod scale;
pub mod sensitive;
pub mod settings;
mod shards;
mod solve;
pub mod spill;
mod tightening;
pub mod timeline;
mod visits;

pub use crate::bands::{Band, Conflict, TraitOutcome, WayOut};
pub use crate::frozen::{Labelling, Waiting};
pub use crate::generalisation::Generalisation;
pub use crate::observe::Observations;
pub use crate::outcome::LocalRecoding;
pub use crate::recoder::Recoder;
pub use crate::settings::Tightening;
pub use crate::timeline::Timelines;
