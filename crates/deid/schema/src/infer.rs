//! Builds one schema from the profiles of all tables.
//!
//! A declaration beats a standard, a standard beats a REDCap dictionary, and all beat inference.

use std::collections::BTreeMap;

use std::collections::BTreeSet;

use medveil_identifiers::code::calendar::{Order, Orders};
use medveil_identifiers::kind::Kind;
use medveil_identifiers::{cell, pattern};

use crate::classify::{Verdict, classify, is_record_number};
use crate::constraints::{self, Constraints};
use crate::header::Header;
use crate::keys::{KeyValues, Keys};
use crate::model::{Column, Schema, SchemaError, Table, ValueType};
use crate::patients;
use crate::profile::Profile;
use crate::redcap::Dictionary;
use crate::sample::Map;
use crate::siblings::Siblings;
use crate::standards::Standard;

/// What decides the kinds and keys of columns. A plan's rules select it.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Classifier {
    /// That of rules 3. It is frozen, so that their releases can be repeated.
    #[default]
    Version3,
    /// That of rules 4.
    Evidence,
}

/// Collects tables, and infers their schema.
#[derive(Default)]
pub struct Inference {
    classifier: Classifier,
    tables: Vec<Draft>,
    dictionaries: Vec<Dictionary>,
    /// By file.
    constraints: BTreeMap<String, Constraints>,
    /// The orders of day and month that fit all dates so far.
    orders: Option<Orders>,
    /// The orders that the user states, by file.
    stated: BTreeMap<String, Order>,
}

/// A table whose model is not final.
pub(crate) struct Draft {
    /// The model, without its columns.
    pub(crate) table: Table,
    pub(crate) standard: Option<&'static Standard>,
    pub(crate) fields: Vec<Field>,
    /// The field that leads to the patient.
    pub(crate) link: Option<usize>,
}

/// A column whose model is not final. Of its profile, only hashes remain.
pub(crate) struct Field {
    pub(crate) verdict: Verdict,
    pub(crate) header: Header,
    pub(crate) origin: Origin,
    pub(crate) values: KeyValues,
    pub(crate) rows: Vec<Option<u64>>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Origin {
    Declared,
    Standard,
    Inferred,
}

impl Inference {
    #[doc(hidden)]
    pub fn new(classifier: Classifier) -> Inference {
        Inference { classifier, ..Inference::default() }
    }

    #[doc(hidden)]
    pub fn classifier(&self) -> Classifier {
        self.classifier
    }

    /// Adds a table whose rows have all been profiled.
    pub fn add(&mut self, mut profile: Profile) {
        profile.finish();
        let profiles = &profile.columns;
        let names: Vec<&str> = profiles.iter().map(|column| &*column.finding.name).collect();
        let headers: Vec<Header> = names.iter().map(|name| Header::new(name)).collect();
        let mut verdicts: Vec<Verdict> = profiles
            .iter()
            .zip(&headers)
            .map(|(column, header)| classify(column, header))
            .collect();
        let table = crate::model::table_name(&profile.file);
        Siblings { table, profiles, headers: &headers, verdicts: &mut verdicts }.revise();

        let standard = Standard::recognise(&names);
        let mut fields = Vec::with_capacity(names.len());
        for ((mut verdict, header), values) in verdicts.into_iter().zip(headers).zip(profiles) {
            let known = standard.and_then(|standard| standard.column(&verdict.column.name));
            // Sites put source keys into fields that are meant for codes.
            let has_ids = values.percent(|value| pattern::uuid(value.as_bytes())) >= 50;
            let known = known.filter(|known| !has_ids || is_record_number(known.kind));
            let origin = if known.is_some() { Origin::Standard } else { Origin::Inferred };
            if let Some(known) = known {
                verdict = Verdict { column: complete(known, verdict.column), if_shared: None };
            }
            verdict.column.label =
                profile.labels.remove(&verdict.column.name).or(verdict.column.label);
            let column = &verdict.column;
            if column.is_date() {
                self.orders =
                    values.texts().filter_map(Orders::of).chain(self.orders).reduce(Orders::and);
            }
            let is_compared = column.value_type != ValueType::Number
                && column.kind != Some(Kind::EventDate)
                || values.is_unique();
            let rows = if is_compared { values.row_hashes() } else { Vec::new() };
            fields.push(Field { values: KeyValues::new(values), verdict, header, origin, rows });
        }
        let table = Table {
            file: profile.file,
            standard: standard.map(|standard| standard.name.clone()),
            keep_types: standard.is_some_and(|standard| standard.keep_types),
            ..Table::default()
        };
        self.tables.push(Draft { table, standard, fields, link: None });
        self.dictionaries.extend(profile.dictionary);
    }

    /// Adds the keys that a database declares for the table in a file.
    pub fn constrain(&mut self, file: &str, constraints: Constraints) {
        self.constraints.insert(file.to_owned(), constraints);
    }

    /// States the order of day and month in a file, unless it is [`Order::Undeclared`].
    pub fn state_date_order(&mut self, file: &str, order: Order) {
        if order != Order::Undeclared {
            self.stated.insert(file.to_owned(), order);
        }
    }

    /// Infers what `declared` leaves open. `patient` names the patient's column in any table, as
    /// `column` or `table.column`.
    ///
    /// # Errors
    /// The declarations contradict the tables or each other.
    pub fn finish(self, declared: &Schema, patient: Option<&str>) -> Result<Schema, SchemaError> {
        let Inference { mut tables, dictionaries, constraints, orders, stated, .. } = self;
        // A schema may cover more than the input. But beside a table that it omits, that is a typo.
        let files: BTreeSet<&str> = tables.iter().map(|draft| draft.table.file.as_str()).collect();
        if let Some(extra) = declared.tables().iter().find(|table| !files.contains(&*table.file))
            && files.iter().any(|file| declared.table(file).is_none())
        {
            return Err(SchemaError::UnknownTable(extra.file.clone()));
        }
        for draft in &mut tables {
            for dictionary in &dictionaries {
                if dictionary.record_id.as_ref().is_some_and(|id| draft.position(id).is_some()) {
                    draft.fields.iter_mut().for_each(|field| dictionary.apply(&mut field.verdict));
                    draft.table.standard = Some("REDCap".to_owned());
                }
            }
            if let Some(table) = declared.table(&draft.table.file) {
                draft.declare(table)?;
            }
            if draft.fields.iter().any(|field| field.verdict.column.is_date()) {
                let given = stated.get(&draft.table.file).copied().or(draft.table.date_order);
                draft.table.date_order = given.or(orders.and_then(Orders::only));
            }
        }
        if let Some(name) = patient.filter(|_| !tables.is_empty()) {
            name_patient(&mut tables, name)?;
        }
        constraints::apply(&constraints, &mut tables);
        let keys = Keys::find(&mut tables);
        patients::link(&mut tables, &keys);
        keys.apply(&mut tables);
        let schema = Schema::new(tables.into_iter().map(Draft::finish).collect());
        schema.check()?;
        Ok(schema)
    }
}

impl Draft {
    pub(crate) fn position(&self, name: &str) -> Option<usize> {
        self.fields.iter().position(|field| cell::same_header(&field.verdict.column.name, name))
    }

    fn declare(&mut self, table: &Table) -> Result<(), SchemaError> {
        let unknown = |name: &String| SchemaError::UnknownColumn(table.file.clone(), name.clone());
        for column in &table.columns {
            let at = self.position(&column.name).ok_or_else(|| unknown(&column.name))?;
            let field = &mut self.fields[at];
            let name = field.verdict.column.name.clone();
            let is_link = [&table.patient, &table.through].contains(&&Some(column.name.clone()));
            let kind = column.kind.or(match column.value_type {
                _ if column.key.is_some() => Some(Kind::UniqueId),
                // An entry that says neither what a column is nor how it is written is inferred.
                ValueType::Mixed if column.kind.is_none() => {
                    let inferred = &mut field.verdict.column;
                    inferred.label = column.label.clone().or(inferred.label.take());
                    inferred.unit = column.unit.clone().or(inferred.unit.take());
                    inferred.of = column.of.clone().or(inferred.of.take());
                    inferred.required |= column.required;
                    inferred.shift_all |= column.shift_all;
                    continue;
                }
                _ if is_link => Some(Kind::UniqueId),
                ValueType::Mixed
                | ValueType::Number
                | ValueType::Code
                | ValueType::Category
                | ValueType::Text
                | ValueType::Public => None,
                _ => Some(Kind::EventDate),
            });
            let column = Column { name, kind, ..column.clone() };
            (field.verdict, field.origin) = (Verdict { column, if_shared: None }, Origin::Declared);
        }
        if let Some(name) = table.through.as_ref().or(table.patient.as_ref()) {
            self.link = Some(self.position(name).ok_or_else(|| unknown(name))?);
        }
        let is_complete = table.columns.len() == self.fields.len();
        self.table = Table {
            standard: self.table.standard.take(),
            keep_types: table.keep_types || self.table.keep_types && !is_complete,
            columns: Vec::new(),
            ..table.clone()
        };
        Ok(())
    }

    /// The percentage of a column's cells whose value several patients have.
    pub(crate) fn shared(&self, at: usize) -> usize {
        let owner = |row: usize| match self.link {
            Some(link) => self.fields[link].rows.get(row).copied().flatten(),
            None => Some(row as u64),
        };
        let mut values: Map<u64, (usize, Vec<u64>)> = Map::default();
        for (row, value) in self.fields[at].rows.iter().enumerate() {
            let Some(value) = value else { continue };
            let (cells, owners) = values.entry(*value).or_default();
            *cells += 1;
            let new = owner(row).filter(|owner| owners.len() < SEVERAL && !owners.contains(owner));
            owners.extend(new);
        }
        let count = |owners_needed: usize| -> usize {
            let values = values.values().filter(|(_, owners)| owners.len() >= owners_needed);
            values.map(|(cells, _)| cells).sum()
        };
        count(SEVERAL) * 100 / count(0).max(1)
    }

    fn finish(mut self) -> Table {
        for at in 0..self.fields.len() {
            let Some((value_type, kind)) = self.fields[at].verdict.if_shared else { continue };
            let shared = if self.table.reference { 100 } else { self.shared(at) };
            let verdict = &mut self.fields[at].verdict;
            match shared {
                90.. => verdict.set(value_type, kind),
                // A list with typed entries among it.
                50.. if verdict.column.kind == Some(Kind::FreeText) => {
                    verdict.set(ValueType::Mixed, kind)
                }
                _ => {}
            }
        }
        let columns = self.fields.into_iter().map(|field| field.verdict.column).collect();
        Table { columns, ..self.table }
    }
}

/// Adds what only the values show to a standard's column.
fn complete(known: Column, inferred: Column) -> Column {
    let is_spelling = known.value_type == ValueType::Date
        && inferred.is_date()
        && inferred.value_type != ValueType::Year;
    let value_type = if is_spelling { inferred.value_type } else { known.value_type };
    let of = inferred.of.filter(|_| value_type == inferred.value_type);
    Column { value_type, of, unit: known.unit.or(inferred.unit), ..known }
}

fn name_patient(tables: &mut [Draft], name: &str) -> Result<(), SchemaError> {
    let mut is_found = false;
    for draft in tables {
        let unqualified = || draft.position(name.strip_prefix(&draft.table.qualify(""))?);
        if let Some(at) = draft.position(name).or_else(unqualified) {
            draft.table.patient = Some(draft.fields[at].verdict.column.name.clone());
            (draft.link, draft.table.through, is_found) = (Some(at), None, true);
        }
    }
    if is_found { Ok(()) } else { Err(SchemaError::UnknownPatient(name.to_owned())) }
}

/// The number of patients who make a value a category. Two may be relatives.
const SEVERAL: usize = 3;
