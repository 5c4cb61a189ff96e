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
//! differ. So is one that every hospital finds to be the same sum and difference of earlier ones.
//! A figure is also hidden if too few patients remain in all, once each hospital has subtracted
//! earlier groups and other cells of the same answer.
//!
//! Where a hospital's parts are tiny, it can subtract those few patients too, and finds that none
//! remain. So that counts only if all hospitals have subtracted the same.
//!
//! With cell-key noise, a figure is hidden only if all hospitals gave too many versions of it.

use rand_core::Rng;

use super::numbers::Sums;
use crate::people::{People, UNRELEASED};
use crate::reserved::Exposure;
use crate::rules::Rules;
use crate::told::Told;

/// The numbers of one figure.
const FINDINGS: usize = 17;
/// The place of the first of those that tell whether the hospitals have subtracted the same.
const AGREEMENT: usize = 11;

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

/// A hospital's findings for its parts of the figures that have an identifier.
pub(super) fn write(
    told: &Told,
    parts: &[(String, People)],
    figures: &[Option<u64>],
    rules: Rules,
    random: &mut impl Rng,
) -> Vec<i128> {
    // A yes is a large random number, which covers the distances of the others.
    let mut yes = |is: bool| i128::from(is) * (i128::from(random.next_u64()) + (1 << 40));
    let (mut numbers, fewest) = (Vec::new(), rules.fewest);
    if rules.is_noisy() {
        let verdicts = told.forbids(parts, rules).into_iter();
        return verdicts.flat_map(|forbids| vec![yes(!forbids); FINDINGS]).collect();
    }
    let ids = Vec::from_iter(figures.iter().flatten().copied());
    let compared = parts.iter().zip(told.compare(parts, &ids, rules));
    for (((measured, people), near), id) in compared.zip(&ids) {
        let counts = [people.count, people.apart[UNRELEASED]];
        let is_small = counts.iter().any(|count| (1..fewest).contains(count));
        for distance in [near.distance, near.direct_distance, near.remainder] {
            numbers.push(yes(distance >= fewest) + i128::from(distance));
        }
        let combination = i128::from(near.combination.unwrap_or(0) as u32);
        let subtracted = i128::from(near.subtracted as u32);
        numbers.extend([
            yes(near.is_foreign),
            yes(near.is_near || near.is_fragile),
            yes(is_small),
            yes(!told.has(measured, *id) || near.has_other_shares),
            yes(near.uses_history),
            yes(near.combination.is_none() || near.has_other_shares),
            combination,
            combination * combination,
            subtracted,
            subtracted * subtracted,
            yes(near.adds_to_answer),
            yes(near.follows_small),
            yes(near.exposure == Exposure::New),
            yes(near.exposure == Exposure::Safe),
        ]);
    }
    numbers
}

/// The verdict on each figure, from the sum of the findings of so many hospitals.
pub(super) fn read(
    figures: &[Option<u64>],
    rules: Rules,
    hospitals: usize,
    sum: &[i128],
) -> Vec<Verdict> {
    let (mut sums, fewest) = (Sums(sum), i128::from(rules.fewest));
    let mut verdict = || {
        let found = sums.take(FINDINGS);
        if rules.is_noisy() {
            return Verdict { tells: found[0] == 0, is_fragile: false };
        }
        let [distance, direct_distance, remainder] = [found[0], found[1], found[2]];
        let [is_foreign, is_near, is_fragile, is_new, uses_history, is_independent] =
            std::array::from_fn(|index| found[3 + index] != 0);
        // Numbers are all equal exactly if their variance is 0.
        let all_agree =
            |at: usize| found[at].wrapping_pow(2) == found[at + 1].wrapping_mul(hospitals as i128);
        let follows = !is_independent && all_agree(9) && direct_distance >= fewest;
        let is_close = distance < fewest || is_foreign;
        let [adds_to_answer, follows_small, exposes_somewhere, is_safe_somewhere] =
            std::array::from_fn(|at| found[AGREEMENT + 2 + at] != 0);
        // Parts that are all empty or repeats need no subtraction.
        let may_conceal =
            adds_to_answer && follows_small && direct_distance != 0 && !all_agree(AGREEMENT);
        let isolates = uses_history && (i128::from(!may_conceal)..fewest).contains(&remainder);
        let tells = is_new && !follows && (isolates || is_close && (is_near || is_fragile));
        let exposes = is_new && exposes_somewhere && !is_safe_somewhere;
        Verdict { tells: tells || exposes, is_fragile }
    };
    figures.iter().map(|figure| figure.map(|_| verdict()).unwrap_or_default()).collect()
}
