//! Counts the distinct members of groups in bounded memory: the patients of a class, or the records
//! of a patient.
//!
//! Pairs of a group and a member are collected as they come, and sorted when there are many. Up to
//! `limit` different pairs, all are kept. Beyond that, each group keeps only its smallest members,
//! and their number is reduced step by step. If even [`fewest`](Groups::new) members for each group
//! are too many, only a sample of groups is followed, as in a [`Tally`].
//!
//! **The outcome depends on the pairs alone**, not on their order or on how the input was cut into
//! parts. A limit is lowered only when the known pairs exceed it, and the known pairs only grow.
//!
//! For a group that keeps only some of its members, a lower bound of the size is estimated. The
//! k-th smallest of n fingerprints lies near k / n of their range (Bar-Yossef, Jayram, Kumar,
//! Sivakumar and Trevisan, *Counting distinct elements in a data stream*, RANDOM 2002). The
//! estimate is lowered by six standard errors. It exceeds the true size with a probability below
//! `exp(-18)`, so that no class seems larger than it is.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_math::PortableMath;

use super::tally::{Tally, under};

/// Pairs of a group and a member, both as fingerprints.
#[derive(Clone, Debug, BorshSerialize, BorshDeserialize)]
pub struct Groups {
    /// The pairs. They are sorted and distinct up to the place where they were last
    /// [settled](Groups::settle).
    pairs: Vec<(u64, u64)>,
    /// The number of pairs that were settled.
    settled: usize,
    limit: usize,
    fewest: usize,
    /// The highest number of members that a group keeps.
    most: usize,
    /// The sampling level: a group is followed with probability `2^-level`.
    level: u32,
    /// The number of pairs that are collected before repetitions are removed.
    room: usize,
}

/// The lowest value of `room`.
const ROOM: usize = 1 << 17;

/// The highest number of pairs of a table that are known exactly: about 16 bytes each.
const MOST_PAIRS: usize = 1 << 24;

impl Default for Groups {
    fn default() -> Groups {
        Groups::new(MOST_PAIRS, 1)
    }
}

impl Groups {
    /// Keeps at most `limit` pairs, and at least `fewest` members of each group that has so many.
    pub fn new(limit: usize, fewest: usize) -> Groups {
        let (limit, fewest) = (limit.max(1), fewest.max(1));
        Groups {
            pairs: Vec::new(),
            settled: 0,
            limit,
            fewest,
            most: limit.max(fewest),
            level: 0,
            room: ROOM,
        }
    }

    /// Notes that `member` belongs to `group`.
    #[inline]
    pub fn add(&mut self, group: u64, member: u64) {
        if !under(group, self.level) {
            return;
        }
        if self.pairs.len() >= self.room {
            self.settle();
            // So at most a fifth of many pairs are repetitions or beyond the limit.
            self.room = self.pairs.len() + (self.pairs.len() / 4).max(ROOM);
            self.pairs.reserve_exact(self.room - self.pairs.len());
        }
        self.pairs.push((group, member));
    }

    /// Adds the pairs of another part of the table, which were collected with the same limits.
    pub fn absorb(&mut self, part: Groups) {
        // A limit that a part has exceeded is exceeded by the whole, too.
        self.most = self.most.min(part.most);
        self.level = self.level.max(part.level);
        part.pairs.into_iter().for_each(|(group, member)| self.add(group, member));
    }

    /// Sorts the pairs, and reduces them to the limit.
    pub fn settle(&mut self) {
        self.pairs[self.settled..].sort_unstable();
        merge_at(&mut self.pairs, self.settled);
        self.trim();
        while self.pairs.len() > self.limit {
            match self.most > self.fewest {
                true => self.most = (self.most / 2).max(self.fewest),
                false => self.level += 1,
            }
            self.trim();
        }
        self.settled = self.pairs.len();
    }

    fn trim(&mut self) {
        let (most, level) = (self.most, self.level);
        let (mut last, mut members) = (None, 0);
        self.pairs.retain(|pair| {
            if last == Some(*pair) {
                return false;
            }
            members = if last.is_some_and(|(group, _)| group == pair.0) { members + 1 } else { 1 };
            last = Some(*pair);
            members <= most && under(pair.0, level)
        });
    }

    /// The sampling level: a group is followed with probability `2^-level`. At level 0, all groups
    /// are.
    pub fn level(&self) -> u32 {
        self.level
    }

    /// The followed groups in order, each with its known members. Call [`settle`](Groups::settle)
    /// first.
    pub fn iter(&self) -> impl Iterator<Item = &[(u64, u64)]> {
        self.pairs.chunk_by(|a, b| a.0 == b.0)
    }

    /// Whether a group may have more members than are known.
    pub fn is_cut(&self, members: &[(u64, u64)]) -> bool {
        members.len() >= self.most
    }

    /// The size of each group, or a lower bound if not all members are known. Members must be
    /// fingerprints.
    pub fn sizes(self) -> Tally {
        let (sizes, level) = self.into_sizes();
        Tally::of(sizes.into_iter(), level)
    }

    /// The same as a list, which takes the place of the pairs in memory, with its level.
    pub fn into_sizes(mut self) -> (Vec<(u64, u64)>, u32) {
        self.settle();
        let (mut read, mut written) = (0, 0);
        while let Some(members) = self.pairs[read..].chunk_by(|a, b| a.0 == b.0).next() {
            let entry = (members[0].0, self.size(members));
            read += members.len();
            self.pairs[written] = entry;
            written += 1;
        }
        self.pairs.truncate(written);
        (self.pairs, self.level)
    }

    fn size(&self, members: &[(u64, u64)]) -> u64 {
        let known = members.len() as u64;
        if !self.is_cut(members) {
            return known;
        }
        let largest = members.last().map_or(u64::MAX, |(_, member)| *member);
        let estimate = (known - 1) as f64 / ((largest as f64 + 1.0) / 2_f64.portable_powi(64));
        ((estimate * (1.0 - 6.0 / (known as f64).sqrt())) as u64).max(known)
    }
}

/// Merges the sorted parts before and after `middle`, with a copy of only the second.
fn merge_at(pairs: &mut [(u64, u64)], middle: usize) {
    if middle == 0 {
        return;
    }
    let (later, mut unmoved) = (pairs[middle..].to_vec(), middle);
    for (before, pair) in later.into_iter().enumerate().rev() {
        while unmoved > 0 && pairs[unmoved - 1] > pair {
            pairs[unmoved + before] = pairs[unmoved - 1];
            unmoved -= 1;
        }
        pairs[unmoved + before] = pair;
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use proptest::prelude::*;

    use super::*;
    use crate::fingerprint::{both, spread};

    fn sizes(pairs: &[(u64, u64)], limit: usize, fewest: usize) -> (u32, Vec<u64>) {
        let mut groups = Groups::new(limit, fewest);
        pairs
            .iter()
            .for_each(|(group, member)| groups.add(spread(*group), both(*member, spread(*group))));
        let tally = groups.sizes();
        (tally.level(), tally.sizes())
    }

    proptest! {
        #[test]
        fn groups_depend_on_the_pairs_alone(
            pairs in prop::collection::vec((0_u64..9, 0_u64..60), 0..500),
            limit in 1_usize..300,
            fewest in 1_usize..9,
            cut in 0_usize..500,
        ) {
            let mut other = pairs.clone();
            other.rotate_left(cut.min(pairs.len()));
            other.extend(&pairs[..cut.min(pairs.len())]);
            prop_assert_eq!(sizes(&pairs, limit, fewest), sizes(&other, limit, fewest));
        }

        #[test]
        fn within_the_limit_each_member_counts_once(
            pairs in prop::collection::vec((0_u64..20, 0_u64..20), 0..600)
        ) {
            let mut naive: BTreeMap<u64, BTreeSet<u64>> = BTreeMap::new();
            pairs.iter().for_each(
                |(group, member)| { naive.entry(*group).or_default().insert(*member); }
            );
            let mut expected: Vec<u64> =
                naive.values().map(|members| members.len() as u64).collect();
            expected.sort_unstable();
            prop_assert_eq!(sizes(&pairs, 401, 4), (0, expected));
        }
    }

    #[test]
    fn no_group_passes_for_larger_than_it_is() {
        for table in 0..20_u64 {
            let members = 5000 + table * 911;
            let pairs: Vec<(u64, u64)> = (0..members)
                .flat_map(|member| [(table, member), (table + 100, member % 3)])
                .collect();
            let (level, found) = sizes(&pairs, 1024, 128);
            assert_eq!((level, found[0]), (0, 3), "small groups stay exact");
            assert!((members / 2..=members).contains(&found[1]), "{} of {members}", found[1]);
        }
    }
}
