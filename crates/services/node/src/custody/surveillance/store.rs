//! The database of a node's own and received reports, and of the totals that follow from them.

use std::{collections::BTreeMap, ops::RangeInclusive, path::PathBuf};

use medveil_ledger::{ContractId, Digest, OrganisationId};
use medveil_protocol::surveillance::SyndromeReport;
use rusqlite::{Connection, OptionalExtension as _, params};

use super::{
    Result, failed,
    report::{Feed, SaltedReport},
};
use crate::files::create_private;

/// Cases by syndrome, district and day. Noise may make them negative.
pub type Totals = BTreeMap<(String, String, i32), i64>;

/// Opened at its first use, so that a damaged file stops nothing but surveillance.
pub(super) struct Store {
    path: PathBuf,
    database: Option<Connection>,
}

impl Store {
    pub(super) fn new(path: PathBuf) -> Self {
        Self { path, database: None }
    }

    /// Keeps the counts that are newer than the stored ones. A total without noise must also grow
    /// by a whole group, even if it was counted before the contract or restored from a backup.
    /// Also returns the number of counts that are older than the stored ones.
    pub(super) fn changes(
        &mut self,
        feed: Feed,
        mut report: SyndromeReport,
        min_group: u32,
    ) -> Result<(SyndromeReport, u32)> {
        let step = if report.epsilon.is_some() { 1 } else { i64::from(min_group.max(1)) };
        let (feed, source) = (feed.object().id, report.source.0);
        let mut select = self.database()?.prepare_cached(
            "SELECT revision FROM totals
             WHERE feed = ? AND day = ? AND source = ? AND district = ? AND syndrome = ?",
        )?;
        let mut behind = 0;
        for count in std::mem::take(&mut report.counts) {
            let key = params![feed, count.day, source, count.district, count.syndrome];
            let stored: Option<i64> = select.query_row(key, |row| row.get(0)).optional()?;
            let growth = i64::from(count.revision()) - stored.unwrap_or(0);
            if growth >= step {
                report.counts.push(count);
            } else if growth < 0 {
                behind += 1;
            }
        }
        Ok((report, behind))
    }

    /// Stores anchored reports with their totals, all or none.
    pub(super) fn add(&mut self, feed: Feed, reports: &[(u64, SaltedReport)]) -> Result<()> {
        let transaction = self.database()?.transaction()?;
        let names = (feed.hospital.as_str(), feed.contract.0);
        transaction.execute("INSERT OR IGNORE INTO feeds VALUES (?, ?)", names)?;

        let feed = feed.object().id;
        for (entry, salted) in reports {
            let report = salted.decode()?;
            let has_noise = report.epsilon.is_some();
            transaction.execute(
                "INSERT OR IGNORE INTO reports VALUES (?, ?, ?, ?, ?)",
                params![feed, entry.cast_signed(), has_noise, salted.salt.0, salted.json],
            )?;
            let mut upsert = transaction.prepare_cached(
                "INSERT INTO totals VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)
                 ON CONFLICT DO UPDATE SET revision = ?6, cases = ?7 WHERE revision < ?6",
            )?;
            for count in &report.counts {
                upsert.execute(params![
                    feed,
                    count.day,
                    report.source.0,
                    count.district,
                    count.syndrome,
                    count.revision(),
                    count.cases
                ])?;
            }
        }
        Ok(transaction.commit()?)
    }

    /// The feeds that have had reports. A node without any gets no database.
    pub(super) fn feeds(&mut self) -> Result<Vec<Feed>> {
        if !self.path.exists() {
            return Ok(Vec::new());
        }
        let mut select = self.database()?.prepare_cached("SELECT hospital, contract FROM feeds")?;
        let (mut rows, mut feeds) = (select.query([])?, Vec::new());
        while let Some(row) = rows.next()? {
            let hospital = OrganisationId::new(&row.get::<_, String>(0)?).map_err(failed)?;
            feeds.push(Feed { hospital, contract: ContractId(row.get(1)?) });
        }
        Ok(feeds)
    }

    /// The entry of the last report, or 0.
    pub(super) fn last_entry(&mut self, feed: Feed) -> Result<u64> {
        let select = "SELECT max(entry) FROM reports WHERE feed = ?";
        let last: Option<i64> =
            self.database()?.query_row(select, [feed.object().id], |row| row.get(0))?;
        Ok(last.map_or(0, i64::cast_unsigned))
    }

    pub(super) fn has_noise(&mut self, feed: Feed) -> Result<bool> {
        let select = "SELECT EXISTS (SELECT 1 FROM reports WHERE feed = ? AND noise = 1)";
        Ok(self.database()?.query_row(select, [feed.object().id], |row| row.get(0))?)
    }

    /// The reports after an entry, as many as fit into one answer.
    pub(super) fn after(&mut self, feed: Feed, entry: u64) -> Result<Vec<(u64, SaltedReport)>> {
        let mut select = self.database()?.prepare_cached(
            "SELECT entry, salt, json FROM reports WHERE feed = ? AND entry > ? ORDER BY entry",
        )?;
        let mut rows = select.query(params![feed.object().id, entry.cast_signed()])?;
        let (mut reports, mut bytes) = (Vec::new(), 0);
        while bytes < BATCH_BYTES {
            let Some(row) = rows.next()? else { break };
            let report = SaltedReport { salt: Digest(row.get(1)?), json: row.get(2)? };
            bytes += report.json.len();
            reports.push((row.get::<_, i64>(0)?.cast_unsigned(), report));
        }
        Ok(reports)
    }

    /// Adds up feeds that are sorted by hospital. A source that has reported under several
    /// contracts counts once.
    pub(super) fn totals(&mut self, feeds: &[Feed], days: RangeInclusive<i32>) -> Result<Totals> {
        let mut select = self.database()?.prepare_cached(
            "SELECT source, syndrome, district, day, revision, cases FROM totals
             WHERE feed = ? AND day BETWEEN ? AND ?",
        )?;
        let mut totals = Totals::new();
        for of_hospital in feeds.chunk_by(|a, b| a.hospital == b.hospital) {
            let mut newest = BTreeMap::new();
            for feed in of_hospital {
                let mut rows = select.query(params![feed.object().id, days.start(), days.end()])?;
                while let Some(row) = rows.next()? {
                    let source: [u8; 32] = row.get(0)?;
                    let cell: (String, String, i32) = (row.get(1)?, row.get(2)?, row.get(3)?);
                    let version: (i64, i64) = (row.get(4)?, row.get(5)?);
                    let known = newest.entry((source, cell)).or_insert(version);
                    *known = version.max(*known);
                }
            }
            for ((_, cell), (_, cases)) in newest {
                *totals.entry(cell).or_default() += cases;
            }
        }
        Ok(totals)
    }

    pub(super) fn delete(&mut self, feed: Feed) -> Result<()> {
        let database = self.database()?;
        let transaction = database.transaction()?;
        transaction.execute("DELETE FROM totals WHERE feed = ?", [feed.object().id])?;
        let count =
            transaction.execute("DELETE FROM reports WHERE feed = ?", [feed.object().id])?;
        transaction.commit()?;
        if count > 0 {
            // The write-ahead log has copies.
            database.execute_batch("PRAGMA wal_checkpoint(TRUNCATE)")?;
        }
        Ok(())
    }

    fn database(&mut self) -> Result<&mut Connection> {
        let database = match self.database.take() {
            Some(database) => database,
            None => self.open()?,
        };
        Ok(self.database.insert(database))
    }

    fn open(&self) -> Result<Connection> {
        if let Some(folder) = self.path.parent() {
            create_private(folder).map_err(failed)?;
        }
        let database = Connection::open(&self.path)?;
        let format: i64 = database.pragma_query_value(None, "user_version", |row| row.get(0))?;
        if format > FORMAT {
            return Err(failed("a newer version has written the surveillance database"));
        }
        database.execute_batch(SCHEMA)?;
        database.pragma_update(None, "user_version", FORMAT)?;
        Ok(database)
    }
}

const FORMAT: i64 = 1;

/// A batch ends with the report that reaches this size.
const BATCH_BYTES: usize = 256 << 10;

const SCHEMA: &str = "
    PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA secure_delete = ON;
    CREATE TABLE IF NOT EXISTS feeds (hospital TEXT, contract BLOB, UNIQUE (hospital, contract));
    CREATE TABLE IF NOT EXISTS reports (
        feed BLOB, entry INTEGER, noise INTEGER, salt BLOB, json TEXT, PRIMARY KEY (feed, entry)
    );
    CREATE INDEX IF NOT EXISTS noisy_reports ON reports (feed, noise) WHERE noise = 1;
    CREATE TABLE IF NOT EXISTS totals (
        feed BLOB, day INTEGER, source BLOB, district TEXT, syndrome TEXT,
        revision INTEGER, cases INTEGER, PRIMARY KEY (feed, day, source, district, syndrome)
    ) WITHOUT ROWID;
";
