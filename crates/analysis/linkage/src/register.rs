//! A hospital's patients and their linkage keys.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::io::{BufRead as _, BufReader};
use std::path::PathBuf;

use medveil_deid_core::cell;
use medveil_deid_core::code::calendar::{Date, Order};
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::input::headers;
use medveil_deid_core::input::value::DateFormat;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::linked_codes::KnownBy;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::utility::Column;
use medveil_run::formats::{Extent, Structure};
use medveil_run::{self as dataset, DatasetError, TableColumns};
use medveil_table::{Job, subject_of};
use serde::Serialize;

use crate::identity::{self, Inputs};
use crate::{LinkageError, patients_of_resource};

/// Patients by the hospital's own numbers.
pub type Patients = BTreeMap<String, Patient>;

/// The columns of a table of patients. Those that are not named are recognised.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Columns {
    /// The hospital's own number of the patient.
    pub subject: Option<String>,
    /// The resident identity number.
    pub id: Option<String>,
    pub name: Option<String>,
    /// The birth date.
    pub born: Option<String>,
}

/// A patient, with the inputs of the members' function. `Debug` shows nothing of them.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Patient {
    /// The input by identity number.
    pub by_id: Option<String>,
    /// The input by name and birth date.
    pub by_name: Option<String>,
    /// Whether records under this number have different identity numbers. Then none counts.
    pub is_contradictory: bool,
}

/// The patients of a table, which may have many records of each.
pub struct Register {
    /// The columns that were read.
    pub columns: Columns,
    /// The column of the hospital's own numbers.
    pub subject: ColumnFinding,
    /// The patients by these numbers.
    pub patients: Patients,
    /// The number of records that name no patient.
    pub unnamed: usize,
}

impl Register {
    /// Reads the one table of an input.
    ///
    /// # Errors
    /// [`LinkageError`]: it cannot be read, a column is missing, or nobody in it can be linked.
    pub fn read(input: PathBuf, named: &Columns, job: &Job<'_>) -> Result<Self, LinkageError> {
        let wanted = |_: &str, findings: &[ColumnFinding]| named.among(findings).names();
        let tables = dataset::columns(&[input], &wanted, job)?;
        let [table] = &tables[..] else { return Err(LinkageError::Tables(tables.len())) };
        let columns = named.among(&table.findings);
        let mut patients = Patients::new();
        let unnamed = add_table(&mut patients, table, &columns, job)?;
        if patients.values().all(|it| it.input().is_none()) {
            return Err(LinkageError::NoIdentity);
        }
        let subject = table.findings.iter().find(|it| Some(&it.name) == columns.subject.as_ref());
        let subject = subject.ok_or(LinkageError::NoSubject)?.clone();
        Ok(Self { columns, subject, patients, unnamed })
    }

    /// The different inputs of all patients, in an order that does not depend on the table's.
    pub fn inputs(&self) -> Vec<Vec<u8>> {
        let all = self.patients.values().flat_map(|it| it.by_id.iter().chain(&it.by_name));
        all.collect::<BTreeSet<_>>().into_iter().map(|it| it.as_bytes().to_vec()).collect()
    }
}

/// The patients in all inputs of a run that say who somebody is: tables with identity numbers, or
/// with names and birth dates, and `Patient` resources. Columns are recognised.
///
/// # Errors
/// An input cannot be read.
pub fn gather(inputs: &[PathBuf], plan: &Plan, job: &Job<'_>) -> Result<Patients, LinkageError> {
    let columns = |findings: &[ColumnFinding]| {
        let named = Columns { subject: plan.head.subject.clone(), ..Columns::default() };
        let mut columns = named.among(findings);
        let linked = || findings.iter().filter(|it| plan.links_column(&it.name, it.kind));
        let subject = linked().find(|it| Some(&it.name) == columns.subject.as_ref());
        columns.subject = Some(subject.or(linked().next())?.name.clone());
        let identifies = columns.id.is_some() || columns.name.is_some() && columns.born.is_some();
        identifies.then_some(columns)
    };
    let wanted =
        |_: &str, findings: &[ColumnFinding]| columns(findings).unwrap_or_default().names();
    let mut patients = Patients::new();
    // Files that are no tables are read below, or by the run.
    let (tables, _) = dataset::collect_skipped(|| dataset::columns(inputs, &wanted, job));
    for table in tables? {
        if let Some(columns) = columns(&table.findings) {
            add_table(&mut patients, &table, &columns, job)?;
        } else if let Some(column) = locally_coded(plan, &table.findings) {
            return Err(LinkageError::Rule(column));
        }
    }
    let found = dataset::Discovery::new(inputs).map_err(DatasetError::from)?;
    for source in found.ignore_skipped("the run names what it leaves out") {
        let facts = source.format.facts();
        if facts.structure != Structure::Resources {
            continue;
        }
        // JSON has no zero byte, so with it the file is one record.
        let end = if facts.extent == Extent::Single { 0 } else { b'\n' };
        let failed = |error| DatasetError::File { file: source.name.clone(), error };
        let mut file = BufReader::new(source.content().map_err(failed)?);
        let (mut record, longest) = (Vec::new(), job.max_record as u64);
        // A longer record is read in pieces, which are no JSON. The run then names it.
        let mut next = |record: &mut Vec<u8>| {
            record.clear();
            std::io::Read::take(&mut file, longest).read_until(end, record).map_err(failed)
        };
        while next(&mut record)? > 0 {
            for (id, inputs) in patients_of_resource(&record) {
                patients.entry(cell::identity(&id).into_owned()).or_default().add(inputs);
            }
        }
    }
    Ok(patients)
}

/// The patient's column of a table, if the plan links nothing there and gives it the hospital's own
/// pseudonyms. They would look like those of the study.
fn locally_coded(plan: &Plan, findings: &[ColumnFinding]) -> Option<String> {
    if findings.iter().any(|it| plan.links_column(&it.name, it.kind)) {
        return None;
    }
    let named = Columns { subject: plan.head.subject.clone(), ..Columns::default() };
    let subject = named.among(findings).subject?;
    let kind = findings.iter().find(|it| it.name == subject)?.kind;
    let rule = &plan.rules[plan.rule_for_column(&subject, kind)?];
    rule.action.pseudonyms().map(|_| subject)
}

/// Adds the patients of a table. Returns the number of records that name none.
fn add_table(
    patients: &mut Patients,
    table: &TableColumns,
    columns: &Columns,
    job: &Job<'_>,
) -> Result<usize, LinkageError> {
    let find = |name: &Option<String>| name.as_deref().map(|it| column(table, it)).transpose();
    let subjects = find(&columns.subject)?.ok_or(LinkageError::NoSubject)?;
    let (ids, names, births) = (find(&columns.id)?, find(&columns.name)?, find(&columns.born)?);
    let days = births.map(|births| days(births, job.hints.dates)).unwrap_or_default();
    let mut unnamed = 0;
    for row in 0..subjects.rows() {
        let subject = cell::identity(value(Some(subjects), row));
        if cell::is_missing(&subject) {
            unnamed += 1;
            continue;
        }
        let born = births.and_then(|births| days[births.codes[row] as usize]);
        let inputs = identity::inputs(value(ids, row), value(names, row), born);
        patients.entry(subject.into_owned()).or_default().add(inputs);
    }
    Ok(unnamed)
}

impl Patient {
    /// The input whose output gives the pseudonym.
    pub fn input(&self) -> Option<&str> {
        self.by_id.as_deref().or(self.by_name.as_deref())
    }

    /// The kind of that input.
    pub fn known_by(&self) -> KnownBy {
        match (&self.by_id, &self.by_name) {
            (Some(_), _) => KnownBy::Id,
            (None, Some(_)) => KnownBy::Name,
            (None, None) => KnownBy::Nothing,
        }
    }

    /// Takes in another record. The name beside an identity number has precedence.
    pub fn add(&mut self, (by_id, by_name): Inputs) {
        if self.is_contradictory || by_id.is_some() && self.by_id.is_some() && by_id != self.by_id {
            *self = Self { is_contradictory: true, ..Self::default() };
        } else if by_id.is_some() && self.by_id.is_none() {
            (self.by_id, self.by_name) = (by_id, by_name.or(self.by_name.take()));
        } else if self.by_name.is_none() {
            self.by_name = by_name;
        }
    }
}

impl Columns {
    fn names(self) -> Vec<String> {
        [self.subject, self.id, self.name, self.born].into_iter().flatten().collect()
    }

    fn among(&self, findings: &[ColumnFinding]) -> Columns {
        let chosen = |named: &Option<String>, kind| match named {
            Some(name) => {
                let found = headers::find(findings, name);
                Some(found.map_or(name, |it| &it.name).clone())
            }
            None => findings
                .iter()
                .find(|it| it.kind == kind && kind.is_some())
                .map(|it| it.name.clone()),
        };
        Columns {
            subject: chosen(&self.subject, None).or(subject_of(findings).map(str::to_owned)),
            id: chosen(&self.id, Some(Kind::CnResidentId)),
            name: chosen(&self.name, Some(Kind::PersonName)),
            born: chosen(&self.born, Some(Kind::BirthDate)),
        }
    }
}

impl fmt::Debug for Patient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Patient(..)")
    }
}

impl fmt::Debug for Register {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Register({} patients)", self.patients.len())
    }
}

pub(crate) fn column<'t>(table: &'t TableColumns, name: &str) -> Result<&'t Column, LinkageError> {
    let found = headers::find(&table.findings, name).and_then(|it| table.column(&it.name));
    let missing = || LinkageError::Column { file: table.name.clone(), column: name.to_owned() };
    found.ok_or_else(missing)
}

pub(crate) fn value(column: Option<&Column>, row: usize) -> &str {
    column.map_or("", |column| column.cell(row))
}

/// The day of each label. `03/04/1980` is read in the declared order, or in the only one that fits
/// the whole column.
fn days(column: &Column, declared: Order) -> Vec<Option<Date>> {
    let order = DateFormat::infer(&column.labels, declared).order();
    column.labels.iter().map(|text| medveil_persons::birth_day(text, order)).collect()
}
