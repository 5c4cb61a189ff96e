//! Applies the record to the schema of a new release.
//!
//! The steward's declarations for this run come first, then those of the record, then its patient
//! key and spaces, and inference last. The record is applied only where inference departs from it,
//! so the same input gives the same release and the same questions, with or without a record.

use std::collections::{BTreeMap, BTreeSet};

use medveil_classifier::Inference;
use medveil_deid_core::kind::Kind;
use medveil_drafting::check::{self, CheckFindings, TableSamples};
use medveil_drafting::input_tables::InputTables;
use medveil_drafting::source_dictionary::headers;
use medveil_errors::{Message, phrase};
use medveil_intake::error::DatasetError;
use medveil_intake::file_names::rename_in_schema;
use medveil_intake::request::Request;
use medveil_intake::source::Source;
use medveil_schema::{Column, Schema, Table, ValueType, match_headers};

use super::choices::{is_protected, patient_column};
use super::common_days;
use super::differences::{list, name};
use super::digits::{DigitFormat, KeySpelling};
use super::matching::{TableMatch, TableMatches, plain};
use super::plain_keys::PlainKeys;
use super::record::{JoinKey, PseudonymSpace, StoredRecord};

/// What the schema stage leaves for the receipt and the record.
#[derive(Default)]
pub(super) struct FollowedChoices {
    /// The declarations of the steward and of the record.
    pub(super) declared: Vec<Table>,
    pub(super) dictionary: Vec<Table>,
    /// Whether the steward has declared the patient's column for this run.
    pub(super) names_patient: bool,
    /// By key.
    pub(super) digits: BTreeMap<String, DigitFormat>,
    /// The tags of the release's common days and their columns. Indexing completes them.
    pub(super) common_days: BTreeSet<String>,
    /// What was taken from the record.
    pub(super) notes: Vec<Message>,
    /// The columns whose leading zeros differ from the record's, and could not be restored.
    pub(super) misspelt: Vec<String>,
}

pub(super) struct RecordFollower<'a> {
    record: &'a StoredRecord,
    request: &'a Request<'a>,
    sources: &'a [Source],
    samples: &'a TableSamples,
    /// The steward's declarations for this run, by the files' names in the release.
    given: Schema,
}

/// The columns that the record has changed, as `table.column`.
#[derive(Default)]
struct RestoredColumns {
    protected: Vec<String>,
    spaced: Vec<String>,
    respelt: Vec<String>,
    misspelt: Vec<String>,
    /// Those of `protected` that are emptied without the steward's word, by file and name.
    emptied: Vec<(String, String)>,
}

impl<'a> RecordFollower<'a> {
    pub(super) fn new(
        record: &'a StoredRecord,
        request: &'a Request<'a>,
        sources: &'a [Source],
        given: &Schema,
        samples: &'a TableSamples,
    ) -> Self {
        let given = rename_in_schema(given, sources.iter());
        RecordFollower { record, request, sources, samples, given }
    }

    pub(super) fn decide(
        &self,
        tables: &InputTables<'_>,
        inference: Inference,
    ) -> Result<(Schema, CheckFindings, FollowedChoices), DatasetError> {
        let (request, subject) = (self.request, self.request.plan.head.subject.as_deref());
        let (declared, answered) = self.declarations();
        let recall = |schema: &Schema| common_days::recall(self.record, request.study, schema);
        let inspect = |schema: &Schema, emptied: &[(String, String)]| {
            let mut recalled = recall(schema);
            for (file, name) in emptied {
                recalled.entry(file.clone()).or_default().emptied.insert(name.clone());
            }
            check::inspect(request, self.sources, (&declared, schema), self.samples, &recalled)
        };
        let mut inferred = tables.decide(inference, &declared, subject)?;
        let (mut schema, mut findings) = inspect(&inferred, &[]);
        let names_patient = self.given.tables().iter().any(|table| table.patient.is_some());
        let is_open = !names_patient && subject.is_none();
        let has_plain_keys = self.record.precedent.plain_keys;
        let plain = has_plain_keys.then(|| PlainKeys::new(request.plan, tables)).transpose()?;
        let has_shifts = self.record.plans.iter().any(|plan| !plan.shifts.is_empty());
        let mut patients = match &plain {
            _ if !is_open => Vec::new(),
            Some(plain) if has_shifts => plain.patient_columns(&schema),
            _ => self.patient_columns(&schema),
        };
        if !patients.is_empty() {
            // Every path to a patient depends on this, and inference has used up its samples.
            let inference = tables.profile(&mut |_, _| ())?;
            match tables.decide(inference, &with_patients(&declared, &patients), None) {
                Ok(again) => inferred = again,
                // The comparison with the record then warns of the other patient key.
                Err(_) => patients.clear(),
            }
        }
        let (unchecked, mut restored) = self.restore(&schema, &declared);
        if !patients.is_empty() || unchecked != schema {
            let followed;
            (followed, restored) = self.restore(&inferred, &declared);
            (schema, findings) = inspect(&followed.with_assessments(&inferred), &restored.emptied);
        }
        if let Some(plain) = &plain {
            schema = plain.restore(&schema);
        }
        let patients = patients
            .iter()
            .filter_map(|(file, column)| Some(name(&schema.table(file)?.qualify(column))));
        let closing = recall(&schema).into_values().flat_map(|table| table.common);
        let closing = closing.chain(findings.emptied_durations.iter().cloned());
        let followed = FollowedChoices {
            notes: notes(&patients.collect::<Vec<_>>(), &answered, &restored),
            digits: self.digits(&schema),
            common_days: common_days::column_tags(closing, request.study),
            declared: declared.tables().to_vec(),
            dictionary: Vec::new(),
            names_patient,
            misspelt: restored.misspelt,
        };
        Ok((schema, findings, followed))
    }

    /// The given declarations with the recorded ones, and the columns of the latter.
    fn declarations(&self) -> (Schema, Vec<String>) {
        let outlines: Vec<Table> =
            self.sources.iter().filter_map(|file| self.headers(file)).collect();
        let given_columns = self.given.tables().iter().flat_map(|table| &table.columns);
        let given_keys: BTreeSet<&String> = given_columns.flat_map(|column| &column.key).collect();
        let mut tables = by_file(&self.given);
        let mut answered = Vec::new();
        for (table, found) in outlines.iter().zip(TableMatches::new(self.record, &outlines).tables)
        {
            let Some(TableMatch { layout, is_certain, .. }) = found else { continue };
            let mut entry = tables.remove(&table.file).unwrap_or_else(|| {
                let mut head = if is_certain { layout.declared.clone() } else { Table::default() };
                head.columns.clear();
                head
            });
            let find = |known: &Table| match_headers(&headers(known), &headers(table));
            let given: BTreeSet<usize> = find(&entry).into_iter().flatten().collect();
            for (old, at) in layout.declared.columns.iter().zip(find(&layout.declared)) {
                let Some(at) = at else { continue };
                let column = &table.columns[at];
                // In doubt about the table, only what protects is applied.
                if !given.contains(&at)
                    && (is_certain || is_protected(old))
                    && old.key.as_ref().is_none_or(|key| !given_keys.contains(key))
                {
                    entry.columns.push(fitted(old, &column.name, table));
                    answered.push(name(&table.qualify(&column.name)));
                }
            }
            if entry != Table::default() {
                entry.file.clone_from(&table.file);
                tables.insert(table.file.clone(), entry);
            }
        }
        (Schema::new(tables.into_values().collect()), answered)
    }

    /// A table with nothing but the names of its columns.
    fn headers(&self, source: &Source) -> Option<Table> {
        let mut table = Table::default();
        table.file.clone_from(&source.name);
        for header in self.samples.headers(&source.name) {
            let mut column = Column::default();
            header.clone_into(&mut column.name);
            table.columns.push(column);
        }
        (!table.columns.is_empty()).then_some(table)
    }

    /// The files in which inference has passed over the study's patient key, with its column.
    fn patient_columns(&self, schema: &Schema) -> Vec<(String, String)> {
        let matches = TableMatches::new(self.record, schema.tables());
        for wanted in self.record.patient_keys.iter().flatten() {
            let headers = self.record.keys.get(wanted).map(|key| &key.patient_columns);
            let headers: BTreeSet<String> =
                headers.into_iter().flatten().map(|own| plain(own)).collect();
            let (mut is_present, mut missed) = (false, Vec::new());
            for (table, found) in schema.tables().iter().zip(&matches.tables) {
                let old = |at: usize| found.as_ref()?.columns[at];
                let holds = |(at, column): &(usize, &Column)| {
                    let key = column.key.as_ref().map(|key| &matches.keys[key]);
                    key.or_else(|| old(*at)?.key.as_ref()) == Some(wanted)
                        && headers.contains(&plain(&column.name))
                        && self.values(table, *at).next().is_some()
                };
                let Some((at, column)) = table.columns.iter().enumerate().find(holds) else {
                    continue;
                };
                is_present = true;
                let key = patient_column(table).and_then(|link| link.key.as_ref());
                let is_chosen = patient_column(table) == Some(column)
                    || key.is_some_and(|key| matches.keys[key] == *wanted);
                // A mother's number is no patient's column in the table of babies.
                let was_passed_over = old(at).is_some()
                    && found.as_ref().is_some_and(|found| self.had_beside(found, wanted));
                if !is_chosen && !was_passed_over && !table.reference {
                    missed.push((table.file.clone(), column.name.clone()));
                }
            }
            if is_present {
                return missed;
            }
        }
        Vec::new()
    }

    /// Whether a table found its patients otherwise in a release that had this patient key.
    fn had_beside(&self, found: &TableMatch<'_>, wanted: &str) -> bool {
        let is_beside = |key: &String| {
            let mut releases = self.record.patient_keys.iter();
            key != wanted
                && releases.any(|keys| keys.contains(key) && keys.iter().any(|own| own == wanted))
        };
        let model = &found.layout.model;
        patient_column(model).and_then(|link| link.key.as_ref()).is_some_and(is_beside)
    }

    /// The schema with the protection, spaces and spellings of the record.
    fn restore(&self, schema: &Schema, declared: &Schema) -> (Schema, RestoredColumns) {
        let (mut tables, mut restored) = (schema.tables().to_vec(), RestoredColumns::default());
        self.restore_protection(&mut tables, declared, &mut restored);
        let names = TableMatches::new(self.record, &tables).keys;
        let given_columns = self.given.tables().iter().flat_map(|table| &table.columns);
        let given_keys: BTreeSet<&String> = given_columns.flat_map(|column| &column.key).collect();
        let mut is_sharing = false;
        for table in &mut tables {
            for at in 0..table.columns.len() {
                let Some(own) = &table.columns[at].key else { continue };
                let Some(key) = self.record.keys.get(&names[own]) else { continue };
                let (now, is_given) =
                    (PseudonymSpace::new(&table.columns[at]), given_keys.contains(own));
                let fits = |old: &&PseudonymSpace| !is_given && old.namespace == now.namespace;
                if let Some(old) = key.spaces.first().filter(fits).filter(|old| **old != now) {
                    let column = &mut table.columns[at];
                    (column.space, column.integer) = (old.space.clone(), old.integer);
                    is_sharing |= old.space.is_none();
                    restored.spaced.push(name(&table.qualify(&table.columns[at].name)));
                }
                self.restore_zeros(table, at, key, &mut restored);
            }
        }
        if is_sharing {
            // Inference has not compared new keys with those that returned to the common space.
            let is_new = |key: &String| !self.record.keys.contains_key(&names[key]);
            separate(&mut tables, &|key| is_new(key) && !given_keys.contains(key));
        }
        (Schema::new(tables), restored)
    }

    /// A smaller extract may have too few values to show what a column is.
    fn restore_protection(
        &self,
        tables: &mut [Table],
        declared: &Schema,
        restored: &mut RestoredColumns,
    ) {
        let matches = TableMatches::new(self.record, tables).tables;
        let has_code_lists = tables.iter().any(|table| table.reference);
        for (table, found) in tables.iter_mut().zip(matches) {
            let Some(found) = found.filter(|found| found.is_certain && !table.reference) else {
                continue;
            };
            let entry = declared.table(&table.file);
            for (at, old) in found.columns.into_iter().enumerate() {
                let column = &table.columns[at];
                let is_lost = |old: &&Column| {
                    // A key whose code list has arrived must join that list.
                    let is_code =
                        has_code_lists && old.key.is_some() && column.value_type == ValueType::Code;
                    // A few durations look like any other measurement.
                    let is_number = |column: &Column| column.value_type == ValueType::Number;
                    let was_safer = match column.kind {
                        None => old.kind.is_some() || old.remove,
                        Some(_) => old.remove && is_number(old) && is_number(column),
                    };
                    (was_safer && !is_protected(column) && !is_code)
                        && entry.is_none_or(|entry| entry.position(&column.name).is_none())
                };
                if let Some(old) = old.filter(is_lost) {
                    let mut new = fitted(old, &column.name, table);
                    (new.label, new.reviewed) = (column.label.clone(), false);
                    restored.protected.push(name(&table.qualify(&new.name)));
                    if old.remove && !old.reviewed {
                        restored.emptied.push((table.file.clone(), new.name.clone()));
                    }
                    table.columns[at] = new;
                }
            }
        }
    }

    fn restore_zeros(
        &self,
        table: &mut Table,
        at: usize,
        key: &JoinKey,
        restored: &mut RestoredColumns,
    ) {
        let (column, Some(old)) = (&table.columns[at], key.digits) else { return };
        let now = match KeySpelling::new(column, self.values(table, at)) {
            KeySpelling::Regular(now) if old.conflicts_with(now) => Some(now),
            KeySpelling::Mixed => None,
            _ => return,
        };
        // Other formats are read as they are, and must join the tables of this release.
        let is_elsewhere = column.space.is_none()
            && self.sources.iter().any(|source| source.format.table().is_none());
        let given = self.given.table(&table.file);
        let given = given.and_then(|given| Some(&given.columns[given.position(&column.name)?]));
        let is_given = given.is_some_and(|given| given.pad.is_some());
        let shown = name(&table.qualify(&column.name));
        match now.filter(|_| !is_elsewhere && !is_given) {
            Some(now) => {
                old.restore(&mut table.columns[at], now);
                restored.respelt.push(shown);
            }
            None => restored.misspelt.push(shown),
        }
    }

    /// The spelling of each key whose columns agree on one.
    fn digits(&self, schema: &Schema) -> BTreeMap<String, DigitFormat> {
        let mut keys: BTreeMap<&String, Option<DigitFormat>> = BTreeMap::new();
        for table in schema.tables() {
            for (at, column) in table.columns.iter().enumerate() {
                let Some(key) = &column.key else { continue };
                let own = match KeySpelling::new(column, self.values(table, at)) {
                    KeySpelling::NoNumbers => continue,
                    KeySpelling::Mixed => None,
                    KeySpelling::Regular(digits) => Some(digits),
                };
                let all = keys.entry(key).or_insert(own);
                let agreeing = all.zip(own).filter(|(all, own)| !all.conflicts_with(*own));
                *all = agreeing.map(|(all, own)| all.and(own));
            }
        }
        keys.into_iter().filter_map(|(key, digits)| Some((key.clone(), digits?))).collect()
    }

    fn values(&self, table: &Table, at: usize) -> impl Iterator<Item = &'a str> + use<'a> {
        self.samples.values(&table.file, at).into_iter()
    }
}

fn by_file(schema: &Schema) -> BTreeMap<String, Table> {
    schema.tables().iter().map(|table| (table.file.clone(), table.clone())).collect()
}

fn with_patients(declared: &Schema, patients: &[(String, String)]) -> Schema {
    let mut tables = by_file(declared);
    for (file, column) in patients {
        let table = tables.entry(file.clone()).or_default();
        table.file.clone_from(file);
        if table.through.is_none() {
            table.patient = Some(column.clone());
        }
    }
    Schema::new(tables.into_values().collect())
}

/// Gives these keys spaces of their own, unless they number patients.
fn separate(tables: &mut [Table], is_chosen: &dyn Fn(&String) -> bool) {
    let patients: BTreeSet<String> =
        tables.iter().filter_map(|table| patient_column(table)?.key.clone()).collect();
    for column in tables.iter_mut().flat_map(|table| &mut table.columns) {
        if matches!(column.kind, Some(Kind::UniqueId | Kind::VisitNumber))
            && column.key.as_ref().is_some_and(|key| is_chosen(key) && !patients.contains(key))
        {
            column.space = column.space.take().or(column.key.clone());
        }
    }
}

/// A recorded column under its present name, without references to columns that are gone.
fn fitted(old: &Column, name: &str, table: &Table) -> Column {
    let mut column = old.clone();
    name.clone_into(&mut column.name);
    for other in [&mut column.of, &mut column.at, &mut column.since] {
        other.take_if(|other| table.position(other).is_none());
    }
    column
}

fn notes(patients: &[String], answered: &[String], restored: &RestoredColumns) -> Vec<Message> {
    let all = [
        (patients, phrase!("the patient key", "患者键")),
        (answered, phrase!("declarations and answers", "声明与回答")),
        (&restored.protected[..], phrase!("kinds and removals", "种类与清空设置")),
        (&restored.spaced[..], phrase!("pseudonym spaces", "假名空间")),
        (&restored.respelt[..], phrase!("leading zeros", "前导零")),
    ];
    all.into_iter().filter_map(|(columns, what)| note(columns, what)).collect()
}

/// Says what was taken from the record for these columns, if there are any.
pub(super) fn note(columns: &[String], what: Message) -> Option<Message> {
    let columns = list(columns)?;
    Some(phrase!(
        "{what} as in the study's earlier releases: {columns}",
        "{what}沿用本研究此前的发布：{columns}"
    ))
}
