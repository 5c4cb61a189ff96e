//! Finds the patients whom an id names, although a spreadsheet or a typist has changed it.
//!
//! Two spellings can name one patient if they differ only in letter case, spaces, hyphens or the
//! leading zeros of a number. They name two patients if one table has both, as in a run.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap};

use medveil_ledger::OrganisationId;

use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError};
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, Reader};
use crate::preview::read_only;
use crate::settings::Settings;
use crate::vault::Vault;

/// The spellings that some ids have in a hospital's datasets.
#[derive(Default)]
pub struct Spellings {
    /// For each loose form, its spellings, each with the numbers of the tables that have it.
    found: HashMap<String, BTreeMap<String, BTreeSet<usize>>>,
    tables: usize,
    has_gaps: bool,
}

impl Spellings {
    /// Searches the datasets of a hospital for ids, which must be in normal form.
    ///
    /// # Errors
    /// [`CustodianError`] if the custodian's files cannot be used.
    pub fn search<'a>(
        settings: Settings,
        ledger: &dyn Reader,
        owner: OrganisationId,
        ids: impl IntoIterator<Item = &'a str>,
    ) -> Result<Self, CustodianError> {
        read_only(settings, ledger, owner)?.spellings(ids)
    }

    /// Whether every dataset could be read.
    pub fn is_complete(&self) -> bool {
        !self.has_gaps
    }

    /// Whether a dataset has exactly this id.
    pub fn is_known(&self, id: &str) -> bool {
        self.found.get(&*loose(id)).is_some_and(|spellings| spellings.contains_key(id))
    }

    /// The ids of the patient whom `id` names. Empty if it fits nobody, or several patients.
    pub fn patient(&self, id: &str) -> Vec<&str> {
        let Some(spellings) = self.found.get(&*loose(id)) else { return Vec::new() };
        let apart = |(one, tables): (&String, &BTreeSet<usize>)| {
            spellings.iter().all(|(other, theirs)| one == other || tables.is_disjoint(theirs))
        };
        match spellings.get(id) {
            Some(own) => spellings
                .iter()
                .filter(|(other, tables)| *other == id || tables.is_disjoint(own))
                .map(|(other, _)| other.as_str())
                .collect(),
            None if spellings.iter().all(apart) => spellings.keys().map(String::as_str).collect(),
            None => Vec::new(),
        }
    }

    fn wanting<'a>(ids: impl IntoIterator<Item = &'a str>) -> Self {
        let found = ids.into_iter().map(|id| (loose(id).into_owned(), BTreeMap::new())).collect();
        Self { found, ..Self::default() }
    }

    fn add_table<'a>(&mut self, ids: impl IntoIterator<Item = &'a str>) {
        for id in ids {
            let Some(spellings) = self.found.get_mut(&*loose(id)) else { continue };
            match spellings.get_mut(id) {
                Some(tables) => _ = tables.insert(self.tables),
                None => _ = spellings.insert(id.to_owned(), BTreeSet::from([self.tables])),
            }
        }
        self.tables += 1;
    }
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Searches the latest version of each dataset for ids.
    pub(super) fn spellings<'a>(
        &self,
        ids: impl IntoIterator<Item = &'a str>,
    ) -> Result<Spellings, CustodianError> {
        let mut spellings = Spellings::wanting(ids);
        if spellings.found.is_empty() {
            return Ok(spellings);
        }
        for (id, (settings, _)) in &self.datasets {
            let version = self.store.versions(settings.label)?.last().map_or(0, |last| last.0);
            let dataset = self.open_version(*id, version);
            match dataset.and_then(|dataset| self.patients_of(*id, &dataset)) {
                Ok(tables) => tables.iter().for_each(|rows| {
                    spellings.add_table(rows.iter().flatten().map(String::as_str));
                }),
                Err(JobError::Reason(_)) => spellings.has_gaps = true,
                Err(JobError::Error(error)) => return Err(error),
            }
        }
        Ok(spellings)
    }
}

/// The form that all spellings of an id share.
pub(crate) fn loose(id: &str) -> Cow<'_, str> {
    if let Some((issuer, number)) = id.split_once(':') {
        return Cow::Owned(format!("{}:{}", loose_number(issuer), loose_number(number)));
    }
    loose_number(id)
}

fn loose_number(id: &str) -> Cow<'_, str> {
    let is_dropped = |letter: char| letter.is_whitespace() || letter == '-';
    if !id.starts_with('0')
        && !id.contains(|letter: char| is_dropped(letter) || letter.is_lowercase())
    {
        return Cow::Borrowed(id);
    }
    let compact = id.replace(is_dropped, "").to_uppercase();
    match compact.bytes().all(|byte| byte.is_ascii_digit()) {
        true => Cow::Owned(compact.trim_start_matches('0').to_owned()),
        false => Cow::Owned(compact),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn patient(id: &str, tables: &[&[&str]]) -> String {
        let mut spellings = Spellings::wanting([id]);
        tables.iter().for_each(|table| spellings.add_table(table.iter().copied()));
        spellings.patient(id).join(" ")
    }

    #[test]
    fn an_id_names_its_patient_in_every_spelling() {
        assert_eq!(patient("4704", &[&["00004704", "00047040"]]), "00004704");
        assert_eq!(patient("004704", &[&["4704"]]), "4704");
        assert_eq!(patient("mz 73-001", &[&["MZ73001"]]), "MZ73001");
        assert_eq!(patient("004704", &[&["004704"], &["4704"]]), "004704 4704");
    }

    #[test]
    fn a_number_is_looked_up_with_its_issuer() {
        assert_eq!(patient("Checkups: 42", &[&["42"], &["checkups:0042"]]), "checkups:0042");
        assert_eq!(patient("42", &[&["checkups:42"]]), "");
    }

    #[test]
    fn two_spellings_in_one_table_are_two_patients() {
        assert_eq!(patient("42", &[&["42", "0042"], &["0042"]]), "42");
        assert_eq!(patient("042", &[&["42", "0042"]]), "");
    }

    #[test]
    fn other_differences_are_not_guessed() {
        assert_eq!(patient("P42", &[&["P0042", "42", "P420"]]), "");
    }
}
