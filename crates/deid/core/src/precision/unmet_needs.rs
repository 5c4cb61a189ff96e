//! Hands an unmet need from a refused run to its caller, who may not pass on the refusal's text.

use std::sync::{Arc, Mutex, PoisonError};

use super::Precision;

/// A need that the plan's privacy models leave unmet.
#[derive(Debug)]
pub struct UnmetNeed {
    pub name: String,
    /// The ways out: a variable with a coarser precision, or without any to take it off the list.
    pub changes: Vec<(String, Option<Precision>)>,
    /// A further way out: so many patients wait for a later delivery.
    pub waiting: Option<u32>,
}

/// Where a run leaves its first unmet need. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct UnmetNeeds(Arc<Mutex<Option<UnmetNeed>>>);

impl UnmetNeeds {
    pub fn set(&self, need: Option<UnmetNeed>) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = need;
    }

    pub fn take(&self) -> Option<UnmetNeed> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).take()
    }
}
