//! The issuer of a dataset's numbers, as schemas and releases have it.
//!
//! The register, the handles and the patient index know ids. Cohorts keep a dataset's own numbers.

use medveil_ledger::ReleaseId;
use medveil_persons::Issuer;
use rusqlite::Connection;
use serde_json::{Map, Value, json};

use super::declaration::invalid;
use super::numbers::select_issuer;
use crate::layout::SchemaFile;
use crate::reason::Reason;

/// Reads and writes an [`Issuer`] in the custodian's files.
pub(crate) trait StoredIssuer: Sized {
    /// The issuer of the numbers in a release's cohort.
    fn of_release(db: &Connection, release: ReleaseId) -> rusqlite::Result<Self>;

    /// The issuer that a registered schema binds.
    fn in_schema(files: &[SchemaFile]) -> Self;

    /// A schema with this issuer in place of its own, so that auditors look up the same ids.
    fn bind(self, schema: String) -> Result<String, Reason>;
}

impl StoredIssuer for Issuer {
    fn of_release(db: &Connection, release: ReleaseId) -> rusqlite::Result<Self> {
        // A reader may come before the custodian has added the table.
        if !db.table_exists(None::<&str>, "issuer")? {
            return Ok(Self::default());
        }
        let sql = "SELECT name FROM issuer JOIN given USING (dataset) WHERE release = ?1";
        select_issuer(db, sql, release.0)
    }

    fn in_schema(files: &[SchemaFile]) -> Self {
        files.first().map(|file| file.issuer).unwrap_or_default()
    }

    fn bind(self, schema: String) -> Result<String, Reason> {
        if Self::in_schema(&SchemaFile::parse(&schema).unwrap_or_default()) == self {
            return Ok(schema);
        }
        let mut files: Vec<Map<String, Value>> = serde_json::from_str(&schema).map_err(invalid)?;
        for file in &mut files {
            file.insert("issuer".to_owned(), json!(self));
        }
        Ok(json!(files).to_string())
    }
}
