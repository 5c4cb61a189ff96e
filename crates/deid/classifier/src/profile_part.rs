//! Profiles of a table's partitions. Merged in order, they equal that of the table.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_schema::sample::Sample;
use smol_str::SmolStr;

use crate::Profile;
use crate::items::Item;
use crate::profile::{ColumnProfile, ROWS};
use crate::redcap::Dictionary;

/// The samples of one partition.
#[derive(BorshSerialize, BorshDeserialize)]
pub struct ProfilePart {
    values: Vec<Sample<(SmolStr, u64)>>,
    cells: Vec<Vec<SmolStr>>,
    dictionary: Option<Dictionary>,
    items: Vec<Item>,
}

impl Profile {
    /// Starts at row `first` of a table with `total` rows.
    #[must_use]
    pub fn starting_at(self, first: u64, total: u64) -> Profile {
        let stride = (total as usize).div_ceil(ROWS).next_power_of_two();
        Profile { rows: first as usize, stride, ..self }
    }

    pub fn into_part(self) -> ProfilePart {
        let samples = |column: ColumnProfile| (column.values, column.cells);
        let (values, cells) = self.columns.into_iter().map(samples).unzip();
        ProfilePart { values, cells, dictionary: self.dictionary, items: self.items.found }
    }

    /// Adds the next partition.
    pub fn absorb(&mut self, part: ProfilePart) {
        for ((column, values), cells) in self.columns.iter_mut().zip(part.values).zip(part.cells) {
            column.values.absorb(values, |(_, count), (_, more)| *count += more);
            column.cells.extend(cells);
        }
        self.items.found.extend(part.items);
        if let Some((own, later)) = self.dictionary.as_mut().zip(part.dictionary) {
            own.absorb(later);
        }
    }
}
