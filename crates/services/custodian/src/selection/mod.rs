//! Selections: the patients, period, tables and columns that a request asks for.
//!
//! A selection sees only the columns that it releases, after the plan's rules. So it cannot depend
//! on a dropped value, an exact birth date or an unshifted date.
//!
//! | module | job |
//! |---|---|
//! | `definition` | the file, which the request binds by its digest |
//! | `guard`, `expressions` | what criteria may read; no data are needed |
//! | `view`, `evaluate` | the selected rows and patients, for owner and auditor alike |
//! | `members` | the cohort of a release, compared with earlier ones |
//! | `needs`, `ways_out` | the listed variables with their precisions, and what to change |
//! | `count` | feasibility counts |
//! | `evidence` | the rows that an auditor needs |

pub(crate) mod count;
mod definition;
pub(crate) mod evaluate;
pub(crate) mod evidence;
mod expressions;
pub(crate) mod guard;
pub(crate) mod members;
pub(crate) mod needs;
pub(crate) mod refusal;
mod view;
pub(crate) mod ways_out;

pub use count::Feasibility;
pub(crate) use count::TABLES;
pub use definition::{Selection, SelectionError};
pub use needs::calendars;
