//! Counts the distinct values of a sensitive attribute in each class. The smallest number is the
//! table's *distinct l* (Machanavajjhala et al., *l-Diversity: privacy beyond k-anonymity*, ACM
//! TKDD 1(1), 2007, section 3).
//!
//! The definition assumes one record for each person. If a patient has several records, their
//! different values don't protect the patient. So a class is as diverse as the number of its
//! patients who can each get a value of their own. This is the largest matching between patients
//! and values. With one record for each patient, it equals the number of values.
//!
//! Up to [`COUNTED`] values are distinguished in a class. Two values have the same 32 bits with
//! probability 2^-32. That makes the count too small, never too large.

use borsh::{BorshDeserialize, BorshSerialize};

use super::tally::{FingerprintMap, under};

/// The highest number of distinct values that is counted. A class with this number may have more.
pub(crate) const COUNTED: usize = 8;

/// The distinct values of each class.
#[derive(Clone, Debug, BorshSerialize, BorshDeserialize)]
pub(crate) struct Diversity {
    classes: FingerprintMap<Values>,
    by_patient: bool,
}

/// The values of one class.
#[derive(Clone, Debug, BorshSerialize, BorshDeserialize)]
enum Values {
    /// The distinct values.
    Distinct { count: u8, values: [u32; COUNTED] },
    /// The distinct pairs of a patient and a value.
    Held(Vec<(u32, u32)>),
    /// At least [`COUNTED`] values.
    Enough,
    /// As `Held`, while there are few pairs. Most classes are small, and so need no memory of their
    /// own.
    Few { count: u8, pairs: [(u32, u32); FEW] },
}

/// The number of pairs that take as much memory as [`Values::Distinct`].
const FEW: usize = COUNTED / 2;

impl Diversity {
    pub(crate) fn new(by_patient: bool) -> Self {
        Diversity { classes: FingerprintMap::default(), by_patient }
    }

    /// Notes that a patient of `class` has `value`. Repeating that changes nothing.
    pub(crate) fn add(&mut self, class: u64, patient: u32, value: u32) {
        let values = self.classes.entry(class).or_insert_with(|| Values::none(self.by_patient));
        values.add(patient, value);
    }

    /// Forgets the classes that are not followed at this sampling level.
    pub(crate) fn sample(&mut self, level: u32) {
        self.classes.retain(|class, _| under(*class, level));
    }

    /// Adds the values of another part of the table.
    pub(crate) fn join(&mut self, part: Diversity) {
        self.classes.reserve(part.classes.len());
        for (class, theirs) in part.classes {
            let values = self.classes.entry(class).or_insert_with(|| Values::none(part.by_patient));
            match theirs {
                Values::Distinct { count, values: known } => {
                    known[..usize::from(count)].iter().for_each(|value| values.add(0, *value));
                }
                Values::Held(patient_values) => {
                    patient_values.into_iter().for_each(|(who, it)| values.add(who, it))
                }
                Values::Few { count, pairs } => {
                    pairs[..usize::from(count)].iter().for_each(|(who, it)| values.add(*who, *it));
                }
                Values::Enough => *values = Values::Enough,
            }
        }
    }

    /// The lowest number of values in one of `classes`. It is 1 if no value of the class is known,
    /// because its records are then all alike.
    pub(crate) fn min(&self, classes: impl Iterator<Item = u64>) -> Option<u64> {
        let mut least = None;
        for class in classes {
            let count = self.classes.get(&class).map_or(1, Values::count) as u64;
            if count == 1 {
                return Some(1);
            }
            least = Some(least.map_or(count, |least: u64| least.min(count)));
        }
        least
    }
}

impl Values {
    fn none(by_patient: bool) -> Values {
        match by_patient {
            true => Values::Few { count: 0, pairs: [(0, 0); FEW] },
            false => Values::Distinct { count: 0, values: [0; COUNTED] },
        }
    }

    fn add(&mut self, patient: u32, value: u32) {
        match self {
            Values::Distinct { count, values } => {
                let known = usize::from(*count);
                if known < COUNTED && !values[..known].contains(&value) {
                    values[known] = value;
                    *count += 1;
                }
            }
            Values::Few { count, pairs } => match usize::from(*count) {
                known if pairs[..known].contains(&(patient, value)) => {}
                FEW => *self = Values::Held([&pairs[..], &[(patient, value)]].concat()),
                known => {
                    pairs[known] = (patient, value);
                    *count += 1;
                }
            },
            Values::Held(patient_values) => {
                // A patient with COUNTED values has one to spare, whichever values the others get.
                // The same holds for a value with COUNTED patients. More pairs change no matching,
                // so a class keeps fewer than COUNTED * COUNTED pairs.
                let full = |same: &dyn Fn(&(u32, u32)) -> bool| {
                    patient_values.iter().filter(|pair| same(pair)).count() >= COUNTED
                };
                if patient_values.contains(&(patient, value))
                    || full(&|pair| pair.0 == patient)
                    || full(&|pair| pair.1 == value)
                {
                    return;
                }
                patient_values.push((patient, value));
                if patient_values.len() % COUNTED == 0 && matching(patient_values) >= COUNTED {
                    *self = Values::Enough;
                }
            }
            Values::Enough => {}
        }
    }

    fn count(&self) -> usize {
        match self {
            Values::Distinct { count, .. } => usize::from(*count),
            Values::Held(patient_values) => matching(patient_values).min(COUNTED),
            Values::Few { count, pairs } => matching(&pairs[..usize::from(*count)]),
            Values::Enough => COUNTED,
        }
    }
}

/// The highest number of patients who can each get a value of their own.
fn matching(patient_values: &[(u32, u32)]) -> usize {
    let mut told: Vec<(u32, u32)> = Vec::with_capacity(COUNTED);
    let mut patients: Vec<u32> = patient_values.iter().map(|(patient, _)| *patient).collect();
    patients.sort_unstable();
    patients.dedup();
    patients
        .into_iter()
        .filter(|patient| assign_value(*patient, patient_values, &mut told, &mut Vec::new()))
        .count()
}

/// Gives a patient a value of his own. If all are taken, others change theirs (an augmenting path).
fn assign_value(
    patient: u32,
    patient_values: &[(u32, u32)],
    told: &mut Vec<(u32, u32)>,
    tried: &mut Vec<u32>,
) -> bool {
    for (_, value) in patient_values.iter().filter(|(other, _)| *other == patient) {
        if tried.contains(value) {
            continue;
        }
        tried.push(*value);
        match told.iter().position(|(_, taken)| taken == value) {
            None => {
                told.push((patient, *value));
                return true;
            }
            Some(at) => {
                if assign_value(told[at].0, patient_values, told, tried) {
                    told[at].0 = patient;
                    return true;
                }
            }
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn min(patient_values: &[(u32, u32)], by_patient: bool) -> u64 {
        let mut diversity = Diversity::new(by_patient);
        patient_values.iter().for_each(|(patient, value)| diversity.add(1, *patient, *value));
        diversity.min([1].into_iter()).unwrap()
    }

    #[test]
    fn the_values_of_one_patient_are_no_cover_for_himself() {
        let six_visits: Vec<(u32, u32)> = (0..6).map(|value| (0, value)).collect();
        assert_eq!((min(&six_visits, false), min(&six_visits, true)), (6, 1));
        // One patient has six diagnoses. The others share a single one.
        let others: Vec<(u32, u32)> = (1..5).map(|patient| (patient, 0)).collect();
        assert_eq!(min(&[six_visits, others].concat(), true), 2);
        assert_eq!(min(&[(0, 0), (1, 1), (2, 2)], true), 3);
    }

    /// Tries every assignment of values to patients.
    fn naive(patient_values: &[(u32, u32)], taken: &mut Vec<(u32, u32)>) -> u64 {
        let Some(((patient, value), rest)) = patient_values.split_first() else {
            return taken.len() as u64;
        };
        let without = naive(rest, taken);
        if taken.iter().any(|(p, v)| p == patient || v == value) {
            return without;
        }
        taken.push((*patient, *value));
        let with = naive(rest, taken);
        taken.pop();
        with.max(without)
    }

    proptest! {
        #[test]
        fn it_is_the_largest_matching(
            patient_values in prop::collection::vec((0_u32..5, 0_u32..5), 1..12),
        ) {
            prop_assert_eq!(min(&patient_values, true), naive(&patient_values, &mut Vec::new()));
        }

        #[test]
        fn order_does_not_matter_and_one_record_a_patient_counts_values(
            mut patient_values in prop::collection::vec((0_u32..20, 0_u32..14), 1..200),
        ) {
            let found = min(&patient_values, true);
            patient_values.reverse();
            prop_assert_eq!(min(&patient_values, true), found);
            let alone: Vec<(u32, u32)> = patient_values.iter().zip(0..).map(|((_, value), patient)|
                (patient, *value)).collect();
            prop_assert_eq!(min(&alone, true), min(&alone, false));
        }
    }
}
