//! Finds the audit entries that bind documents, however long an object's audit log is.

use std::ops::RangeInclusive;

use medveil_ledger::{FactValue, ObjectRef, OrganisationId};
use rusqlite::{OptionalExtension as _, Row, params};

use super::{Index, IndexError, Place, facts, list::number, names::Names, writer::find_object};

/// An entry's last fact is its digest, and the digests of documents start with `mvd`.
const IS_DOCUMENT: &str = "substr(facts, -32, 3) = x'6d7664'";

/// Adds the SQLite index to a file that lacks it. Earlier versions can still use the file.
pub(super) fn create_index(connection: &rusqlite::Connection) -> rusqlite::Result<()> {
    connection.execute_batch(&format!(
        "CREATE INDEX IF NOT EXISTS event_document ON event (object, organisation)
        WHERE {IS_DOCUMENT}"
    ))
}

/// What the index knows of an audit log. By default, nothing.
#[derive(Debug, Default)]
pub(crate) struct DocumentEntries {
    /// The numbers of the indexed entries.
    covered: Option<RangeInclusive<u64>>,
    /// Those among them that name a document, in ascending order.
    found: Vec<u64>,
}

impl DocumentEntries {
    /// The entries up to `last` that may name a document, in ascending order. They include all that
    /// are not indexed: the index trails the state, and lacks the blocks that state sync skipped.
    pub(crate) fn candidates(self, last: u64) -> impl DoubleEndedIterator<Item = u64> {
        let (start, end) = self.covered.map_or((1, 0), RangeInclusive::into_inner);
        (1..start).chain(self.found).chain(end + 1..=last).filter(move |entry| *entry <= last)
    }
}

impl Index {
    /// The entries of an object's audit log in which one of `authors` names a document.
    pub(crate) fn document_entries(
        &self,
        object: ObjectRef,
        authors: &[OrganisationId],
    ) -> Result<DocumentEntries, IndexError> {
        // All queries see the same blocks, even if more are indexed between them.
        let (from, to) = {
            let progress = self.0.progress.borrow();
            (Place::first(progress.since), Place::first(progress.height + 1))
        };
        self.read(|connection, names| {
            let object = find_object(connection, &object)?;
            let kind = number(names, Some("audit.notarised"));
            let entries = "object = ? AND object > 0 AND kind = ? AND place >= ? AND place < ?";
            let edge = |order: &str| {
                let sql = format!(
                    "SELECT facts FROM event INDEXED BY event_object_kind WHERE {entries}
                    ORDER BY place {order} LIMIT 1"
                );
                let mut statement = connection.prepare_cached(&sql)?;
                statement.query_row((object, kind, from, to), |row| entry(row, names)).optional()
            };
            let covered = edge("ASC")?.zip(edge("DESC")?).map(|(first, last)| first..=last);
            let mut statement = connection.prepare_cached(&format!(
                "SELECT facts FROM event INDEXED BY event_document
                WHERE {entries} AND organisation = ? AND {IS_DOCUMENT}"
            ))?;
            let mut found = Vec::new();
            for author in authors {
                let author = number(names, Some(author.as_str()));
                let values = params![object, kind, from, to, author];
                for number in statement.query_map(values, |row| entry(row, names))? {
                    found.push(number?);
                }
            }
            found.sort_unstable();
            found.dedup();
            Ok(DocumentEntries { covered, found })
        })
    }
}

/// The number of an entry in its audit log.
fn entry(row: &Row<'_>, names: &Names) -> rusqlite::Result<u64> {
    let facts = facts::read(row.get_ref(0)?.as_blob()?, names).unwrap_or_default();
    match facts.into_iter().find(|fact| fact.name == "entry").map(|fact| fact.value) {
        Some(FactValue::Number(number)) => Ok(number),
        _ => Err(rusqlite::types::FromSqlError::InvalidType.into()),
    }
}
