//! The database of alerts.

use std::path::Path;

use medveil_alerts::{Alert, Place};
use medveil_ledger::{AccountId, ChainId, Digest, ObjectRef, Slug};
use rusqlite::{Connection, OptionalExtension as _, Row, params, types::Type};

use crate::index::Page;

/// The reason why the database cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The file belongs to another chain.
    #[error("the alerts belong to chain {0}")]
    OtherChain(ChainId),
    /// A later version wrote the file.
    #[error("the alerts have format {0}, this version knows up to {VERSION}")]
    Newer(i32),
    /// The database returned an error.
    #[error(transparent)]
    Database(#[from] rusqlite::Error),
    /// The system returned an error.
    #[error(transparent)]
    System(#[from] std::io::Error),
}

/// The format of the database.
pub(super) const VERSION: i32 = 1;

const TABLES: &str = "
    CREATE TABLE state (
        one INTEGER PRIMARY KEY CHECK (one = 1),
        chain BLOB NOT NULL, height INTEGER NOT NULL, watch BLOB NOT NULL
    );
    CREATE TABLE alert (
        number INTEGER PRIMARY KEY AUTOINCREMENT, id TEXT NOT NULL UNIQUE,
        rule TEXT NOT NULL, about TEXT NOT NULL, raised INTEGER NOT NULL, last INTEGER NOT NULL,
        found INTEGER NOT NULL, most INTEGER NOT NULL, total INTEGER NOT NULL, events BLOB NOT NULL,
        status TEXT NOT NULL DEFAULT 'open',
        decided INTEGER, account BLOB, reason TEXT, freeze TEXT,
        -- How often it was posted in vain; NULL when there is nothing to post.
        attempts INTEGER
    );
    CREATE INDEX alert_status ON alert (status, number);
    CREATE INDEX alert_about ON alert (about);
    CREATE INDEX alert_post ON alert (number) WHERE attempts IS NOT NULL;
";

/// The status of an alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AlertStatus {
    /// Nobody has looked at it.
    Open,
    /// Somebody looks into it.
    Acknowledged,
    /// Somebody found nothing wrong.
    Dismissed,
    /// The members froze whom it is about.
    Frozen,
}

impl AlertStatus {
    /// Every status.
    pub const ALL: [Self; 4] = [Self::Open, Self::Acknowledged, Self::Dismissed, Self::Frozen];

    /// The name in answers and the database.
    pub const fn name(self) -> &'static str {
        match self {
            AlertStatus::Open => "open",
            AlertStatus::Acknowledged => "acknowledged",
            AlertStatus::Dismissed => "dismissed",
            AlertStatus::Frozen => "frozen",
        }
    }

    /// The status with this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|status| status.name() == name)
    }
}

/// Somebody's decision on an alert.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decision {
    /// `None` to acknowledge it; the reason to dismiss it.
    pub dismissed: Option<String>,
    /// The deciding account; `None` for somebody at the node's own machine who has not signed in.
    pub account: Option<AccountId>,
    /// When, in milliseconds since 1970.
    pub time_ms: u64,
}

/// An alert in the database.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlertRow {
    /// Its number on this node. Newer alerts have higher ones.
    pub number: i64,
    /// The alert as it was raised.
    pub alert: Alert,
    /// Its current status.
    pub status: AlertStatus,
    /// When somebody last decided on it, in milliseconds since 1970.
    pub decided_ms: Option<u64>,
    /// The account of the person who last decided, if they had signed in.
    pub account: Option<AccountId>,
    /// Why it was dismissed.
    pub reason: Option<String>,
    /// The event of the freeze, as `HEIGHT:INDEX`.
    pub freeze: Option<String>,
}

/// Selects alerts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AlertFilter {
    /// Alerts with this status.
    pub status: Option<AlertStatus>,
    /// Alerts of this rule.
    pub rule: Option<Slug>,
    /// Alerts about this object.
    pub about: Option<ObjectRef>,
}

/// Figures of a node's alerts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AlertCounts {
    /// The number of alerts by rule and status.
    pub alerts: Vec<(String, AlertStatus, u64)>,
    /// The number of alerts that wait for the webhook.
    pub to_post: u64,
    /// The last height that was watched.
    pub height: u64,
}

/// The follower's saved state in the database.
pub(super) struct Saved {
    pub(super) height: u64,
    pub(super) watch: Vec<u8>,
}

/// The open database.
pub(super) struct Store {
    connection: Connection,
    /// The last height that was watched. In the file is that of the saved watch.
    pub(super) height: u64,
}

const COLUMNS: &str = "number, id, rule, about, raised, last, found, most, total, events, \
                       status, decided, account, reason, freeze";

impl Store {
    pub(super) fn open(path: &Path, chain: ChainId) -> Result<Self, StoreError> {
        let mut connection = Connection::open(path)?;
        connection.pragma_update(None, "journal_mode", "WAL")?;
        // People's decisions must survive a crash of the machine.
        connection.pragma_update(None, "synchronous", "FULL")?;
        connection.pragma_update(None, "journal_size_limit", 32 << 20)?;
        match connection.pragma_query_value(None, "user_version", |row| row.get::<_, i32>(0))? {
            0 => {
                let transaction = connection.transaction()?;
                transaction.execute_batch(TABLES)?;
                transaction.execute("INSERT INTO state VALUES (1, ?, 0, x'')", [chain.0])?;
                transaction.pragma_update(None, "user_version", VERSION)?;
                transaction.commit()?;
            }
            VERSION => {}
            newer => return Err(StoreError::Newer(newer)),
        }
        let (found, height) =
            connection.query_row("SELECT chain, height FROM state", (), |row| {
                Ok((ChainId(row.get(0)?), row.get::<_, i64>(1)?.unsigned_abs()))
            })?;
        if found != chain {
            return Err(StoreError::OtherChain(found));
        }
        Ok(Self { connection, height })
    }

    pub(super) fn saved(&self) -> Result<Saved, StoreError> {
        let read = |row: &Row<'_>| {
            Ok(Saved { height: row.get::<_, i64>(0)?.unsigned_abs(), watch: row.get(1)? })
        };
        Ok(self.connection.query_row("SELECT height, watch FROM state", (), read)?)
    }

    /// Saves what the watch knows after a height.
    pub(super) fn save(&mut self, height: u64, watch: &[u8]) -> Result<(), StoreError> {
        self.connection
            .execute("UPDATE state SET height = ?, watch = ?", params![integer(height), watch])?;
        Ok(())
    }

    /// Adds what was found. An alert that is there already only gets its later events. A new one is
    /// posted if `posts` says so for its time.
    pub(super) fn add(
        &mut self,
        alerts: &[Alert],
        posts: impl Fn(u64) -> bool,
    ) -> Result<(), StoreError> {
        let transaction = self.connection.transaction()?;
        for alert in alerts {
            let events = borsh::to_vec(&alert.events)?;
            transaction
                .prepare_cached(
                    "INSERT INTO alert
                     (id, rule, about, raised, last, found, most, total, events, attempts)
                     VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)
                     ON CONFLICT (id) DO UPDATE SET
                     last = excluded.last, total = excluded.total, events = excluded.events
                     WHERE excluded.total > total",
                )?
                .execute(params![
                    alert.id.to_string(),
                    alert.rule.as_str(),
                    alert.about.to_string(),
                    integer(alert.raised_ms),
                    integer(alert.last_ms),
                    alert.found,
                    alert.limit,
                    alert.total,
                    events,
                    posts(alert.raised_ms).then_some(0),
                ])?;
        }
        Ok(transaction.commit()?)
    }

    /// Notes that members froze an object. Alerts about it that nobody dismissed are settled.
    pub(super) fn frozen(
        &mut self,
        object: &ObjectRef,
        at: Place,
        time_ms: u64,
    ) -> Result<(), StoreError> {
        let place = format!("{}:{}", at.height, at.index);
        self.connection
            .prepare_cached(
                "UPDATE alert SET status = 'frozen', freeze = ?, decided = ?
                 WHERE about = ? AND status IN ('open', 'acknowledged') AND raised <= ?",
            )?
            .execute(params![place, integer(time_ms), object.to_string(), integer(time_ms)])?;
        Ok(())
    }

    pub(super) fn list(
        &self,
        filter: &AlertFilter,
        page: Page<i64>,
    ) -> Result<Vec<AlertRow>, StoreError> {
        let sql = format!(
            "SELECT {COLUMNS} FROM alert WHERE number < ?1 AND (?2 IS NULL OR status = ?2)
             AND (?3 IS NULL OR rule = ?3) AND (?4 IS NULL OR about = ?4)
             ORDER BY number DESC LIMIT ?5"
        );
        let mut statement = self.connection.prepare_cached(&sql)?;
        let rows = statement.query_map(
            params![
                page.before.unwrap_or(i64::MAX),
                filter.status.map(AlertStatus::name),
                filter.rule.map(|rule| rule.to_string()),
                filter.about.map(|about| about.to_string()),
                page.limit,
            ],
            row,
        )?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    pub(super) fn get(&self, id: Digest) -> Result<Option<AlertRow>, StoreError> {
        let sql = format!("SELECT {COLUMNS} FROM alert WHERE id = ?");
        let mut statement = self.connection.prepare_cached(&sql)?;
        Ok(statement.query_row([id.to_string()], row).optional()?)
    }

    pub(super) fn decide(
        &mut self,
        id: Digest,
        decision: &Decision,
    ) -> Result<Option<AlertRow>, StoreError> {
        let (status, before) = match decision.dismissed {
            Some(_) => (AlertStatus::Dismissed, "('open', 'acknowledged')"),
            None => (AlertStatus::Acknowledged, "('open')"),
        };
        let sql = format!(
            "UPDATE alert SET status = ?, decided = ?, account = ?, reason = ?
             WHERE id = ? AND status IN {before}"
        );
        self.connection.execute(
            &sql,
            params![
                status.name(),
                integer(decision.time_ms),
                decision.account.map(|account| account.0),
                decision.dismissed,
                id.to_string(),
            ],
        )?;
        self.get(id)
    }

    /// The oldest alert that must be posted, and how often that has failed.
    pub(super) fn next_post(&self) -> Result<Option<(AlertRow, u32)>, StoreError> {
        let sql = format!(
            "SELECT {COLUMNS}, attempts FROM alert WHERE attempts IS NOT NULL
             ORDER BY number LIMIT 1"
        );
        let mut statement = self.connection.prepare_cached(&sql)?;
        let found = statement.query_row((), |found| Ok((row(found)?, found.get(15)?)));
        Ok(found.optional()?)
    }

    /// Records how often an alert was posted in vain, or that it needs no more posts.
    pub(super) fn posted(&mut self, number: i64, attempts: Option<u32>) -> Result<(), StoreError> {
        let sql = "UPDATE alert SET attempts = ? WHERE number = ?";
        self.connection.prepare_cached(sql)?.execute(params![attempts, number])?;
        Ok(())
    }

    pub(super) fn counts(&self) -> Result<AlertCounts, StoreError> {
        let sql = "SELECT rule, status, count(*) FROM alert GROUP BY rule, status ORDER BY 1, 2";
        let mut statement = self.connection.prepare_cached(sql)?;
        let alerts = statement
            .query_map((), |row| Ok((row.get(0)?, status(row, 1)?, row.get::<_, u32>(2)?.into())))?
            .collect::<Result<_, _>>()?;
        let sql = "SELECT count(*) FROM alert WHERE attempts IS NOT NULL";
        let to_post: u32 = self.connection.query_row(sql, (), |row| row.get(0))?;
        Ok(AlertCounts { alerts, to_post: to_post.into(), height: self.height })
    }
}

fn integer(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

/// Reads a text as what it was written from.
fn parse<T: std::str::FromStr>(row: &Row<'_>, column: usize) -> rusqlite::Result<T>
where
    T::Err: std::error::Error + Send + Sync + 'static,
{
    let text: String = row.get(column)?;
    text.parse().map_err(|error| {
        rusqlite::Error::FromSqlConversionFailure(column, Type::Text, Box::new(error))
    })
}

fn status(row: &Row<'_>, column: usize) -> rusqlite::Result<AlertStatus> {
    let name: String = row.get(column)?;
    AlertStatus::named(&name).ok_or_else(|| {
        let error = format!("there is no status `{name}`");
        rusqlite::Error::FromSqlConversionFailure(column, Type::Text, error.into())
    })
}

fn row(row: &Row<'_>) -> rusqlite::Result<AlertRow> {
    let time = |column| row.get::<_, i64>(column).map(i64::unsigned_abs);
    let events: Vec<u8> = row.get(9)?;
    let events = borsh::from_slice(&events).map_err(|error| {
        rusqlite::Error::FromSqlConversionFailure(9, Type::Blob, Box::new(error))
    })?;
    Ok(AlertRow {
        number: row.get(0)?,
        alert: Alert {
            id: parse(row, 1)?,
            rule: parse(row, 2)?,
            about: parse(row, 3)?,
            raised_ms: time(4)?,
            last_ms: time(5)?,
            found: row.get(6)?,
            limit: row.get(7)?,
            total: row.get(8)?,
            events,
        },
        status: status(row, 10)?,
        decided_ms: row.get::<_, Option<i64>>(11)?.map(i64::unsigned_abs),
        account: row.get::<_, Option<[u8; 32]>>(12)?.map(AccountId),
        reason: row.get(13)?,
        freeze: row.get(14)?,
    })
}
