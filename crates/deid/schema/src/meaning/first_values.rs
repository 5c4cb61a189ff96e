//! The first number or date in each column, for a sample of patients across all tables.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_identifiers::kind::{Class, Kind};

use super::rows::layout_id;
use crate::block_patients::BlockPatients;
use crate::cells::Cells;
use crate::dates;
use crate::model::{Column, Table, placeholders};
use crate::roles::Role;
use crate::sample::{SEED, Sample, hash, mix};
use crate::text::{self, units_per_year};
use crate::value_type::ValueType;
use crate::variables::Notation;

/// The position of a column, and the layout of its table.
pub(super) type VariableId = (usize, u64);

/// Neither the order of rows nor their partition changes it.
#[derive(BorshSerialize, BorshDeserialize)]
pub(super) struct FirstValues {
    sample: Sample<PatientValues>,
    /// The names of items, by their hashes.
    pub(super) items: BTreeMap<u64, String>,
}

#[derive(Default, BorshSerialize, BorshDeserialize)]
pub(super) struct PatientValues(BTreeMap<Variable, Observation>);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub(super) enum Variable {
    Sex,
    Age,
    Birth,
    Date(VariableId),
    Number(VariableId),
    /// The results of one item in a long table, with the hash of its name.
    Item(VariableId, u64),
}

/// The least is kept, so the values of a patient mostly come from one occasion.
#[derive(Clone, Copy, PartialEq, PartialOrd, BorshSerialize, BorshDeserialize)]
pub(super) struct Observation {
    day: i32,
    /// The hashes of the row's time and visit, and of its numbers.
    occasion: [u64; 2],
    pub(super) value: f64,
}

impl FirstValues {
    pub(super) fn new() -> FirstValues {
        FirstValues { sample: Sample::new(PATIENTS), items: BTreeMap::new() }
    }

    pub(super) fn add(&mut self, table: &Table, block: &dyn Cells, patients: &BlockPatients<'_>) {
        let layout = layout_id(table);
        let columns = table.columns.iter().enumerate();
        let variables: Vec<(usize, Variable)> =
            columns.filter_map(|(at, own)| Some((at, Variable::new(own, (at, layout))?))).collect();
        let dates = variables.iter().find(|(_, own)| matches!(own, Variable::Date(_)));
        let dates = dates.map(|(at, _)| *at);
        let visits = table.columns.iter().position(|own| own.kind == Some(Kind::VisitNumber));

        let items = item_columns(table);

        // The sample is thinned first, so that few rows are parsed in vain.
        let starts = patients.changes(&[]);
        let patient_in = |row: usize| patients.hashes[patients.codes[row] as usize];
        for id in starts.iter().filter_map(|row| patient_in(*row)) {
            self.sample.add(id, PatientValues::default, |_| ());
        }
        let ends = starts.iter().copied().skip(1).chain([patients.codes.len()]);
        let mut rows = Vec::new();
        for (start, end) in starts.iter().copied().zip(ends) {
            if let Some(id) = patient_in(start).filter(|id| self.sample.admits(*id)) {
                rows.extend((start..end).map(|row| (row, id)));
            }
        }

        let mut filled: Vec<(usize, Variable, &str)> = Vec::new();
        let (mut last_date, mut day) = (None, None);
        for (row, id) in rows {
            let Some(patient) = self.sample.entries.get_mut(&id) else { continue };
            let cell = |at: usize| block.text(row, at).trim();
            if let Some(at) = dates
                && last_date.replace(cell(at)) != last_date
            {
                day = read_day(&table.columns[at], cell(at));
            }
            let cells = variables.iter().map(|&(at, variable)| (at, variable, cell(at)));
            filled.clear();
            filled.extend(cells.filter(|(.., text)| !text.is_empty()));
            let occasion = [
                dates.into_iter().chain(visits).map(cell).map(hash).fold(SEED, mix),
                filled.iter().map(|(.., text)| hash(text)).fold(SEED, mix),
            ];
            for &(at, variable, text) in &filled {
                let value = match dates == Some(at) {
                    true => day.map(f64::from),
                    false => variable.read(&table.columns[at], text),
                };
                let Some(value) = value else { continue };
                let day = match variable {
                    Variable::Date(_) => value as i32,
                    _ => day.unwrap_or(UNDATED),
                };
                let seen = Observation { day, occasion, value };
                match (variable, items.get(&at).map(|names| cell(*names))) {
                    (Variable::Number(host), Some(name)) => {
                        if self.items.len() < NAMED_ITEMS {
                            self.items.entry(hash(name)).or_insert_with(|| name.to_owned());
                        }
                        patient.add(Variable::Item(host, hash(name)), seen);
                    }
                    _ => patient.add(variable, seen),
                }
            }
        }
    }

    pub(super) fn absorb(&mut self, other: FirstValues) {
        self.items.extend(other.items);
        self.sample.absorb(other.sample, |own, more| {
            more.0.into_iter().for_each(|(variable, seen)| own.add(variable, seen));
        });
    }

    /// The patients, in an order that is fixed but looks random.
    pub(super) fn patients(&self) -> Vec<&PatientValues> {
        BTreeMap::from_iter(&self.sample.entries).into_values().collect()
    }
}

impl PatientValues {
    pub(super) fn get(&self, variable: Variable) -> Option<Observation> {
        self.0.get(&variable).copied()
    }

    pub(super) fn items(&self) -> impl Iterator<Item = Variable> {
        self.0.keys().copied().filter(|variable| matches!(variable, Variable::Item(..)))
    }

    pub(super) fn value(&self, variable: Variable) -> Option<f64> {
        Some(self.get(variable)?.value)
    }

    fn add(&mut self, variable: Variable, new: Observation) {
        let first = self.0.entry(variable).or_insert(new);
        if new < *first {
            *first = new;
        }
        if self.0.len() > VARIABLES {
            self.0.pop_last();
        }
    }
}

impl Variable {
    pub(super) fn new(column: &Column, id: VariableId) -> Option<Variable> {
        use ValueType::{Date, DayNumber, DecimalYear, Mixed, Number, ShortDate, UnixTime};
        let form = column.value_type;
        let has_days = matches!(form, Date | DayNumber | DecimalYear | ShortDate | UnixTime);
        let class = column.kind.map(Kind::class);
        let is_content = matches!(class, None | Some(Class::Sensitive | Class::Other));
        match column.kind {
            Some(Kind::Sex) => Some(Variable::Sex),
            Some(Kind::Age) => Some(Variable::Age),
            Some(Kind::BirthDate) if form != ValueType::DatePart => Some(Variable::Birth),
            _ if column.follows_host() => None,
            _ if column.remove || column.export_stamp || column.is_demographic() => None,
            Some(Kind::EventDate) => has_days.then_some(Variable::Date(id)),
            _ if column.may_hold_results() && column.roles.contains(&Role::Results) => {
                Some(Variable::Number(id))
            }
            _ => (is_content && matches!(form, Number | Mixed)).then_some(Variable::Number(id)),
        }
    }

    fn read(self, column: &Column, cell: &str) -> Option<f64> {
        match self {
            Variable::Sex => Some(f64::from(hash(cell) as u32)),
            Variable::Age => {
                let per_year = column.unit.as_deref().and_then(units_per_year);
                Some(text::number(cell.trim_end_matches('岁'))? / per_year.unwrap_or(1.0))
            }
            Variable::Birth if matches!(column.value_type, ValueType::Year | ValueType::Month) => {
                // The middle of the year.
                Some((text::number(cell.get(..4)?)? - 1969.5) * dates::DAYS_PER_YEAR)
            }
            Variable::Birth | Variable::Date(_) => read_day(column, cell).map(f64::from),
            Variable::Number(_) | Variable::Item(..) => text::number(cell),
        }
    }
}

impl Observation {
    pub(super) fn day(self) -> Option<f64> {
        (self.day != UNDATED).then_some(self.day.into())
    }
}

/// For each column with the results of several items, the column that names them.
pub(super) fn item_columns(table: &Table) -> BTreeMap<usize, usize> {
    let with = |role| table.columns.iter().position(|column| column.roles.contains(&role));
    let usual = with(Role::TestName).or_else(|| with(Role::Item));
    let mut all = BTreeMap::new();
    for (at, column) in table.columns.iter().enumerate() {
        if let Some(place) = &column.place {
            let names = place.item_column().and_then(|name| table.position(name));
            all.extend(place.hosts().iter().filter_map(|host| table.position(host).zip(names)));
        } else {
            let stated = column.of.as_ref().and_then(|name| table.position(name));
            let names = stated.or(usual.filter(|_| column.roles.contains(&Role::Results)));
            all.extend(names.map(|names| (at, names)));
        }
    }
    for (names, column) in table.columns.iter().enumerate() {
        if let Some(Notation::Items(hosts)) = &column.notation {
            all.extend(hosts.iter().filter_map(|host| Some((table.position(host)?, names))));
        }
    }
    all
}

fn read_day(column: &Column, cell: &str) -> Option<i32> {
    let day = dates::day_of(column.value_type, cell)?;
    let is_none = dates::is_placeholder(day) || placeholders(column).contains(&day);
    (!is_none).then(|| day.day_number())
}

const PATIENTS: usize = 1024;
/// The most values that are kept of one patient.
const VARIABLES: usize = 400;
const NAMED_ITEMS: usize = 100_000;
const UNDATED: i32 = i32::MAX;
