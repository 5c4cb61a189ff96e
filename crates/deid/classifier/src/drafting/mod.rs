//! All guessing: it drafts a source dictionary, and completes older or absent ones.
//!
//! Later stages read the dictionary alone. An architecture test lists the few files that may name
//! this module, or the guessers that the crate exports elsewhere.
//!
//! Registered datasets and their audits rest on these drafts, so the words in them are frozen.

mod catalogue;
mod classes;
mod entries;
mod own_numbers;
mod persons;
mod proposal;
mod referrals;
mod results;
#[cfg(test)]
mod tests;

pub use self::classes::{cautions, column_classes, topics};
pub use self::own_numbers::OwnColumns;
pub use self::persons::is_about_others;
pub use self::proposal::propose_clinical;
pub use self::results::{is_omop_result, tells_stay_length, unit_headers};
pub use crate::infer::Inference;
pub use crate::profile::Profile;
use medveil_schema::clinical::{ClinicalRole, ClinicalRoles};
pub use medveil_schema::header::has_word;
use medveil_schema::model::{Column, Table};
use medveil_schema::roles::Role;
pub use medveil_schema::screen::announced;

/// What reads clinical roles. A stated role holds for all of them. A missing one is drafted with
/// the reader's own words, so that a dataset with an older dictionary keeps its results.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Consumer {
    Credentials,
    /// A dataset's public profile. Its draft needs the classes of the table and its columns.
    Catalogue,
    Mappings,
    Referrals,
    /// The index by which consents and refusals find their patients.
    PatientIndex,
}

/// The roles of each column: those that its entry states, or else a draft.
pub fn clinical_roles(table: &Table, consumer: Consumer) -> Vec<ClinicalRoles> {
    let stated = Vec::from_iter(table.columns.iter().map(stated_roles));
    if stated.iter().all(Option::is_some) {
        return stated.into_iter().flatten().collect();
    }
    let mut drafts = match consumer {
        Consumer::Credentials => results::for_credentials(table),
        Consumer::Catalogue => catalogue::roles(table),
        Consumer::Mappings => results::for_mappings(table),
        Consumer::Referrals => referrals::roles(table),
        Consumer::PatientIndex => table.columns.iter().map(persons::for_index).collect(),
    };
    let taken = ClinicalRoles::from_iter(stated.iter().flatten().flatten().copied());
    for (draft, column) in drafts.iter_mut().zip(&table.columns) {
        // An item is in few rows, and a part of a date says nothing alone.
        let is_partial = column.place.as_ref().is_some_and(|place| place.item_column().is_some())
            || table.date_with_part(column).is_some();
        draft.retain(|role| !SINGLE.contains(role) || !taken.contains(role) && !is_partial);
    }
    stated.into_iter().zip(drafts).map(|(stated, draft)| stated.unwrap_or(draft)).collect()
}

/// An entry's clinical roles, with those that its other settings already say.
fn stated_roles(column: &Column) -> Option<ClinicalRoles> {
    let mut roles = column.clinical_role.clone()?;
    let has = |role| column.roles.contains(&role);
    roles.extend(fitting([
        (ClinicalRole::Death, has(Role::Death)),
        (ClinicalRole::End, has(Role::StayEnd)),
    ]));
    Some(roles)
}

fn fitting<const N: usize>(candidates: [(ClinicalRole, bool); N]) -> ClinicalRoles {
    candidates.into_iter().filter_map(|(role, fits)| fits.then_some(role)).collect()
}

/// The roles of each column, from the position of each role.
fn by_column<const N: usize>(
    table: &Table,
    positions: [(ClinicalRole, Option<usize>); N],
) -> Vec<ClinicalRoles> {
    let roles = |at| fitting(positions.map(|(role, position)| (role, position == Some(at))));
    (0..table.columns.len()).map(roles).collect()
}

/// The roles that only one column of a table has.
const SINGLE: [ClinicalRole; 6] = {
    use ClinicalRole::{Date, Dose, ItemCode, ItemName, Unit, Value};
    [ItemName, ItemCode, Value, Dose, Unit, Date]
};
