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

use std::collections::BTreeSet;

use medveil_identifiers::kind::Kind;
use serde::{Deserialize, Serialize};

pub use self::group_shifts::GroupShifts;
pub use self::groups::{GroupLinks, LARGEST_GROUP, PatientGroup, ShiftOwners};
pub use self::rows::RowCounts;
pub use self::survey::{DerivedItems, Survey, SurveyConflict};
use crate::model::{Column, Schema, Table};
use crate::roles::Role;
use crate::sample::{SEED, hash, mix};

/// What one row of a table describes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RowUnit {
    Patient,
    Visit,
    /// One of several things that belong to a visit or a patient.
    Detail,
}

/// Whether a patient's value may differ between exports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Stability {
    Fixed,
    Changing,
}

/// The traits that a variable gives back: the age, or the date of birth.
pub type Derivation = BTreeSet<Kind>;

impl Column {
    /// Whether it is a demographic whose changes must reach the recipient.
    pub fn is_changing_state(&self) -> bool {
        self.stability == Some(Stability::Changing)
            && self.kind != Some(Kind::BirthDate)
            && self.is_demographic()
    }

    /// Whether it gives back an age or a date of birth.
    pub fn is_derived(&self) -> bool {
        self.derived_from.iter().flatten().any(|kind| matches!(kind, Kind::Age | Kind::BirthDate))
    }

    pub fn groups_patients(&self) -> bool {
        self.roles.contains(&Role::Group) && !self.remove
    }
}

impl Schema {
    pub fn has_groups(&self) -> bool {
        self.tables.iter().flat_map(|table| &table.columns).any(Column::groups_patients)
    }

    /// The keys whose values are numbers of patients.
    pub fn patient_keys(&self) -> BTreeSet<String> {
        let direct = self.tables.iter().filter(|table| table.through.is_none());
        direct.filter_map(|table| table.link()?.key.clone()).collect()
    }
}

/// The same for the files that are parts of one table, such as those of several years.
fn layout_id(table: &Table) -> u64 {
    table.columns.iter().fold(SEED, |id, column| mix(id, hash(&column.name)))
}
