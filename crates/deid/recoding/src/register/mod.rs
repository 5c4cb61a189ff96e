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
//! | `memory`, `spellings` | what an increment does not repeat; the categories of each trait |
//! | `overlap` | compares the labels of two studies of one recipient |
//! | `new_keys` | moves patients whose keys have changed |

mod labels;
mod memory;
mod new_keys;
mod overlap;
pub mod roll;
mod shown;
mod spellings;

use std::collections::BTreeSet;
use std::io;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::study::Study;
use medveil_schema::meaning::ShiftOwners;

pub(crate) use self::labels::{ClassMember, LabelClass, ValueDigests};
pub use self::labels::{FrozenLabels, LabelColumn, SharedLabels};
pub use self::memory::{EmptiedColumn, StudyMemory};

pub use self::roll::{Roll, RollCall};
pub use self::shown::Shown;
pub use self::spellings::{CategoryChanges, CategoryColumn, Spellings};

#[derive(Default)]
pub struct Register {
    /// The number of deliveries so far.
    pub deliveries: u32,
    /// Whether one of them has shown quasi-identifiers that `labels` lacks.
    pub has_other_labels: bool,
    /// Whether some patients come from a release, and are known only by their pseudonyms.
    pub has_unidentified: bool,
    /// The patients whom the recipient holds.
    pub roll: Roll,
    pub labels: SharedLabels,
    /// The names of the columns that some delivery has not emptied to meet its limit.
    pub kept_columns: BTreeSet<String>,
    /// Whose date shift each patient has who was ever in a group.
    pub shifts: ShiftOwners,
    pub memory: StudyMemory,
    /// Whether it was begun with [former keys](medveil_deid_core::refusers::former_key). Those of
    /// absent patients stay until an export has their numbers.
    pub has_former_keys: bool,
}

impl Register {
    /// The register before a study's next delivery; `None` if it cannot be opened.
    pub fn of(study: &Study) -> Option<Register> {
        let mut register: Register = study.register().cloned().unwrap_or_default().open(study)?;
        if register.has_former_keys {
            register.rekey(&study.delivery_terms().new_keys);
        }
        Some(register)
    }

    /// Whether it has labels or shifts, which no later delivery can do without.
    pub fn is_binding(&self) -> bool {
        !self.labels.is_empty() || !self.shifts.is_empty()
    }

    /// Whether it knows the patient with this fingerprint from a delivery.
    pub fn has_delivered(&self, patient: u64) -> bool {
        self.roll.contains(crate::cohort::patient_key(patient))
            || self.labels.member(patient).is_some()
    }
}

/// Receipts name a register by its bytes, so one without the later fields keeps its older encoding.
impl BorshSerialize for Register {
    fn serialize<W: io::Write>(&self, writer: &mut W) -> io::Result<()> {
        (self.deliveries, self.has_other_labels, self.has_unidentified).serialize(writer)?;
        (&self.roll, &*self.labels, &self.kept_columns).serialize(writer)?;
        let origins = &self.labels.age_origins;
        if !self.has_former_keys {
            return (&self.shifts, &self.memory, origins, true).serialize(writer);
        }
        match (self.shifts.is_empty(), self.memory.is_empty() && origins.is_empty()) {
            (true, true) => Ok(()),
            (false, true) => self.shifts.serialize(writer),
            (_, false) => (&self.shifts, &self.memory, origins).serialize(writer),
        }
    }
}

impl BorshDeserialize for Register {
    fn deserialize_reader<R: io::Read>(reader: &mut R) -> io::Result<Register> {
        let (deliveries, has_other_labels, has_unidentified, roll, labels) =
            BorshDeserialize::deserialize_reader(reader)?;
        let mut register = Register {
            deliveries,
            has_other_labels,
            has_unidentified,
            roll,
            labels: SharedLabels::new(labels),
            kept_columns: read_if_present(reader)?,
            shifts: read_if_present(reader)?,
            memory: read_if_present(reader)?,
            has_former_keys: false,
        };
        register.labels.to_mut().age_origins = read_if_present(reader)?;
        register.has_former_keys = !read_if_present::<bool>(reader)?;
        Ok(register)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_register_without_the_list_of_columns_opens() {
        let stored = Register { deliveries: 3, has_former_keys: true, ..Register::default() };
        let bytes = borsh::to_vec(&stored).unwrap();
        let older: Register = borsh::from_slice(&bytes[..bytes.len() - 4]).unwrap();
        assert_eq!((older.deliveries, older.has_former_keys), (3, true));
    }
}
