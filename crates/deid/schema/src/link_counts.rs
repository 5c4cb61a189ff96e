//! Counts the rows of a table that find their patient through another table.

use borsh::{BorshDeserialize, BorshSerialize};

use crate::block_patients::BlockPatients;
use crate::cells::rows_by_code;
use crate::model::Column;
use crate::sample::{Sample, VALUES, hash};

/// The rows of one table with a `through` column.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(crate) struct LinkCounts {
    rows: u64,
    found: u64,
    /// The values that had no patient when they were read, with their rows.
    missed: Sample<u64>,
}

/// A `through` column by which hardly any row finds its patient.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokenLink {
    /// The number of the table's rows.
    pub rows: u64,
    /// The number of those that find a patient.
    pub found: u64,
}

impl LinkCounts {
    pub(crate) fn new() -> LinkCounts {
        LinkCounts { rows: 0, found: 0, missed: Sample::new(VALUES) }
    }

    /// Adds a block. `cells` are the texts of the link, in the order of the `patients`' codes.
    pub(crate) fn add(&mut self, link: &Column, cells: &[&str], patients: &BlockPatients<'_>) {
        let counts = rows_by_code(&patients.codes, cells.len());
        for ((cell, patient), rows) in cells.iter().zip(&patients.ids).zip(counts) {
            let rows = u64::from(rows);
            self.rows += rows;
            if patient.is_empty() {
                self.missed.add(hash(&link.identity(cell)), || 0, |sum| *sum += rows);
            } else {
                self.found += rows;
            }
        }
    }

    pub(crate) fn absorb(&mut self, later: LinkCounts) {
        self.rows += later.rows;
        self.found += later.found;
        self.missed.absorb(later.missed, |rows, more| *rows += more);
    }

    /// Judges the link. `has_owner` tells whether a table that was read later has given the value
    /// with this hash a patient.
    pub(crate) fn broken(&self, has_owner: impl Fn(u64) -> bool) -> Option<BrokenLink> {
        let late = self.missed.entries.iter().filter(|(value, _)| has_owner(**value));
        let found = self.found + late.map(|(_, rows)| rows).sum::<u64>() * self.missed.scale();
        (self.rows >= FEWEST_ROWS && found * 100 < self.rows * LEAST_PERCENT)
            .then_some(BrokenLink { rows: self.rows, found })
    }
}

/// Fewer rows may all be strays.
const FEWEST_ROWS: u64 = 5;

/// So many rows of two unrelated columns may match by chance.
const LEAST_PERCENT: u64 = 5;
