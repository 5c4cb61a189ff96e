//! Finds the records that a refusal concerns: by the spelling of its id, and by the patient index.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use medveil_deid_core::cell::identity;
use medveil_ledger::AccountId;

use super::{Spellings, loose};
use crate::custodian::Custodian;
use crate::error::CustodianError;
use crate::interrupt::Interrupt;
use crate::ledger::Ledger;
use crate::persons::Person;
use crate::store::{Store, StoreError};
use crate::vault::Vault;

const INDEXED_NUMBERS: &str = "SELECT DISTINCT number FROM person";

/// The person behind the id on a refusal.
pub(super) struct Refuser {
    pub(super) person: Person,
    /// Those of the person's numbers that the id itself names.
    pub(super) named: BTreeSet<String>,
    /// Whether the datasets have the person now, or a steward has named them.
    pub(super) is_found: bool,
}

/// Refusers by the ids on their refusals.
pub(super) type Refusers = BTreeMap<String, Refuser>;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Resolves the ids on refusals. The spellings also cover the ids `others`.
    pub(super) fn find_refusers<'a>(
        &self,
        ids: &BTreeSet<&str>,
        others: impl Iterator<Item = &'a str>,
    ) -> Result<(Refusers, Spellings), CustodianError> {
        let mut wanted: BTreeSet<String> = others.map(str::to_owned).collect();
        for typed in ids {
            let Person { numbers, possible } = self.store.person([(*typed).to_owned()])?;
            wanted.extend(numbers.into_iter().chain(possible));
        }
        let mut spellings = self.spellings(wanted.iter().map(String::as_str))?;
        let (searched, mut persons) = (wanted.len(), Vec::new());
        for typed in ids {
            let named = self.patient_ids(typed, &spellings)?;
            let mut person =
                self.store.person(named.iter().cloned().chain([(*typed).to_owned()]))?;
            person.numbers.retain(|number| number != typed && !named.contains(number));
            wanted.extend(person.numbers.iter().chain(&person.possible).cloned());
            persons.push((*typed, named, person));
        }
        // A misspelt id has led to further numbers.
        if wanted.len() > searched {
            spellings = self.spellings(wanted.iter().map(String::as_str))?;
        }
        let mut refusers = Refusers::new();
        if persons.is_empty() {
            return Ok((refusers, spellings));
        }
        let former = self.store.former_spellings(&spellings)?;
        for (typed, named, mut person) in persons {
            person.numbers = self.record_numbers(person.numbers, &spellings)?;
            let is_found =
                !named.is_empty() || person.numbers.iter().any(|id| spellings.is_known(id));
            person.numbers.extend(named.iter().cloned());

            // A project may still deliver an export that spelt the numbers in another way.
            let earlier = person.numbers.iter().filter_map(|number| former.get(number)).flatten();
            let earlier = BTreeSet::from_iter(earlier.cloned());
            person.numbers.extend(earlier);
            refusers.insert(typed.to_owned(), Refuser { person, named, is_found });
        }
        Ok((refusers, spellings))
    }

    /// The ids of the patient whom an id names by its spelling, or by a steward's decision.
    pub(super) fn patient_ids(
        &self,
        typed: &str,
        spellings: &Spellings,
    ) -> Result<BTreeSet<String>, CustodianError> {
        let mut ids = self.store.assigned(typed)?;
        ids.extend(spellings.patient(typed).into_iter().map(str::to_owned));
        for stranger in self.store.split_from(typed)? {
            ids.remove(&stranger);
        }
        Ok(ids)
    }

    /// Those of a person's identifiers that have or had records, in all their spellings.
    pub(super) fn record_numbers(
        &self,
        identifiers: BTreeSet<String>,
        spellings: &Spellings,
    ) -> Result<BTreeSet<String>, CustodianError> {
        let mut numbers = BTreeSet::new();
        for id in identifiers {
            if spellings.is_known(&id) {
                numbers.extend(spellings.patient(&id).into_iter().map(str::to_owned));
            } else if self.store.has_had_records(&id)? {
                numbers.insert(id);
            }
        }
        Ok(numbers)
    }
}

impl Store {
    /// Whether an export has spelt the id behind one of these handles in another way.
    pub(super) fn has_other_spellings(&self, handles: &[AccountId]) -> Result<bool, StoreError> {
        let mut tied = HashMap::<String, Vec<String>>::new();
        for handle in handles {
            let mut query = self.db.prepare_cached("SELECT patient FROM tie WHERE handle = ?1")?;
            for patient in query.query_map([handle.0], |row| row.get::<_, String>(0))? {
                let id = identity(&patient?).into_owned();
                tied.entry(loose(&id).into_owned()).or_default().push(id);
            }
        }
        if tied.is_empty() {
            return Ok(false);
        }

        let mut statement = self.db.prepare(INDEXED_NUMBERS)?;
        for number in statement.query_map([], |row| row.get::<_, String>(0))? {
            let number = number?;
            if tied.get(&*loose(&number)).into_iter().flatten().any(|id| *id != number) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// For the ids that were searched, their spellings that only earlier exports had.
    pub(super) fn former_spellings(
        &self,
        present: &Spellings,
    ) -> Result<BTreeMap<String, Vec<String>>, StoreError> {
        let mut former = BTreeMap::<String, Vec<String>>::new();
        if present.is_empty() {
            return Ok(former);
        }
        let mut statement = self.db.prepare(INDEXED_NUMBERS)?;
        for number in statement.query_map([], |row| row.get::<_, String>(0))? {
            let number = number?;
            if present.is_known(&number) {
                continue;
            }
            for id in present.patient(&number) {
                if !self.split_from(id)?.contains(&number) {
                    former.entry(id.to_owned()).or_default().push(number.clone());
                }
            }
        }
        Ok(former)
    }
}
