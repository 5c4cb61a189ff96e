//! All rows of a few patients, from which a steward previews the doctor's page.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::job::Job;
use medveil_drafting::source_dictionary::with_headers;
use medveil_intake::error::DatasetError;
use medveil_intake::request::Request;
use medveil_intake::table_cells;
use medveil_intake::terms::FileTerms;
use medveil_schema::{Cells, Column, Schema, Table};

use crate::{pipeline, prepare};

/// So many patients are taken from each table, so that every table has one to show.
const PATIENTS_PER_TABLE: usize = 3;
/// A column with more distinct values has no codes that a person would explain.
const MAX_CODES: usize = 24;
/// Bounds the memory for a code list, or for a number that very many rows share.
const MAX_ROWS: usize = 200_000;

/// The rows of some patients, the code lists, and the codes that each column uses.
pub struct SamplePatients {
    /// Their numbers.
    pub patients: Vec<String>,
    tables: Vec<SampledTable>,
}

struct SampledTable {
    file: String,
    headers: Vec<String>,
    /// Each with the position of its patient. A row of a code list has none.
    rows: Vec<(Option<usize>, Vec<String>)>,
    /// The distinct cells of each column, up to one more than [`MAX_CODES`].
    values: Vec<BTreeSet<String>>,
}

/// For each key, the position of the patient who has each of its values.
type KeyOwners = BTreeMap<String, BTreeMap<String, usize>>;

impl SamplePatients {
    /// Reads the rows of the patient with this number, or else of a few from each table.
    ///
    /// # Errors
    /// An input cannot be read, or the dictionary contradicts itself.
    pub fn read(
        request: &Request<'_>,
        job: &Job<'_>,
        patient: Option<&str>,
    ) -> Result<Self, DatasetError> {
        let mut sources = prepare::for_run(request, job)?;
        let (decision, samples) =
            pipeline::propose(request, &mut sources, None, &mut super::TableCache::default(), job)?;
        let models = decision.model.parents_first().unwrap_or_default();

        let mut patients = Vec::from_iter(patient.map(str::to_owned));
        for model in models.iter().filter(|_| patient.is_none()) {
            let Some(at) = model.patient.as_ref().and_then(|it| model.position(it)) else {
                continue;
            };
            let cells = samples.values(&model.file, at);
            let numbers = cells.iter().map(|cell| model.columns[at].identity(cell).into_owned());
            let numbers = BTreeSet::from_iter(numbers.filter(|number| !number.is_empty()));
            patients.extend(numbers.into_iter().take(PATIENTS_PER_TABLE));
        }
        patients.sort();
        patients.dedup();

        let (mut tables, mut keys) = (Vec::new(), KeyOwners::new());
        for model in models {
            let Some(source) = sources.files.iter().find(|it| it.name == model.file) else {
                continue;
            };
            let owners = match model.link() {
                Some(link) if model.through.is_none() => patients
                    .iter()
                    .map(|number| link.identity(number).into_owned())
                    .zip(0..)
                    .collect(),
                link => link.and_then(|it| keys.get(it.key.as_ref()?)).cloned().unwrap_or_default(),
            };
            let mut table = SampledTable::new(source.input_name(), model);
            let job = FileTerms::new(request, source, job).job(job);
            table_cells::read(source, &job, &mut |block| table.add(block, model, &owners))?;
            table.note_keys(model, &mut keys);
            tables.push(table);
        }
        Ok(Self { patients, tables })
    }

    /// The patient with the most rows in a file, or in all of them.
    pub fn fullest(&self, file: Option<&str>) -> Option<usize> {
        let mut counts = BTreeMap::<usize, usize>::new();
        let tables = self.tables.iter().filter(|table| file.is_none_or(|file| table.file == file));
        for patient in tables.flat_map(|table| &table.rows).filter_map(|(patient, _)| *patient) {
            *counts.entry(patient).or_default() += 1;
        }
        counts.into_iter().rev().max_by_key(|(_, count)| *count).map(|(patient, _)| patient)
    }

    /// All values of a column in the whole export, if they are few.
    pub fn codes(&self, file: &str, header: &str) -> Option<&BTreeSet<String>> {
        let table = self.tables.iter().find(|table| table.file == file)?;
        let values = &table.values[table.headers.iter().position(|own| own == header)?];
        (values.len() <= MAX_CODES).then_some(values)
    }

    /// Each table with a patient's rows, and with only what the dictionary says of its columns.
    pub fn tables(&self, dictionary: &Schema, patient: usize) -> Vec<(Table, Vec<Vec<String>>)> {
        let tables = self.tables.iter().map(|table| {
            let entry = dictionary.table(&table.file);
            let mut model = entry.map(|it| with_headers(it, &table.headers)).unwrap_or_default();
            let columns = table.headers.iter().map(|header| match model.position(header) {
                Some(at) => model.columns[at].clone(),
                None => medveil_drafting::source_dictionary::blank(header),
            });
            let columns: Vec<Column> = columns.collect();
            (model.file, model.columns) = (table.file.clone(), columns);
            let rows = table.rows.iter().filter(|(own, _)| own.is_none_or(|own| own == patient));
            (model, rows.map(|(_, cells)| cells.clone()).collect())
        });
        tables.collect()
    }
}

impl SampledTable {
    fn new(file: &str, model: &Table) -> Self {
        Self {
            file: file.to_owned(),
            headers: model.columns.iter().map(|column| column.name.clone()).collect(),
            rows: Vec::new(),
            values: vec![BTreeSet::new(); model.columns.len()],
        }
    }

    fn add(&mut self, block: &dyn Cells, model: &Table, owners: &BTreeMap<String, usize>) {
        let link = model.link().and_then(|link| model.position(&link.name));
        for row in 0..block.rows() {
            for (at, values) in self.values.iter_mut().enumerate() {
                if values.len() <= MAX_CODES && !values.contains(cell(block, row, at)) {
                    values.insert(cell(block, row, at).to_owned());
                }
            }
            let key = link.map(|at| model.columns[at].identity(cell(block, row, at)));
            let patient = key.and_then(|key| owners.get(&*key).copied());
            if (patient.is_some() || model.reference) && self.rows.len() < MAX_ROWS {
                let cells = (0..self.headers.len()).map(|at| cell(block, row, at).to_owned());
                self.rows.push((patient, cells.collect()));
            }
        }
    }

    fn note_keys(&self, model: &Table, keys: &mut KeyOwners) {
        for (at, column) in model.columns.iter().enumerate() {
            let Some(key) = &column.key else { continue };
            let values = self.rows.iter().filter_map(|(patient, cells)| {
                Some((column.identity(&cells[at]).into_owned(), (*patient)?))
            });
            keys.entry(key.clone()).or_default().extend(values.filter(|(it, _)| !it.is_empty()));
        }
    }
}

fn cell(block: &dyn Cells, row: usize, column: usize) -> &str {
    if column < block.columns() { block.text(row, column).trim() } else { "" }
}
