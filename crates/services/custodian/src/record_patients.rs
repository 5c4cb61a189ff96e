//! Finds the patient of every record of a dataset, also through other tables.
//!
//! A hospital has tens of millions of records. So each id is held once, and neighbouring records
//! of one patient share an entry.

use std::collections::{BTreeSet, HashMap};
use std::ops::Range;

use medveil_run::is_named_after;
use medveil_schema::Column;

use crate::layout::{Layout, SchemaFile, parents};
use crate::reason::Reason;
use crate::source::Dataset;

/// The patients of a dataset's records.
pub(crate) struct RecordPatients {
    ids: Vec<String>,
    /// For each file, indexes into `ids`.
    files: Vec<Runs<u32>>,
    /// For a table without a patient column, the file and record that give each row its patient.
    parents: Vec<Runs<(u32, u32)>>,
}

/// A value for each record, as runs: the end of each run, and its value.
#[derive(Clone)]
struct Runs<T>(Vec<(u32, Option<T>)>);

/// The patient and the first row of each value of a key; `None` if two patients have the value.
type KeyOwners = HashMap<String, Option<(u32, (u32, u32))>>;

impl RecordPatients {
    /// In tables, `named` is the patient column, unless the registered schema gives another way.
    pub(crate) fn read(dataset: &Dataset, named: &str) -> Result<Self, Reason> {
        let count = dataset.files.len();
        let (files, parents) = (vec![Runs(Vec::new()); count], vec![Runs(Vec::new()); count]);
        let mut found = RecordPatients { ids: Vec::new(), files, parents };
        let (mut numbers, mut waiting) = (HashMap::new(), Vec::new());
        for (at, (records, file)) in dataset.files.iter().zip(&dataset.schema).enumerate() {
            let Ok(length) = u32::try_from(records.len()) else {
                return Err(Reason::Source { fault: format!("{}: too many records", file.path) });
            };
            if let Some(link) = file.through(named) {
                waiting.push((at, link));
            } else if file.is_reference(named) {
                found.files[at].0.extend((length > 0).then_some((length, None)));
            } else {
                file.check_patient_column(named)?;
                records.each_patient(file.patient_column(named), |id| {
                    found.push(at, id, &mut numbers);
                })?;
            }
        }
        found.check_same_ids(&dataset.schema, named)?;
        while !waiting.is_empty() {
            found.follow_next_key(dataset, named, &mut waiting)?;
        }
        Ok(found)
    }

    /// The patient of one record.
    pub(crate) fn get(&self, file: usize, record: u64) -> Option<&str> {
        Some(&self.ids[self.files[file].get(record)? as usize])
    }

    /// The ranges of a file's neighbouring records with the same patient.
    pub(crate) fn runs(&self, file: usize) -> impl Iterator<Item = (Range<u64>, Option<&str>)> {
        let id = |number: u32| self.ids[number as usize].as_str();
        self.files[file].iter().map(move |(records, number)| (records, number.map(id)))
    }

    /// The file and record through which a row has its patient.
    pub(crate) fn parent(&self, file: usize, record: u64) -> Option<(usize, u64)> {
        self.parents[file].get(record).map(|(file, record)| (file as usize, record.into()))
    }

    /// Every patient once.
    pub(crate) fn ids(&self) -> impl Iterator<Item = &str> {
        self.ids.iter().map(String::as_str)
    }

    /// Every patient once, in the form of a single file's records.
    pub(crate) fn distinct(&self) -> [Vec<Option<String>>; 1] {
        [self.ids.iter().cloned().map(Some).collect()]
    }

    pub(crate) fn count(&self) -> usize {
        self.ids.len()
    }

    /// The patients of a file, each once. `None` stands for its records without one.
    pub(crate) fn distinct_in(&self, file: usize) -> Vec<Option<String>> {
        let patients: BTreeSet<_> = self.runs(file).map(|(_, patient)| patient).collect();
        patients.into_iter().map(|patient| patient.map(str::to_owned)).collect()
    }

    /// Refuses tables that are named after their only patient, since a release has their names.
    pub(crate) fn check_table_names(&self, schema: &[SchemaFile]) -> Result<(), Reason> {
        let is_personal = |(at, file): &(usize, &SchemaFile)| {
            let mut patients = self.runs(*at).filter_map(|(_, patient)| patient);
            file.layout().is_some_and(Layout::is_table)
                && patients.next().is_some_and(|first| {
                    patients.all(|other| other == first) && is_named_after(&file.path, first)
                })
        };
        match schema.iter().enumerate().filter(is_personal).count() {
            0 => Ok(()),
            count => Err(Reason::Source {
                fault: format!(
                    "tables that are named after their patient: {count}; a release would show \
                     these names, so put the rows of all patients into one table"
                ),
            }),
        }
    }

    /// [`distinct_in`](Self::distinct_in) for all files.
    pub(crate) fn by_file(&self) -> Vec<Vec<Option<String>>> {
        (0..self.files.len()).map(|file| self.distinct_in(file)).collect()
    }

    fn push(&mut self, file: usize, id: Option<&str>, numbers: &mut HashMap<String, u32>) {
        let last = self.files[file].0.last().and_then(|(_, number)| *number);
        let number = id.map(|id| {
            let repeated = last.filter(|last| self.ids[*last as usize] == id);
            repeated.or_else(|| numbers.get(id).copied()).unwrap_or_else(|| {
                let number = self.ids.len() as u32;
                self.ids.push(id.to_owned());
                numbers.insert(id.to_owned(), number);
                number
            })
        });
        self.files[file].push(number);
    }

    /// Finds the patients of the waiting tables that have one key, whose parents are known.
    fn follow_next_key(
        &mut self,
        dataset: &Dataset,
        named: &str,
        waiting: &mut Vec<(usize, &Column)>,
    ) -> Result<(), Reason> {
        let known = |link: &Column| {
            let mut known = parents(&dataset.schema, link, named);
            known.retain(|(parent, _)| waiting.iter().all(|(other, _)| other != parent));
            (!known.is_empty()).then(|| (link.key.clone(), known))
        };
        let Some((key, known)) = waiting.iter().find_map(|(_, link)| known(link)) else {
            let (path, column) = (&dataset.schema[waiting[0].0].path, &waiting[0].1.name);
            return Err(Reason::Source {
                fault: format!("{path}: `{column}` leads to no patient"),
            });
        };
        let mut owners = KeyOwners::new();
        for (parent, column) in known {
            self.add_owners(dataset, parent, column, &mut owners)?;
        }
        for (at, link) in waiting.extract_if(.., |(_, link)| link.key == key) {
            dataset.files[at].each_patient(&link.name, |cell| {
                let owner = cell.and_then(|cell| *owners.get(&*link.identity(cell))?);
                self.files[at].push(owner.map(|(patient, _)| patient));
                self.parents[at].push(owner.map(|(_, row)| row));
            })?;
        }
        Ok(())
    }

    fn add_owners(
        &self,
        dataset: &Dataset,
        parent: usize,
        column: &Column,
        owners: &mut KeyOwners,
    ) -> Result<(), Reason> {
        let mut record = 0;
        dataset.files[parent].each_patient(&column.name, |cell| {
            let value = cell.map(|cell| column.identity(cell)).filter(|value| !value.is_empty());
            if let Some((value, patient)) = value.zip(self.files[parent].get(record.into())) {
                let first = Some((patient, (parent as u32, record)));
                let owner = owners.entry(value.into_owned()).or_insert(first);
                // No consent can cover a visit that two patients have.
                owner.take_if(|(other, _)| *other != patient);
            }
            record += 1;
        })
    }

    /// Refuses an inferred patient column with another kind of id, whose rows would escape their
    /// patients' objections. At least half of the smaller set of ids must be in the other.
    fn check_same_ids(&self, schema: &[SchemaFile], named: &str) -> Result<(), Reason> {
        let (same, inferred): (Vec<_>, Vec<_>) =
            (0..schema.len()).partition(|at| schema[*at].patient_column(named) == named);
        if inferred.is_empty() {
            return Ok(());
        }
        let ids = |at: usize| self.files[at].0.iter().filter_map(|(_, number)| *number);
        let known: BTreeSet<_> = same.into_iter().flat_map(ids).collect();
        for at in inferred {
            let ids: BTreeSet<_> = ids(at).collect();
            if 2 * ids.intersection(&known).count() < ids.len().min(known.len().max(1)) {
                let (path, other) = (&schema[at].path, schema[at].patient_column(named));
                let fault = format!("{path}: no column `{named}`, and `{other}` has other ids");
                return Err(Reason::Source { fault });
            }
        }
        Ok(())
    }
}

impl<T: Copy + PartialEq> Runs<T> {
    /// Appends a record.
    fn push(&mut self, value: Option<T>) {
        let end = self.0.last().map_or(0, |(end, _)| *end) + 1;
        match self.0.last_mut() {
            Some(last) if last.1 == value => last.0 = end,
            _ => self.0.push((end, value)),
        }
    }

    fn get(&self, record: u64) -> Option<T> {
        self.0.get(self.0.partition_point(|(end, _)| u64::from(*end) <= record))?.1
    }

    fn iter(&self) -> impl Iterator<Item = (Range<u64>, Option<T>)> {
        let starts = std::iter::once(0).chain(self.0.iter().map(|(end, _)| *end));
        starts.zip(&self.0).map(|(start, (end, value))| (start.into()..u64::from(*end), *value))
    }
}
