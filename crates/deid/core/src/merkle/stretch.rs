//! A Merkle tree built across several machines.
//!
//! Each machine covers its stretch of leaves with the fewest aligned subtrees that are no higher
//! than the checkpoints of the whole tree. Their roots are all that the whole tree needs.

use borsh::{BorshDeserialize, BorshSerialize};

use super::{Builder, Hash, MAX_CHECKPOINTS};
use crate::prf::Suite;

/// Consecutive leaves of a tree.
#[derive(BorshSerialize, BorshDeserialize)]
pub struct Stretch {
    start: u64,
    /// The height and the root of each subtree.
    subtrees: Vec<(u32, Hash)>,
}

/// Makes a [`Stretch`] from its leaves.
pub struct Cutter {
    stretch: Stretch,
    /// The subtree that is being filled, and the place of its first leaf.
    open: Builder,
    at: u64,
    end: u64,
    highest: u32,
}

impl Cutter {
    /// For the leaves at these `places` in a tree of `total` leaves.
    pub fn new(suite: Suite, places: std::ops::Range<u64>, total: u64) -> Cutter {
        let stretch = Stretch { start: places.start, subtrees: Vec::new() };
        let (open, highest) = (Builder::new(suite), level_of(total));
        Cutter { stretch, open, at: places.start, end: places.end, highest }
    }

    /// Appends leaves.
    pub fn extend(&mut self, mut leaves: &[Hash]) {
        while !leaves.is_empty() {
            let fits = self.end.saturating_sub(self.at).max(1).ilog2();
            let height = self.at.trailing_zeros().min(fits).min(self.highest);
            let missing = (1 << height) - self.open.count;
            let (now, later) = leaves.split_at(missing.min(leaves.len() as u64) as usize);
            self.open.extend(now);
            if self.open.count == 1 << height {
                self.stretch.subtrees.push((height, self.open.root()));
                self.open = Builder::new(self.open.suite);
                self.at += 1 << height;
            }
            leaves = later;
        }
    }

    pub fn finish(self) -> Stretch {
        self.stretch
    }
}

impl Builder {
    /// An empty tree that will have `total` leaves, and takes them in stretches.
    pub fn of_stretches(suite: Suite, total: u64) -> Builder {
        let mut tree = Builder::new(suite);
        tree.checkpoints.level = level_of(total);
        tree
    }

    /// Appends a stretch, if it is the next one.
    #[must_use]
    pub fn join(&mut self, stretch: Stretch) -> bool {
        let follows = stretch.start == self.count;
        if follows {
            stretch.subtrees.into_iter().for_each(|(height, root)| self.graft(height, root));
        }
        follows
    }
}

/// The level of the checkpoints in a tree of `total` leaves.
fn level_of(total: u64) -> u32 {
    (0..64).find(|level| total >> level <= 2 * MAX_CHECKPOINTS as u64).unwrap_or(63)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn stretches_give_the_tree_of_all_leaves(
            lengths in prop::collection::vec(0..1500_u64, 1..5),
            batch in 1..700_usize,
        ) {
            let (suite, total) = (Suite::International, lengths.iter().sum::<u64>());
            let leaf = |n: u64| std::array::from_fn(|at| n.to_le_bytes()[at % 8]);
            let leaves: Vec<Hash> = (0..total).map(leaf).collect();
            let mut whole = Builder::new(suite);
            whole.extend(&leaves);
            let (mut joined, mut start) = (Builder::of_stretches(suite, total), 0);
            for length in lengths {
                let mut cutter = Cutter::new(suite, start..start + length, total);
                let own = &leaves[start as usize..(start + length) as usize];
                own.chunks(batch).for_each(|leaves| cutter.extend(leaves));
                prop_assert!(joined.join(cutter.finish()));
                start += length;
            }
            prop_assert_eq!(joined.root(), whole.root());
            prop_assert_eq!(joined.checkpoints(), whole.checkpoints());
        }
    }
}
