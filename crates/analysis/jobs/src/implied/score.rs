//! The counts behind the mean of a score with more values than the mean can solve for.
//!
//! If no value is rare, all counts enter the history as known. Otherwise the mean is safe only
//! while no other count adds an equation, so they are [reserved](crate::reserved).

use super::codes::SOLVED;
use super::{Implied, Size};
use crate::reserved::Role;

/// Figures that follow from each other and their total, each with the cells of its values.
pub(super) type Family = Vec<Vec<usize>>;

impl Implied {
    /// Decides which cells of the scores are known or reserved, once they are counted.
    pub(super) fn reserve_scores(&mut self) {
        for family in std::mem::take(&mut self.scores) {
            let mut cells = family.iter().flatten();
            if !cells.any(|cell| self.sizes[*cell].is_small || self.is_rounded(self.sources[*cell]))
            {
                self.plan.roles.extend(family.iter().flatten().map(|cell| (*cell, Role::Known)));
                continue;
            }
            for mut values in family {
                values.retain(|cell| self.sizes[*cell].patients > 0);
                if values.len() <= SOLVED {
                    continue;
                }
                for cell in &values {
                    let role =
                        if values.last() == Some(cell) { Role::Last } else { Role::Reserved };
                    self.plan.roles.insert(*cell, role);
                    self.sizes[*cell] =
                        Size { patients: self.sizes[*cell].patients, ..Size::default() };
                }
            }
        }
    }
}
