//! The counts of a stream, on disk. An acknowledged visit survives a crash, and counts once however
//! often it is sent.
//!
//! # What is kept
//! A patient is a tag under a key of this register, for eight days. Messages, names and numbers are
//! not kept.
//!
//! # What is told
//! Visits wait until at least `fewest` different patients of a district have the syndrome; then
//! all that wait are told at once, as one count. So every count that was ever told is a sum of
//! groups of that many patients, and no two counts, margins and earlier pages included, differ by
//! fewer. There are no totals of their own: whoever adds counts up adds up such groups.
//!
//! When a group is told, its last patient has just come. So groups are looked at only after
//! `fewest` patients came since the last look, whatever they have: any of them may be the last.
//!
//! A register [with noise](crate::noise) has no groups. It tells every count when its period is
//! over.

use std::collections::{BTreeMap, HashSet};
use std::path::Path;

use medveil_deid_core::study::{MasterKey, NoiseKey, Prf, Study, Suite};
use rusqlite::{Connection, OptionalExtension as _, Transaction, params};

use crate::counts::{Cell, Counts};
use crate::noise::Noise;
use crate::outbox::{DayTotal, DayTotals};
use crate::syndrome::DEFINITIONS;
use crate::visit::{Hour, Visit};

/// The counts of a stream.
pub struct Register {
    database: Connection,
    key: Prf,
    fewest: u64,
    /// The patients who came since the groups were looked at.
    crowd: HashSet<Tag>,
    /// The noise with its key, if counts are told with noise and not in groups.
    noise: Option<(Noise, NoiseKey)>,
}

/// Stands for a patient.
type Tag = [u8; 16];

/// The published counts, by day for all time and by hour for the last days.
#[derive(Clone, Debug, Default)]
pub struct Told {
    /// By day. Where noise has made a day negative, it is 0.
    pub days: Counts,
    /// By hour, district and syndrome. Noise may make a count negative.
    pub hours: BTreeMap<(Hour, Cell), i64>,
}

/// Why a register cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum RegisterError {
    #[error("the counts cannot be read or written: {0}")]
    Database(#[from] rusqlite::Error),
    /// Another process has it open.
    #[error("another process is using this folder")]
    InUse,
    /// It was made by another version.
    #[error("the counts were written by another version")]
    Version,
    /// Fewer patients than before would be told together.
    #[error(
        "these counts were reported in groups of {was}: a smaller size would reveal single patients"
    )]
    Fewer {
        /// The number so far.
        was: u64,
    },
    /// Noise would be left out, added or changed.
    #[error("these counts were reported {was}: use the same settings, or another folder")]
    OtherWay {
        /// The previous setting.
        was: String,
    },
}

/// The version of the tables.
const VERSION: i64 = 1;

/// The days for which tags and hours are kept: one more than a visit may lie back.
const KEPT: i32 = 8;

/// The days of a pause whose periods are still published with noise afterwards.
const CAUGHT_UP: i32 = 62;

/// The hours by which a visit may be late, if counts have noise. It then counts in the next period
/// that is told. An older backlog would look like an outbreak there.
const LATE: i64 = 24;

const TABLES: &str = "
CREATE TABLE IF NOT EXISTS settings (name TEXT PRIMARY KEY, value) WITHOUT ROWID;
-- Who was counted: once a day for each syndrome.
CREATE TABLE IF NOT EXISTS seen (
    day INTEGER, syndrome INTEGER, patient BLOB, PRIMARY KEY (day, syndrome, patient)
) WITHOUT ROWID;
-- Who is not told yet.
CREATE TABLE IF NOT EXISTS waiting (
    district TEXT, syndrome INTEGER, hour INTEGER, patient BLOB,
    PRIMARY KEY (district, syndrome, hour, patient)
) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS hours (
    hour INTEGER, district TEXT, syndrome INTEGER, cases INTEGER,
    PRIMARY KEY (hour, district, syndrome)
) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS days (
    day INTEGER, district TEXT, syndrome INTEGER, cases INTEGER,
    PRIMARY KEY (day, district, syndrome)
) WITHOUT ROWID;
";

impl Register {
    /// Opens the register at `path`, or makes one. `random` is the key of a new one.
    ///
    /// # Errors
    /// A register that is damaged, in use, of another version or with noise, and a smaller `fewest`
    /// than it had.
    pub fn open(path: &Path, fewest: u64, random: [u8; 32]) -> Result<Register, RegisterError> {
        let register = Self::any(path, fewest, None, random)?;
        let database = &register.database;
        let was = setting(database, "fewest", &(fewest as i64))? as u64;
        if fewest < was {
            return Err(RegisterError::Fewer { was });
        }
        database
            .execute("UPDATE settings SET value = ?1 WHERE name = 'fewest'", [fewest as i64])?;
        Ok(register)
    }

    /// The same for counts with noise. A new register begins with the period of `now`.
    ///
    /// # Errors
    /// A register that is damaged, in use, of another version, or without just this noise.
    pub fn with_noise(
        path: &Path,
        noise: Noise,
        random: [u8; 32],
        now: Hour,
    ) -> Result<Register, RegisterError> {
        let first = noise.period(now);
        let register = Self::any(path, 0, Some(noise), random)?;
        setting(&register.database, "next", &first.0)?;
        Ok(register)
    }

    fn any(
        path: &Path,
        fewest: u64,
        noise: Option<Noise>,
        random: [u8; 32],
    ) -> Result<Register, RegisterError> {
        let database = Connection::open(path)?;
        let in_use = |error: rusqlite::Error| match error.sqlite_error_code() {
            Some(rusqlite::ErrorCode::DatabaseBusy) => RegisterError::InUse,
            _ => error.into(),
        };
        database.busy_timeout(std::time::Duration::ZERO)?;
        // Committed data are on the disk, and nobody else writes.
        database
            .execute_batch(
                "PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; PRAGMA synchronous = \
                 FULL;",
            )
            .and_then(|()| database.execute_batch(&format!("BEGIN IMMEDIATE; {TABLES} COMMIT;")))
            .map_err(in_use)?;
        let version = setting(&database, "version", &VERSION)?;
        if version != VERSION {
            return Err(RegisterError::Version);
        }
        let way = noise.as_ref().map_or("in groups".to_owned(), |noise| {
            format!("with epsilon {} in periods of {} h", noise.epsilon().to_f64(), noise.hours())
        });
        let was = setting(&database, "way", &way)?;
        if was != way {
            return Err(RegisterError::OtherWay { was });
        }
        let key: [u8; 32] = setting(&database, "key", &random)?;
        let study =
            Study::new(&MasterKey::from_bytes(key), "syndromes", Suite::International, None);
        let key = study.prf(&["patients"]);
        let noise = noise.map(|noise| (noise, study.noise("counts")));
        Ok(Register { database, key, fewest, crowd: HashSet::new(), noise })
    }

    /// Counts visits. When this returns, they are on the disk, all or none.
    ///
    /// # Errors
    /// The disk.
    pub fn count(&mut self, visits: &[&Visit]) -> Result<(), RegisterError> {
        let transaction = self.database.transaction()?;
        let mut crowd = Vec::with_capacity(visits.len());
        {
            let mut seen = transaction.prepare_cached(
                "INSERT OR IGNORE INTO seen (day, syndrome, patient) VALUES (?1, ?2, ?3)",
            )?;
            let mut waiting = transaction.prepare_cached(
                "INSERT OR IGNORE INTO waiting (district, syndrome, hour, patient) VALUES (?1, ?2, \
                 ?3, ?4)",
            )?;
            for visit in visits {
                let tag = self.key.tag(&[visit.patient.as_bytes()]);
                let tag: Tag = *tag.first_chunk().expect("a tag has 32 bytes");
                crowd.push(tag);
                // The rare ones first, since noise limits how many count.
                for syndrome in visit.syndromes.iter().rev() {
                    if self.noise.is_some()
                        && cases_of(&transaction, tag, visit.hour.day())? >= Noise::SYNDROMES
                    {
                        break;
                    }
                    let number = *syndrome as i64;
                    if seen.execute(params![visit.hour.day(), number, tag])? > 0 {
                        waiting.execute(params![visit.district, number, visit.hour.0, tag])?;
                    }
                }
            }
        }
        transaction.commit()?;
        // A crowd of this size is enough, however many come.
        if (self.crowd.len() as u64) < self.fewest {
            self.crowd.extend(crowd);
        }
        Ok(())
    }

    /// Tells the groups that are large enough, or with noise the periods that are over. Returns
    /// whether there were any.
    ///
    /// # Errors
    /// The disk.
    pub fn tell(&mut self, now: Hour) -> Result<bool, RegisterError> {
        if let Some((noise, key)) = &self.noise {
            let transaction = self.database.transaction()?;
            let is_told = tell_periods(&transaction, noise, key, now)?;
            transaction.commit()?;
            return Ok(is_told);
        }
        if (self.crowd.len() as u64) < self.fewest {
            return Ok(false);
        }
        let transaction = self.database.transaction()?;
        let mut told = 0;
        // Groups within an hour keep their hour. The other patients are reported by day.
        for period in [1, 24] {
            told += tell_groups(&transaction, self.fewest, period, i64::MAX)?;
        }
        // The remaining visits of whole days are published together. Once a day, so that late
        // messages first fill the groups of their own day.
        let today = i64::from(now.day());
        if setting(&transaction, "joined", &today)? < today {
            told += tell_groups(&transaction, self.fewest, i64::MAX, today * 24)?;
            transaction.execute("UPDATE settings SET value = ?1 WHERE name = 'joined'", [today])?;
        }
        forget(&transaction, now)?;
        transaction.commit()?;
        self.crowd.clear();
        Ok(told > 0)
    }

    /// Identifies the register without revealing its key.
    pub(crate) fn source(&self) -> [u8; 32] {
        // This is not UTF-8, so it is no patient's number.
        self.key.tag(&[b"\xffsource".as_slice()])
    }

    /// The published totals of all days. Negative ones stay so, or their sums would be too high.
    pub(crate) fn day_totals(&self) -> Result<DayTotals, RegisterError> {
        let next = "SELECT value FROM settings WHERE name = 'next'";
        let next: Option<i64> = self.database.query_row(next, [], |row| row.get(0)).optional()?;
        let mut select =
            self.database.prepare("SELECT day, district, syndrome, cases FROM days")?;
        let (mut rows, mut totals) = (select.query([])?, DayTotals::new());
        while let Some(row) = rows.next()? {
            let day: i32 = row.get(0)?;
            let hours = next.map(|next| (next - i64::from(day) * 24).clamp(1, 24) as u8);
            totals.insert((day, cell_of(row)?), DayTotal { cases: row.get(3)?, hours });
        }
        Ok(totals)
    }

    /// All that was told.
    ///
    /// # Errors
    /// The disk.
    pub fn told(&self) -> Result<Told, RegisterError> {
        let mut told = Told::default();
        for by_day in [true, false] {
            let table = if by_day {
                "day, district, syndrome, cases FROM days"
            } else {
                "hour, district, syndrome, cases FROM hours"
            };
            let mut select = self.database.prepare(&format!("SELECT {table}"))?;
            let mut rows = select.query([])?;
            while let Some(row) = rows.next()? {
                let cell = cell_of(row)?;
                let cases: i64 = row.get(3)?;
                match by_day {
                    true => told.days.add(cell, row.get(0)?, cases.max(0) as f64),
                    false => {
                        told.hours.insert((Hour(row.get(0)?), cell), cases);
                    }
                }
            }
        }
        Ok(told)
    }
}

/// The district and the syndrome in the second and third column.
fn cell_of(row: &rusqlite::Row<'_>) -> Result<Cell, RegisterError> {
    let definition = DEFINITIONS.get(row.get::<_, i64>(2)? as usize);
    let syndrome = definition.ok_or(RegisterError::Version)?.name.to_owned();
    Ok(Cell { district: row.get(1)?, syndrome })
}

/// Tells what waits in each district and syndrome from before an hour, where a period of this many
/// hours has enough patients. A group counts in its last hour.
fn tell_groups(
    transaction: &Transaction<'_>,
    fewest: u64,
    period: i64,
    before: i64,
) -> Result<usize, RegisterError> {
    let mut groups = transaction.prepare_cached(
        "SELECT district, syndrome, min(hour), max(hour), count(*) FROM waiting WHERE hour < ?3
         GROUP BY district, syndrome, hour / ?1 HAVING count(DISTINCT patient) >= ?2",
    )?;
    let groups: Vec<(String, i64, i64, i64, i64)> = groups
        .query_map(params![period, fewest as i64, before], |row| {
            Ok((row.get(0)?, row.get(1)?, row.get(2)?, row.get(3)?, row.get(4)?))
        })?
        .collect::<rusqlite::Result<_>>()?;
    for (district, syndrome, first, last, cases) in &groups {
        add(transaction, *last, (district, *syndrome, *cases))?;
        transaction.execute(
            "DELETE FROM waiting WHERE district = ?1 AND syndrome = ?2 AND hour BETWEEN ?3 AND ?4",
            params![district, syndrome, first, last],
        )?;
    }
    Ok(groups.len())
}

/// Tells each period that is over and not told yet, and returns whether there was one. A period
/// counts in its first hour.
fn tell_periods(
    transaction: &Transaction<'_>,
    noise: &Noise,
    key: &NoiseKey,
    now: Hour,
) -> Result<bool, RegisterError> {
    let (open, hours) = (noise.period(now).0, i64::from(noise.hours()));
    let next = setting(transaction, "next", &open)?;
    if next >= open {
        return Ok(false);
    }
    let oldest = i64::from(now.day() - CAUGHT_UP) * 24;
    for first in (next.max(oldest)..open).step_by(hours as usize) {
        let cases: Vec<(String, i64, i64)> = transaction
            .prepare_cached(
                "SELECT district, syndrome, count(*) FROM waiting WHERE hour >= ?1 AND hour < ?2
                 GROUP BY district, syndrome",
            )?
            .query_map([first - LATE, first + hours], |row| {
                Ok((row.get(0)?, row.get(1)?, row.get(2)?))
            })?
            .collect::<rusqlite::Result<_>>()?;
        for count in noise.added(key, Hour(first), &cases) {
            add(transaction, first, count)?;
        }
        transaction.execute("DELETE FROM waiting WHERE hour < ?1", [first + hours])?;
    }
    transaction.execute("UPDATE settings SET value = ?1 WHERE name = 'next'", [open])?;
    forget(transaction, now)?;
    Ok(true)
}

/// Adds to what was told of an hour and its day, for a district and a syndrome.
fn add(
    transaction: &Transaction<'_>,
    hour: i64,
    (district, syndrome, cases): (&str, i64, i64),
) -> rusqlite::Result<()> {
    for (table, time) in [("hours", hour), ("days", hour.div_euclid(24))] {
        let insert = format!(
            "INSERT INTO {table} VALUES (?1, ?2, ?3, ?4)
             ON CONFLICT DO UPDATE SET cases = cases + excluded.cases"
        );
        transaction.prepare_cached(&insert)?.execute(params![time, district, syndrome, cases])?;
    }
    Ok(())
}

/// Deletes the tags and hours that are not kept any more.
fn forget(transaction: &Transaction<'_>, now: Hour) -> rusqlite::Result<()> {
    let oldest = now.day() - KEPT;
    transaction.execute("DELETE FROM seen WHERE day < ?1", [oldest])?;
    transaction.execute("DELETE FROM waiting WHERE hour < ?1", [i64::from(oldest) * 24])?;
    transaction.execute("DELETE FROM hours WHERE hour < ?1", [i64::from(oldest) * 24])?;
    Ok(())
}

/// The number of syndromes for which a patient was counted on a day.
fn cases_of(transaction: &Transaction<'_>, patient: Tag, day: i32) -> rusqlite::Result<u64> {
    let mut seen = transaction
        .prepare_cached("SELECT 1 FROM seen WHERE day = ?1 AND syndrome = ?2 AND patient = ?3")?;
    DEFINITIONS.iter().try_fold(0, |cases, definition| {
        Ok(cases + u64::from(seen.exists(params![day, definition.syndrome as i64, patient])?))
    })
}

/// A setting, which is `new` if there is none yet.
fn setting<T: rusqlite::types::FromSql + rusqlite::ToSql>(
    database: &Connection,
    name: &str,
    new: &T,
) -> Result<T, RegisterError> {
    database.execute("INSERT OR IGNORE INTO settings VALUES (?1, ?2)", params![name, new])?;
    let found = database
        .query_row("SELECT value FROM settings WHERE name = ?1", [name], |row| row.get(0))
        .optional()?;
    found.ok_or(RegisterError::Version)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::syndrome::Syndrome;

    const KEY: [u8; 32] = [7; 32];
    const NOW: Hour = Hour(500_000);

    fn visit(patient: u32, hour: Hour, district: &str) -> Visit {
        let (patient, district) = (patient.to_string(), district.to_owned());
        Visit { patient, hour, district, syndromes: vec![Syndrome::Fever], poor: false }
    }

    fn register(folder: &tempfile::TempDir, fewest: u64) -> Register {
        Register::open(&folder.path().join("counts"), fewest, KEY).unwrap()
    }

    fn cases(register: &Register) -> Vec<i64> {
        register.told().unwrap().hours.into_values().collect()
    }

    #[test]
    fn fewer_patients_than_the_threshold_are_not_told() {
        let folder = tempfile::tempdir().unwrap();
        let mut register = register(&folder, 5);
        for patient in 0..4 {
            register.count(&[&visit(patient, NOW, "A")]).unwrap();
            // The same patient again does not make the group larger.
            register.count(&[&visit(patient, NOW, "A")]).unwrap();
        }
        assert!(!register.tell(NOW).unwrap() && cases(&register).is_empty());
        let others = |register: &mut Register, from: u32| {
            let visit = |other: u32| visit(other, NOW, &other.to_string());
            (from..from + 5).for_each(|other| register.count(&[&visit(other)]).unwrap());
        };
        others(&mut register, 10);
        assert!(!register.tell(NOW).unwrap());
        // The fifth makes the group large enough. Whoever saw him come alone is not told.
        register.count(&[&visit(4, NOW, "A")]).unwrap();
        assert!(!register.tell(NOW).unwrap());
        others(&mut register, 20);
        assert!(register.tell(NOW).unwrap());
        assert_eq!(cases(&register), [5]);
    }

    #[test]
    fn nothing_is_told_while_few_have_come() {
        let folder = tempfile::tempdir().unwrap();
        let mut register = register(&folder, 3);
        let visits: Vec<Visit> = (0..3).map(|patient| visit(patient, NOW, "A")).collect();
        register.count(&visits.iter().collect::<Vec<_>>()).unwrap();
        assert!(register.tell(NOW).unwrap());
        (3..5).for_each(|patient| register.count(&[&visit(patient, NOW, "A")]).unwrap());
        assert!(!register.tell(NOW).unwrap());
    }

    #[test]
    fn few_patients_of_several_days_are_told_together_when_the_days_are_over() {
        let folder = tempfile::tempdir().unwrap();
        let mut register = register(&folder, 5);
        let (yesterday, tomorrow) = (Hour(NOW.0 - 24), Hour(NOW.0 + 24));
        let mut count = |of: std::ops::Range<u32>, hour| {
            let visits: Vec<Visit> = of.map(|patient| visit(patient, hour, "A")).collect();
            register.count(&visits.iter().collect::<Vec<_>>()).unwrap();
            register.tell(hour).unwrap()
        };
        assert!(!count(0..3, yesterday) && !count(3..5, NOW));
        assert!(count(5..10, tomorrow));
        assert_eq!(cases(&register), [5, 5]);
    }

    #[test]
    fn a_restart_loses_and_doubles_nothing() {
        let folder = tempfile::tempdir().unwrap();
        for round in 0..3 {
            let mut register = register(&folder, 5);
            // The first four were counted in each round before.
            for patient in 0..4 + 2 * round {
                register.count(&[&visit(patient, NOW, "A")]).unwrap();
            }
            // Nobody closes it.
            drop(register);
        }
        let mut register = register(&folder, 5);
        (100..105).for_each(|other| register.count(&[&visit(other, NOW, "B")]).unwrap());
        assert!(register.tell(NOW).unwrap());
        assert_eq!(cases(&register), [8, 5]);
    }

    #[test]
    fn one_process_counts_in_a_folder_and_a_smaller_threshold_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("counts");
        let first = Register::open(&path, 5, KEY).unwrap();
        assert!(matches!(Register::open(&path, 5, KEY), Err(RegisterError::InUse)));
        drop(first);
        assert!(matches!(Register::open(&path, 4, KEY), Err(RegisterError::Fewer { was: 5 })));
        assert!(Register::open(&path, 6, KEY).is_ok());
    }

    #[test]
    fn numbers_of_patients_are_not_on_the_disk() {
        let folder = tempfile::tempdir().unwrap();
        let mut register = register(&folder, 5);
        let mut found = visit(0, NOW, "A");
        found.patient = "110105198001011234".to_owned();
        register.count(&[&found]).unwrap();
        drop(register);
        for entry in std::fs::read_dir(folder.path()).unwrap() {
            let bytes = std::fs::read(entry.unwrap().path()).unwrap();
            assert!(!bytes.windows(18).any(|part| part == found.patient.as_bytes()));
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(24))]
        #[test]
        fn what_changes_between_two_pages_is_about_enough_patients(
            visits in prop::collection::vec((0_u32..60, 0_i64..40, any::<bool>()), 1..150),
        ) {
            let folder = tempfile::tempdir().unwrap();
            let mut register = register(&folder, 4);
            let mut before: BTreeMap<(Hour, Cell), i64> = BTreeMap::new();
            let mut sent = HashSet::new();
            for (patient, hour, tells) in visits {
                let hour = Hour(NOW.0 - hour);
                let district = ["A", "B", "C"][patient as usize % 3];
                register.count(&[&visit(patient, hour, district)]).unwrap();
                sent.insert((patient, hour.day()));
                if tells {
                    register.tell(NOW).unwrap();
                    let now = register.told().unwrap().hours;
                    for (key, cases) in &now {
                        let more = cases - before.get(key).copied().unwrap_or(0);
                        prop_assert!(more == 0 || more >= 4);
                    }
                    before = now;
                }
            }
            // Nothing is told twice.
            prop_assert!(before.values().sum::<i64>() <= sent.len() as i64);
        }
    }
}
