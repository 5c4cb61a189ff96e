//! Keeps the classes of a large table in an encrypted temporary file until the table ends.
//!
//! Those before and after the plan are then counted in turn, and not beside the blocks in flight.
//! The counts do not depend on the order of their entries, so the figures stay the same.

use std::io;

use medveil_scratch::{SpillStore, StoredBytes};

use super::{Assessment, Assessor, Count, Part};

/// The entries that were taken from the parts of one table.
pub struct WaitingClasses {
    store: SpillStore,
    /// Before and after the plan.
    pieces: [Vec<StoredBytes>; 2],
}

impl WaitingClasses {
    pub fn new(store: SpillStore) -> WaitingClasses {
        WaitingClasses { store, pieces: Default::default() }
    }

    /// Takes the classes out of a part, which the assessor must still absorb.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn take_from(&mut self, part: &mut Part) -> io::Result<()> {
        for (side, pieces) in [&mut part.before, &mut part.after].into_iter().zip(&mut self.pieces)
        {
            let classes = std::mem::take(&mut side.classes);
            if !classes.is_empty() {
                pieces.push(self.store.put(borsh::to_vec(&classes)?)?);
            }
        }
        Ok(())
    }

    /// Computes the assessor's figures with these classes.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn finish(self, assessor: Assessor) -> io::Result<Assessment> {
        let (mut sides, mut results) = (self.pieces.iter(), Vec::new());
        let assessment = assessor.finish_by(|mut side, spec, records| {
            let mut pieces = sides.next().into_iter().flatten();
            results.push(pieces.try_for_each(|piece| self.count(piece, &mut side.classes)));
            side.risk(spec, records).0
        });
        results.into_iter().collect::<io::Result<()>>()?;
        Ok(assessment)
    }

    fn count(&self, piece: &StoredBytes, count: &mut Count) -> io::Result<()> {
        count.absorb(borsh::from_slice(&self.store.get(piece)?)?);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::assess::{Spec, Whose};

    /// The figures of a table whose classes wait from the part with this number on.
    fn assessed(whose: Whose, max_classes: usize, first_waiting: u64) -> Assessment {
        let columns = ["patient", "town"].map(|name| (name.to_owned(), None));
        let spec = Spec::as_it_stands(columns.into(), vec![1], Vec::new(), max_classes);
        let spec = Spec { whose, is_release: false, ..spec };
        let mut assessor = Assessor::new(spec.clone());
        let mut waiting = WaitingClasses::new(SpillStore::temporary(0));
        for number in 0..20 {
            let mut part = Part::of(&spec, &assessor.followed());
            for row in 100 * number..100 * (number + 1) {
                let raw = [row / 3, row * row % 701].map(|cell| cell.to_string());
                part.row(row, |at| &raw[at], Some(|at: usize| &raw[at][..1]));
            }
            if number >= first_waiting {
                waiting.take_from(&mut part).unwrap();
            }
            assessor.absorb(part);
        }
        waiting.finish(assessor).unwrap()
    }

    #[test]
    fn classes_that_wait_give_the_same_figures() {
        for whose in [Whose::Unknown, Whose::Column(0)] {
            for max_classes in [50, 5000] {
                let [never, later, at_once] =
                    [u64::MAX, 7, 0].map(|first| assessed(whose, max_classes, first));
                assert!(never.before.is_some() && never.before != never.after);
                assert_eq!([&later, &at_once], [&never; 2]);
            }
        }
    }
}
