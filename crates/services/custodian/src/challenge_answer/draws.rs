//! The rows of the source that a challenge has drawn.

use medveil_ledger::state::challenge::{Challenge, row};

use super::Sides;
use super::withholding::Withheld;
use crate::openings::IMAGE_BYTES;
use crate::reason::Reason;

/// For each draw: a row of the source, and the row behind a record of the release.
pub(super) struct Draws(pub(super) Vec<(u64, Option<u64>)>);

impl Draws {
    /// `released` is the posted number of records.
    pub(super) fn new(challenge: &Challenge, sides: &Sides, released: u64) -> Self {
        let count = sides.source.iter().map(|side| side.records.len()).sum();
        let draws = (0..challenge.rows).map(|number| {
            let record = row(&challenge.seed, number, released);
            (row(&challenge.seed, number, count), sides.row_of(record))
        });
        Self(draws.collect())
    }

    /// All rows, in the order of the draws.
    pub(super) fn rows(&self) -> impl Iterator<Item = u64> {
        self.0.iter().flat_map(|(row, origin)| [*row].into_iter().chain(*origin))
    }

    /// Those that are not withheld.
    pub(super) fn opened(&self, withheld: &Withheld) -> Vec<u64> {
        self.rows().filter(|row| !withheld.contains(*row)).collect()
    }

    /// Ends with the draw at which the opened images reach [`IMAGE_BYTES`].
    pub(super) fn limit_images(
        &mut self,
        sides: &Sides,
        withheld: &Withheld,
    ) -> Result<(), Reason> {
        let (mut kept, mut bytes) = (0, 0);
        while let Some((row, origin)) = self.0.get(kept).filter(|_| bytes < IMAGE_BYTES) {
            for row in [*row].into_iter().chain(*origin).filter(|row| !withheld.contains(*row)) {
                bytes += sides.image_bytes(row)?;
            }
            kept += 1;
        }
        self.0.truncate(kept);
        Ok(())
    }
}
