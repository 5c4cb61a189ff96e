//! Counts the patients behind the tuples of a table, if a patient may have several records.
//!
//! The number of records of two tuples can be added when they become one class. The number of
//! patients cannot, because a patient may have records in both. But most patients have all their
//! records in one tuple, and these can be added.
//!
//! For the other patients, their tuples are kept. Each of them counts once in a class, however many
//! of his tuples it has. As tuples merge at higher levels, fewer and fewer of these patients
//! remain.

use crate::groups::Groups;

/// The patients behind the entries of a table.
#[derive(Clone, Debug, Default)]
pub struct People {
    /// For each entry, the number of patients who have records in no other entry.
    settled: Vec<u32>,
    /// The entries of each other patient, one patient after the other. `ends` has the end of each
    /// patient's part.
    places: Vec<u32>,
    ends: Vec<u32>,
}

impl People {
    /// Takes the patients from `groups`. Their members are tuples, which `entry` maps to entries.
    pub fn new(entries: usize, groups: &Groups, entry: impl Fn(u64) -> u32) -> People {
        let mut people = People { settled: vec![0; entries], ..People::default() };
        let mut places = Vec::new();
        for members in groups.iter() {
            places.clear();
            places.extend(members.iter().map(|(_, place)| entry(*place)));
            people.add(&mut places);
        }
        people
    }

    fn add(&mut self, places: &mut Vec<u32>) {
        places.sort_unstable();
        places.dedup();
        match **places {
            [] => {}
            [only] => self.settled[only as usize] += 1,
            _ => {
                self.places.extend_from_slice(places);
                self.ends.push(self.places.len() as u32);
            }
        }
    }

    /// The same patients after each entry `e` has become part of entry `to[e]`.
    pub fn roll_up(&self, to: &[u32], entries: usize) -> People {
        let mut people = People { settled: vec![0; entries], ..People::default() };
        for (settled, to) in self.settled.iter().zip(to) {
            people.settled[*to as usize] += settled;
        }
        let mut places = Vec::new();
        for roamer in self.roamers() {
            places.clear();
            places.extend(roamer.iter().map(|entry| to[*entry as usize]));
            people.add(&mut places);
        }
        people
    }

    /// The number of patients with all their records in this entry.
    pub fn settled(&self, entry: usize) -> u32 {
        self.settled[entry]
    }

    /// The entries of each patient who has records in several.
    pub fn roamers(&self) -> impl Iterator<Item = &[u32]> {
        let starts = std::iter::once(0).chain(self.ends.iter().copied());
        starts.zip(&self.ends).map(|(start, end)| &self.places[start as usize..*end as usize])
    }

    /// The number of patients.
    pub fn count(&self) -> u64 {
        self.settled.iter().map(|n| u64::from(*n)).sum::<u64>() + self.ends.len() as u64
    }

    /// The patients with records in several entries, listed by entry. The first list has the start
    /// of each entry's part in the second one.
    pub fn by_entry(&self) -> (Vec<u32>, Vec<u32>) {
        let mut starts = vec![0_u32; self.settled.len() + 1];
        self.places.iter().for_each(|entry| starts[*entry as usize + 1] += 1);
        let mut sum = 0;
        for start in &mut starts {
            sum += *start;
            *start = sum;
        }
        let mut next = starts.clone();
        let mut roamers = vec![0; self.places.len()];
        for (number, places) in (0_u32..).zip(self.roamers()) {
            for entry in places {
                let at = &mut next[*entry as usize];
                roamers[*at as usize] = number;
                *at += 1;
            }
        }
        (starts, roamers)
    }

    /// The approximate size in bytes.
    pub fn bytes(&self) -> usize {
        (self.settled.len() + self.places.len() + self.ends.len()) * 4
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    /// Counts the patients of each entry one by one.
    fn sizes(people: &People, entries: usize) -> Vec<u32> {
        let mut sizes: Vec<u32> = (0..entries).map(|entry| people.settled(entry)).collect();
        people.roamers().flatten().for_each(|entry| sizes[*entry as usize] += 1);
        sizes
    }

    proptest! {
        #[test]
        fn a_patient_counts_once_in_what_his_records_have_become(
            records in prop::collection::vec((0_u64..40, 0_u64..12), 1..200),
            to in prop::collection::vec(0_u32..5, 12),
            then in prop::collection::vec(0_u32..3, 5),
        ) {
            let mut groups = Groups::new(1000, 1);
            records.iter().for_each(|(patient, tuple)| groups.add(*patient, *tuple));
            groups.settle();
            let people = People::new(12, &groups, |place| place as u32);
            let up = people.roll_up(&to, 5);
            let top = up.roll_up(&then, 3);
            let naive = |class: &dyn Fn(u64) -> u32, classes: u32| -> Vec<u32> {
                let seen: BTreeSet<(u32, u64)> =
                    records.iter().map(|(patient, tuple)| (class(*tuple), *patient)).collect();
                (0..classes).map(
                    |class| seen.iter().filter(|(c, _)| *c == class).count() as u32
                ).collect()
            };
            prop_assert_eq!(sizes(&people, 12), naive(&|tuple| tuple as u32, 12));
            prop_assert_eq!(sizes(&up, 5), naive(&|tuple| to[tuple as usize], 5));
            prop_assert_eq!(sizes(&top, 3), naive(&|tuple| then[to[tuple as usize] as usize], 3));
            prop_assert_eq!(
                top.count(),
                records.iter().map(|(patient, _)| patient).collect::<BTreeSet<_>>().len() as u64
            );
            let (starts, roamers) = people.by_entry();
            for entry in 0..12_usize {
                let of_entry = &roamers[starts[entry] as usize..starts[entry + 1] as usize];
                let expected: Vec<u32> = (0..).zip(people.roamers())
                    .filter(|(_, places)| places.contains(&(entry as u32))).map(|(n, _)| n)
                    .collect();
                prop_assert_eq!(of_entry, &expected[..]);
            }
        }
    }
}
