//! Consent counts for dry runs, cached for a day.
//!
//! Researchers may not read these numbers, but a forecast depends on them: it says whether they
//! reach the contract's smallest cohort. With the present numbers, somebody who asks every minute
//! would see the minute in which one more patient agrees or withdraws. So each number is read once
//! a day, and asking again says nothing new.

use std::{
    collections::HashMap,
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

use medveil_ledger::{Key, state::key::Domain};

/// The time for which a number is kept.
pub(crate) const LIFETIME: Duration = Duration::from_secs(24 * 3600);

/// A value of the state, and the time at which it was read.
type Reading = (Instant, Option<Vec<u8>>);

/// The values of the state that say how many patients have agreed to a purpose at a hospital.
#[derive(Default)]
pub(crate) struct ConsentCounts(Mutex<HashMap<Key, Reading>>);

impl ConsentCounts {
    /// The value for a key of the state. It is `present`, unless another one was read today. Other
    /// keys always have their present value.
    pub(crate) fn of_today(
        &self,
        key: Key,
        present: Option<Vec<u8>>,
        now: Instant,
    ) -> Option<Vec<u8>> {
        if key.as_ref().first() != Some(&(Domain::Coverage as u8)) {
            return present;
        }
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let (since, value) = known.entry(key).or_insert_with(|| (now, present.clone()));
        if now.duration_since(*since) >= LIFETIME {
            (*since, *value) = (now, present);
        }
        value.clone()
    }
}

#[cfg(test)]
mod tests {
    use medveil_ledger::{OrganisationId, state::key, vocabulary::Purpose};

    use super::*;

    #[test]
    fn a_number_of_consents_changes_once_a_day_and_other_values_at_once() {
        let (counts, now) = (ConsentCounts::default(), Instant::now());
        let hospital = OrganisationId::new("hospital-1").unwrap();
        let key = key::coverage(&hospital, Purpose::DiseaseResearch);
        let at = |value, hours: u64| {
            counts.of_today(key, Some(vec![value]), now + Duration::from_secs(hours * 3600))
        };
        assert_eq!(at(1, 0), Some(vec![1]));
        assert_eq!(at(2, 23), Some(vec![1]));
        assert_eq!(at(3, 24), Some(vec![3]));
        assert_eq!(at(4, 47), Some(vec![3]));
        let other = Key::from_slice(&[Domain::Contract as u8, 1]).unwrap();
        assert_eq!(counts.of_today(other, Some(vec![1]), now), Some(vec![1]));
        assert_eq!(counts.of_today(other, None, now), None);
    }
}
