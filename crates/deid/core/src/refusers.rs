//! The patients who have withdrawn from a study. Every format asks here before releasing a record.

use std::sync::Arc;

use medveil_persons::register::{Exclusion, PatientKey};

use crate::assess::person;
use crate::cell::identity;

/// The bit that sets the key of a patient apart from those of records without one.
pub const IS_PERSON: u64 = 1 << 63;

/// It is cheap to clone, and to ask while nobody has withdrawn.
#[derive(Clone, Debug, Default)]
pub struct Refusers(Option<Arc<Exclusion>>);

impl Refusers {
    pub fn new(exclusion: Exclusion) -> Refusers {
        Refusers((!exclusion.is_empty()).then(|| Arc::new(exclusion)))
    }

    /// `None` if nobody has withdrawn.
    #[inline]
    pub fn exclusion(&self) -> Option<&Exclusion> {
        self.0.as_deref()
    }

    /// Whether the patient with this canonical id has withdrawn.
    #[inline]
    pub fn contains(&self, patient: &str) -> bool {
        self.exclusion().is_some_and(|all| all.has_patient(patient_key(patient), patient))
    }
}

/// The key under which a study's registers know the patient with this canonical id.
pub fn patient_key(patient: &str) -> PatientKey {
    person(&identity(patient)) | IS_PERSON
}
