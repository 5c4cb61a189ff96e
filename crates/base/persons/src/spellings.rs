//! Finds the patients whom an id names, although a spreadsheet or a typist has changed it.
//!
//! Two spellings can name one patient if they differ only in letter case, spaces, hyphens or the
//! leading zeros of a number. They name two patients if one table has both, as in a run.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use crate::number::loose;

/// The spellings that some ids have in a hospital's datasets.
#[derive(Default)]
pub struct Spellings {
    /// For each loose form, its spellings, each with the numbers of the tables that have it.
    found: HashMap<String, BTreeMap<String, BTreeSet<usize>>>,
    tables: usize,
    has_gaps: bool,
}

impl Spellings {
    /// Prepares the search for some ids, which must be in normal form.
    pub fn wanting<'a>(ids: impl IntoIterator<Item = &'a str>) -> Self {
        let found = ids.into_iter().map(|id| (loose(id).into_owned(), BTreeMap::new())).collect();
        Self { found, ..Self::default() }
    }

    /// Whether no id is wanted.
    pub fn is_empty(&self) -> bool {
        self.found.is_empty()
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

    /// Notes that a dataset could not be read.
    pub fn add_gap(&mut self) {
        self.has_gaps = true;
    }

    /// Searches the ids of one table.
    pub fn add_table<'a>(&mut self, ids: impl IntoIterator<Item = &'a str>) {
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
