//! What one record of a table stands for.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_schema::meaning::RowUnit;

/// The kind of thing that a record of a table describes.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize,
)]
pub enum Grain {
    /// A person, who has no other record in the table.
    Person,
    /// A visit, which has no other record in the table.
    Visit,
    /// One of several things that belong to a visit or a person.
    #[default]
    Part,
}

impl Grain {
    pub fn from_row(row: Option<RowUnit>) -> Grain {
        match row {
            Some(RowUnit::Patient) => Grain::Person,
            Some(RowUnit::Visit) => Grain::Visit,
            Some(RowUnit::Detail) | None => Grain::Part,
        }
    }
}
