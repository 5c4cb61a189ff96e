//! The version of the data behind a figure, on which its cell-key noise depends.
//!
//! If noise depended on a cell's own patients alone, a withdrawal would change just the cells of
//! that patient, and so spell out their traits. A version covers all records of the tables, whether
//! a query selects them or not. So every cell gets fresh noise when anybody comes or goes, and
//! every cell that depends on a column does when a value in it changes. Unchanged data keep their
//! noise, in whatever order or format they are exported.

use medveil_run::TableColumns;

use crate::counts::Tally;
use crate::error::JobError;
use crate::people::digest;
use crate::question::{Condition, Question};
use crate::selection::Seen;
use crate::totals::Key;

#[derive(Clone, Copy, Default)]
pub(crate) struct Version {
    /// Stands for the patients of the analysed table. No wording of a query changes it.
    pub(crate) population: u64,
    /// Stands for the values of the columns that decide about the figure.
    pub(crate) values: u64,
}

/// The versions of a table's figures. A total does not depend on the column that it sums over, so
/// it has the same noise in every table.
#[derive(Default)]
pub(crate) struct CellVersions {
    selection: Version,
    by: Vec<u64>,
    measures: Vec<u64>,
}

impl Version {
    /// The version of the records that a question selects.
    pub(crate) fn of_selection(
        question: &Question,
        tables: &[TableColumns],
    ) -> Result<Version, JobError> {
        let from = Seen::new(tables, &question.from)?;
        let mut version = Version { population: from.population(), values: 0 };
        version = version.with_conditions(&from, &question.conditions);
        for cohort in question.patients_with.iter().chain(&question.patients_without) {
            let other = Seen::new(tables, &cohort.table)?;
            version = version.with(other.population()).with_conditions(&other, &cohort.conditions);
        }
        Ok(version)
    }

    /// The version of a figure that also depends on a column, given its [`Seen::version`].
    #[must_use]
    pub(crate) fn with(self, column: u64) -> Version {
        Version { values: self.values.wrapping_add(column), ..self }
    }

    /// The version of a figure that depends on all columns that were read.
    #[must_use]
    pub(crate) fn with_all(self, tables: &[TableColumns]) -> Version {
        tables.iter().map(of_all_columns).fold(self, Version::with)
    }

    /// Both parts in one number.
    pub(crate) fn whole(self) -> u64 {
        self.population ^ self.values.rotate_left(32)
    }

    fn with_conditions(self, seen: &Seen<'_>, conditions: &[Condition]) -> Version {
        // A repeated condition has the same meaning, and so must have the same noise.
        let mut columns = Vec::from_iter(conditions.iter().map(|own| seen.version(&own.column)));
        columns.sort_unstable();
        columns.dedup();
        columns.into_iter().fold(self, Version::with)
    }
}

impl CellVersions {
    pub(crate) fn new(question: &Question, from: &Seen<'_>, selection: Version) -> CellVersions {
        let by = question.by.iter().map(|group| from.version(&group.column)).collect();
        let measures = question.measure.iter().map(|own| from.version(&own.column)).collect();
        CellVersions { selection, by, measures }
    }

    /// Gives the figures of a cell their versions.
    pub(crate) fn mark(&self, cell: &Key, tally: &mut Tally) {
        let columns = self.by.iter().zip(cell).filter(|(_, group)| group.is_some());
        let version = columns.map(|(column, _)| *column).fold(self.selection, Version::with);
        tally.people.version = version;
        for (amounts, column) in tally.measures.iter_mut().zip(&self.measures) {
            amounts.people.version = version.with(*column);
        }
    }
}

impl Seen<'_> {
    /// Stands for all values of a column. A computed one may depend on any other.
    pub(crate) fn version(&self, column: &str) -> u64 {
        let sketch = self.header(column).ok().and_then(|header| self.table.sketches.get(header));
        sketch.map_or_else(|| of_all_columns(self.table), digest)
    }

    fn population(&self) -> u64 {
        self.version(self.patient_finding().map_or("", |finding| &finding.name))
    }
}

fn of_all_columns(table: &TableColumns) -> u64 {
    table.sketches.values().map(digest).fold(0, u64::wrapping_add)
}
