//! Amounts of money: whole fen, hundredths of a yuan.

use std::cmp::Reverse;

/// The maximum amount, and the maximum sum of amounts under a contract: ten trillion yuan. It is
/// below 2^53, so programs that read JSON numbers as doubles read every amount exactly.
pub const MAX_FEN: u64 = 1_000_000_000_000_000;

/// An amount in yuan, with two decimals: `12.30`.
pub fn yuan(fen: u64) -> String {
    format!("{}.{:02}", fen / 100, fen % 100)
}

/// Divides an amount by weights, by the method of the largest remainder. Among equal remainders the
/// first wins. The parts add up to the amount, unless all weights are zero: then all parts are.
///
/// ```
/// assert_eq!(medveil_ledger::fen::apportion(100, &[1, 1, 1]), [34, 33, 33]);
/// ```
pub fn apportion(fen: u64, weights: &[u64]) -> Vec<u64> {
    let whole: u128 = weights.iter().copied().map(u128::from).sum();
    if whole == 0 {
        return vec![0; weights.len()];
    }
    let exact = |at: usize| u128::from(fen) * u128::from(weights[at]);
    // No weight is above the whole, so no part is above the amount.
    let mut parts: Vec<u64> = (0..weights.len()).map(|at| (exact(at) / whole) as u64).collect();
    let left = fen - parts.iter().sum::<u64>();
    let mut order: Vec<usize> = (0..weights.len()).collect();
    order.sort_by_key(|at| Reverse(exact(*at) % whole));
    for at in order.into_iter().take(left as usize) {
        parts[at] += 1;
    }
    parts
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn yuan_have_two_decimals() {
        assert_eq!([0, 5, 1230].map(yuan), ["0.00", "0.05", "12.30"]);
    }

    proptest! {
        #[test]
        fn parts_add_up_and_each_is_within_a_fen_of_its_share(
            fen: u64,
            weights in prop::collection::vec(prop_oneof![0..4u64, any::<u64>()], 1..8),
        ) {
            let whole: u128 = weights.iter().copied().map(u128::from).sum();
            prop_assume!(whole > 0);
            let parts = apportion(fen, &weights);
            prop_assert_eq!(parts.iter().sum::<u64>(), fen);
            for (part, weight) in parts.into_iter().zip(weights) {
                let exact = u128::from(fen) * u128::from(weight);
                prop_assert!((exact / whole..=exact.div_ceil(whole)).contains(&part.into()));
            }
        }
    }
}
