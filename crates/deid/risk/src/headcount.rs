//! Counts distinct patients in a bounded amount of memory, by adaptive sampling (Flajolet, 1990).

use borsh::{BorshDeserialize, BorshSerialize};
use foldhash::HashSet;
use medveil_anonymity::fingerprint::spread;
use medveil_deid_core::assess::{Accuracy, PatientCount};

/// Up to so many patients the count is exact. Above, its standard error is below 0.2 %.
const CAPACITY: usize = if cfg!(test) { 1 << 12 } else { 900_000 };

/// The result depends only on the set of patients, and not on their order.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct Headcount {
    kept: HashSet<u64>,
    /// One patient in `2^level` is kept.
    level: u32,
}

impl Headcount {
    pub(crate) fn extend(&mut self, patients: impl IntoIterator<Item = u64>) {
        for patient in patients {
            if is_kept(patient, self.level) {
                self.kept.insert(patient);
            }
            while self.kept.len() > CAPACITY {
                self.thin(self.level + 1);
            }
        }
    }

    pub(crate) fn merge(&mut self, mut other: Headcount) {
        if (other.level, other.kept.len()) > (self.level, self.kept.len()) {
            std::mem::swap(self, &mut other);
        }
        self.extend(other.kept);
    }

    /// `None` if there is no patient.
    pub(crate) fn total(&self) -> Option<PatientCount> {
        let count = (self.kept.len() as u64) << self.level;
        let accuracy = if self.level == 0 { Accuracy::Exact } else { Accuracy::Estimate };
        (count > 0).then_some(PatientCount { count, accuracy })
    }

    fn thin(&mut self, level: u32) {
        self.level = level;
        self.kept.retain(|patient| is_kept(*patient, level));
    }
}

fn is_kept(patient: u64, level: u32) -> bool {
    spread(patient).leading_zeros() >= level
}

#[cfg(test)]
mod tests {
    use super::*;

    fn total(parts: &[std::ops::Range<u64>]) -> PatientCount {
        let mut all = Headcount::default();
        for patients in parts {
            let mut part = Headcount::default();
            part.extend(patients.clone());
            all.merge(part);
        }
        all.total().unwrap()
    }

    #[test]
    fn each_patient_counts_once_however_the_tables_are_split() {
        let few = total(&[0..300, 200..500]);
        assert_eq!((few.count, few.accuracy), (500, Accuracy::Exact));
        let many = total(&[0..100, 0..20_000]);
        assert_eq!(many, total(&[9000..20_000, 0..3000, 2000..9000]));
        assert!(many.accuracy == Accuracy::Estimate && many.count.abs_diff(20_000) < 1500);
    }
}
