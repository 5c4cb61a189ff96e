//! The register of a study: the patients whom its deliveries have shown, and under which labels.
//!
//! It knows patients by fingerprints of their numbers, so it is stored only
//! [sealed](medveil_deid_core::delivery::Sealed). The Borsh encoding of these types is that stored
//! format.
//!
//! | module | job |
//! |---|---|
//! | `roll` | the patients of one delivery, with their pseudonyms |
//! | `labels` | the frozen labels of everybody who was ever delivered |
//! | `shown` | the same as a release shows it, to rebuild a register |

mod labels;
mod roll;
mod shown;

use std::collections::BTreeSet;
use std::io;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_schema::meaning::ShiftOwners;

pub(crate) use self::labels::{ClassMember, LabelClass, ValueDigests};
pub use self::labels::{FrozenLabels, LabelColumn, SharedLabels};
pub(crate) use self::roll::pseudonym_column;
pub use self::roll::{Roll, RollCall};
pub use self::shown::Shown;

/// Ends the name of a column under which a journal has the labels of corrected patients.
pub const FROZEN_LABEL: &str = " (frozen label)";

#[derive(Default, BorshSerialize, BorshDeserialize)]
pub struct Register {
    /// The number of deliveries so far.
    pub deliveries: u32,
    /// Whether one of them has shown quasi-identifiers that `labels` lacks.
    pub has_other_labels: bool,
    /// Whether some patients come from a release, and are known only by their pseudonyms.
    pub has_unidentified: bool,
    /// The patients of the last delivery.
    pub roll: Roll,
    pub labels: SharedLabels,
    /// The names of the columns that some delivery has not emptied to meet its limit.
    #[borsh(deserialize_with = "read_if_present")]
    pub kept_columns: BTreeSet<String>,
    /// Whose date shift each patient has who was ever in a group.
    #[borsh(serialize_with = "write_if_any", deserialize_with = "read_if_present")]
    pub shifts: ShiftOwners,
}

impl Register {
    /// Whether it has labels or shifts, which no later delivery can do without.
    pub fn is_binding(&self) -> bool {
        !self.labels.is_empty() || !self.shifts.is_empty()
    }

    /// Whether it knows the patient with this fingerprint from a delivery.
    pub fn has_delivered(&self, patient: u64) -> bool {
        self.roll.contains(crate::fingerprints::patient_key(patient))
            || self.labels.member(patient).is_some()
    }
}

/// Reads one of the last fields, which older registers lack.
fn read_if_present<T: BorshDeserialize + Default>(reader: &mut impl io::Read) -> io::Result<T> {
    let mut first = [0];
    match reader.read(&mut first)? {
        0 => Ok(T::default()),
        _ => T::deserialize_reader(&mut io::Read::chain(first.as_slice(), reader)),
    }
}

/// Receipts name a register by its bytes, so one without groups keeps its older encoding.
fn write_if_any(shifts: &ShiftOwners, writer: &mut impl io::Write) -> io::Result<()> {
    if shifts.is_empty() { Ok(()) } else { shifts.serialize(writer) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_register_without_the_list_of_columns_opens() {
        let bytes = borsh::to_vec(&Register { deliveries: 3, ..Register::default() }).unwrap();
        let older: Register = borsh::from_slice(&bytes[..bytes.len() - 4]).unwrap();
        assert_eq!(older.deliveries, 3);
    }
}
