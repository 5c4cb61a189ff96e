//! The tables of issuers, of patients' further numbers, and of the steward's splits.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use medveil_deid_core::cell::identity;
use medveil_ledger::{DatasetId, Slug};
use medveil_persons::{Demographics, Directory as _, Issuer, Likeness, Trust};
use rusqlite::{Connection, OptionalExtension as _, params};

use super::index::source_label;
use crate::settings::Settings;
use crate::store::{Store, StoreError};

/// These tables are added to older files, whose readers ignore them.
pub(crate) const TABLES: &str = "
    -- The datasets whose numbers are not the hospital's.
    CREATE TABLE IF NOT EXISTS issuer (dataset BLOB PRIMARY KEY, name TEXT NOT NULL) WITHOUT ROWID;
    -- The dataset whose numbers are the hospital's unless it states otherwise.
    CREATE TABLE IF NOT EXISTS first_dataset (one INTEGER PRIMARY KEY, label TEXT NOT NULL);
    -- The further id that a column of a dataset gives to the patient with the id `number`.
    CREATE TABLE IF NOT EXISTS other_number (
        number TEXT NOT NULL, label TEXT NOT NULL, other TEXT NOT NULL, source TEXT NOT NULL,
        trust INTEGER NOT NULL, PRIMARY KEY (number, label, other)
    ) WITHOUT ROWID;
    CREATE INDEX IF NOT EXISTS other_number_other ON other_number (other);
    -- Ids with a form or a handle, from before a dataset got the issuer that has `renamed` them.
    CREATE TABLE IF NOT EXISTS former_number (
        number TEXT NOT NULL, label TEXT NOT NULL, renamed TEXT NOT NULL, name INTEGER,
        birth INTEGER, PRIMARY KEY (number, label)
    ) WITHOUT ROWID;
    -- Ids that a steward has found to be two people's, in both directions.
    CREATE TABLE IF NOT EXISTS person_split (
        number TEXT NOT NULL, other TEXT NOT NULL, PRIMARY KEY (number, other)
    ) WITHOUT ROWID;
";

/// By an id in a declared column, the patients for whom its consents count.
pub(crate) type DeclaredLinks = HashMap<String, Vec<String>>;

/// An id, and those of the patients in whose declared column it stands, for a reader beside the
/// custodian.
pub(crate) fn numbers_of(db: &Connection, id: &str) -> rusqlite::Result<Vec<String>> {
    if !db.table_exists(None::<&str>, "other_number")? {
        return Ok(vec![id.to_owned()]);
    }
    let sql = format!("SELECT ?1 UNION SELECT number {} AND other = ?1", declared());
    db.prepare_cached(&sql)?.query_map([id], |row| row.get(0))?.collect()
}

impl Store {
    /// The issuer of a dataset's patient column.
    pub(crate) fn issuer(&self, dataset: DatasetId) -> Result<Issuer, StoreError> {
        Ok(select_issuer(&self.db, "SELECT name FROM issuer WHERE dataset = ?1", dataset.0)?)
    }

    /// The hospital's first dataset. It stays so when it leaves the `settings`, since the forms
    /// under its numbers stay too, unless it was never registered.
    pub(super) fn first_dataset(&self, settings: &Settings) -> Result<Option<Slug>, StoreError> {
        let mut query = self.db.prepare_cached("SELECT label FROM first_dataset")?;
        let label: Option<String> = query.query_row([], |row| row.get(0)).optional()?;
        let Some(label) = label.and_then(|label| Slug::new(&label).ok()) else { return Ok(None) };
        let is_listed = settings.datasets.iter().any(|dataset| dataset.label == label);
        Ok((is_listed || !self.versions(label)?.is_empty()).then_some(label))
    }

    pub(super) fn set_first_dataset(&self, label: Slug) -> Result<(), StoreError> {
        self.db.execute("REPLACE INTO first_dataset VALUES (1, ?1)", [label.as_str()])?;
        Ok(())
    }

    /// Gives the indexed numbers of a dataset another issuer. The forms and handles of `decided`
    /// ids stay where they are, since only the steward knows whose they were.
    pub(super) fn change_issuer(
        &self,
        (dataset, label): (DatasetId, Slug),
        issuer: Issuer,
        decided: &BTreeSet<String>,
    ) -> Result<(), StoreError> {
        let before = self.issuer(dataset)?;
        let roster = self.rosters()?.remove(label.as_str()).unwrap_or_default();
        let write = self.db.unchecked_transaction()?;
        write.execute(
            "REPLACE INTO issuer VALUES (?1, ?2)",
            params![dataset.0, issuer.to_string()],
        )?;
        for (id, records) in &roster.patients {
            let renamed = issuer.id(before.number(id).unwrap_or(id));
            for table in ["person", "person_sex", "other_number"] {
                let sql = format!(
                    "UPDATE OR REPLACE {table} SET number = ?1
                     WHERE number = ?2 AND label IN (?3, ?4)"
                );
                let values = params![renamed, id, label.as_str(), source_label(label)];
                write.prepare_cached(&sql)?.execute(values)?;
            }
            if decided.contains(id) {
                let values = params![id, label.as_str(), renamed, records.name, records.birth];
                write.execute("REPLACE INTO former_number VALUES (?1, ?2, ?3, ?4, ?5)", values)?;
            }
        }
        Ok(write.commit()?)
    }

    /// The ids whose forms may be those of a dataset's patient from before it got its issuer,
    /// although they now stand for somebody else. Each comes with that dataset's label.
    pub(crate) fn reused_numbers(&self) -> Result<Vec<(String, String)>, StoreError> {
        let mut query = self.db.prepare("SELECT number, label, name, birth FROM former_number")?;
        let (mut rows, mut reused) = (query.query([])?, Vec::new());
        while let Some(row) = rows.next()? {
            let number: String = row.get(0)?;
            let former =
                Demographics { name: row.get(2)?, birth: row.get(3)?, ..Default::default() };
            let present = self.demographics(&number)?;
            let is_used = !present.is_empty() || !self.declared_patients(&number)?.is_empty();
            if is_used && present.values().all(|now| now.compare(&former) != Likeness::Same) {
                reused.push((number, row.get(1)?));
            }
        }
        Ok(reused)
    }

    pub(crate) fn renamed(&self, number: &str) -> Result<Vec<String>, StoreError> {
        self.select_ids("SELECT renamed FROM former_number WHERE number = ?1", number)
    }

    /// The ids that a further column ties to this one, in either direction.
    pub(crate) fn column_links(&self, number: &str) -> Result<Vec<String>, StoreError> {
        let sql = format!(
            "SELECT other FROM other_number WHERE number = ?1 AND trust <> {ambiguous}
             UNION SELECT number FROM other_number WHERE other = ?1 AND trust <> {ambiguous}",
            ambiguous = Trust::Ambiguous as u8
        );
        self.select_ids(&sql, number)
    }

    /// The patients who have this id and a further one, or have it in a further column.
    pub(crate) fn column_owners(&self, id: &str) -> Result<Vec<String>, StoreError> {
        let sql = format!(
            "SELECT DISTINCT number FROM other_number
             WHERE (number = ?1 OR other = ?1) AND trust <> {}",
            Trust::Ambiguous as u8
        );
        self.select_ids(&sql, id)
    }

    /// A value that changes with the links of further columns. `None` if there are no links.
    pub(crate) fn column_checksum(&self) -> Result<Option<u64>, StoreError> {
        let sql = "SELECT number, other FROM other_number WHERE trust <> ?1";
        let (mut query, mut hasher) = (self.db.prepare(sql)?, None::<DefaultHasher>);
        let mut rows = query.query([Trust::Ambiguous as u8])?;
        while let Some(row) = rows.next()? {
            let link: [String; 2] = [row.get(0)?, row.get(1)?];
            link.hash(hasher.get_or_insert_default());
        }
        Ok(hasher.map(|hasher| hasher.finish()))
    }

    /// The patients in whose declared column an id stands.
    pub(crate) fn declared_patients(&self, other: &str) -> Result<Vec<String>, StoreError> {
        self.select_ids(&format!("SELECT DISTINCT number {} AND other = ?1", declared()), other)
    }

    /// Those of [`Self::declared_patients`] whom the handle of an id admits. An auditor accepts one
    /// patient for each handle, so it is at most one in each dataset.
    pub(crate) fn heirs(&self, other: &str) -> Result<Vec<String>, StoreError> {
        let sql = format!(
            "SELECT min(number) {} AND other = ?1 AND NOT EXISTS (
                 SELECT 1 FROM person WHERE person.number = ?1 AND person.label = link.label
             ) GROUP BY label",
            declared()
        );
        self.select_ids(&sql, other)
    }

    /// The number under which a dataset would have the patient with an id. It is empty if the id is
    /// another issuer's, and no declared column has it.
    pub(crate) fn number_in(
        &self,
        (dataset, label): (DatasetId, Slug),
        id: &str,
    ) -> Result<String, StoreError> {
        let mut own = id.to_owned();
        for heir in self.heirs(id)? {
            if self.demographics(&heir)?.contains_key(label.as_str()) {
                own = heir;
            }
        }
        Ok(self.issuer(dataset)?.number(&own).unwrap_or_default().to_owned())
    }

    /// The ids in a patient's declared columns.
    pub(crate) fn declared_ids(&self, number: &str) -> Result<Vec<String>, StoreError> {
        let sql = format!("SELECT DISTINCT other {} AND number = ?1 ORDER BY 1", declared());
        self.select_ids(&sql, number)
    }

    pub(crate) fn declared_links(&self) -> Result<DeclaredLinks, StoreError> {
        let sql = format!("SELECT DISTINCT other, number {} ORDER BY 1, 2", declared());
        let (mut query, mut links) = (self.db.prepare(&sql)?, DeclaredLinks::new());
        let mut rows = query.query([])?;
        while let Some(row) = rows.next()? {
            links.entry(row.get(0)?).or_default().push(row.get(1)?);
        }
        Ok(links)
    }

    /// The ids in the further columns of a dataset.
    pub(crate) fn further_ids(&self, label: Slug) -> Result<Vec<String>, StoreError> {
        let sql = "SELECT other FROM other_number WHERE label IN (?1, ?2) AND trust <> ?3";
        let mut query = self.db.prepare(sql)?;
        let values = params![label.as_str(), source_label(label), Trust::Ambiguous as u8];
        Ok(query.query_map(values, |row| row.get(0))?.collect::<Result<_, _>>()?)
    }

    pub(super) fn has_ambiguous_ids(&self) -> Result<bool, StoreError> {
        let mut query = self.db.prepare("SELECT 1 FROM other_number WHERE trust = ?1")?;
        Ok(query.exists([Trust::Ambiguous as u8])?)
    }

    /// Whether a refusal under one id counts for the other.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn is_one_person(&self, one: &str, other: &str) -> Result<bool, StoreError> {
        Ok(self.person([one.to_owned()])?.numbers.contains(other))
    }

    /// Notes a steward's decision that two ids belong to two people, whatever has joined them. The
    /// custodian then takes back the decisions that it has copied from one to the other.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn split_records(&self, one: &str, other: &str) -> Result<(), StoreError> {
        self.change_holds(|db| {
            db.execute(
                "INSERT OR IGNORE INTO person_split VALUES (?1, ?2), (?2, ?1)",
                [one, other],
            )?;

            // The refusals of a handle, or of a mistyped id, no longer reach the other side.
            let one = self.person([one.to_owned()])?.numbers;
            let other = self.person([other.to_owned()])?.numbers;
            for (own, theirs) in [(&one, &other), (&other, &one)] {
                for patient in theirs.difference(own) {
                    let sql = "SELECT typed FROM spelling WHERE patient = ?1";
                    for typed in self.select_ids(sql, patient)? {
                        if own.contains(&*identity(&typed)) {
                            let sql = "DELETE FROM spelling WHERE typed = ?1 AND patient = ?2";
                            db.execute(sql, [&typed, patient])?;
                        }
                    }
                }
            }
            Ok(())
        })
    }

    pub(super) fn end_split(&self, one: &str, other: &str) -> Result<(), StoreError> {
        let sql = "DELETE FROM person_split WHERE (number, other) IN (VALUES (?1, ?2), (?2, ?1))";
        self.db.execute(sql, [one, other])?;
        Ok(())
    }

    /// The ids that a steward has told apart from this one.
    pub(crate) fn split_from(&self, number: &str) -> Result<Vec<String>, StoreError> {
        self.select_ids("SELECT other FROM person_split WHERE number = ?1", number)
    }

    /// All splits, in both orders.
    pub(crate) fn splits(&self) -> Result<Vec<[String; 2]>, StoreError> {
        let mut query = self.db.prepare("SELECT number, other FROM person_split")?;
        let rows = query.query_map([], |row| Ok([row.get(0)?, row.get(1)?]))?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    /// Forgets the further ids from the columns of a label that no longer count.
    pub(super) fn keep_columns(
        &self,
        label: &str,
        columns: &BTreeMap<String, Issuer>,
    ) -> Result<(), StoreError> {
        let sql = format!(
            "SELECT DISTINCT source FROM other_number WHERE label = ?1 AND trust = {}",
            Trust::Declared as u8
        );
        for column in self.select_ids(&sql, label)? {
            if !columns.contains_key(&column) {
                let sql = "DELETE FROM other_number WHERE label = ?1 AND source = ?2";
                self.db.execute(sql, [label, &column])?;
            }
        }
        Ok(())
    }

    fn select_ids(&self, sql: &str, value: &str) -> Result<Vec<String>, StoreError> {
        let mut query = self.db.prepare_cached(sql)?;
        Ok(query.query_map([value], |row| row.get(0))?.collect::<Result<_, _>>()?)
    }
}

/// The clause that selects the links from declared columns, unless the steward has split them.
fn declared() -> String {
    format!(
        "FROM other_number AS link WHERE trust = {} AND NOT EXISTS (
             SELECT 1 FROM person_split AS split
             WHERE split.number = link.number AND split.other = link.other
         )",
        Trust::Declared as u8
    )
}

pub(super) fn select_issuer(db: &Connection, sql: &str, key: [u8; 32]) -> rusqlite::Result<Issuer> {
    let name: Option<String> =
        db.prepare_cached(sql)?.query_row([key], |row| row.get(0)).optional()?;
    name.map_or(Ok(Issuer::default()), |name| {
        let text = rusqlite::types::Type::Text;
        name.parse().map_err(|_| rusqlite::Error::InvalidColumnType(0, "issuer".into(), text))
    })
}
