//! The records that a query selects.
//!
//! Conditions were [worked out](crate::prepared) for each distinct value, so a record is selected
//! by its codes alone.

use std::borrow::Cow;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use foldhash::fast::RandomState;
use medveil_deid_core::cell;
use medveil_deid_core::detect::ColumnFinding;
pub(crate) use medveil_deid_core::input::headers::find;
use medveil_deid_core::study::Prf;
use medveil_deid_core::utility::Column;
use medveil_run::TableColumns;

use crate::error::JobError;
use crate::input::completion;
use crate::people::{self, People, Share, ShareKey, UNRELEASED};
use crate::prepared::holds;
use crate::question::{Condition, Question};
use crate::version::Version;

/// Whether a file or sheet is the table with this name.
pub(crate) fn is_called(file: &str, table: &str) -> bool {
    let last = file.rsplit('/').next().unwrap_or(file);
    let stem = last.split_once('.').map_or(last, |(stem, _)| stem);
    [file, last, stem].contains(&table)
}

pub(crate) fn table_of<'a>(
    tables: &'a [TableColumns],
    name: &str,
) -> Result<&'a TableColumns, JobError> {
    let found: Vec<&TableColumns> =
        tables.iter().filter(|table| is_called(&table.name, name)).collect();
    let list = |tables: &[&TableColumns]| {
        let names: Vec<String> = tables.iter().map(|table| format!("`{}`", table.name)).collect();
        names.join(", ")
    };
    match found[..] {
        [table] => Ok(table),
        [] => Err(JobError::NoTable {
            wanted: name.to_owned(),
            known: list(&tables.iter().collect::<Vec<_>>()),
        }),
        _ => Err(JobError::SeveralTables { wanted: name.to_owned(), files: list(&found) }),
    }
}

pub(crate) fn finding<'a>(
    found: &'a TableColumns,
    table: &str,
    column: &str,
) -> Result<&'a ColumnFinding, JobError> {
    find(&found.findings, column).ok_or_else(|| {
        let alike = |name: &&str| {
            let (a, b) = (name.to_lowercase(), column.to_lowercase());
            a.contains(&b) || b.contains(&a)
        };
        let near = found.findings.iter().map(|finding| finding.name.as_str()).find(alike);
        JobError::NoColumn {
            table: table.to_owned(),
            column: column.to_owned(),
            near: near.map(ToOwned::to_owned),
        }
    })
}

/// A table as a question sees it.
pub(crate) struct Seen<'a> {
    name: &'a str,
    pub(crate) table: &'a TableColumns,
}

impl<'a> Seen<'a> {
    pub(crate) fn new(tables: &'a [TableColumns], name: &'a str) -> Result<Seen<'a>, JobError> {
        Ok(Seen { name, table: table_of(tables, name)? })
    }

    /// The name of the table in the data. A question may spell it in several ways.
    pub(crate) fn file(&self) -> &'a str {
        &self.table.name
    }

    /// The name of a column in the data. A question may spell it in several ways.
    pub(crate) fn header(&self, name: &str) -> Result<&'a str, JobError> {
        Ok(&finding(self.table, self.name, name)?.name)
    }

    pub(crate) fn column(&self, name: &str) -> Result<&'a Column, JobError> {
        let name = &finding(self.table, self.name, name)?.name;
        let column = self.table.columns.iter().find(|(other, _)| other == name);
        column.map(|(_, column)| column).ok_or_else(|| JobError::NoColumn {
            table: self.name.to_owned(),
            column: name.clone(),
            near: None,
        })
    }

    pub(crate) fn patient_finding(&self) -> Option<&'a ColumnFinding> {
        find(&self.table.findings, completion::patient(&self.table.findings)?)
    }

    pub(crate) fn patients(&self, said: Option<&str>) -> Result<&'a Column, JobError> {
        let name = said.or_else(|| completion::patient(&self.table.findings));
        self.column(name.ok_or_else(|| JobError::NoPatient { table: self.name.to_owned() })?)
    }

    /// The rows for which all conditions hold.
    pub(crate) fn rows(
        &self,
        conditions: &[Condition],
        patients: &Column,
    ) -> Result<impl Iterator<Item = usize> + use<>, JobError> {
        let mut rows = vec![true; patients.rows()];
        for condition in conditions {
            let column = self.column(&condition.column)?;
            let holds = holds(condition, column)?;
            rows.iter_mut()
                .zip(&column.codes)
                .for_each(|(row, code)| *row &= holds[*code as usize]);
        }
        Ok(rows.into_iter().enumerate().filter_map(|(row, holds)| holds.then_some(row)))
    }
}

/// The selected records.
#[derive(Clone)]
pub(crate) struct Selection {
    /// The patient and the row of each record, in the order of patients, then of rows.
    pub(crate) records: Vec<(u32, u32)>,
    /// The fingerprint of each patient.
    pub(crate) fingerprints: Vec<u64>,
    /// Records without a patient. They are left out.
    pub(crate) nobody: u64,
    pub(crate) share_key: ShareKey,
    pub(crate) released: Released,
    pub(crate) version: Version,
}

/// The fingerprints of the patients whose records the recipient has.
pub(crate) type Released = Arc<HashSet<u64, RandomState>>;

impl Selection {
    /// Selects the records of a question. `key` makes the fingerprints of patients.
    pub(crate) fn new(
        question: &Question,
        tables: &[TableColumns],
        key: &Prf,
    ) -> Result<Selection, JobError> {
        Selection::with_fingerprints(question, tables, key, |id| people::fingerprint(key, id))
    }

    /// Like [`new`](Selection::new), with other fingerprints than those of the history.
    pub(crate) fn with_fingerprints(
        question: &Question,
        tables: &[TableColumns],
        key: &Prf,
        fingerprint: impl Fn(&str) -> u64,
    ) -> Result<Selection, JobError> {
        let seen = Seen::new(tables, &question.from)?;
        let patients = seen.patients(question.patient.as_deref())?;
        let mut selection = Selection {
            records: Vec::new(),
            fingerprints: Vec::new(),
            nobody: 0,
            share_key: ShareKey::new(key),
            released: Released::default(),
            version: Version::of_selection(question, tables)?,
        };
        // Several labels may be one patient. Only those of selected records are looked at.
        let mut numbers: HashMap<Cow<'_, str>, u32, RandomState> =
            HashMap::with_capacity_and_hasher(patients.labels.len(), RandomState::default());
        let mut of_label: Vec<Option<Option<u32>>> = vec![None; patients.labels.len()];
        for row in seen.rows(&question.conditions, patients)? {
            let label = patients.codes[row] as usize;
            let patient = *of_label[label].get_or_insert_with(|| {
                let identity = cell::identity(&patients.labels[label]);
                (!cell::is_missing(&identity)).then(|| {
                    *numbers.entry(identity).or_insert_with_key(|identity| {
                        selection.fingerprints.push(fingerprint(identity));
                        selection.fingerprints.len() as u32 - 1
                    })
                })
            });
            match patient {
                Some(patient) => selection.records.push((patient, row as u32)),
                None => selection.nobody += 1,
            }
        }
        let cohorts = [(true, &question.patients_with), (false, &question.patients_without)];
        for (is_with, cohort) in
            cohorts.iter().flat_map(|(with, cohorts)| cohorts.iter().map(move |of| (*with, of)))
        {
            let other = Seen::new(tables, &cohort.table)?;
            let theirs = other.patients(None)?;
            let mut occurs = vec![false; theirs.labels.len()];
            other.rows(&cohort.conditions, theirs)?.for_each(|row| {
                occurs[theirs.codes[row] as usize] = true;
            });
            let mut is_in = vec![false; numbers.len()];
            for (label, _) in theirs.labels.iter().zip(occurs).filter(|(_, occurs)| *occurs) {
                if let Some(patient) = numbers.get(&*cell::identity(label)) {
                    is_in[*patient as usize] = true;
                }
            }
            selection.records.retain(|(patient, _)| is_in[*patient as usize] == is_with);
        }
        selection.sort();
        Ok(selection)
    }

    /// Puts the records in the order of the patients, by counting them. Rows keep their order.
    fn sort(&mut self) {
        if self.records.is_sorted() {
            return;
        }
        let mut places = vec![0_u32; self.fingerprints.len()];
        self.records.iter().for_each(|(patient, _)| places[*patient as usize] += 1);
        let mut next = 0;
        places.iter_mut().for_each(|place| next += std::mem::replace(place, next));
        let mut sorted = vec![(0, 0); self.records.len()];
        for record in &self.records {
            let place = &mut places[record.0 as usize];
            sorted[*place as usize] = *record;
            *place += 1;
        }
        self.records = sorted;
    }

    /// The records of each patient.
    pub(crate) fn by_patient(&self) -> impl Iterator<Item = &[(u32, u32)]> {
        self.records.chunk_by(|one, other| one.0 == other.0)
    }

    /// Adds a patient with their whole share to a set in which they are not yet.
    pub(crate) fn add(&self, people: &mut People, patient: u32, share: Share) {
        let fingerprint = self.fingerprints[patient as usize];
        people.add(fingerprint);
        people.add_share(&self.share_key, fingerprint, share);
        people.apart[UNRELEASED] += u64::from(!self.released.contains(&fingerprint));
    }

    /// Adds all patients to an empty set. `of_record` has the share of each of `records`.
    pub(crate) fn all(
        &self,
        mut people: People,
        mut of_record: impl Iterator<Item = Share>,
    ) -> People {
        people.version = self.version;
        for records in self.by_patient() {
            let share = of_record.by_ref().take(records.len()).fold(Share::default(), Share::and);
            self.add(&mut people, records[0].0, share);
        }
        people
    }

    /// The patients in each of some groups. `of_record` has the group of each of `records`.
    pub(crate) fn people(
        &self,
        groups: usize,
        of_record: impl Iterator<Item = usize>,
    ) -> Vec<People> {
        let (mut all, mut last) = (vec![People::default(); groups], vec![None; groups]);
        for ((patient, _), group) in self.records.iter().zip(of_record) {
            if last[group].replace(*patient) != Some(*patient) {
                self.add(&mut all[group], *patient, Share::default());
            }
        }
        all
    }

    /// The same, but only their numbers.
    pub(crate) fn patients(&self, groups: usize, of_record: impl Iterator<Item = u32>) -> Vec<u64> {
        let (mut counts, mut last) = (vec![0; groups], vec![None; groups]);
        for ((patient, _), group) in self.records.iter().zip(of_record) {
            let is_new = last[group as usize].replace(*patient) != Some(*patient);
            counts[group as usize] += u64::from(is_new);
        }
        counts
    }

    /// The label of each of `records` in a column.
    pub(crate) fn labels<'a>(&'a self, column: &'a Column) -> impl Iterator<Item = usize> + 'a {
        self.records.iter().map(|(_, row)| column.codes[*row as usize] as usize)
    }
}
