//! The date offsets that patients have taken from their groups.
//!
//! A check of single records cannot derive them, and an auditor must not learn who else is in a
//! group. So a node's run notes the offsets, and a check is told those of its patients.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::sample::hash;

/// Offsets in days, by their [keys](GroupShifts::key).
#[derive(Default)]
pub struct GroupShifts(Mutex<BTreeMap<u64, i32>>);

impl GroupShifts {
    pub fn new(days: BTreeMap<u64, i32>) -> GroupShifts {
        GroupShifts(Mutex::new(days))
    }

    /// Names a patient's offset under the settings of one shift. Nodes store these keys.
    pub fn key(patient: &str, max_days: u64, keep_weekday: bool) -> u64 {
        hash(&format!("{max_days} {keep_weekday} {patient}"))
    }

    pub fn is_empty(&self) -> bool {
        self.lock().is_empty()
    }

    pub fn get(&self, key: u64) -> Option<i32> {
        self.lock().get(&key).copied()
    }

    pub fn note(&self, key: u64, days: i32) {
        self.lock().insert(key, days);
    }

    pub fn take(&self) -> BTreeMap<u64, i32> {
        std::mem::take(&mut self.lock())
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, i32>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
