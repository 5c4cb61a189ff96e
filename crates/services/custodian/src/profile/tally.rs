//! Finds the patients behind each figure of a profile. Nothing here may leave the hospital.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use medveil_deid_core::cell::is_missing;
use medveil_deid_core::kind::Kind;
use medveil_identifiers::code::icd10::Category;
use medveil_ledger::Digest;
use medveil_ledger::vocabulary::DataClass;
use medveil_protocol::Variable;
use medveil_schema::ValueType;
use medveil_schema::clinical::ClinicalRole;
use medveil_schema::dates::day_of;
use medveil_schema::variables::WithheldItems;

use super::ranges::Grid;
use super::refusers::Refusers;
use crate::care::column::Column;
use crate::care::restricted::is_restricted;
use crate::layout::SchemaFile;
use crate::placed::{text_at, withheld_items};
use crate::reason::Reason;
use crate::record_patients::RecordPatients;
use crate::records::Records;
use crate::source::Dataset;
use crate::variables::PublicNames;

/// The exact counts of a dataset.
pub(super) struct Tally<'a> {
    /// The number of each patient.
    pub(super) ids: HashMap<&'a str, u32>,
    /// The patients of each table.
    pub(super) tables: Vec<PerPatient<()>>,
    /// For each variable its counts, if it may have a profile.
    pub(super) columns: Vec<Option<ColumnTally>>,
}

pub(super) struct ColumnTally {
    pub(super) summary: Summary,
    /// An index into [`Tally::tables`].
    pub(super) table: usize,
    pub(super) filled: PerPatient<()>,
    /// Codes, terms, years or tests. Each patient of a test has their first result.
    pub(super) terms: BTreeMap<Term, PerPatient<Option<f64>>>,
    pub(super) numbers: PerPatient<Option<f64>>,
}

/// How the values of a column are counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Summary {
    /// Only whether a patient has a value.
    Completeness,
    Terms,
    DiagnosisCodes,
    Years,
    Ages,
    Numbers,
    /// Results, by the test and the unit in their rows.
    Tests,
}

#[derive(Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Term {
    pub(super) value: String,
    pub(super) name: Option<String>,
    pub(super) unit: Option<String>,
    pub(super) category: Option<Category>,
}

/// Patients, each with their first value. A patient with many records takes one entry.
#[derive(Default)]
pub(super) struct PerPatient<T>(Vec<(u32, T)>);

/// The columns of one file.
struct Header {
    columns: Vec<Column>,
    /// The positions of the code, the name and the unit of a row's test.
    test: [Option<usize>; 3],
    /// For each profiled column, its position, its variable and its summary.
    profiled: Vec<(usize, usize, Summary)>,
    /// The positions of the columns that say what a row is about.
    subjects: Vec<usize>,
    /// The codes of "tests" whose results identify a patient, such as a postcode.
    identifying: BTreeSet<String>,
    /// The rows of the items whose values are not counted.
    hidden_rows: WithheldItems,
}

impl<'a> Tally<'a> {
    pub(super) fn read(
        source: &Dataset,
        patients: &'a RecordPatients,
        refusers: &Refusers,
        patient_column: &str,
        variables: &[Variable],
    ) -> Result<Self, Reason> {
        let columns = variables.iter().map(|_| None).collect();
        let mut tally = Tally { ids: HashMap::new(), tables: Vec::new(), columns };
        let keys = variables.iter().map(|variable| (&*variable.table, &*variable.name));
        let positions: HashMap<_, _> = keys.zip(0_usize..).collect();
        let (by_file, mut tables) = (patients.by_file(), HashMap::new());
        let names = PublicNames::new(&by_file);
        for (at, (records, file)) in source.files.iter().zip(&source.schema).enumerate() {
            // Only the records of patients in `tally.ids` are counted.
            let ids = patients.runs(at).filter_map(|(_, id)| id);
            for id in ids.filter(|id| !refusers.contains(id)) {
                let next = tally.ids.len() as u32;
                tally.ids.entry(id).or_insert(next);
            }
            if !records.layout.is_table() || file.is_reference(patient_column) {
                continue;
            }
            let name = names.table(file, &by_file[at]);
            let variable = |column: &str| positions.get(&(name.as_str(), column)).copied();
            let header = Header::new(records, file, patient_column, variable);
            // The parts of one table share its variables.
            let next = tables.len();
            let table = *tables.entry(name).or_insert(next);
            tally.tables.resize_with(tables.len(), PerPatient::default);
            tally.add_file(records, &header, table, |record| patients.get(at, record))?;
        }
        tally.tables.iter_mut().for_each(PerPatient::compact);
        for column in tally.columns.iter_mut().flatten() {
            column.filled.compact();
            column.numbers.compact();
            column.terms.values_mut().for_each(PerPatient::compact);
        }
        Ok(tally)
    }

    /// Each variable, with the way in which it is counted.
    pub(super) fn layout(&self, variables: &[Variable]) -> Vec<String> {
        let describe = |(variable, column): (&Variable, &Option<ColumnTally>)| {
            let summary = column.as_ref().map(|column| column.summary);
            format!("{}/{} {summary:?}", variable.table, variable.name)
        };
        variables.iter().zip(&self.columns).map(describe).collect()
    }

    /// For each patient, a digest of their id and of the figures in which they count.
    pub(super) fn fingerprints(&self) -> BTreeSet<u64> {
        let mut sums = vec![0_u64; self.ids.len()];
        let mut add = |patient: u32, figure: u64| {
            sums[patient as usize] = sums[patient as usize].wrapping_add(figure);
        };
        self.ids.iter().for_each(|(id, patient)| add(*patient, digest(id)));
        for (at, column) in self.columns.iter().enumerate() {
            let Some(column) = column else { continue };
            let filled = digest(&at.to_string());
            column.filled.iter().for_each(|(patient, ())| add(patient, filled));
            let terms = column.terms.iter().map(|(term, patients)| (Some(term), patients));
            for (term, patients) in terms.chain([(None, &column.numbers)]) {
                let mut figures = BTreeMap::new();
                for (patient, number) in patients.iter() {
                    let range = number.map(|number| Grid::Digits.range(number));
                    let figure = || digest(&format!("{at} {term:?} {range:?}"));
                    add(patient, *figures.entry(range).or_insert_with(figure));
                }
            }
        }
        sums.into_iter().collect()
    }

    fn add_file(
        &mut self,
        records: &Records,
        header: &Header,
        table: usize,
        patient_of: impl Fn(u64) -> Option<&'a str>,
    ) -> Result<(), Reason> {
        for &(_, variable, summary) in &header.profiled {
            let (filled, terms, numbers) = Default::default();
            let new = ColumnTally { summary, table, filled, terms, numbers };
            self.columns[variable].get_or_insert(new);
        }
        let layout = records.layout;
        records.each(|number, record| {
            let Some(&patient) = patient_of(number).and_then(|id| self.ids.get(id)) else { return };
            let cells = layout.access().cells(layout, record).unwrap_or_default();
            let row = Vec::from_iter(
                cells
                    .iter()
                    .map(|cell| cell.as_deref().map(str::trim).filter(|text| !is_missing(text))),
            );
            let cell = |position: usize| row.get(position).copied().flatten();
            // The drug or the code beside a restricted diagnosis would give it away.
            let is_withheld = header.subjects.iter().filter_map(|at| cell(*at)).any(is_restricted)
                || header.hidden_rows.contains(text_at(&cells));
            self.tables[table].add(patient, ());
            for &(position, variable, summary) in &header.profiled {
                let (Some(text), Some(column)) = (cell(position), &mut self.columns[variable])
                else {
                    continue;
                };
                column.filled.add(patient, ());
                if is_withheld || summary != column.summary {
                    continue;
                }
                if let Some(term) = header.term(summary, position, cell) {
                    let result = parse_number(text).filter(|_| summary == Summary::Tests);
                    column.terms.entry(term).or_default().add(patient, result);
                } else if matches!(summary, Summary::Ages | Summary::Numbers)
                    && let Some(number) = parse_number(text)
                {
                    column.numbers.add(patient, Some(number));
                }
            }
        })
    }
}

impl Header {
    fn new(
        records: &Records,
        file: &SchemaFile,
        patient_column: &str,
        variable: impl Fn(&str) -> Option<usize>,
    ) -> Self {
        let layout = records.layout;
        let names = records.header().and_then(|header| layout.access().names(layout, header));
        let names = names.unwrap_or_else(|| file.column_names().map(str::to_owned).collect());
        let column = |name| Column::new(file, name, patient_column);
        let columns = Vec::from_iter(names.into_iter().map(column));
        let model = |column: &Column| {
            file.latest_model().and_then(|table| table.columns.get(table.position(&column.name)?))
        };
        let is_content = |column: &Column| {
            let is_text = column.kind == Some(Kind::FreeText)
                || matches!(column.value_type, ValueType::Narrative | ValueType::Text);
            let is_hidden = model(column).is_some_and(|own| own.remove || own.key.is_some())
                || file.placed_in(&column.name).any(|(_, place)| place.item_column().is_none());
            !is_text && !is_hidden && column.classes.is_some() && !is_guarded(column)
        };
        let find = |role| columns.iter().position(|it| is_content(it) && has_role(it, role));
        let test = [ClinicalRole::ItemCode, ClinicalRole::ItemName, ClinicalRole::Unit].map(find);
        let has_tests = find(ClinicalRole::Value).is_some();
        let mut profiled = Vec::new();
        for (at, column) in columns.iter().enumerate().filter(|(_, column)| !is_guarded(column)) {
            let has_other_unit = model(column).is_some_and(|own| own.unit.is_some());
            let summary = match is_content(column) && !has_other_unit {
                true => summary(column, has_tests),
                false => Summary::Completeness,
            };
            profiled.extend(variable(&column.name).map(|variable| (at, variable, summary)));
        }
        let kinds = [Kind::Diagnosis, Kind::DiagnosisCode, Kind::Drug].map(Some);
        let subjects = (0..columns.len()).filter(|at| {
            let roles = [ClinicalRole::ItemCode, ClinicalRole::ItemName, ClinicalRole::Term];
            kinds.contains(&columns[*at].kind)
                || roles.iter().any(|role| columns[*at].entry.in_catalogue.contains(role))
        });
        let items = columns.iter().filter_map(model).flat_map(|own| own.items.keys());
        let (subjects, identifying) = (subjects.collect(), items.cloned().collect());
        let hidden_rows = withheld_items(file, |item| {
            item.is_set_apart() || !is_content(&column(item.name.clone()))
        });
        Self { columns, test, profiled, subjects, identifying, hidden_rows }
    }

    /// The term under which a cell counts.
    fn term<'c>(
        &self,
        summary: Summary,
        position: usize,
        cell: impl Fn(usize) -> Option<&'c str>,
    ) -> Option<Term> {
        let text = cell(position)?;
        let plain = |value: &str| Term { value: value.to_owned(), ..Term::default() };
        match summary {
            Summary::Terms => Some(plain(text)),
            Summary::DiagnosisCodes => {
                let category = Category::of(text);
                Some(Term { category, ..plain(category.as_ref().map_or(text, Category::as_str)) })
            }
            Summary::Years => {
                let year = match self.columns[position].value_type {
                    ValueType::Year => text.parse().ok()?,
                    ValueType::DayNumber => return None,
                    value_type => day_of(value_type, text)?.year(),
                };
                // Years outside of these stand for an unknown date.
                (1920..2099).contains(&year).then(|| plain(&year.to_string()))
            }
            Summary::Tests => {
                let [code, title, unit] = self.test.map(|at| at.and_then(&cell));
                if [code, title].into_iter().flatten().any(|id| self.identifying.contains(id)) {
                    return None;
                }
                let (name, unit) = (code.and(title).map(str::to_owned), unit.map(str::to_owned));
                Some(Term { name, unit, ..plain(code.or(title)?) })
            }
            Summary::Completeness | Summary::Ages | Summary::Numbers => None,
        }
    }
}

/// Values are listed only for kinds and roles that are known to be clinical. An unrecognised column
/// may hold the names of doctors or villages.
fn summary(column: &Column, has_tests: bool) -> Summary {
    use ClinicalRole::{Code, Date, Diagnosis, Dose, ItemCode, ItemName, Value};

    let has = |role| has_role(column, role);
    match column.kind {
        _ if has(Date) => Summary::Years,
        _ if has(Value) => Summary::Tests,
        Some(Kind::Sex | Kind::Department) => Summary::Terms,
        Some(Kind::Age) => Summary::Ages,
        // Tests are listed with their results. Other numbers there, and doses, mix units.
        _ if has_tests || has(Dose) => Summary::Completeness,
        Some(Kind::DiagnosisCode) => Summary::DiagnosisCodes,
        _ if has(Diagnosis) && has(ItemCode) => Summary::DiagnosisCodes,
        Some(Kind::Diagnosis | Kind::Procedure | Kind::Drug) => Summary::Terms,
        _ if has(ItemName) || has(ItemCode) => Summary::Terms,
        _ if has(Code) => Summary::Completeness,
        Some(Kind::LaboratoryValue | Kind::Amount | Kind::Measure) => Summary::Numbers,
        _ => Summary::Completeness,
    }
}

fn has_role(column: &Column, role: ClinicalRole) -> bool {
    column.is_clinical && column.entry.in_catalogue.contains(&role)
}

/// Whether even the number of patients with a value must stay in the hospital.
fn is_guarded(column: &Column) -> bool {
    let mut classes = column.classes.iter().flatten();
    classes.any(|class| matches!(class, DataClass::Restricted | DataClass::Genomics))
}

fn parse_number(text: &str) -> Option<f64> {
    text.parse().ok().filter(|number: &f64| *number == 0.0 || (1e-9..1e12).contains(&number.abs()))
}

fn digest(text: &str) -> u64 {
    let digest = Digest::of("medveil/profile/1", &[text.as_bytes()]);
    u64::from_le_bytes(std::array::from_fn(|at| digest.0[at]))
}

impl<T: Copy> PerPatient<T> {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (u32, T)> {
        self.0.iter().copied()
    }

    fn add(&mut self, patient: u32, value: T) {
        if self.0.last().is_some_and(|(last, _)| *last == patient) {
            return;
        }
        if self.0.len() == self.0.capacity() {
            self.compact();
            self.0.reserve(self.0.len());
        }
        self.0.push((patient, value));
    }

    /// Keeps the first entry of each patient.
    fn compact(&mut self) {
        self.0.sort_by_key(|(patient, _)| *patient);
        self.0.dedup_by_key(|(patient, _)| *patient);
    }
}
