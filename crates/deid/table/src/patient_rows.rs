//! Reads who the patients of a table are, for a study's register of withdrawals.

use std::collections::BTreeSet;

use borsh::{BorshDeserialize, BorshSerialize};
use foldhash::HashSet;
use medveil_anonymity::fingerprint::push;
use medveil_classifier::OwnColumns;
use medveil_deid_core::refusers::patient_key;
use medveil_persons::register::{NumberRole, Numbers, PatientKey, Record, Wanted};
use medveil_schema::{Cells, Index, Table};

/// The columns of a table that say who its patients are.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub struct PatientRows {
    pub own: OwnColumns,
    /// The name of the column with the patients' key. It may be in another table.
    pub key: String,
    /// The column from which the patients' pseudonyms are made, if the table has it.
    pub shown: Option<usize>,
}

/// A row of a wanted patient, and its value in the [shown](PatientRows::shown) column.
pub type FoundRow = (Record, String);

/// A table, with the way from its rows to their patients.
#[derive(Clone, Copy)]
pub struct LinkedTable<'a> {
    pub table: &'a Table,
    pub index: &'a Index,
    /// The canonical id of a patient's number, if that is another.
    pub canonical: &'a (dyn Fn(&str) -> Option<&'a str> + Sync),
}

impl PatientRows {
    /// Adds all numbers in a block. `seen` has the fingerprints of those that were added before.
    pub fn remember(
        &self,
        linked: LinkedTable<'_>,
        block: &dyn Cells,
        seen: &mut HashSet<u64>,
        numbers: &mut Numbers,
    ) {
        let Some((patients, codes)) = linked.patients(block) else { return };
        let filed = (numbers.source(&self.key), NumberRole::Filed);
        for (patient, number) in patients.iter().flatten() {
            if seen.insert(push(*patient, number)) {
                numbers.add(*patient, number, filed);
            }
        }

        for (at, role) in &self.own.numbers {
            let column = &linked.table.columns[*at];
            let (place, salt) = ((numbers.source(&column.name), *role), push(0, &column.name));
            let mut last = None;
            for (code, cell) in codes.iter().zip(block.texts(*at)) {
                let Some((patient, _)) = &patients[*code as usize] else { continue };
                let is_repeated = last.replace((code, cell)) == Some((code, cell));
                if !is_repeated && seen.insert(push(*patient ^ salt, cell)) {
                    numbers.add(*patient, &column.identity(cell), place);
                }
            }
        }
    }

    /// Adds the rows of a block that have a wanted number or patient.
    pub fn search(
        &self,
        linked: LinkedTable<'_>,
        block: &dyn Cells,
        wanted: &Wanted,
        found: &mut BTreeSet<FoundRow>,
    ) {
        let Some((patients, codes)) = linked.patients(block) else { return };
        let is_wanted = |(key, number): &(PatientKey, String)| {
            wanted.has_patient(*key) || wanted.has_number(number)
        };
        let by_code = Vec::from_iter(patients.iter().map(|it| it.as_ref().is_some_and(is_wanted)));
        let mut rows = Vec::from_iter(codes.iter().map(|code| by_code[*code as usize]));
        for (at, _) in self.own.numbers.iter().filter(|(_, role)| *role != NumberRole::Visit) {
            let (column, (values, codes)) = (&linked.table.columns[*at], block.dictionary(*at));
            let has_number = |value: &&str| wanted.has_number(&column.identity(value));
            let by_code = Vec::from_iter(values.iter().map(has_number));
            for (row, code) in rows.iter_mut().zip(&*codes) {
                *row |= by_code[*code as usize];
            }
        }

        for row in (0..rows.len()).filter(|row| rows[*row]) {
            if let Some(patient) = &patients[codes[row] as usize] {
                found.insert(self.read(linked.table, (block, row), patient));
            }
        }
    }

    fn read(
        &self,
        table: &Table,
        (block, row): (&dyn Cells, usize),
        (patient, number): &(PatientKey, String),
    ) -> FoundRow {
        let identity = |at: usize| table.columns[at].identity(block.text(row, at)).into_owned();
        let mut numbers = vec![(NumberRole::Filed, self.key.clone(), number.clone())];
        for (at, role) in &self.own.numbers {
            numbers.push((*role, table.columns[*at].name.clone(), identity(*at)));
        }
        let name = Vec::from_iter(self.own.name.iter().map(|at| block.text(row, *at).trim()));
        let record = Record {
            patient: *patient,
            file: table.file.clone(),
            numbers,
            name: name.join(" "),
            birth: self.own.birth.map_or("", |at| block.text(row, at)).to_owned(),
            pseudonym: String::new(),
        };
        (record, self.shown.map(identity).unwrap_or_default())
    }
}

/// Some patients with their numbers, and for each row the index of its own.
type BlockPatients = (Vec<Option<(PatientKey, String)>>, Vec<u32>);

impl LinkedTable<'_> {
    /// `None` if the block is malformed, which the release reports.
    pub fn patients(&self, block: &dyn Cells) -> Option<BlockPatients> {
        let link = self.table.link().filter(|_| block.columns() == self.table.columns.len())?;
        let (values, codes) = block.dictionary(self.table.position(&link.name)?);
        let patient = |cell: &str| {
            let number = self.index.patient(self.table, link, cell);
            let key = patient_key((self.canonical)(&number).unwrap_or(&number));
            (!number.is_empty()).then(|| (key, number.into_owned()))
        };
        Some((values.into_iter().map(patient).collect(), codes.into_owned()))
    }
}
