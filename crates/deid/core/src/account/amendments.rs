//! Keeps the counts of a receipt's rules true outside tables, where labels follow the rules.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::job::Counts;
use crate::plan::Plan;

/// What labels have made of the values that each rule released in the current file.
pub struct Amendments {
    by_rule: Vec<Amended>,
}

#[derive(Default)]
struct Amended {
    changed: AtomicU64,
    removed: AtomicU64,
}

impl Amendments {
    pub fn new(plan: &Plan) -> Amendments {
        Amendments { by_rule: plan.rules.iter().map(|_| Amended::default()).collect() }
    }

    /// Compares the values of a record before and after its labels. Each comes with the place of
    /// its rule in the plan, in any order.
    pub fn compare<T: Ord>(
        &self,
        before: impl IntoIterator<Item = (usize, T)>,
        after: impl IntoIterator<Item = (usize, T)>,
    ) {
        let mut surplus: BTreeMap<usize, BTreeMap<T, i64>> = BTreeMap::new();
        let before = before.into_iter().map(|value| (value, 1));
        for ((rule, value), count) in before.chain(after.into_iter().map(|value| (value, -1))) {
            *surplus.entry(rule).or_default().entry(value).or_default() += count;
        }
        for (rule, values) in surplus {
            let Some(amended) = self.by_rule.get(rule) else { continue };
            let gone: i64 = values.values().filter(|count| **count > 0).sum();
            let removed = values.values().sum::<i64>().max(0);
            amended.removed.fetch_add(removed.unsigned_abs(), Ordering::Relaxed);
            amended.changed.fetch_add(gone.abs_diff(removed), Ordering::Relaxed);
        }
    }

    /// Makes the counts of a file final, and starts again from zero.
    pub fn settle(&self, rules: &mut [(Option<usize>, Counts)]) {
        let amended = self.by_rule.iter().map(|Amended { changed, removed }| {
            [changed, removed].map(|count| count.swap(0, Ordering::Relaxed))
        });
        let amended = Vec::from_iter(amended);
        for (rule, counts) in rules {
            let Some(at) = *rule else { continue };
            let [changed, removed] = amended[at];
            let of_changed = removed.min(counts.changed);
            let of_kept = (removed - of_changed).min(counts.kept);
            counts.changed -= of_changed;
            counts.kept -= of_kept;
            counts.removed += of_changed + of_kept;

            let coarsened = changed.saturating_sub(counts.changed).min(counts.kept);
            counts.kept -= coarsened;
            counts.changed += coarsened;
        }
    }
}
