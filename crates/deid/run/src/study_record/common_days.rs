//! Remembers the days that many patients share, such as the end of follow-up.
//!
//! A later release may have only a few patients on such a day. Shifted, it would still reveal their
//! offsets, which are the same in all releases of the study.
//!
//! The record and the receipt hold keyed tags, so they do not tell the days.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::study::{Prf, Study};
use medveil_schema::{Column, Index, Indexer, Schema, ValueType};

use super::file::hex;
use super::matching::{Matches, plain};
use super::record::Record;

const PURPOSE: &[&str] = &["common-days"];

/// The days by which day numbers of SAS and Stata, and of Excel, exceed those from 1970.
const EPOCHS: [i32; 2] = [3_653, 25_569];

/// How an earlier release may have had a column's days: under which header, and how many days on.
type Readings = BTreeSet<(String, i32)>;

/// Completes the index of a run that repeats a release, with the common days of its receipt.
pub(crate) fn finish_repeated(indexer: Indexer, study: &Study) -> Index {
    let (prf, tags) = (study.prf(PURPOSE), study.common_days());
    indexer.finish_with(|column, day| !tags.is_empty() && tags.contains(&tag(&prf, column, day)))
}

/// Completes the index of a new release, with the common days of the earlier ones.
pub(super) fn finish(indexer: Indexer, study: &Study, record: &Record, schema: &Schema) -> Index {
    if record.common_days.is_empty() {
        return indexer.finish();
    }
    let (prf, readings) = (study.prf(PURPOSE), readings(record, schema));
    indexer.finish_with(|column, day| {
        readings.get(column).into_iter().flatten().any(|(header, days)| {
            day.shifted(*days)
                .is_some_and(|day| record.common_days.contains(&tag(&prf, header, day)))
        })
    })
}

/// The tags of the common days in a release.
pub(super) fn tags(index: &Index, study: &Study) -> BTreeSet<String> {
    let prf = study.prf(PURPOSE);
    index.all_common_dates().map(|(column, day)| tag(&prf, column, day)).collect()
}

/// The readings of each column of dates, by its name.
fn readings<'a>(record: &Record, schema: &'a Schema) -> BTreeMap<&'a str, Readings> {
    let mut all: BTreeMap<&str, Readings> = BTreeMap::new();
    let is_number = |column: &Column| column.value_type == ValueType::DayNumber;
    for (table, found) in schema.tables().iter().zip(Matches::new(record, schema.tables()).tables) {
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

fn tag(prf: &Prf, column: &str, day: Date) -> String {
    hex(&prf.tag(&[plain(column).as_bytes(), day.to_iso().as_bytes()])[..16])
}
