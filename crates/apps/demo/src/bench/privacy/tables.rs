//! The synthetic hospital's tables, raw or released.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::utility::Column;
use medveil_steward::failure::Failure;
use medveil_table::{Codec, Filter, Hints, Job};

/// The files of the hospital. The first is also released on its own.
pub(super) const FILES: [&str; 5] =
    ["visits.csv", "patients.csv", "diagnoses.csv", "medications.csv", "labs.csv"];

/// All tables. Those that are not released are empty.
#[derive(Default)]
pub(super) struct Tables {
    pub(super) visits: Table,
    pub(super) patients: Table,
    pub(super) diagnoses: Table,
    pub(super) medications: Table,
    pub(super) labs: Table,
}

impl Tables {
    pub(super) fn read(folder: &Path) -> Result<Tables, Failure> {
        let [visits, patients, diagnoses, medications, labs] = FILES.map(|file| {
            let path = folder.join(file);
            if path.exists() { Table::read(&path) } else { Ok(Table::default()) }
        });
        Ok(Tables {
            visits: visits?,
            patients: patients?,
            diagnoses: diagnoses?,
            medications: medications?,
            labs: labs?,
        })
    }

    /// The tables in the order of [`FILES`].
    pub(super) fn all(&self) -> [&Table; 5] {
        [&self.visits, &self.patients, &self.diagnoses, &self.medications, &self.labs]
    }
}

/// Columns by name. A column that is not released reads as empty cells.
#[derive(Default)]
pub(super) struct Table(BTreeMap<String, Column>);

impl Table {
    pub(super) fn read(path: &Path) -> Result<Table, Failure> {
        let file = std::fs::File::open(path).map_err(Failure::unusable)?;
        let (input, rows) = (Codec::Csv.input(file), (1, &Filter::default()));
        let columns = medveil_table::select(input, &|_| true, rows, &job(&AtomicBool::new(false)));
        Ok(Table(columns.map_err(Failure::unusable)?.columns.into_iter().collect()))
    }

    #[cfg(test)]
    pub(super) fn from_rows(header: &str, rows: &[&str]) -> Table {
        let column = |c| Column::of(rows.iter().map(move |row| row.split(',').nth(c).unwrap()));
        Table(header.split(',').enumerate().map(|(c, name)| (name.into(), column(c))).collect())
    }

    pub(super) fn rows(&self) -> usize {
        self.0.values().next().map_or(0, |column| column.codes.len())
    }

    pub(super) fn cell(&self, name: &str, row: usize) -> &str {
        self.0.get(name).map_or("", |column| &column.labels[column.codes[row] as usize])
    }

    pub(super) fn column(&self, name: &str) -> impl Iterator<Item = &str> {
        (0..self.rows()).map(move |row| self.cell(name, row))
    }

    /// The rows that have each value of a column.
    pub(super) fn group_by(&self, name: &str) -> BTreeMap<&str, Vec<usize>> {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for row in 0..self.rows() {
            groups.entry(self.cell(name, row)).or_default().push(row);
        }
        groups
    }
}

/// The settings for reading and writing tables.
pub(super) fn job(cancelled: &AtomicBool) -> Job<'_> {
    Job {
        threads: medveil_steward::command::cores(),
        memory: 128 << 20,
        max_record: 4 << 20,
        hints: Hints::default(),
        cancelled,
        progress: &|_| (),
    }
}
