//! Leaves the rare levels of a categorical column out of a model. A refusal would tell a level with
//! one patient from a level with none.

use crate::observations::{Names, Observations};
use crate::prepared::places;
use crate::rules::Rules;

/// Whether the rare levels among these sizes are left out. Together they must be below the minimum,
/// so that the model still describes the patients who were selected.
pub(crate) fn omits_rare(sizes: impl Iterator<Item = u64>, rules: Rules) -> bool {
    rules.is_noisy() && sizes.filter(|size| *size < rules.fewest).sum::<u64>() < rules.fewest
}

impl Observations {
    /// Leaves out the rare levels of one hospital.
    pub(crate) fn omit_rare_levels(&mut self, rules: Rules) {
        let mut names = Names::new();
        for (column, (groups, _)) in self.grouped.iter().enumerate().filter(|_| rules.is_noisy()) {
            let sizes = self.patients(column);
            let least = if omits_rare(sizes.iter().copied(), rules) { rules.fewest } else { 0 };
            let kept = groups.names.iter().zip(sizes).filter(|(_, size)| *size >= least);
            names.push(kept.map(|(name, _)| Some(name.clone())).collect());
        }
        self.retain_levels(&names);
    }

    /// Keeps the observations whose levels are among `names`. Call this before any fit.
    pub(crate) fn retain_levels(&mut self, names: &Names) {
        let mut keep = vec![true; self.outcomes.len()];
        for ((groups, levels), names) in self.grouped.iter().zip(names) {
            let known = places(&groups.names, names);
            for (keep, level) in keep.iter_mut().zip(levels) {
                *keep &= known[*level as usize].is_some();
            }
        }
        if !keep.contains(&false) {
            return;
        }
        retain(&mut self.selection.records, &keep);
        retain(&mut self.outcomes, &keep);
        retain(&mut self.times, &keep);
        self.clusters.iter_mut().for_each(|clusters| retain(clusters, &keep));
        self.grouped.iter_mut().for_each(|(_, levels)| retain(levels, &keep));
        self.measured.iter_mut().for_each(|(_, labels)| retain(labels, &keep));
    }
}

fn retain<T>(values: &mut Vec<T>, keep: &[bool]) {
    let mut keep = keep.iter();
    values.retain(|_| keep.next() == Some(&true));
}
