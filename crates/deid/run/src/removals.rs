//! Corrects the counts of rules outside tables, where recoding follows the rules and may remove
//! what they have released.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use medveil_deid_core::action::Change;
use medveil_deid_core::job::Counts;
use medveil_deid_core::plan::{Plan, Rule};

/// For each rule of the plan, the number of its values that recoding removed from the current file.
pub(crate) type Removals = Arc<[AtomicU64]>;

/// Moves the removals into the counts of a file, and starts again from zero.
pub(crate) fn settle(
    removals: &[AtomicU64],
    plan: &Plan,
    removes_dates: bool,
    rules: &mut [(Option<usize>, Counts)],
) {
    let removals = Vec::from_iter(removals.iter().map(|count| count.swap(0, Ordering::Relaxed)));
    for (rule, counts) in rules {
        let Some(at) = *rule else { continue };
        let removed = match plan.rules[at].action.method().change {
            // This includes the dates of withheld records, which recoding never sees.
            Change::Shifted if removes_dates && !is_for_births(&plan.rules[at]) => u64::MAX,
            _ => removals[at],
        };
        let changed = removed.min(counts.changed);
        let kept = (removed - changed).min(counts.kept);
        counts.changed -= changed;
        counts.kept -= kept;
        counts.removed += changed + kept;
    }
}

/// Dates of birth are recoded with the demographics.
fn is_for_births(rule: &Rule) -> bool {
    let place = rule.matcher.to_string().to_lowercase();
    place.contains("birth") || place == "hl7 pid-7"
}
