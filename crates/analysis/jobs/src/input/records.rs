//! Reads the columns that a query needs, and no others.

use std::collections::BTreeMap;
use std::path::PathBuf;

use medveil_cohort::{Column, ColumnType, SourceColumn};
use medveil_deid_core::code::calendar::Order;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::input::{MAX_TEXT_BYTES, read_text};
use medveil_deid_core::kind::{Class, Kind};
use medveil_errors::{Coded, Message, phrase};
use medveil_run::{self as dataset, DatasetError, TableColumns};
use medveil_schema::Schema;
use medveil_table::{Filter, Job, Trouble, subject_of};

use super::completion;
use super::fields::{Field, Input};
use crate::error::JobError;
use crate::prepared::holds_as_text;
use crate::query::Query;
use crate::question::Question;
use crate::selection::{Seen, find, finding, is_called, table_of};

/// The file in a dataset's folder in which its owner states patients, units and date orders.
pub const SCHEMA_FILE: &str = "schema.toml";

/// The columns of a table may take so many times the memory of the run.
const HELD: usize = 16;

/// The source data of one query at one hospital.
pub struct Records {
    /// The raw columns that the query needs.
    pub tables: Vec<TableColumns>,
    pub(super) metadata: Metadata,
}

/// What the dataset says about how its values are written.
#[derive(Default)]
pub(super) struct Metadata {
    schema: Schema,
    /// The order of `--date-order`. It overrides the schema.
    date_order: Order,
    /// The unit of each row, by file and numeric column.
    units: BTreeMap<(String, String), Column>,
}

/// Reads the columns that a question needs. Records that fail a condition on a text are left out,
/// so the result serves this question only. [`Query::read`] also keeps units and date orders.
///
/// # Errors
/// A table or column that is missing, a column that identifies people, an input that cannot be
/// read, and columns that take more than 16 times the memory of `job`.
pub fn read(
    question: &Question,
    inputs: &[PathBuf],
    job: &Job<'_>,
) -> Result<Vec<TableColumns>, JobError> {
    Ok(Query::from(question.clone()).read(inputs, job)?.tables)
}

impl Query {
    /// Reads the columns that the query needs, and the [`SCHEMA_FILE`] of each input folder.
    ///
    /// # Errors
    /// As for [`read`], and an invalid schema.
    pub fn read(&self, inputs: &[PathBuf], job: &Job<'_>) -> Result<Records, JobError> {
        Reader::new(self, inputs, None)?.read(inputs, job)
    }

    /// Like [`read`](Query::read), with the column of patient ids that the data's owner names.
    ///
    /// # Errors
    /// As for [`read`](Query::read).
    pub fn read_by_patient(
        &self,
        patient: &str,
        inputs: &[PathBuf],
        job: &Job<'_>,
    ) -> Result<Records, JobError> {
        Reader::new(self, inputs, Some(patient))?.read(inputs, job)
    }
}

impl From<Vec<TableColumns>> for Records {
    fn from(tables: Vec<TableColumns>) -> Records {
        Records { tables, metadata: Metadata::default() }
    }
}

impl Metadata {
    pub(super) fn column<'a>(
        &'a self,
        tables: &'a [TableColumns],
        field: &Field<'a>,
    ) -> Result<SourceColumn<'a>, JobError> {
        let seen = Seen::new(tables, field.table)?;
        let header = seen.header(field.column)?;
        let mut column = SourceColumn::new(seen.column(header)?);
        if let Some(table) = self.table(seen.file()) {
            column = column.with_schema(table, header);
        }
        let column = column.with_date_order(self.date_order);
        let units = self.units.get(&(seen.file().to_owned(), header.to_owned()));
        Ok(units.map_or(column, |units| column.with_units(units)))
    }

    pub(super) fn describes_dates(&self) -> bool {
        !self.schema.tables().is_empty() || self.date_order != Order::Undeclared
    }

    /// With several inputs, a file's name begins with its folder, which the schema leaves out.
    fn table(&self, file: &str) -> Option<&medveil_schema::Table> {
        self.schema.table(file).or_else(|| self.schema.table(file.split_once('/')?.1))
    }

    fn stated(&self, file: &str, header: &str) -> Option<&medveil_schema::Column> {
        self.table(file)?.columns.iter().find(|column| column.name == header)
    }
}

struct Reader<'a> {
    query: &'a Query,
    sources: Vec<Input<'a>>,
    metadata: Metadata,
    owners_patient: Option<&'a str>,
}

impl<'a> Reader<'a> {
    fn new(
        query: &'a Query,
        inputs: &[PathBuf],
        owners_patient: Option<&'a str>,
    ) -> Result<Self, JobError> {
        let mut tables = Vec::new();
        for path in inputs.iter().map(|input| input.join(SCHEMA_FILE)).filter(|file| file.is_file())
        {
            let invalid = |problem: Message| JobError::question(SCHEMA_FILE, problem);
            let text = read_text(&path, MAX_TEXT_BYTES).map_err(|it| invalid(it.to_message()))?;
            let schema = Schema::from_toml(&text).map_err(|error| invalid(error.to_message()))?;
            tables.extend_from_slice(schema.tables());
        }
        let metadata = Metadata { schema: Schema::new(tables), ..Metadata::default() };
        Ok(Reader { query, sources: query.sources(), metadata, owners_patient })
    }

    fn read(mut self, inputs: &[PathBuf], job: &Job<'_>) -> Result<Records, JobError> {
        self.metadata.date_order = job.hints.dates;
        let limit = job.memory.saturating_mul(HELD);
        let wanted = |file: &str, findings: &[ColumnFinding]| self.wanted(file, findings, limit);
        let counted =
            dataset::select_counted(inputs, &wanted, job).map_err(|error| match error {
                DatasetError::Table { error, .. }
                    if matches!(error.trouble, Trouble::TooMuchToHold { .. }) =>
                {
                    JobError::Memory { megabytes: limit / 1_000_000 }
                }
                other => other.into(),
            })?;
        let mut tables = Vec::new();
        for (mut table, rows) in counted {
            for finding in &mut table.findings {
                let entry = self.metadata.stated(&table.name, &finding.name);
                completion::settle_kind(finding, entry);
            }
            if !table.columns.is_empty() {
                self.settle(&mut table, rows)?;
            }
            tables.push(table);
        }
        for Input { table, fields, .. } in &self.sources {
            let found = table_of(&tables, table)?;
            for field in fields {
                let finding = finding(found, table, field.column)?;
                let stated = self.metadata.stated(&found.name, &finding.name);
                let mut kinds = finding.kind.into_iter().chain(stated.and_then(|said| said.kind));
                let identifies =
                    |kind: Kind| matches!(kind.class(), Class::DirectIdentifier | Class::FreeText);
                if field.needs != Some(ColumnType::Key) && kinds.any(identifies) {
                    return Err(JobError::Identifies { column: field.column.to_owned() });
                }
                let model = self.metadata.table(&found.name);
                let mut within = model.into_iter().flat_map(|it| it.placed_in(&finding.name));
                let hidden = within.find(|(it, _)| it.remove || it.kind.is_some_and(identifies));
                if let Some((variable, _)) = hidden.filter(|_| field.needs != Some(ColumnType::Key))
                {
                    return Err(JobError::Identifies { column: variable.name.clone() });
                }
            }
        }
        let records = Records { tables, metadata: self.metadata };
        records.check_fit(self.query).map(|()| records)
    }

    fn uses(&self, file: &str) -> Vec<&Input<'a>> {
        self.sources.iter().filter(|input| is_called(file, input.table)).collect()
    }

    /// The columns of a file that are read, and the records of which they are held.
    fn wanted(
        &self,
        file: &str,
        findings: &[ColumnFinding],
        limit: usize,
    ) -> (Vec<String>, Filter<'static>) {
        let uses = self.uses(file);
        let mut filter = Filter { most: Some(limit), ..Filter::default() };
        let mut wanted = self.headers(file, findings);
        wanted.extend(self.unit_columns(file, findings).into_values());
        let patient = self.patient(file, findings).filter(|_| !uses.is_empty());
        // A table that is used twice has other conditions each time.
        if let [input] = uses[..] {
            let columns = self.query.columns.keys();
            let declared: Vec<_> = columns.filter_map(|name| header(findings, name)).collect();
            for condition in &input.conditions {
                let raw = header(findings, &condition.column).filter(|raw| !declared.contains(raw));
                if let Some(column) = raw.filter(|_| condition.is_on_text()) {
                    filter.tests.push((column, Box::new(holds_as_text(condition))));
                }
            }
            filter.narrow = patient.clone().filter(|name| !wanted.contains(name));
        }
        wanted.extend(patient);
        (wanted, filter)
    }

    fn headers(&self, file: &str, findings: &[ColumnFinding]) -> Vec<String> {
        let fields = self.uses(file).into_iter().flat_map(|input| &input.fields);
        fields.filter_map(|field| header(findings, field.column)).collect()
    }

    /// The column of patient ids. The owner decides, then detection, and the researcher last.
    fn patient(&self, file: &str, findings: &[ColumnFinding]) -> Option<String> {
        let stated = self.metadata.table(file).and_then(|table| table.patient.as_deref());
        let proposed = self.query.question.patient.as_deref().filter(|name| {
            find(findings, name).is_some_and(|column| column.kind != Some(Kind::VisitNumber))
        });
        let is_replaced = |name: &str| stated.is_some() && find(findings, name).is_none();
        let named = self.owners_patient.filter(|name| !is_replaced(name));
        header(findings, named.or(stated).or(subject_of(findings)).or(proposed)?)
    }

    /// For each numeric column, the column with its units: by the schema, or else by its name.
    fn unit_columns(&self, file: &str, findings: &[ColumnFinding]) -> BTreeMap<String, String> {
        let with_units = |field: &Field<'_>| {
            let name = header(findings, field.column)?;
            let candidates = completion::unit_columns(self.metadata.table(file), &name);
            let units = candidates.iter().find_map(|unit| header(findings, unit))?;
            // An age in `days` may stand in a column of that name.
            (units != name).then_some((name, units))
        };
        (self.uses(file).into_iter().flat_map(|input| &input.fields))
            .filter(|field| matches!(field.column_type(), None | Some(ColumnType::Number)))
            .filter_map(with_units)
            .collect()
    }

    /// Sets the unit columns aside, and marks the patient column with the number of all rows.
    fn settle(&mut self, table: &mut TableColumns, rows: Option<u64>) -> Result<(), JobError> {
        let TableColumns { name: file, findings, columns } = table;
        let link = self.metadata.table(file).and_then(medveil_schema::Table::link);
        if link.is_some_and(|it| it.place.is_some() || !it.needed_columns().is_empty()) {
            let problem = phrase!(
                "the patient of {file} is not one whole cell; export it as a column of its own",
                "{file} 的患者编号不是一个完整的单元格；请将其单独导出为一列"
            );
            return Err(JobError::question("patient", problem));
        }
        let patient = self.patient(file, findings);
        let proposed = self.query.question.patient.as_ref().and_then(|name| header(findings, name));
        if let Some(proposed) = proposed.filter(|name| Some(name) != patient.as_ref()) {
            // Visits that count as patients would pass every threshold.
            let problem = phrase!(
                "`{proposed}` is not the patient column of {file}; its owner can set that in \
                 {SCHEMA_FILE}",
                "`{proposed}` 不是 {file} 的患者列；数据持有方可在 {SCHEMA_FILE} 中设置"
            );
            return Err(JobError::question("patient", problem));
        }
        let used = self.uses(file).first().map_or(&**file, |input| input.table);
        let patient = patient.ok_or_else(|| JobError::NoPatient { table: used.to_owned() })?;
        for (numbers, units) in self.unit_columns(file, findings) {
            if let Some((_, units)) = columns.iter().find(|(name, _)| *name == units) {
                self.metadata.units.insert((file.clone(), numbers), units.clone());
            }
        }
        let headers = self.headers(file, findings);
        columns.retain(|(name, _)| *name == patient || headers.contains(name));
        for finding in findings {
            if finding.name == patient {
                finding.kind = Some(Kind::PatientId);
                finding.statistics.rows = rows.unwrap_or(finding.statistics.rows);
            } else if finding.kind == Some(Kind::PatientId) {
                finding.kind = Some(Kind::UniqueId);
            }
        }
        Ok(())
    }
}

fn header(findings: &[ColumnFinding], name: &str) -> Option<String> {
    Some(find(findings, name)?.name.clone())
}
