//! Datasets in databases: queries run once in each period, and their results are read like files.

use std::io;
use std::num::NonZeroU32;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use chrono::Local;
use medveil_databases::{Database, DatabaseError, Limits, Query};
use medveil_errors::Message;
use medveil_ledger::Digest;
use medveil_scratch::Storage;

use crate::error::{JobError, file_fault};
use crate::reason::Reason;
use crate::records::MAX_RECORD;
use crate::settings::DatabaseSource;

/// The queries and the period of now. As long as both stay the same, nothing is read again.
pub(crate) fn listing(source: &DatabaseSource) -> Result<String, Reason> {
    let texts: Vec<String> = queries(source)?
        .iter()
        .map(|query| format!("{}\0{}", query.name(), query.text()))
        .collect();
    let texts: Vec<&[u8]> = texts.iter().map(String::as_bytes).collect();
    Ok(format!("{} {}", Digest::of("medveil/queries/1", &texts), period(source.hours)))
}

/// The number of the present period of so many hours.
pub(crate) fn period(hours: NonZeroU32) -> i64 {
    // By the clock on the wall, so that a period of 24 hours begins at midnight.
    let now = Local::now();
    let hour = (now.timestamp() + i64::from(now.offset().local_minus_utc())).div_euclid(3600);
    hour.div_euclid(i64::from(hours.get()))
}

/// Runs the queries, and writes their results into `folder`, which is private. Returns the
/// accepted losses.
pub(crate) fn extract(source: &DatabaseSource, folder: &Path) -> Result<Vec<Message>, JobError> {
    let nobody =
        |_: &str| Err(io::Error::other("a node cannot prompt for it; use `env:` or `file:`"));
    let fault = |error: DatabaseError| match error {
        DatabaseError::Connect { .. } | DatabaseError::NoManager => {
            Reason::StoreUnreachable { place: source.address.to_string(), fault: error.to_string() }
        }
        error => Reason::Source { fault: format!("{}: {error}", source.address) },
    };
    let database = Database::open(&source.address, &nobody).map_err(fault)?;
    database.begin_reading().map_err(fault)?;
    let limits = Limits { memory: MEMORY, longest: MAX_RECORD, cancelled: &AtomicBool::new(false) };
    let mut notes = Vec::new();
    for query in queries(source)? {
        let (extract, losses) = database
            .extract(&query, &limits)
            .map_err(|error| Reason::Source { fault: format!("{}: {error}", source.address) })?;
        for loss in &losses {
            tracing::warn!("{}", loss.note());
            notes.push(loss.note());
        }
        let path = folder.join(format!("{}.parquet", query.name()));
        Storage::Temporary.write(&path, extract.parquet.open()).map_err(file_fault(&path))?;
    }
    Ok(notes)
}

/// For rows in flight.
const MEMORY: usize = 64 << 20;

fn queries(source: &DatabaseSource) -> Result<Vec<Query>, Reason> {
    Query::read(&source.queries).map_err(|error| Reason::Source { fault: error.to_string() })
}
