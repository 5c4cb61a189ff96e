//! What all files say of each patient, for cleaning that patient's texts.
//!
//! It holds the values that texts repeat in other forms, such as names and addresses. Numbers are
//! left to the [residual check](crate::Identifiers), which needs only their hashes.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_identifiers::cell::is_missing;
use medveil_identifiers::char_set::bytes_until;
use medveil_identifiers::code::calendar::Date;
use medveil_identifiers::kind::Kind;
use medveil_notes::Days;

use crate::block_patients::BlockPatients;
use crate::cells::Cells;
use crate::dates;
use crate::model::{Column, Table};
use crate::note_days::NoteDays;
use crate::record_pages::{Location, PageStore, Pages};
use crate::sample::{hash, shard};

/// The kinds that a record holds. A value is stored behind its kind's index, as a control code.
const KINDS: [Kind; 8] = [
    Kind::PersonName,
    Kind::Address,
    Kind::Geography,
    Kind::Employer,
    Kind::BirthDate,
    Kind::Occupation,
    Kind::Ethnicity,
    Kind::Nationality,
];
const MAX_PER_KIND: usize = 32;
const MAX_VALUE_BYTES: usize = 240;

/// The records of a run, by the hash of the patient's number. It holds patient data.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub struct PatientRecords {
    /// The place of the values, and the bits of [`Days`]. A hash table would take up to three
    /// times the memory while it grows.
    records: BTreeMap<u64, (Location, u64)>,
    pages: Pages,
    has_values: bool,
    note_days: NoteDays,
}

pub struct PatientRecord<'a> {
    values: Cow<'a, str>,
    days: Days,
}

impl PatientRecords {
    /// Gives further values to a store, unless there is one already.
    pub fn store_in(&mut self, store: PageStore) {
        self.pages.store.get_or_insert(store);
    }

    /// Why the store has failed, if it has. Records then lack values.
    pub fn failure(&self) -> Option<io::ErrorKind> {
        self.pages.failure.get().copied()
    }

    pub fn get(&self, patient: &str) -> Option<PatientRecord<'_>> {
        let (values, days) = *self.records.get(&hash(patient))?;
        Some(PatientRecord { values: self.pages.get(values), days: Days(days) })
    }

    /// Whether more than dates is known of a patient.
    pub fn describes(&self, patient: &str) -> bool {
        self.records.get(&hash(patient)).is_some_and(|(values, _)| !values.is_empty())
    }

    /// The day of a date in a column of notes, if that column is known to have it only seldom.
    pub fn rare_day(&self, column: &str, date: &str) -> Option<Date> {
        self.note_days.rare_day(column, date, self.records.len() as u64)
    }

    /// Whether more than dates is known of any patient.
    pub fn has_values(&self) -> bool {
        self.has_values
    }

    /// Adds those of the values that a record holds. `patient` is empty if it is unknown.
    pub fn add<'a>(&mut self, patient: &str, values: impl Iterator<Item = (Kind, &'a str)>) {
        if !patient.is_empty() {
            self.merge(hash(patient), values, 0);
        }
    }

    /// Adds a block of a table, given the patient of each row.
    pub(crate) fn add_block(
        &mut self,
        table: &Table,
        block: &dyn Cells,
        patients: &BlockPatients<'_>,
    ) {
        let columns = || table.columns.iter().enumerate().filter(|_| !table.reference);
        for (at, column) in columns().filter(|(_, it)| it.kind == Some(Kind::FreeText)) {
            self.note_days.add(&column.name, (0..block.rows()).map(|row| block.text(row, at)));
        }
        let details: Vec<_> = columns().filter_map(|(at, it)| Some((at, detail(it)?))).collect();
        // Results and prescriptions are many, and their dates lie near those of the visits.
        let has_visits = !details.is_empty() || table.columns.iter().any(marks_visit_or_note);
        let is_date = |it: &Column| it.kind == Some(Kind::EventDate) && !it.export_stamp;
        let dates: Vec<_> = columns().filter(|(_, it)| has_visits && is_date(it)).collect();
        if details.is_empty() && dates.is_empty() {
            return;
        }
        let rows = (0..block.rows()).map(|row| (row, patients.in_row(row)));
        for (row, patient) in rows.filter(|(_, it)| !it.is_empty()) {
            let is_same_patient = row > 0 && patients.in_row(row - 1) == patient;
            let new = |at: usize| {
                let text = block.text(row, at);
                (!is_same_patient || block.text(row - 1, at) != text).then_some(text)
            };
            let mut days = Days::default();
            (dates.iter().filter_map(|(at, it)| dates::day_of(it.value_type, new(*at)?.trim())))
                .filter(|day| !dates::is_placeholder(*day))
                .for_each(|day| days.insert(day));
            let values = details.iter().filter_map(|(at, kind)| Some((*kind, new(*at)?)));
            self.merge(hash(patient), values, days.0);
        }
    }

    /// Fills the nodes of the tree, of which insertions leave a third empty.
    pub(crate) fn compact(&mut self) {
        self.records = std::mem::take(&mut self.records).into_iter().collect();
    }

    /// Adds the records from later rows.
    pub(crate) fn absorb(&mut self, later: &PatientRecords) {
        self.note_days.absorb(&later.note_days);
        for (patient, (values, days)) in &later.records {
            self.merge(*patient, decode(&later.pages.get(*values)), *days);
        }
    }

    pub(crate) fn split(&self, shards: usize) -> Vec<PatientRecords> {
        let mut split = vec![PatientRecords::default(); shards];
        split.iter_mut().take(1).for_each(|first| first.note_days = self.note_days.clone());
        for (patient, (values, days)) in &self.records {
            split[shard(*patient, shards)].merge(*patient, decode(&self.pages.get(*values)), *days);
        }
        split
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.records.is_empty() && self.note_days.is_empty()
    }

    fn merge<'a>(
        &mut self,
        patient: u64,
        values: impl Iterator<Item = (Kind, &'a str)>,
        days: u64,
    ) {
        let (location, known_days) = self.records.entry(patient).or_default();
        *known_days |= days;
        let (mut stored, mut added) = (None, String::new());
        for (kind, value) in values {
            let Some(code) = KINDS.iter().position(|own| *own == kind) else { continue };
            let value = value.split(is_code).next().unwrap_or_default().trim();
            let value = value[..value.floor_char_boundary(MAX_VALUE_BYTES)].trim_end();
            let stored = stored.get_or_insert_with(|| self.pages.get(*location));
            let known = decode(stored).chain(decode(&added)).filter(|(own, _)| *own == kind);
            let is_new =
                (1..).zip(known).all(|(count, (_, it))| it != value && count < MAX_PER_KIND);
            if is_new && !is_missing(value) {
                added.push(char::from(code as u8));
                added.push_str(value);
            }
        }
        if !added.is_empty() {
            added.insert_str(0, &stored.unwrap_or_default());
            *location = self.pages.push(&added);
            self.has_values = true;
        }
    }
}

impl PatientRecord<'_> {
    pub fn values(&self) -> impl Iterator<Item = (Kind, &str)> {
        decode(&self.values)
    }

    pub fn days(&self) -> Days {
        self.days
    }
}

fn decode(mut stored: &str) -> impl Iterator<Item = (Kind, &str)> {
    std::iter::from_fn(move || {
        let (code, rest) = stored.as_bytes().split_first()?;
        let end = 1 + bytes_until(rest, [0..=KINDS.len() as u8 - 1]);
        let entry = (*KINDS.get(usize::from(*code))?, &stored[1..end]);
        stored = &stored[end..];
        Some(entry)
    })
}

fn is_code(c: char) -> bool {
    (c as usize) < KINDS.len()
}

/// The kind of a column that a record holds. The names of the staff are no part of it.
fn detail(column: &Column) -> Option<Kind> {
    let is_staff = || crate::header::has_word(&column.name, STAFF);
    column.kind.filter(|kind| KINDS.contains(kind) && !is_staff())
}

const STAFF: &str = "医生 医师 护士 doctor physician attending provider nurse";

fn marks_visit_or_note(column: &Column) -> bool {
    column.since.is_some()
        || column.kind == Some(Kind::FreeText)
        || column.primary && matches!(column.kind, Some(Kind::VisitNumber | Kind::InpatientNumber))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_that_are_split_and_merged_keep_each_value_once() {
        let values = [(Kind::PersonName, "Ann Novak"), (Kind::Address, "1 Elm Street\nTull")];
        let [mut first, mut later] = [(); 2].map(|()| PatientRecords::default());
        first.add("1", [values[0], (Kind::Phone, "555"), (Kind::Employer, "")].into_iter());
        later.add("1", values.into_iter());
        later.split(3).iter().for_each(|shard| first.absorb(shard));
        assert!(first.get("1").unwrap().values().eq(values));
    }
}
