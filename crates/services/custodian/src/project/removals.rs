//! Keeps removed what a project's earlier deliveries have removed.
//!
//! A patient has one date shift in all deliveries. A closing day that many patients shared in one
//! version of a dataset may be left to a few in the next, where no check would find it. Shifted, it
//! would still reveal their offsets, and so would a duration that ends on it.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::cell::same_header;
use medveil_deid_core::plan::Plan;
use medveil_ledger::ReleaseId;
use medveil_schema::Column;
use rusqlite::params;
use serde::{Deserialize, Serialize};

use crate::amendments::Amendments;
use crate::layout::SchemaFile;
use crate::store::{Store, StoreError, integer};

/// It is added to older files, whose readers ignore it.
pub(crate) const TABLE: &str = "
    -- What was removed from a version of a dataset, as JSON. `study` is the first of the releases
    -- that share their keys.
    CREATE TABLE IF NOT EXISTS removal (study BLOB NOT NULL, version INTEGER NOT NULL, removed \
    TEXT NOT NULL, PRIMARY KEY (study, version, removed)) WITHOUT ROWID;
";

/// What one delivery has removed because of its data, and not by its plan alone.
#[derive(Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Removals {
    /// The days that many patients share, by the name of their column.
    days: BTreeMap<String, BTreeSet<String>>,
    emptied: Vec<Emptied>,
}

/// A column that the check of a release has emptied.
#[derive(PartialEq, Eq, Serialize, Deserialize)]
struct Emptied {
    file: String,
    name: String,
    /// The steward's entry for it at that time.
    entry: Option<Column>,
}

impl Removals {
    /// Those of a schema to which its amendments have been applied.
    pub(crate) fn of(files: &[SchemaFile], amendments: &Amendments, plan: &Plan) -> Removals {
        let mut found = Removals::default();
        for file in files {
            for (name, days) in file.common_dates() {
                found.days.entry(name).or_default().extend(days.iter().map(|day| day.to_iso()));
            }
            found.emptied.extend(amendments.removed(plan, &file.path).map(|name| Emptied {
                file: file.path.clone(),
                name: name.to_owned(),
                entry: entry(file, name).cloned(),
            }));
        }
        found
    }

    /// Removes the same from a later version of the dataset.
    pub(crate) fn repeat(&self, files: &mut [SchemaFile], to: &mut Amendments, plan: &Plan) {
        for file in &*files {
            for column in file.model(plan).into_iter().flat_map(|model| &model.columns) {
                let days = self.days_of(column, files);
                let mut model = column.clone();
                if !column.remove && self.has_emptied(file, column, files) {
                    let (file, column) = (&file.path, &column.name);
                    tracing::info!(file, column, "emptied, as in the project's earlier deliveries");
                    model.remove = true;
                }
                if model != *column || !days.is_empty() {
                    to.add(&file.path, model, days);
                }
            }
        }
        to.apply(files);
    }

    /// A column that is gone may have been renamed to this one.
    fn days_of(&self, column: &Column, files: &[SchemaFile]) -> Vec<String> {
        let is_gone = |name| files.iter().flat_map(SchemaFile::column_names).all(|own| own != name);
        let days = self.days.iter().filter(|(name, _)| **name == column.name || is_gone(*name));
        days.filter(|_| column.is_date()).flat_map(|(_, days)| days.iter().cloned()).collect()
    }

    /// The steward can overrule this, by a new entry for the column or by `shift-all`.
    fn has_emptied(&self, file: &SchemaFile, column: &Column, files: &[SchemaFile]) -> bool {
        let is_this = |emptied: &Emptied| {
            same_header(&emptied.name, &column.name)
                && (emptied.file == file.path || files.iter().all(|it| it.path != emptied.file))
                && entry(file, &column.name).is_none_or(|now| Some(now) == emptied.entry.as_ref())
        };
        let mut entries = file.confirmed.iter().flat_map(|table| &table.columns);
        column.key.is_none()
            && !entries.any(|entry| entry.shift_all)
            && self.emptied.iter().any(is_this)
    }
}

fn entry<'a>(file: &'a SchemaFile, name: &str) -> Option<&'a Column> {
    let confirmed = file.confirmed.as_ref()?;
    confirmed.columns.get(confirmed.position(name)?)
}

impl Store {
    /// What was removed from the versions of a dataset before this one. Later versions do not
    /// count, so that a delivery can be repeated.
    pub(crate) fn removals_before(
        &self,
        study: ReleaseId,
        version: u64,
    ) -> Result<Vec<Removals>, StoreError> {
        let mut statement = self.db.prepare(
            "SELECT removed FROM removal WHERE study = ?1 AND version < ?2 ORDER BY version",
        )?;
        let rows = statement.query_map(params![study.0, integer(version)], |row| row.get(0))?;
        let parse = |text: String| {
            serde_json::from_str(&text).map_err(|_| StoreError::Damaged { table: "removal" })
        };
        rows.map(|text| parse(text?)).collect()
    }

    pub(crate) fn add_removals(
        &self,
        study: ReleaseId,
        version: u64,
        removals: &Removals,
    ) -> Result<(), StoreError> {
        if *removals != Removals::default() {
            let text = serde_json::json!(removals).to_string();
            let sql = "INSERT OR IGNORE INTO removal VALUES (?1, ?2, ?3)";
            self.db.execute(sql, params![study.0, integer(version), text])?;
        }
        Ok(())
    }
}
