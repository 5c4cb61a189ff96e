//! The guard against differences, over several hospitals.
//!
//! No hospital knows the patients of the others, so each compares its own part of a figure with its
//! own [record](Told) of the recipient, and the findings are added under masks. A figure is hidden
//! if it is both
//!
//! - **close** to an earlier one: the parts differ by too few patients in all from what the same
//!   hospitals have told, or some part is nearly one that was told with other hospitals; and
//! - **risky**: some part differs from an earlier one by too few patients, or has too few, or the
//!   earlier figure had such a part.
//!
//! **Why that is enough for two figures.** Suppose they differ by fewer patients than a cell may
//! have, but by some. Then they have patients in common, at a hospital that finds them close. And
//! those by which they differ are at a hospital whose part has changed a little, or is small in one
//! of the two figures, which makes them risky. The same holds for a figure of four hospitals, less
//! those of three of them, together or alone. ∎
//!
//! A figure about the very patients of an earlier one is told, unless the shares of a few of them
//! differ.

use rand_core::Rng;

use super::numbers::Sums;
use crate::people::{People, UNRELEASED};
use crate::told::Told;

/// The numbers of one figure.
const FINDINGS: usize = 5;

/// The guard's verdict on a figure.
#[derive(Clone, Copy, Default, borsh::BorshSerialize, borsh::BorshDeserialize)]
pub(super) struct Verdict {
    /// It would tell about too few patients.
    pub(super) tells: bool,
    /// Some hospital has too few patients in it.
    pub(super) is_fragile: bool,
}

pub(super) fn length(figures: &[Option<u64>]) -> usize {
    figures.iter().flatten().count() * FINDINGS
}

/// A hospital's findings for its parts of some figures.
pub(super) fn write(
    told: &Told,
    parts: &[(String, People)],
    figures: &[Option<u64>],
    fewest: u64,
    random: &mut impl Rng,
) -> Vec<i128> {
    let mut numbers = Vec::new();
    for ((of, people), figure) in parts.iter().zip(figures) {
        let Some(figure) = figure else { continue };
        // A yes is a large random number, which covers the distances of the others.
        let mut yes = |is: bool| i128::from(is) * (i128::from(random.next_u64()) + (1 << 40));
        let near = told.nearness(of, people, fewest);
        let is_small =
            [people.count, people.apart[UNRELEASED]].iter().any(|of| (1..fewest).contains(of));
        numbers.extend([
            yes(near.distance >= fewest) + i128::from(near.distance),
            yes(near.is_foreign),
            yes(near.is_near || near.is_fragile),
            yes(is_small),
            yes(!told.has(of, *figure) || near.has_other_shares),
        ]);
    }
    numbers
}

/// The verdict on each figure, from the sum of the findings.
pub(super) fn read(figures: &[Option<u64>], fewest: u64, sum: &[i128]) -> Vec<Verdict> {
    let mut sums = Sums(sum);
    let mut verdict = || {
        let found = sums.take(FINDINGS);
        let [is_foreign, is_near, is_fragile, is_new] = [1, 2, 3, 4].map(|at| found[at] != 0);
        let is_close = found[0] < fewest.into() || is_foreign;
        Verdict { tells: is_new && is_close && (is_near || is_fragile), is_fragile }
    };
    figures.iter().map(|figure| figure.map(|_| verdict()).unwrap_or_default()).collect()
}
