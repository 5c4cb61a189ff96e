//! Reads diagnoses and results out of a hospital's tables, for credentials.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;

use medveil_deid_core::cell;
use medveil_deid_core::code::calendar::Order;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::input::value::DateFormat;
use medveil_deid_core::input::{ReadReport, headers};
use medveil_deid_core::kind::Kind;
use medveil_deid_core::utility::Column;
use medveil_errors::phrase;
use medveil_facts::{Day, Record};
use medveil_identifiers::number::{Dressed, Mark};
use medveil_jobs::PlacedVariables;
use medveil_omop::{CODE_SYSTEM, test_name};
use medveil_run::{self as dataset, DatasetError, TableColumns};
use medveil_schema::Schema;
use medveil_schema::clinical::ClinicalRole::{Date, ItemCode, ItemName, OtherPerson, Unit, Value};
use medveil_schema::variables::Notation;
use medveil_table::Job;
use serde::Serialize;

use crate::completion;
use crate::credential_doubts::{Doubts, is_hedged};

/// The columns with the standard codes of the common model.
const MAPPED_TEST: &str = "measurement_source_value";
const MAPPED_DIAGNOSIS: &str = "condition_source_value";

/// The columns of tables. Those that are not named are recognised.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Columns {
    /// The column with the hospital's own numbers of patients.
    pub subject: Option<String>,
    /// Columns with codes of ICD-10.
    pub code: Vec<String>,
    /// Columns that name each row's test.
    pub test: Vec<String>,
    /// The column with each row's result.
    pub value: Option<String>,
    /// The column with each row's unit.
    pub unit: Option<String>,
    /// Columns with the results of the test that their header names, and their unit.
    pub measure: Vec<(String, String)>,
    /// The column with each row's date.
    pub date: Option<String>,
}

/// The records of some patients.
#[derive(Default)]
pub struct Found {
    /// The different records, by the patient's number.
    pub records: BTreeMap<String, BTreeSet<Record>>,
    /// The number of their cells that are not empty, and are no code or number.
    pub skipped: usize,
    /// The number of their rows with a record whose date is not empty, and is no day.
    pub undated: usize,
    /// The number of their rows that are suspected, ruled out or cancelled, and so left out.
    pub doubted: usize,
    /// The tables that were read.
    pub tables: Vec<Table>,
    /// The places of the unreadable cells.
    pub report: ReadReport,
}

/// A table, and its columns that were read.
#[derive(Serialize)]
pub struct Table {
    name: String,
    columns: Columns,
}

/// The reasons why no records can be read.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// An input is unreadable.
    #[error(transparent)]
    Dataset(#[from] DatasetError),
    /// A named column is in none of the tables.
    #[error("no table has a column `{0}`")]
    MissingColumn(String),
    /// No table has both a patient column and diagnoses or results.
    #[error("no table has patients with diagnoses or results")]
    NoRecords,
}

impl Found {
    /// Reads the records of the patients whose numbers are `wanted`.
    pub fn read(
        inputs: &[PathBuf],
        named: &Columns,
        wanted: &dyn Fn(&str) -> bool,
        job: &Job<'_>,
    ) -> Result<Self, ReadError> {
        Self::read_described(inputs, &Schema::default(), named, wanted, job)
    }

    /// The same by a source dictionary, which gives the columns that are not named.
    pub fn read_described(
        inputs: &[PathBuf],
        dictionary: &Schema,
        named: &Columns,
        wanted: &dyn Fn(&str) -> bool,
        job: &Job<'_>,
    ) -> Result<Self, ReadError> {
        let model = |file: &str, findings: &[ColumnFinding]| {
            completion::detected(file, findings, completion::find(dictionary, file))
        };
        let names = |file: &str, findings: &[ColumnFinding]| {
            let model = model(file, findings);
            let columns = named.among(findings, &model);
            let doubts = Doubts::new(&model, completion::find(dictionary, file));
            let mut names = Vec::from_iter(columns.names().cloned());
            names.extend(
                doubts
                    .headers()
                    .filter(|header| columns.names().all(|own| own != *header))
                    .cloned(),
            );
            names
        };
        let variables = |file: &str, findings: &[ColumnFinding]| {
            PlacedVariables::new(completion::find(dictionary, file), findings)
        };
        let sources = |file: &str, findings: &[ColumnFinding]| {
            let variables = variables(file, findings);
            variables.sources(&names(file, variables.findings()))
        };
        let mut tables = dataset::columns(inputs, &sources, job)?;
        for table in &mut tables {
            let variables = variables(&table.name, &table.findings);
            let names = names(&table.name, variables.findings());
            variables.read(table, &names);
        }
        let is_missing =
            |name: &&String| tables.iter().all(|it| headers::find(&it.findings, name).is_none());
        if let Some(name) = named.names().find(is_missing) {
            return Err(ReadError::MissingColumn(name.clone()));
        }
        let mut found = Found::default();
        for table in &tables {
            let model = model(&table.name, &table.findings);
            let columns = named.among(&table.findings, &model);
            let has_results = !columns.test.is_empty() && columns.value.is_some();
            let has_facts = has_results || !columns.code.is_empty() || !columns.measure.is_empty();
            if columns.subject.is_some() && has_facts {
                let stated = match columns.date.as_ref().and_then(|it| model.spelling(it)) {
                    Some(Notation::Order(order)) => Some(*order),
                    _ => model.date_order,
                };
                let stated = stated.filter(|_| job.hints.dates == Order::Undeclared);
                let order = stated.unwrap_or(job.hints.dates);
                let doubts = Doubts::new(&model, completion::find(dictionary, &table.name));
                found.add(table, &model, &columns, &doubts, wanted, order);
                found.tables.push(Table { name: table.name.clone(), columns });
            }
        }
        if found.tables.is_empty() {
            return Err(ReadError::NoRecords);
        }
        Ok(found)
    }

    fn add(
        &mut self,
        table: &TableColumns,
        model: &medveil_schema::Table,
        named: &Columns,
        doubts: &Doubts<'_>,
        wanted: &dyn Fn(&str) -> bool,
        order: Order,
    ) {
        let find = |name: &String| table.column(name);
        let one = |name: &Option<String>| name.as_ref().and_then(find);
        let Some(subjects) = one(&named.subject) else { return };
        let (units, dates) = (one(&named.unit), one(&named.date));
        let format = dates.map(|dates| DateFormat::infer(&dates.labels, order));
        let format = format.unwrap_or_default().until(this_year());
        let mut unread: BTreeMap<&String, Vec<usize>> = BTreeMap::new();
        let mut doubted: BTreeMap<&String, Vec<usize>> = BTreeMap::new();
        let numbers = |name: &String| {
            find(name).map(|it| (it, completion::decimal_mark(model, name, &it.labels)))
        };
        let values = named.value.as_ref().and_then(numbers);
        let measures = named.measure.iter().filter_map(|(name, unit)| {
            numbers(name).map(|(values, mark)| (name, unit, values, mark))
        });
        let measures: Vec<_> = measures.collect();
        let patients = subjects.labels.iter().map(|label| cell::identity(label));
        let patients: Vec<_> = patients.map(|it| wanted(&it).then_some(it)).collect();

        for row in 0..subjects.rows() {
            let Some(patient) = &patients[subjects.codes[row] as usize] else { continue };
            if let Some(header) = doubts.of_row(table, row) {
                doubted.entry(header).or_default().push(row);
                continue;
            }
            let text = |column: &Column| cell::text(column.cell(row)).trim().to_owned();
            let filled = |column: &Column| Some(text(column)).filter(|it| !cell::is_missing(it));
            let date = dates.and_then(filled).map(|date| day(&date, format));
            let day = date.flatten().unwrap_or(Day::UNKNOWN);
            let mut read = Vec::new();
            for name in &named.code {
                let Some(codes) = find(name).and_then(filled) else { continue };
                let doubt = doubts.of_diagnoses(table, row);
                if let Some(header) = doubt.or(is_hedged(&codes).then_some(name)) {
                    doubted.entry(header).or_default().push(row);
                    continue;
                }
                let codes = codes.split([',', ';', '|', '+', '，', '；', '、']);
                let codes = codes.filter(|code| !code.trim().is_empty());
                read.extend(codes.map(|code| (Some(name), Record::diagnosis(code, day))));
            }
            if let Some((value, mark)) = values.and_then(|(it, mark)| Some((filled(it)?, mark))) {
                let unit = units.and_then(filled).unwrap_or_default();
                let tests =
                    named.test.iter().filter_map(find).map(text).filter(|it| !it.is_empty());
                // The common model has no names of tests, so a question may use the usual one.
                let usual = table.column(MAPPED_TEST).and_then(|codes| test_name(&text(codes)));
                let record = |test: String| result(&test, &unit, &value, mark, day);
                let tests = tests.chain(usual.map(str::to_owned));
                read.extend(tests.map(|test| (named.value.as_ref(), record(test))));
            }
            for (test, unit, values, mark) in &measures {
                // The unit of an item stands in its row, and must be the one that is signed.
                let own = units.and_then(filled).filter(|_| is_item(model, test));
                let fits = own.is_none_or(|own| unit.is_empty() || own.eq_ignore_ascii_case(unit));
                read.extend(filled(values).map(|value| {
                    let record = result(&cell::header(test), unit, &value, *mark, day);
                    (Some(*test), record.filter(|_| fits))
                }));
            }
            let is_undated = date == Some(None) && read.iter().any(|it| it.1.is_some());
            let skipped = read.iter().filter(|it| it.1.is_none()).filter_map(|it| it.0);
            self.undated += usize::from(is_undated);
            self.skipped += skipped.clone().count();
            for header in skipped.chain(named.date.as_ref().filter(|_| is_undated)) {
                unread.entry(header).or_default().push(row);
            }
            let records = read.into_iter().filter_map(|(_, record)| record);
            self.records.entry(patient.to_string()).or_default().extend(records);
        }
        for (header, mut rows) in unread {
            rows.dedup();
            self.report.cells(&table.name, header, &rows, &phrase!("not understood", "无法识别"));
        }
        self.doubted += BTreeSet::from_iter(doubted.values().flatten()).len();
        let problem = phrase!(
            "suspected, taken back or of unknown status; not signed",
            "疑似、已撤销或状态不明，未予签署"
        );
        for (header, mut rows) in doubted {
            rows.dedup();
            self.report.cells(&table.name, header, &rows, &problem);
        }
    }
}

impl Columns {
    /// The columns that a table has: the named ones, or else those that its `model` gives.
    fn among(&self, findings: &[ColumnFinding], model: &medveil_schema::Table) -> Columns {
        let header = |name: &str| headers::find(findings, name).map(|it| it.name.clone());
        let named = |name: &Option<String>| name.as_deref().and_then(header);
        let roles = completion::roles_in_credentials(model);
        let own = || model.columns.iter().zip(&roles).filter(|(it, _)| !it.states(OtherPerson));
        let with_role =
            |role| own().find(|(_, roles)| roles.contains(&role)).map(|(it, _)| it.name.clone());
        let of_kind = |kind| {
            own().filter(move |(it, _)| it.kind == Some(kind)).map(|(it, _)| it.name.clone())
        };
        let several = |names: &[String], recognised: Vec<String>| match names {
            [] => recognised,
            names => names.iter().filter_map(|name| header(name)).collect(),
        };
        let measure = |(name, unit): &(String, String)| Some((header(name)?, unit.clone()));
        let diagnoses = match header(CODE_SYSTEM).and(header(MAPPED_DIAGNOSIS)) {
            Some(mapped) => vec![mapped],
            None => of_kind(Kind::DiagnosisCode).collect(),
        };
        Columns {
            // Another column may number patients in another way, so a named one has no stand-in.
            subject: match &self.subject {
                Some(name) => header(name),
                None => named(&model.patient),
            },
            code: several(&self.code, diagnoses),
            test: several(
                &self.test,
                [ItemName, ItemCode].into_iter().filter_map(with_role).collect(),
            ),
            value: named(&self.value).or_else(|| with_role(Value)),
            unit: named(&self.unit).or_else(|| with_role(Unit)),
            measure: self.measure.iter().filter_map(measure).collect(),
            date: named(&self.date)
                .or_else(|| with_role(Date))
                .or_else(|| of_kind(Kind::EventDate).find(|name| dates_row(model, name))),
        }
    }

    fn names(&self) -> impl Iterator<Item = &String> {
        let single = [&self.value, &self.unit, &self.date].into_iter().flatten();
        let measures = self.measure.iter().map(|(name, _)| name);
        self.subject.iter().chain(&self.code).chain(&self.test).chain(measures).chain(single)
    }
}

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names: Vec<&str> = self.columns.names().map(String::as_str).collect();
        write!(f, "{}: {}", self.name, names.join(", "))
    }
}

/// Whether a date is whole, and not that of a single item.
fn dates_row(model: &medveil_schema::Table, name: &str) -> bool {
    let whole = model.position(name).and_then(|at| model.date_with_part(&model.columns[at]));
    whole.is_none() && !is_item(model, name)
}

fn is_item(model: &medveil_schema::Table, name: &str) -> bool {
    model.placed().any(|(entry, place)| entry.name == name && place.item_column().is_some())
}

/// A result. A unit in the cell counts where there is no other, and must not contradict one.
fn result(test: &str, unit: &str, value: &str, mark: Option<Mark>, day: Day) -> Option<Record> {
    // Where the mark is in doubt, only a number with a single reading is signed.
    let is_clear = || !value.contains([',', '.']) || Mark::of(value) != Mark::Unknown;
    let mark = mark.or_else(|| is_clear().then_some(Mark::Unknown))?;
    let (number, mut dressed) = (Dressed::read(value, mark)?, String::new());
    number.write("", &mut dressed);
    let unit = match (unit, dressed.trim()) {
        (unit, "") | ("", unit) => unit,
        (unit, own) => unit.eq_ignore_ascii_case(own).then_some(unit)?,
    };
    Record::result(test, unit, number.plain(), day)
}

fn day(text: &str, format: DateFormat) -> Option<Day> {
    let date = format.day(text).ok()?;
    Day::new(u16::try_from(date.year()).ok()?.into(), date.month().into(), date.day().into())
}

/// The last year that two digits can mean in a record of the past.
pub(crate) fn this_year() -> i32 {
    chrono::Datelike::year(&chrono::Utc::now())
}
