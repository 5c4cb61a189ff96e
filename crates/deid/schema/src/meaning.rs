//! What a row describes, and how a variable relates to a patient's traits.
//!
//! | module | job |
//! |---|---|
//! | `proposal` | drafts states and groups from headers and keys |
//! | `survey` | completes a dictionary with what all rows show |
//! | `rows` | finds what one row is |
//! | `first_values`, `derivation`, `regression`, `hinges` | find columns that give back an age |
//! | `groups` | finds related patients, and whose date shift they share |
//! | `group_shifts` | the offsets that follow, for an auditor |

mod derivation;
mod first_values;
mod group_shifts;
mod groups;
mod hinges;
mod proposal;
mod regression;
mod rows;
mod survey;

pub use self::group_shifts::GroupShifts;
pub use self::groups::{GroupLinks, LARGEST_GROUP, PatientGroup, ShiftOwners};
pub use self::rows::RowCounts;
pub use self::survey::{DerivedItems, Survey, SurveyConflict};
pub use crate::relations::{Derivation, RowUnit, Stability};
