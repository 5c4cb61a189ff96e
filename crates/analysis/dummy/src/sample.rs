//! Draws patients, and one row of each in every table. This bounds both memory and sensitivity.

use std::collections::{BTreeMap, HashSet};
use std::io;

use chrono::NaiveDate;
use sha2::{Digest, Sha256};

use crate::dates::{self, Events};
use crate::histogram::{Mechanism, Random};
use crate::{Link, PatientFinder, Source, Table};

/// What one patient contributes to the counts of a table.
#[derive(Default)]
pub(crate) struct Contribution {
    pub(crate) rows: usize,
    pub(crate) row: Vec<String>,
    pub(crate) events: Events,
}

/// Decides for each patient alone whether they are counted. A sample of fixed size would let one
/// patient displace another, and so double the sensitivity.
pub(crate) struct Sample {
    salt: [u8; 32],
    one_in: usize,
}

impl Sample {
    /// Chooses the rate by one noisy count.
    pub(crate) fn new(
        tables: &[Table],
        source: &dyn Source,
        mechanism: &mut Mechanism,
        random: &mut Random,
    ) -> io::Result<Self> {
        let pilot = Self { salt: random.seed(), one_in: PILOT_ONE_IN };
        let mut patients = HashSet::new();
        for table in tables {
            let Link::Patient(column) = table.link else { continue };
            table.for_each_row(source, |row| {
                if pilot.has(&row[column]) {
                    patients.insert(row[column].clone());
                }
                Ok(())
            })?;
        }
        let estimate = mechanism.count(patients.len()) * PILOT_ONE_IN;
        Ok(Self { salt: random.seed(), one_in: 1 + estimate / PATIENTS })
    }

    /// The earliest date of each sampled patient in the last of these tables. The others lead to
    /// it.
    pub(crate) fn index_dates(
        &self,
        tables: &[Table],
        source: &dyn Source,
    ) -> io::Result<BTreeMap<String, NaiveDate>> {
        let mut earliest = BTreeMap::new();
        let Some((index, before)) = tables.split_last() else { return Ok(earliest) };
        let mut finder = PatientFinder::new(tables, |patient: &str| self.has(patient));
        for table in before.iter().filter(|_| matches!(index.link, Link::Through(_))) {
            table.for_each_row(source, |row| {
                finder.find(table, row);
                Ok(())
            })?;
        }

        let columns = dates::event_columns(index);
        index.for_each_row(source, |row| {
            if let Some(patient) = finder.find(index, row)
                && let Some(&(_, day)) = dates::events(&columns, row).first()
            {
                let known = earliest.entry(patient).or_insert(day);
                *known = day.min(*known);
            }
            Ok(())
        })?;
        Ok(earliest)
    }

    pub(crate) fn has(&self, patient: &str) -> bool {
        let hash = Sha256::new().chain_update(self.salt).chain_update(patient).finalize();
        usize::from(u16::from_le_bytes([hash[0], hash[1]])).is_multiple_of(self.one_in)
    }
}

/// Reads a table, and keeps a uniformly random row of each patient whom `finder` follows.
pub(crate) fn contributions(
    table: &Table,
    source: &dyn Source,
    finder: &mut PatientFinder<impl Fn(&str) -> bool>,
    random: &mut Random,
) -> io::Result<BTreeMap<String, Contribution>> {
    let mut patients = BTreeMap::<String, Contribution>::new();
    table.for_each_row(source, |row| {
        if let Some(patient) = finder.find(table, row) {
            let own = patients.entry(patient).or_default();
            own.rows += 1;
            if random.below(own.rows) == 0 {
                row.clone_into(&mut own.row);
            }
        }
        Ok(())
    })?;
    let columns = dates::event_columns(table);
    for own in patients.values_mut() {
        own.events = dates::events(&columns, &own.row);
    }
    Ok(patients)
}

/// The sample has at most about so many patients.
const PATIENTS: usize = 30_000;
const PILOT_ONE_IN: usize = 64;
