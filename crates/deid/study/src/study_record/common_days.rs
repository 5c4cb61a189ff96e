//! Remembers the days that many patients share, such as the end of follow-up.
//!
//! A later release may have only a few patients on such a day. Shifted, it would still reveal their
//! offsets, which are the same in all releases of the study.
//!
//! The record and the receipt hold keyed tags, so they do not tell the days.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::extract::Recalled;
use medveil_deid_core::study::{Prf, Study};
use medveil_schema::{Column, Index, Indexer, Schema, ValueType};

use super::folder::hex;
use super::matching::{TableMatches, plain};
use super::record::StoredRecord;

const PURPOSE: &[&str] = &["common-days"];

/// The days by which day numbers of SAS and Stata, and of Excel, exceed those from 1970.
const EPOCHS: [i32; 2] = [3_653, 25_569];

/// How an earlier release may have had a column's days: under which header, and how many days on.
type DayReadings = BTreeSet<(String, i32)>;

/// Completes the index for checking a release, with the common days of its receipt.
pub fn finish_for_check(indexer: Indexer, study: &Study) -> Index {
    let (prf, tags) = (study.prf(PURPOSE), study.common_days());
    indexer.finish_with(|column, day| !tags.is_empty() && tags.contains(&tag(&prf, column, day)))
}

/// The days that were common in a study's earlier releases.
#[derive(Default, PartialEq)]
pub struct EarlierDays {
    tags: BTreeSet<String>,
    /// By the name of each column of dates in the new release.
    readings: BTreeMap<String, DayReadings>,
}

impl EarlierDays {
    pub(super) fn new(record: &StoredRecord, schema: &Schema) -> EarlierDays {
        if record.common_days.is_empty() {
            return EarlierDays::default();
        }
        let readings = readings(record, schema).into_iter();
        let readings = readings.map(|(column, all)| (column.to_owned(), all)).collect();
        EarlierDays { tags: record.common_days.clone(), readings }
    }

    /// Completes the index of the new release.
    pub fn finish(&self, indexer: Indexer, study: &Study) -> Index {
        let prf = study.prf(PURPOSE);
        indexer.finish_with(|column, day| {
            self.readings.get(column).into_iter().flatten().any(|(header, days)| {
                day.shifted(*days).is_some_and(|day| self.tags.contains(&tag(&prf, header, day)))
            })
        })
    }
}

/// What the record tells of the common days of each table, by its file.
pub(super) fn recall(
    record: &StoredRecord,
    study: &Study,
    schema: &Schema,
) -> BTreeMap<String, Recalled> {
    let mut all = BTreeMap::new();
    if record.common_days.is_empty() {
        return all;
    }
    let (prf, readings) = (study.prf(PURPOSE), readings(record, schema));
    let is_tagged = |header: &str| record.common_days.contains(&column_tag(&prf, header));
    for (table, found) in
        schema.tables().iter().zip(TableMatches::new(record, schema.tables()).tables)
    {
        let recorded = found.map_or(&[][..], |found| &found.layout.model.columns);
        let known: BTreeSet<String> = recorded.iter().map(|old| plain(&old.name)).collect();
        // The steward may have kept a duration since.
        let hidden = recorded.iter().filter(|old| old.is_date() || old.remove);
        let closing = hidden.filter(|old| is_tagged(&old.name));
        let closing: BTreeSet<String> = closing.map(|old| plain(&old.name)).collect();
        let mut own = Recalled::default();
        for column in &table.columns {
            let mut headers = readings.get(&*column.name).into_iter().flatten();
            let header = plain(&column.name);
            if closing.contains(&header) || headers.any(|(header, _)| is_tagged(header)) {
                own.common.insert(column.name.clone());
            } else if !closing.is_empty()
                && column.value_type == ValueType::Number
                && !known.contains(&header)
            {
                own.new_numbers.insert(column.name.clone());
            }
        }
        all.insert(table.file.clone(), own);
    }
    all
}

/// The tags of the common days in a release, and of their columns.
pub(super) fn tags(index: &Index, study: &Study) -> BTreeSet<String> {
    let prf = study.prf(PURPOSE);
    let both = |(column, day)| [tag(&prf, column, day), column_tag(&prf, column)];
    index.all_common_dates().flat_map(both).collect()
}

/// The tags of dates with common days, or of durations that lead to them, by their headers.
pub(super) fn column_tags(
    headers: impl Iterator<Item = String>,
    study: &Study,
) -> BTreeSet<String> {
    let prf = study.prf(PURPOSE);
    headers.map(|header| column_tag(&prf, &header)).collect()
}

/// The readings of each column of dates, by its name.
fn readings<'a>(record: &StoredRecord, schema: &'a Schema) -> BTreeMap<&'a str, DayReadings> {
    let mut all: BTreeMap<&str, DayReadings> = BTreeMap::new();
    let is_number = |column: &Column| column.value_type == ValueType::DayNumber;
    for (table, found) in
        schema.tables().iter().zip(TableMatches::new(record, schema.tables()).tables)
    {
        let headers: BTreeSet<String> = table.columns.iter().map(|own| plain(&own.name)).collect();
        let recorded = found.iter().flat_map(|found| &found.layout.model.columns);
        let recorded: Vec<&Column> = recorded.filter(|old| old.is_date()).collect();
        for column in table.columns.iter().filter(|column| column.is_date()) {
            // A column that is gone may have been renamed to a new one. In any other, its days were
            // shifted before, and removing them now would show which days those were.
            let is_namesake = |old: &Column| plain(&old.name) == plain(&column.name);
            let is_new = !recorded.iter().copied().any(is_namesake);
            let may_be_same =
                |old: &&Column| is_namesake(old) || is_new && !headers.contains(&plain(&old.name));
            for old in recorded.iter().copied().filter(may_be_same).chain([column]) {
                let epochs = match (is_number(column), is_number(old)) {
                    (true, _) => EPOCHS.map(|days| -days),
                    (false, true) => EPOCHS,
                    (false, false) => [0; 2],
                };
                let own = epochs.into_iter().chain([0]).map(|days| (old.name.clone(), days));
                all.entry(&column.name).or_default().extend(own);
            }
        }
    }
    all
}

fn column_tag(prf: &Prf, column: &str) -> String {
    hex(&prf.tag(&[plain(column).as_bytes()])[..16])
}

fn tag(prf: &Prf, column: &str, day: Date) -> String {
    hex(&prf.tag(&[plain(column).as_bytes(), day.to_iso().as_bytes()])[..16])
}
