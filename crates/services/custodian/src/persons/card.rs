//! Compares what a clerk reads on an ID card with the patient index, which has only hashes.

use medveil_protocol::build;
use medveil_protocol::front_desk::{CardCheck, CardMatch};

use medveil_persons::{Demographics, Directory as _};

use crate::store::{Store, StoreError};

impl Store {
    /// Compares a name and a birth date, each of which may be empty, with the records under a
    /// person's ids. One match is enough, since a name may have changed between two systems.
    pub(crate) fn check_card(
        &self,
        ids: &[String],
        name: &str,
        birth_date: &str,
    ) -> Result<CardCheck, StoreError> {
        let mut card = Demographics::default();
        card.add_name(name);
        card.add_birth(birth_date);

        let (mut names, mut births) = (Vec::new(), Vec::new());
        for id in ids {
            for entry in self.entries(id)? {
                names.extend(entry.name);
                births.extend(entry.birth);
            }
        }
        Ok(build!(CardCheck {
            name: compare(name, card.name, &names),
            birth_date: compare(birth_date, card.birth, &births)
        }))
    }
}

fn compare(typed: &str, hash: Option<i64>, known: &[i64]) -> CardMatch {
    match hash {
        _ if known.is_empty() => CardMatch::Unavailable,
        _ if typed.trim().is_empty() => CardMatch::NotGiven,
        Some(hash) if known.contains(&hash) => CardMatch::Same,
        _ => CardMatch::Different,
    }
}
