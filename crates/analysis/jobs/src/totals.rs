//! Hides further cells, so that no hidden one follows from the totals.
//!
//! In a table with totals, each total equals the sum of its parts. These equations are a linear
//! system, in which the hidden cells are the unknowns. Two things must not happen:
//!
//! - The parts that are hidden below one shown total have fewer patients together than a cell may
//!   have.
//! - The system has only one solution for a hidden cell.
//!
//! Where one does, the smallest cell of the same sum is hidden as well.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// A cell: its group in each column, or `None` for all groups together.
pub(crate) type Key = Vec<Option<u32>>;

/// A total, and its parts.
pub(crate) struct Sum {
    pub(crate) total: Key,
    /// The column in which the parts differ.
    pub(crate) column: usize,
    pub(crate) parts: Vec<Key>,
}

/// The cells of a table with these numbers of groups, and their totals.
pub(crate) fn cells(groups: &[usize]) -> Vec<Key> {
    groups.iter().fold(vec![Key::new()], |keys, groups| {
        let longer = |key: &Key| {
            let more = std::iter::once(None).chain((0..*groups as u32).map(Some));
            more.map(|group| [&key[..], &[group]].concat()).collect::<Vec<Key>>()
        };
        keys.iter().flat_map(longer).collect()
    })
}

/// The cells that must be hidden besides `hidden`. `size` is the number of patients of a cell, and
/// `few` has the numbers that hidden cells may not add up to.
pub(crate) fn protect(
    groups: &[usize],
    hidden: &BTreeSet<Key>,
    size: &dyn Fn(&Key) -> u64,
    few: &Range<u64>,
) -> BTreeSet<Key> {
    let sums = sums(groups);
    let mut all = hidden.clone();
    loop {
        let before = all.len();
        for sum in &sums {
            let parts = || sum.parts.iter().filter(|part| all.contains(*part));
            let few = few.contains(&parts().map(size).fold(0, u64::saturating_add));
            let total = all.contains(&sum.total);
            let follows = match parts().count() {
                0 => total,
                count => !total && (count == 1 || few),
            };
            if follows {
                hide_another(sum, &mut all, size);
            }
        }
        if all.len() == before {
            let solved = solved(&sums, &all);
            if solved.is_empty() {
                break;
            }
            for key in solved {
                let of_key = |sum: &&Sum| sum.total == key || sum.parts.contains(&key);
                for sum in sums.iter().filter(of_key) {
                    hide_another(sum, &mut all, size);
                }
            }
            if all.len() == before {
                // Nothing is left to hide in these sums, so everything in them is hidden.
                break;
            }
        }
    }
    all.difference(hidden).cloned().collect()
}

/// Hides the smallest shown part of a sum, or else its total.
fn hide_another(sum: &Sum, hidden: &mut BTreeSet<Key>, size: &dyn Fn(&Key) -> u64) {
    let shown = sum.parts.iter().filter(|part| !hidden.contains(*part));
    let next = shown.min_by_key(|part| size(part)).unwrap_or(&sum.total).clone();
    hidden.insert(next);
}

/// The equations: every total over one column.
pub(crate) fn sums(groups: &[usize]) -> Vec<Sum> {
    let of = |key: Key| {
        let open = (0..groups.len()).filter(|at| key[*at].is_none()).collect::<Vec<_>>();
        open.into_iter().map(move |at| {
            let part = |group| {
                let mut part = key.clone();
                part[at] = Some(group);
                part
            };
            Sum {
                total: key.clone(),
                column: at,
                parts: (0..groups[at] as u32).map(part).collect(),
            }
        })
    };
    cells(groups).into_iter().flat_map(of).collect()
}

/// A prime. Equations with whole numbers are solved modulo it, without rounding.
const PRIME: u64 = (1 << 31) - 1;

/// The hidden cells for which the equations have only one solution.
fn solved(sums: &[Sum], hidden: &BTreeSet<Key>) -> Vec<Key> {
    let places: BTreeMap<&Key, usize> = hidden.iter().zip(0..).collect();
    let mut rows: Vec<Vec<u64>> = Vec::new();
    for sum in sums {
        let mut row = vec![0; places.len()];
        let signed = sum.parts.iter().map(|part| (part, 1)).chain([(&sum.total, PRIME - 1)]);
        for (key, sign) in signed {
            if let Some(place) = places.get(key) {
                row[*place] = sign;
            }
        }
        if row.iter().any(|entry| *entry != 0) {
            rows.push(row);
        }
    }
    let mut done = 0;
    for column in 0..places.len() {
        let Some(pivot) = (done..rows.len()).find(|row| rows[*row][column] != 0) else { continue };
        rows.swap(done, pivot);
        let inverse = power(rows[done][column], PRIME - 2);
        rows[done].iter_mut().for_each(|entry| *entry = *entry * inverse % PRIME);
        let pivot = rows[done].clone();
        for (at, row) in rows.iter_mut().enumerate() {
            let factor = row[column];
            if at != done && factor != 0 {
                for (entry, pivot) in row.iter_mut().zip(&pivot) {
                    *entry = (*entry + (PRIME - factor) * pivot) % PRIME;
                }
            }
        }
        done += 1;
    }
    // A row with a single unknown gives its value.
    let single = |row: &Vec<u64>| {
        let mut unknowns = (0..row.len()).filter(|column| row[*column] != 0);
        unknowns.next().filter(|_| unknowns.next().is_none())
    };
    let found: BTreeSet<usize> = rows[..done].iter().filter_map(single).collect();
    hidden
        .iter()
        .zip(0..)
        .filter(|(_, at)| found.contains(at))
        .map(|(key, _)| key.clone())
        .collect()
}

fn power(mut base: u64, mut exponent: u64) -> u64 {
    let mut result = 1;
    while exponent > 0 {
        if exponent & 1 == 1 {
            result = result * base % PRIME;
        }
        base = base * base % PRIME;
        exponent >>= 1;
    }
    result
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// The sizes of all cells and totals, from those of the inner cells.
    fn sizes(groups: &[usize], inner: &[u64]) -> BTreeMap<Key, u64> {
        let keys = cells(groups);
        let whole: Vec<&Key> = keys.iter().filter(|key| key.iter().all(Option::is_some)).collect();
        let covers = |key: &Key, part: &Key| {
            key.iter().zip(part).all(|(group, part)| group.is_none() || group == part)
        };
        let size = |key: &Key| {
            let parts = whole.iter().zip(inner).filter(|(part, _)| covers(key, part));
            parts.map(|(_, size)| size).sum()
        };
        keys.iter().map(|key| (key.clone(), size(key))).collect()
    }

    fn hidden(sizes: &BTreeMap<Key, u64>, fewest: u64) -> BTreeSet<Key> {
        sizes.iter().filter(|(_, size)| **size < fewest).map(|(key, _)| key.clone()).collect()
    }

    #[test]
    fn a_single_hidden_cell_is_not_alone_below_its_total() {
        let sizes = sizes(&[3], &[100, 3, 40]);
        let hidden = hidden(&sizes, 11);
        assert_eq!(hidden.len(), 1);
        let more = protect(&[3], &hidden, &|key| sizes[key], &(0..11));
        assert_eq!(more, BTreeSet::from([vec![Some(2)]]), "the smallest of the others");
    }

    #[test]
    fn a_cell_between_two_rectangles_is_found_by_its_equations() {
        // Each row and column has two hidden cells, but two of them follow from all totals.
        let groups = [5, 5];
        let at = |row: u32, column: u32| vec![Some(row), Some(column)];
        let hidden = BTreeSet::from([
            at(0, 0),
            at(0, 1),
            at(1, 0),
            at(1, 1),
            at(1, 2),
            at(2, 2),
            at(2, 3),
            at(3, 3),
            at(3, 4),
            at(2, 4),
        ]);
        let solved = solved(&sums(&groups), &hidden);
        assert_eq!(solved, [at(1, 2), at(2, 2)]);
        let more = protect(&groups, &hidden, &|_| 20, &(0..11));
        let all: BTreeSet<Key> = hidden.union(&more).cloned().collect();
        assert!(!more.is_empty() && super::solved(&sums(&groups), &all).is_empty());
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]
        #[test]
        fn no_hidden_cell_follows_from_what_is_shown(
            (rows, columns) in (1_usize..5, 1_usize..5),
            inner in prop::collection::vec(0_u64..40, 16),
        ) {
            let groups = [rows, columns];
            let sizes = sizes(&groups, &inner[..rows * columns]);
            let few = hidden(&sizes, 11);
            let more = protect(&groups, &few, &|key| sizes[key], &(0..11));
            let all: BTreeSet<Key> = few.union(&more).cloned().collect();
            let solved = solved(&sums(&groups), &all);
            // If all is hidden but an empty table, nothing is told.
            prop_assert!(solved.is_empty() || all.len() == sizes.len(), "{:?}", solved);
            for sum in sums(&groups).iter().filter(|sum| !all.contains(&sum.total)) {
                let parts: Vec<u64> =
                    sum.parts.iter().filter(|part| all.contains(*part)).map(|part| sizes[part])
                        .collect();
                prop_assert!(
                    parts.is_empty() || parts.len() > 1 && parts.iter().sum::<u64>() >= 11
                );
            }
        }
    }
}
