//! Reads the columns that a query needs, and no others.

use std::collections::BTreeMap;
use std::path::PathBuf;

use medveil_cohort::{Column, ColumnType, SourceColumn};
use medveil_deid_core::cell::same_header;
use medveil_deid_core::code::calendar::Order;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::input::{MAX_TEXT_BYTES, read_text};
use medveil_deid_core::kind::{Class, Kind};
use medveil_errors::{Coded, Message, phrase};
use medveil_run::{self as dataset, DatasetError, TableColumns};
use medveil_schema::Schema;
use medveil_schema::variables::Place;
use medveil_table::{Filter, Job, Trouble};

use super::completion;
use super::fields::{Field, Input};
use super::placed::PlacedVariables;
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
    /// Those of each further analysis of a study.
    further: Vec<Records>,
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
        self.read_analyses(None, inputs, job)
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
        self.read_analyses(Some(patient), inputs, job)
    }

    fn read_analyses(
        &self,
        patient: Option<&str>,
        inputs: &[PathBuf],
        job: &Job<'_>,
    ) -> Result<Records, JobError> {
        let analyses = self.analyses()?;
        let limit = job.memory.saturating_mul(HELD) / analyses.len();
        let mut all = analyses
            .iter()
            .map(|query| Reader::new(query, inputs, patient)?.read(inputs, job, limit));
        let first = all.next().expect("a query has an analysis")?;
        Ok(Records { further: all.collect::<Result<_, _>>()?, ..first })
    }
}

impl Records {
    /// The [`tables`](Records::tables), and those of each further analysis of a study.
    pub fn all_tables(&self) -> impl Iterator<Item = &TableColumns> {
        self.tables.iter().chain(self.further.iter().flat_map(|records| &records.tables))
    }

    /// The ids of the patients in these records. Some may come several times.
    pub fn patient_ids(&self) -> impl Iterator<Item = &str> {
        let columns = self.all_tables().filter_map(|table| {
            let is_patient = |finding: &&ColumnFinding| finding.kind == Some(Kind::PatientId);
            table.column(&table.findings.iter().find(is_patient)?.name)
        });
        columns.flat_map(|column| &column.labels).map(String::as_str)
    }

    /// Each analysis of the query that has read these records, with its own.
    pub(crate) fn by_analysis(mut self, query: &Query) -> Result<Vec<(Query, Records)>, JobError> {
        let further = std::mem::take(&mut self.further);
        if further.len() != query.analysis.len() {
            let problem =
                phrase!("the records were read for another query", "这些记录是为另一查询读取的");
            return Err(JobError::question("analysis", problem));
        }
        Ok(query.analyses()?.into_iter().zip(std::iter::once(self).chain(further)).collect())
    }
}

impl From<Vec<TableColumns>> for Records {
    fn from(tables: Vec<TableColumns>) -> Records {
        Records { tables, metadata: Metadata::default(), further: Vec::new() }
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

    fn read(
        mut self,
        inputs: &[PathBuf],
        job: &Job<'_>,
        limit: usize,
    ) -> Result<Records, JobError> {
        self.metadata.date_order = job.hints.dates;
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
            let variables = self.variables(&table.name, &table.findings);
            let names = self.names(&table.name, variables.findings());
            let withheld = variables.read(&mut table, &names) as u64;
            let rows = rows.map(|rows| rows - withheld);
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
                if field.needs != Some(ColumnType::Key) {
                    self.check_readable(&found.name, finding)?;
                }
            }
        }
        let records = Records { tables, metadata: self.metadata, further: Vec::new() };
        records.check_fit(self.query).map(|()| records)
    }

    /// Refuses a variable that may identify patients, or whose cells hold one.
    fn check_readable(&self, file: &str, finding: &ColumnFinding) -> Result<(), JobError> {
        let name = &finding.name;
        let stated = self.metadata.stated(file, name).and_then(|entry| entry.kind);
        if finding.kind.into_iter().chain(stated).any(identifies) {
            return Err(JobError::Identifies { column: name.clone() });
        }
        let Some(model) = self.metadata.table(file) else { return Ok(()) };
        if model.is_described() && model.position(name).is_none() {
            let problem = phrase!(
                "it is new in {file}; its owner must confirm it with `medveil review`",
                "这是 {file} 新增的列；数据持有方须先用 `medveil review` 确认"
            );
            return Err(JobError::question(name, problem));
        }
        for (variable, place) in model.placed_in(name) {
            if matches!(place, Place::Json { .. }) {
                let problem = phrase!(
                    "its cells may have fields that nobody has confirmed; name a single field",
                    "其单元格可能含有未经确认的字段；请指定单个字段"
                );
                return Err(JobError::question(name, problem));
            }
            // The rows of a hidden item are already left out.
            if is_hidden(variable) && place.item_column().is_none() {
                return Err(JobError::Identifies { column: variable.name.clone() });
            }
        }
        Ok(())
    }

    /// Refuses a file without a column that tells its items or its keys apart.
    fn check_sources(&self, file: &str, findings: &[ColumnFinding]) -> Result<(), JobError> {
        let Some(model) = self.metadata.table(file) else { return Ok(()) };
        let items = model.placed().filter_map(|(_, place)| place.item_column());
        let keys = model.columns.iter().filter(|entry| entry.key.is_some()).chain(model.link());
        let mut needed = items.chain(keys.flat_map(medveil_schema::Column::needed_columns));
        match needed.find(|name| !findings.iter().any(|it| same_header(&it.name, name))) {
            Some(lost) => {
                Err(JobError::NoColumn { table: file.into(), column: lost.clone(), near: None })
            }
            None => Ok(()),
        }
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
        let patient = Some(self.patient(file, findings).unwrap_or_default());
        let mut filter = Filter { most: Some(limit), patient, ..Filter::default() };
        let variables = self.variables(file, findings);
        let wanted = self.names(file, variables.findings());
        if !variables.are_plain(&wanted) {
            return (variables.sources(&wanted), filter);
        }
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
            let fields = self.headers(file, findings);
            filter.narrow = self.patient(file, findings).filter(|name| !fields.contains(name));
        }
        (wanted, filter)
    }

    fn variables(&self, file: &str, findings: &[ColumnFinding]) -> PlacedVariables {
        PlacedVariables::new(self.metadata.table(file), findings).withholding(is_hidden)
    }

    /// The variables that the query names in a file, their units, and the patient.
    fn names(&self, file: &str, findings: &[ColumnFinding]) -> Vec<String> {
        let mut names = self.headers(file, findings);
        names.extend(self.unit_columns(file, findings).into_values());
        names.extend(self.patient(file, findings).filter(|_| !self.uses(file).is_empty()));
        names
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
        let guessed = completion::patient(findings).or(proposed);
        let is_open = !self.metadata.table(file).is_some_and(medveil_schema::Table::is_described);
        header(findings, named.or(stated).or(guessed.filter(|_| is_open))?)
    }

    /// For each numeric column, the column with its units.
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
        let TableColumns { name: file, findings, columns, .. } = table;
        self.check_sources(file, findings)?;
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

fn identifies(kind: Kind) -> bool {
    matches!(kind.class(), Class::DirectIdentifier | Class::FreeText)
}

fn is_hidden(variable: &medveil_schema::Column) -> bool {
    variable.remove || variable.kind.is_some_and(identifies)
}
