//! Sliding windows of activity, such as one account's look-ups in the last hour.

use std::collections::VecDeque;

use borsh::{BorshDeserialize, BorshSerialize};

use crate::{
    alert::{Alert, Place},
    habit::Habit,
};

/// The highest number that a rule may ask for, and the number of acts that are told apart.
pub(crate) const MAX_COUNT: u32 = 256;

/// An act, or several old ones that are not told apart any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
struct Recent {
    time_ms: u64,
    at: Place,
    /// The value that is counted only once, such as a patient, or 0 if there is none.
    what: u64,
    count: u32,
}

/// The acts of a group, and what is known about it.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct Group {
    recent: VecDeque<Recent>,
    pub(crate) habit: Habit,
    /// The last alert about it.
    pub(crate) alert: Option<Alert>,
    pub(crate) last_ms: u64,
}

impl Group {
    /// Adds an act. With `what`, an earlier act with the same value does not count any more.
    pub(crate) fn add(&mut self, at: Place, time_ms: u64, what: Option<u64>) {
        if let Some(what) = what {
            self.forget(what);
        }
        self.recent.push_back(Recent { time_ms, at, what: what.unwrap_or_default(), count: 1 });
        if self.recent.len() > MAX_COUNT as usize
            && let Some(oldest) = self.recent.pop_front()
            && what.is_none()
            && let Some(next) = self.recent.front_mut()
        {
            next.count = next.count.saturating_add(oldest.count);
        }
    }

    /// Forgets the act with this value, if there is one.
    pub(crate) fn forget(&mut self, what: u64) {
        self.recent.retain(|recent| recent.what != what);
    }

    /// Forgets acts before a time, and returns how many remain.
    pub(crate) fn count_since(&mut self, from_ms: u64) -> u32 {
        while self.recent.front().is_some_and(|recent| recent.time_ms < from_ms) {
            self.recent.pop_front();
        }
        self.recent.iter().fold(0, |sum, recent| sum.saturating_add(recent.count))
    }

    /// The places of the newest acts, in the order of the chain.
    pub(crate) fn places(&self) -> Vec<Place> {
        let first = self.recent.len().saturating_sub(Alert::MAX_EVENTS);
        let mut places: Vec<Place> = self.recent.iter().skip(first).map(|it| it.at).collect();
        places.sort_unstable();
        places.dedup();
        places
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(height: u64) -> Place {
        Place { height, index: 0 }
    }

    #[test]
    fn what_is_counted_once_is_counted_once() {
        let mut group = Group::default();
        for (height, what) in [(1, 7), (2, 8), (3, 7), (4, 7)] {
            group.add(at(height), height, Some(what));
        }
        assert_eq!(group.count_since(0), 2);
        assert_eq!(group.places(), [at(2), at(4)]);
        assert_eq!(group.count_since(3), 1);
    }

    #[test]
    fn a_busy_group_is_counted_in_little_memory() {
        let mut group = Group::default();
        (1..=10_000).for_each(|height| group.add(at(height), height, None));
        assert_eq!((group.count_since(0), group.recent.len()), (10_000, MAX_COUNT as usize));
        assert_eq!(group.places().len(), Alert::MAX_EVENTS);
        (1..=10_000).for_each(|height| group.add(at(height), height, Some(height)));
        assert!(group.recent.len() <= MAX_COUNT as usize);
    }
}
