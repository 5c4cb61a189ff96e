//! Keeps removed what a project's earlier deliveries have removed.
//!
//! A patient has one date shift in all deliveries. A closing day that many patients shared in one
//! version of a dataset may be left to a few in the next, where no check would find it. Shifted, it
//! would still reveal their offsets, and so would a duration that ends on it.

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::cell::same_header;
use medveil_deid_core::extract::Recalled;
use medveil_deid_core::plan::Plan;
use medveil_ledger::{ReleaseId, Slug};
use medveil_schema::{Column, ValueType};
use rusqlite::params;
use serde::{Deserialize, Serialize};

use crate::amendments::Amendments;
use crate::layout::SchemaFile;
use crate::sealed_fields::sealed_text;
use crate::store::{Store, StoreError, integer, number};

/// It is added to older files, whose readers ignore it.
pub(crate) const TABLE: &str = "
    -- What a delivery has removed from a version of its dataset, as JSON. `study` is the first of
    -- the releases that share their keys.
    CREATE TABLE IF NOT EXISTS removal (
        release BLOB NOT NULL, version INTEGER NOT NULL, study BLOB NOT NULL, dataset_version \
        INTEGER NOT NULL, removed TEXT NOT NULL, PRIMARY KEY (release, version)
    ) WITHOUT ROWID;
";

/// What one delivery has removed because of its data, and not by its plan alone. It lists all
/// columns by their file, so that new ones can be told from them.
#[derive(Serialize, Deserialize)]
pub(crate) struct Removals(BTreeMap<String, Vec<Delivered>>);

/// The [`Removals`] of a study as they go into custody: each text once, with its deliveries.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct StudyRemovals(BTreeMap<String, Vec<Remover>>);

#[derive(BorshSerialize, BorshDeserialize)]
struct Remover {
    release: ReleaseId,
    version: u64,
    study: ReleaseId,
    dataset_version: u64,
}

/// A column of a delivery.
#[derive(Serialize, Deserialize)]
struct Delivered {
    name: String,
    /// The days that many patients share.
    days: Vec<String>,
    /// Whether the check of the release or the dictionary has emptied it.
    is_emptied: bool,
    is_number: bool,
    /// Whether that check has found it to be a duration to or from a common day.
    #[serde(default)]
    is_duration: bool,
}

impl Delivered {
    /// Whether it had common days, or led to one.
    fn has_common_days(&self) -> bool {
        !self.days.is_empty() || self.is_duration
    }
}

impl Removals {
    /// Those of a schema to which its amendments have been applied.
    pub(crate) fn of(
        files: &[SchemaFile],
        amendments: &Amendments,
        durations: &BTreeSet<String>,
        plan: &Plan,
    ) -> Removals {
        let table = |file: &SchemaFile| {
            let days: BTreeMap<_, _> = file.common_dates().collect();
            let emptied: BTreeSet<_> = amendments.removed(plan, file).collect();
            let delivered = columns(file).iter().map(|column| Delivered {
                name: column.name.clone(),
                days: days.get(&column.name).into_iter().flatten().map(|it| it.to_iso()).collect(),
                is_emptied: column.remove || emptied.contains(column.name.as_str()),
                is_number: column.value_type == ValueType::Number,
                is_duration: emptied.contains(&*column.name) && durations.contains(&column.name),
            });
            (file.path.clone(), delivered.collect::<Vec<_>>())
        };
        Removals(files.iter().map(table).filter(|(_, columns)| !columns.is_empty()).collect())
    }

    /// What these deliveries tell the check of a later version, by file.
    pub(crate) fn recall(earlier: &[Removals], files: &[SchemaFile]) -> BTreeMap<String, Recalled> {
        let paths: BTreeSet<&String> = files.iter().map(|file| &file.path).collect();
        let tables = || earlier.iter().flat_map(|delivery| &delivery.0);
        let recall = |file: &SchemaFile| {
            // A new file may continue one that is gone.
            let is_new_file = tables().all(|(path, _)| *path != file.path);
            let own = tables()
                .filter(|(path, _)| **path == file.path || is_new_file && !paths.contains(path));
            let delivered: Vec<&Delivered> = own.flat_map(|(_, columns)| columns).collect();
            // The dictionary does not tell why it removes a number, so that may be a duration too.
            let had_common_days = delivered
                .iter()
                .any(|column| column.has_common_days() || column.is_emptied && column.is_number);
            let mut own = Recalled::default();
            for column in columns(file) {
                let is_number = column.value_type == ValueType::Number;
                let is_alike = |(it, _): (&Delivered, bool)| {
                    it.has_common_days()
                        && if it.is_duration { is_number } else { column.is_date() }
                };
                let is_new = || !delivered.iter().any(|it| same_header(&it.name, &column.name));
                if all_forerunners(earlier, file, column).any(is_alike) {
                    own.common.insert(column.name.clone());
                } else if had_common_days && is_number && is_new() {
                    own.new_numbers.insert(column.name.clone());
                }
            }
            (file.path.clone(), own)
        };
        files.iter().map(recall).collect()
    }

    /// Removes from a later version of the dataset what these deliveries, oldest first, have
    /// removed. A column that the steward has reviewed is not emptied.
    pub(crate) fn repeat(earlier: &[Removals], files: &mut [SchemaFile], to: &mut Amendments) {
        let forerunners = |file, column| all_forerunners(earlier, file, column);
        let all = || files.iter().flat_map(|file| columns(file).iter().map(move |it| (file, it)));
        // A run knows common days by the name of their column, in whichever table.
        let mut days: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for (file, column) in all().filter(|(_, column)| column.is_date()) {
            let known = forerunners(file, column).flat_map(|(it, _)| &it.days);
            days.entry(&column.name).or_default().extend(known.cloned());
        }
        for (file, column) in all() {
            // Under another name, only a number is taken for the duration that it may be.
            let is_number = column.value_type == ValueType::Number;
            let was_emptied = forerunners(file, column).any(|(earlier, is_renamed)| {
                earlier.is_emptied && (!is_renamed || earlier.is_number && is_number)
            });
            let mut model = column.clone();
            if was_emptied && !column.remove && !column.reviewed && column.key.is_none() {
                let (file, column) = (&file.path, &column.name);
                tracing::info!(file, column, "emptied, as in the project's earlier deliveries");
                model.remove = true;
            }
            let days = days.get(column.name.as_str()).cloned().unwrap_or_default();
            if model != *column || !days.is_empty() {
                to.add(&file.path, model, days);
            }
        }
        to.apply(files);
    }

    /// The delivered columns that this one may continue, each with whether it had another name.
    ///
    /// Only a new column counts as renamed. In an old one, a day was shifted before, and removing
    /// it now would show which day that was.
    fn forerunners<'a>(
        &'a self,
        file: &'a SchemaFile,
        column: &'a Column,
    ) -> impl Iterator<Item = (&'a Delivered, bool)> {
        let is_namesake = |earlier: &Delivered| same_header(&earlier.name, &column.name);
        let is_gone =
            |earlier: &Delivered| file.entry_names().all(|it| !same_header(it, &earlier.name));
        // A new file may continue any table with a column of this name.
        let is_new_file = !self.0.contains_key(&file.path);
        let tables = self.0.iter().filter(move |(path, _)| is_new_file || **path == file.path);
        tables.flat_map(move |(_, columns)| {
            let may_be_renamed = !is_new_file && !columns.iter().any(is_namesake);
            let fits = move |it: &&Delivered| is_namesake(it) || may_be_renamed && is_gone(it);
            columns.iter().filter(fits).map(move |earlier| (earlier, may_be_renamed))
        })
    }
}

/// Only the last delivery tells which columns are new, and so may have been renamed.
fn all_forerunners<'a>(
    earlier: &'a [Removals],
    file: &'a SchemaFile,
    column: &'a Column,
) -> impl Iterator<Item = (&'a Delivered, bool)> {
    earlier.iter().rev().enumerate().flat_map(move |(age, delivery)| {
        let found = delivery.forerunners(file, column);
        found.filter(move |(_, is_renamed)| age == 0 || !is_renamed)
    })
}

fn columns(file: &SchemaFile) -> &[Column] {
    file.model().map_or(&[], |model| &model.columns)
}

impl Store {
    /// What a study's posted deliveries have removed from the versions of a dataset before this
    /// one.
    pub(crate) fn removals_before(
        &self,
        study: ReleaseId,
        dataset_version: u64,
    ) -> Result<Vec<Removals>, StoreError> {
        let mut statement = self.db.prepare(
            "SELECT removed, dataset_version FROM removal JOIN given USING (release, version) \
             WHERE posted = 1 AND study = ?1 AND dataset_version < ?2 ORDER BY dataset_version",
        )?;
        let rows = statement.query_map(params![study.0, integer(dataset_version)], |row| {
            Ok((sealed_text(row, 0)?.unwrap_or_default(), number(row, 1)?))
        })?;

        // Equal removals count once, at their latest version.
        let mut latest = BTreeMap::new();
        for row in rows {
            let (text, version) = row?;
            latest.insert(text, version);
        }
        // Deliveries under a lost key had other date shifts, so nothing follows from them.
        latest.remove("");
        let mut texts = Vec::from_iter(latest);
        texts.sort_by_key(|(_, version)| *version);

        let damaged = |_| StoreError::Damaged { table: "removal" };
        texts.iter().map(|(text, _)| serde_json::from_str(text).map_err(damaged)).collect()
    }

    /// Notes what a version of a release has removed, in place of any earlier attempt.
    pub(crate) fn set_removals(
        &self,
        label: Slug,
        (release, version): (ReleaseId, u64),
        (study, dataset_version): (ReleaseId, u64),
        removals: &Removals,
    ) -> Result<(), StoreError> {
        let remover = Remover { release, version, study, dataset_version };
        self.insert_removals(label, &remover, &serde_json::json!(removals).to_string())
    }

    /// What a version and the posted deliveries of its study have removed.
    pub(crate) fn export_removals(
        &self,
        (release, version): (ReleaseId, u64),
    ) -> Result<StudyRemovals, StoreError> {
        let mut statement = self.db.prepare(
            "SELECT removed, release, version, study, dataset_version \
             FROM removal JOIN given USING (release, version) \
             WHERE study = (SELECT study FROM removal WHERE release = ?1 AND version = ?2) \
             AND (posted = 1 OR release = ?1 AND version = ?2)",
        )?;
        let mut rows = statement.query(params![release.0, integer(version)])?;
        let mut all = StudyRemovals::default();
        while let Some(row) = rows.next()? {
            let remover = Remover {
                release: ReleaseId(row.get(1)?),
                version: number(row, 2)?,
                study: ReleaseId(row.get(3)?),
                dataset_version: number(row, 4)?,
            };
            all.0.entry(sealed_text(row, 0)?.unwrap_or_default()).or_default().push(remover);
        }
        Ok(all)
    }

    pub(crate) fn import_removals(
        &self,
        label: Slug,
        all: &StudyRemovals,
    ) -> Result<(), StoreError> {
        let write = self.db.unchecked_transaction()?;
        for (text, removers) in &all.0 {
            removers.iter().try_for_each(|remover| self.insert_removals(label, remover, text))?;
        }
        Ok(write.commit()?)
    }

    fn insert_removals(&self, label: Slug, by: &Remover, text: &str) -> Result<(), StoreError> {
        let Remover { release, version, study, dataset_version } = *by;
        let text = self.seal(label, text)?;
        self.db.execute(
            "INSERT OR REPLACE INTO removal VALUES (?1, ?2, ?3, ?4, ?5)",
            params![release.0, integer(version), study.0, integer(dataset_version), text],
        )?;
        Ok(())
    }
}
