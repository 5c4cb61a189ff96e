//! A set of record numbers, held as ranges.
//!
//! The records of a patient mostly stand together. So a selection of patients from tens of millions
//! of records takes a few megabytes, where a list would take hundreds.

use std::fmt;
use std::ops::Range;

use serde::de::{Error as _, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Ascending record numbers. It is stored as a list, in which `[3, 6]` stands for `3, 4, 5`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecordSet {
    /// The first number of each range, and the count of the numbers before it.
    starts: Vec<(u64, u64)>,
    len: u64,
}

impl RecordSet {
    pub fn len(&self) -> u64 {
        self.len
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The number at this place in the set, counted from 0.
    pub fn get(&self, place: u64) -> Option<u64> {
        let at = self.starts.partition_point(|(_, before)| *before <= place).checked_sub(1)?;
        let (start, before) = self.starts[at];
        (place < self.len).then(|| start + (place - before))
    }

    pub fn contains(&self, number: u64) -> bool {
        let at = self.starts.partition_point(|(start, _)| *start <= number).checked_sub(1);
        at.is_some_and(|at| self.range(at).contains(&number))
    }

    pub fn iter(&self) -> impl Iterator<Item = u64> {
        self.ranges().flatten()
    }

    fn ranges(&self) -> impl Iterator<Item = Range<u64>> {
        (0..self.starts.len()).map(|at| self.range(at))
    }

    fn range(&self, at: usize) -> Range<u64> {
        let (start, before) = self.starts[at];
        let after = self.starts.get(at + 1).map_or(self.len, |(_, before)| *before);
        start..start + (after - before)
    }

    /// Appends a range. Returns `false` if it is empty, or begins before the last number so far.
    fn push(&mut self, range: Range<u64>) -> bool {
        let end = self.starts.last().map(|(start, before)| start + (self.len - before));
        if range.is_empty() || end.is_some_and(|end| range.start < end - 1) {
            return false;
        }
        if end != Some(range.start) {
            self.starts.push((range.start, self.len));
        }
        self.len += range.end - range.start;
        true
    }
}

/// # Panics
/// If a number is below the one before it.
impl FromIterator<u64> for RecordSet {
    fn from_iter<I: IntoIterator<Item = u64>>(numbers: I) -> Self {
        let mut set = RecordSet::default();
        for number in numbers {
            assert!(set.push(number..number + 1), "records are selected in their order");
        }
        set
    }
}

#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum Entry {
    Number(u64),
    Range(u64, u64),
}

impl Serialize for RecordSet {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.ranges().map(|Range { start, end }| {
            if end - start == 1 { Entry::Number(start) } else { Entry::Range(start, end) }
        }))
    }
}

impl<'de> Deserialize<'de> for RecordSet {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_seq(Entries)
    }
}

struct Entries;

impl<'de> Visitor<'de> for Entries {
    type Value = RecordSet;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list of record numbers and ranges")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut entries: A) -> Result<RecordSet, A::Error> {
        let mut set = RecordSet::default();
        while let Some(entry) = entries.next_element()? {
            let range = match entry {
                Entry::Number(number) => number..number.saturating_add(1),
                Entry::Range(start, end) => start..end,
            };
            if !set.push(range) {
                return Err(A::Error::custom("the record numbers do not ascend"));
            }
        }
        Ok(set)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_set_answers_like_the_list_of_its_numbers() {
        let list = [0, 3, 4, 5, 9, 11, 12];
        let set = RecordSet::from_iter(list);
        assert!(set.iter().eq(list));
        for number in 0..15 {
            assert_eq!(set.get(number), list.get(number as usize).copied());
            assert_eq!(set.contains(number), list.contains(&number));
        }
    }

    #[test]
    fn ranges_and_the_plain_lists_of_earlier_versions_are_read_alike() {
        let read = |text| serde_json::from_str::<RecordSet>(text).ok();
        let set = read("[0, 3, 4, 5, 9]").unwrap();
        assert_eq!(serde_json::to_string(&set).unwrap(), "[0,[3,6],9]");
        assert_eq!(read("[0,[3,6],9]"), Some(set));
        assert_eq!(["[2, 1]", "[[3, 3]]", "[[0, 5], 3]"].map(read), [None, None, None]);
    }
}
