//! Numeric columns that are really codes, such as 0 and 1, or a [score](super::score) up to 10.
//!
//! The number of values, their mean and their spread are three equations in the counts of the
//! values. Hospitals find such a column by marking a slot for each of their values.

use borsh::{BorshDeserialize, BorshSerialize};

/// A prime, so that round numbers get different slots.
pub(crate) const SLOTS: usize = 61;
pub(crate) const MOST_VALUES: usize = 12;
/// The counts that a mean and a spread give, once all others are known.
pub(super) const SOLVED: usize = 3;

/// For each slot, the number of hospitals with a value in it.
pub(crate) type Marks = [f64; SLOTS];

/// The slots of a column's few values. It is empty for any other column.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct Codes(Vec<u8>);

impl Codes {
    pub(crate) fn new(marks: &Marks) -> Codes {
        let slots = Vec::from_iter((0..SLOTS as u8).filter(|slot| marks[usize::from(*slot)] > 0.0));
        if (2..=MOST_VALUES).contains(&slots.len()) { Codes(slots) } else { Codes::default() }
    }

    pub(super) fn count(&self) -> usize {
        self.0.len()
    }

    /// The index of a value among the codes.
    pub(super) fn index(&self, value: f64) -> usize {
        let own = slot(value);
        self.0.iter().position(|slot| usize::from(*slot) == own).unwrap_or(0)
    }
}

/// One hospital's marks. With too many values it marks every slot.
pub(crate) fn marks(values: impl Iterator<Item = f64>) -> Marks {
    let (mut marks, mut distinct) = ([0.0; SLOTS], Vec::new());
    for value in values {
        if !distinct.contains(&value) {
            if distinct.len() == MOST_VALUES {
                return [1.0; SLOTS];
            }
            distinct.push(value);
            marks[slot(value)] = 1.0;
        }
    }
    marks
}

fn slot(value: f64) -> usize {
    ((value * 1000.0).round() as i64).rem_euclid(SLOTS as i64) as usize
}
