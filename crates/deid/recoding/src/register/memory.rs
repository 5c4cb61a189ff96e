//! What a study remembers of all its deliveries, so that the next need not repeat them.

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_risk::{Arrival, Attendance, ClassShares, CumulativeRisk, Membership};

use super::{FrozenLabels, Roll, Spellings};
use crate::cohort::patient_key;

/// The part of a register that outlasts each delivery. It is empty if a stored register lacks it.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub struct StudyMemory {
    /// Everybody who was ever delivered, with the number of deliveries before their first.
    pub(super) intakes: BTreeMap<u64, u32>,
    /// The newcomers whom the last delivery has held back, sorted.
    pub waiting: Vec<u64>,
    pub spellings: Spellings,
    pub emptied: BTreeSet<EmptiedColumn>,
    pub risk: CumulativeRisk,
    /// The study's needs, as the text of their file.
    pub needs: String,
}

/// A column that a delivery has emptied to meet its limit.
#[derive(PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub enum EmptiedColumn {
    /// In any table, since the names of files often change from one export to the next.
    Named(String),
    /// A position in the flattened records of other formats.
    OfFormat(String, usize),
}

impl StudyMemory {
    pub fn is_empty(&self) -> bool {
        self.risk.deliveries == 0
    }

    /// When a patient without labels came. All newcomers come together.
    pub fn arrival(&self, patient: u64) -> Arrival {
        let intake = self.intakes.get(&patient_key(patient)).copied().unwrap_or(u32::MAX);
        Arrival { intake, cover: 1.0, class: None }
    }

    /// Adds the patients of a delivery, and compares them with the earlier ones.
    pub fn admit(&mut self, roll: &Roll, intake: u32) -> Attendance {
        let before = self.intakes.len() as u64;
        let present = roll.patients().count() as u64;
        // Inserting them in order would leave each node of the tree half empty.
        let newcomers = roll.patients().filter(|patient| !self.intakes.contains_key(patient));
        let mut newcomers = newcomers.map(|patient| (patient, intake)).collect();
        self.intakes.append(&mut newcomers);
        let absent = self.intakes.len() as u64 - present;
        Attendance { present, returning: before - absent, absent, ..Attendance::default() }
    }
}

impl FrozenLabels {
    /// Tells the class of each patient, which counts everybody who was ever delivered in it.
    pub fn memberships(&self) -> impl Fn(u64) -> Option<Arrival> {
        let parts = self.parts();
        move |patient| {
            let member = self.member(patient)?;
            let part = parts[member.class as usize];
            // A smaller part only lacks members who have left, or who are not in one of its tables.
            let size = if self.is_refined { part.size.max(self.class_size) } else { part.size };
            let membership = Membership { class: part.id, labelled: part.present, size };
            Some(Arrival { intake: self.class(member).intake, cover: 1.0, class: Some(membership) })
        }
    }

    /// What the classes alone find, if a delivery has the patients of this `roll`.
    pub fn class_shares(&self, roll: &Roll) -> Option<ClassShares> {
        // Sums of fractions must not depend on the order of a hash map.
        let mut classes: BTreeMap<u64, [f64; 2]> = BTreeMap::new();
        for member in &self.members {
            let [present, size] = classes.entry(self.class(member).group).or_default();
            *present += f64::from(roll.contains(member.patient));
            *size += 1.0;
        }
        let [mut patients, mut found, mut unseen] = [0.0_f64; 3];
        for [present, size] in classes.values() {
            patients += present;
            found += present / size;
            unseen += present * (size - present) / size;
        }
        let (all, count) = (self.members.len() as f64, classes.len() as f64);
        (!self.is_empty()).then(|| ClassShares {
            present: found / patients.max(1.0),
            absent: (count - found) / (all - patients).max(1.0),
            all: count / all,
            unseen: unseen / patients.max(1.0),
        })
    }
}
