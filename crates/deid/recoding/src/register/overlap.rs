//! Compares the labels that two studies have given to the same recipient.

use foldhash::{HashMap, HashSet};

use super::{FrozenLabels, SharedLabels};

impl FrozenLabels {
    pub fn contains(&self, patient: u64) -> bool {
        self.member(patient).is_some()
    }

    /// The group of patients who hide this one.
    pub fn group_of(&self, patient: u64) -> Option<u64> {
        self.member(patient).map(|member| self.class(member).group)
    }

    /// Whether it has every patient of `earlier`, with all the labels that they have there.
    pub fn continues(&self, earlier: &FrozenLabels) -> bool {
        let mut agreeing = HashSet::default();
        earlier.members.iter().all(|before| {
            self.member(before.patient).is_some_and(|now| {
                let (old, new) = (earlier.class(before), self.class(now));
                let is_kept = |(column, text): &(u32, String)| new.label(*column) == Some(text);
                !agreeing.insert((before.class, now.class)) || old.labels.iter().all(is_kept)
            })
        })
    }

    /// How many of these patients share their group with fewer than k - 1 of the others.
    pub fn exposed_among(&self, patients: impl Iterator<Item = u64>) -> u64 {
        let mut sizes = HashMap::<u64, u64>::default();
        for group in patients.filter_map(|patient| self.group_of(patient)) {
            *sizes.entry(group).or_default() += 1;
        }
        sizes.into_values().filter(|size| *size < self.class_size).sum()
    }
}

impl SharedLabels {
    /// Makes these patients wait in the recodings that keep the labels.
    pub fn hold_back(&mut self, mut patients: Vec<u64>) {
        patients.sort_unstable();
        patients.dedup();
        if !patients.is_empty() {
            self.to_mut().held_back = patients;
        }
    }
}
