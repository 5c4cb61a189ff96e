//! The tables of the patient index.

use std::collections::{BTreeMap, HashSet};

use medveil_identifiers::code::resident_id::Sex;
use medveil_ledger::Slug;
use medveil_persons::{
    Demographics, Directory, Entry, Link, MAX_COMPARED, OtherNumber, Person, Roster, Trust,
};
use rusqlite::{Params, params, params_from_iter};

use super::links::LinkedNumbers;
use crate::store::{Store, StoreError, integer, number};

/// These tables are added to older files, whose readers ignore them.
pub(crate) const TABLES: &str = "
    -- Hashes of what a dataset last said about a record number, a row for each identity number.
    CREATE TABLE IF NOT EXISTS person (
        number TEXT NOT NULL, label TEXT NOT NULL, identity INTEGER,
        well_formed INTEGER NOT NULL, name INTEGER, birth INTEGER
    );
    CREATE INDEX IF NOT EXISTS person_number ON person (number);
    CREATE INDEX IF NOT EXISTS person_identity ON person (identity) WHERE identity NOT NULL;
    CREATE INDEX IF NOT EXISTS person_name ON person (name, birth) WHERE name NOT NULL;
    CREATE TABLE IF NOT EXISTS person_sex (
        number TEXT NOT NULL, label TEXT NOT NULL, is_female INTEGER NOT NULL,
        PRIMARY KEY (number, label)
    ) WITHOUT ROWID;
    -- Identifiers of one patient, in both directions. They stay, since a merge is announced once.
    CREATE TABLE IF NOT EXISTS person_link (
        number TEXT NOT NULL, other TEXT NOT NULL, is_merge INTEGER NOT NULL,
        PRIMARY KEY (number, other)
    ) WITHOUT ROWID;
    -- The last version of each dataset that was indexed.
    CREATE TABLE IF NOT EXISTS person_source (
        label TEXT PRIMARY KEY, version INTEGER NOT NULL, fingerprint TEXT NOT NULL
    ) WITHOUT ROWID;
";

/// Under the bare label, the index of a dataset's mapped tables would replace that of their source.
const OF_SOURCE: &str = "/source";

/// The label under which the source of a mapped dataset is indexed.
pub(super) fn source_label(label: Slug) -> String {
    format!("{label}{OF_SOURCE}")
}

impl Store {
    /// The person who has these numbers.
    pub(crate) fn person(
        &self,
        numbers: impl IntoIterator<Item = String>,
    ) -> Result<Person, StoreError> {
        Person::find(self, numbers)
    }

    /// Notes a steward's decision that two numbers belong to one person.
    pub(crate) fn merge_records(&self, one: &str, other: &str) -> Result<(), StoreError> {
        self.end_split(one, other)?;
        self.add_link(&LinkedNumbers {
            numbers: [one.to_owned(), other.to_owned()],
            is_merge: true,
        })
    }

    /// Whether an indexed version has had records under a number.
    pub(crate) fn has_had_records(&self, number: &str) -> Result<bool, StoreError> {
        Ok(!self.entries(number)?.is_empty())
    }

    /// The numbers that are linked to another, or share an identity number.
    pub(crate) fn duplicate_records(&self) -> Result<HashSet<String>, StoreError> {
        let mut query = self.db.prepare(
            "SELECT number FROM person_link
             UNION SELECT number FROM person WHERE identity IN (
                 SELECT identity FROM person WHERE identity NOT NULL
                 GROUP BY identity HAVING count(*) > 1
             ) AND EXISTS (
                 SELECT 1 FROM person AS other
                 WHERE other.identity = person.identity AND other.number <> person.number
             )",
        )?;
        Ok(query.query_map([], |row| row.get(0))?.collect::<Result<_, _>>()?)
    }

    pub(super) fn count_shared_identities(&self) -> Result<u64, StoreError> {
        let sql = "SELECT count(*) FROM (
                       SELECT 1 FROM person WHERE identity NOT NULL GROUP BY identity
                       HAVING min(number) < max(number)
                          AND (min(name) < max(name) OR min(birth) < max(birth))
                   )";
        Ok(self.db.query_row(sql, [], |row| number(row, 0))?)
    }

    /// All patients whom each dataset has had, by label.
    pub(super) fn rosters(&self) -> Result<BTreeMap<String, Roster>, StoreError> {
        self.select_rosters(None)
    }

    fn select_rosters(&self, id: Option<&str>) -> Result<BTreeMap<String, Roster>, StoreError> {
        let mut rosters = BTreeMap::new();
        self.fill(
            &mut rosters,
            "identity, well_formed, name, birth FROM person",
            id,
            |known, row| {
                let identity = row.get::<_, Option<i64>>(2)?.zip(Some(row.get::<_, bool>(3)?));
                let is_new = identity.filter(|identity| !known.identities.contains(identity));
                known.identities.extend(is_new);
                (known.name, known.birth) =
                    (known.name.or(row.get(4)?), known.birth.or(row.get(5)?));
                Ok(())
            },
        )?;
        self.fill(&mut rosters, "is_female FROM person_sex", id, |known, row| {
            known.sex = Some(if row.get(2)? { Sex::Female } else { Sex::Male });
            Ok(())
        })?;
        self.fill(&mut rosters, "other, source, trust FROM other_number", id, |known, row| {
            let stored: u8 = row.get(4)?;
            let trust =
                [Trust::Standard, Trust::Declared].into_iter().find(|it| *it as u8 == stored);
            let trust = trust.unwrap_or(Trust::Ambiguous);
            known.others.push(OtherNumber { id: row.get(2)?, column: row.get(3)?, trust });
            Ok(())
        })?;
        Ok(rosters)
    }

    /// Passes each row of a table to `add`, with what is known of its patient. A row begins with
    /// the id and the label, and goes on with the `selection`.
    fn fill(
        &self,
        rosters: &mut BTreeMap<String, Roster>,
        selection: &str,
        id: Option<&str>,
        add: impl Fn(&mut Demographics, &rusqlite::Row<'_>) -> rusqlite::Result<()>,
    ) -> Result<(), StoreError> {
        let filter = if id.is_some() { "WHERE number = ?1" } else { "" };
        let mut query =
            self.db.prepare_cached(&format!("SELECT number, label, {selection} {filter}"))?;
        let mut rows = query.query(params_from_iter(id))?;
        while let Some(row) = rows.next()? {
            let label: String = row.get(1)?;
            let label = label.strip_suffix(OF_SOURCE).unwrap_or(&label).to_owned();
            add(rosters.entry(label).or_default().patients.entry(row.get(0)?).or_default(), row)?;
        }
        Ok(())
    }

    /// Replaces what a dataset says about these patients, so that a correction ends a false match.
    pub(super) fn set_roster(&self, label: &str, roster: &Roster) -> Result<(), StoreError> {
        let mut delete = self.db.prepare("DELETE FROM person WHERE number = ?1 AND label = ?2")?;
        let mut insert = self.db.prepare("INSERT INTO person VALUES (?1, ?2, ?3, ?4, ?5, ?6)")?;
        self.write_in_slices(&roster.patients, |(number, found)| {
            delete.execute(params![number, label])?;
            for Entry { identity, is_well_formed, name, birth, .. } in found.entries(number) {
                insert.execute(params![number, label, identity, is_well_formed, name, birth])?;
            }
            self.set_further_facts(label, number, found)
        })
    }

    /// An export that leaves these empty does not erase them, so no refusal loses its way.
    fn set_further_facts(
        &self,
        label: &str,
        id: &str,
        found: &Demographics,
    ) -> Result<(), StoreError> {
        if let Some(sex) = found.sex {
            let mut set = self.db.prepare_cached("REPLACE INTO person_sex VALUES (?1, ?2, ?3)")?;
            set.execute(params![id, label, sex == Sex::Female])?;
        }
        for other in &found.others {
            let sql = "DELETE FROM other_number WHERE number = ?1 AND label = ?2 AND source = ?3";
            self.db.prepare_cached(sql)?.execute([id, label, &other.column])?;
        }
        for OtherNumber { id: other, column, trust } in &found.others {
            let sql = "REPLACE INTO other_number VALUES (?1, ?2, ?3, ?4, ?5)";
            self.db.prepare_cached(sql)?.execute(params![
                id,
                label,
                other,
                column,
                *trust as u8
            ])?;
        }
        Ok(())
    }

    pub(super) fn add_links(&self, links: &[LinkedNumbers]) -> Result<(), StoreError> {
        self.write_in_slices(links, |link| self.add_link(link))
    }

    /// Whether this version of a dataset was indexed, or a later one.
    pub(super) fn has_indexed_persons(
        &self,
        label: Slug,
        version: u64,
        fingerprint: &str,
    ) -> Result<bool, StoreError> {
        let mut query = self.db.prepare_cached(
            "SELECT 1 FROM person_source
             WHERE label = ?1 AND (version > ?2 OR version = ?2 AND fingerprint = ?3)",
        )?;
        Ok(query.exists(params![label.as_str(), integer(version), fingerprint])?)
    }

    /// Whether any version of a dataset was indexed.
    pub(crate) fn has_indexed_dataset(&self, label: Slug) -> Result<bool, StoreError> {
        let mut query = self.db.prepare_cached("SELECT 1 FROM person_source WHERE label = ?1")?;
        Ok(query.exists([label.as_str()])?)
    }

    pub(super) fn note_indexed_persons(
        &self,
        label: Slug,
        version: u64,
        fingerprint: &str,
    ) -> Result<(), StoreError> {
        let values = params![label.as_str(), integer(version), fingerprint];
        self.db.execute("REPLACE INTO person_source VALUES (?1, ?2, ?3)", values)?;
        Ok(())
    }

    fn add_link(&self, link: &LinkedNumbers) -> Result<(), StoreError> {
        let LinkedNumbers { numbers: [one, other], is_merge } = link;
        let mut insert = self.db.prepare_cached(
            "INSERT INTO person_link VALUES (?1, ?2, ?3), (?2, ?1, ?3)
             ON CONFLICT DO UPDATE SET is_merge = 1 WHERE ?3",
        )?;
        insert.execute(params![one, other, is_merge])?;
        Ok(())
    }

    fn select_entries(&self, filter: &str, values: impl Params) -> Result<Vec<Entry>, StoreError> {
        let mut query = self.db.prepare_cached(&format!(
            "SELECT number, identity, well_formed, name, birth FROM person
             WHERE {filter} LIMIT {MAX_COMPARED}"
        ))?;
        let rows = query.query_map(values, |row| {
            Ok(Entry {
                number: row.get(0)?,
                identity: row.get(1)?,
                is_well_formed: row.get(2)?,
                name: row.get(3)?,
                birth: row.get(4)?,
            })
        })?;
        Ok(rows.collect::<Result<_, _>>()?)
    }
}

impl Directory for Store {
    type Error = StoreError;

    fn demographics(&self, id: &str) -> Result<BTreeMap<String, Demographics>, StoreError> {
        let rosters = self.select_rosters(Some(id))?.into_iter();
        let own =
            rosters.filter_map(|(label, mut roster)| Some((label, roster.patients.remove(id)?)));
        Ok(own.collect())
    }

    fn entries(&self, number: &str) -> Result<Vec<Entry>, StoreError> {
        self.select_entries("number = ?1", [number])
    }

    fn with_identity(&self, identity: i64) -> Result<Vec<Entry>, StoreError> {
        self.select_entries("identity = ?1", [identity])
    }

    fn with_name_and_birth(&self, name: i64, birth: i64) -> Result<Vec<Entry>, StoreError> {
        self.select_entries("name = ?1 AND birth = ?2", [name, birth])
    }

    fn links(&self, number: &str) -> Result<Vec<(String, Link)>, StoreError> {
        let in_columns = self.column_links(number)?.into_iter().map(|other| (other, Link::Column));
        let renamed = self.renamed(number)?.into_iter().map(|other| (other, Link::Doubtful));
        let mut links = Vec::from_iter(in_columns.chain(renamed));

        let sql = "SELECT other, is_merge FROM person_link WHERE number = ?1";
        let mut query = self.db.prepare_cached(sql)?;
        let mut rows = query.query([number])?;
        while let Some(row) = rows.next()? {
            let link = if row.get(1)? { Link::Merge } else { Link::Identifier };
            links.push((row.get(0)?, link));
        }
        Ok(links)
    }

    fn split_from(&self, number: &str) -> Result<Vec<String>, StoreError> {
        Store::split_from(self, number)
    }
}
