//! Which patients were in which versions of a release.
//!
//! A project makes hundreds of deliveries with almost the same patients. So a list in `member` is
//! folded into spans once its delivery is replaced, and comparisons read the spans. Disk and memory
//! then grow with the patients, and not with their product with the deliveries.

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::cell::identity;
use medveil_ledger::{DatasetId, OrganisationId, ReleaseId};
use rusqlite::{Connection, params};

use crate::store::{Store, StoreError, integer, number};

/// It is added to older files. Their readers would miss its rows, so it stays empty under the
/// ledger rules that they can follow.
pub(crate) const TABLE: &str = "
    -- The patient was in all versions from `since` to `until`, inclusive.
    CREATE TABLE IF NOT EXISTS member_span (
        release BLOB NOT NULL, patient TEXT NOT NULL, since INTEGER NOT NULL,
        until INTEGER NOT NULL, PRIMARY KEY (release, patient, since)
    ) WITHOUT ROWID;
";

/// Positions in a list of versions: the first, and the one after the last.
pub(crate) type Span = (usize, usize);

/// The patients of several versions of one release.
#[derive(BorshSerialize, BorshDeserialize)]
pub(crate) struct Cohorts {
    pub(crate) release: ReleaseId,
    versions: usize,
    /// INVARIANT: a patient's spans are sorted, and neither empty nor adjacent.
    spans: BTreeMap<String, Vec<Span>>,
}

impl Cohorts {
    /// Reads these versions, which must be sorted. One that is not on file has no patients.
    pub(crate) fn read(
        db: &Connection,
        release: ReleaseId,
        versions: &[u64],
    ) -> Result<Self, StoreError> {
        let mut statement = db.prepare(
            "SELECT patient, since, until FROM member_span WHERE release = ?1 \
             UNION ALL SELECT patient, version, version FROM member WHERE release = ?1",
        )?;
        let mut rows = statement.query([release.0])?;
        let mut spans = BTreeMap::<String, Vec<Span>>::new();
        while let Some(row) = rows.next()? {
            let (since, until) = (number(row, 1)?, number(row, 2)?);
            let start = versions.partition_point(|version| *version < since);
            let end = versions.partition_point(|version| *version <= until);
            if start < end {
                let patient = identity(&row.get::<_, String>(0)?).into_owned();
                merge(spans.entry(patient).or_default(), (start, end));
            }
        }
        Ok(Self { release, versions: versions.len(), spans })
    }

    /// The patients of any of the versions.
    pub(crate) fn patients(&self) -> impl Iterator<Item = &String> {
        self.spans.keys()
    }

    /// The patients of the version at a position.
    pub(crate) fn patients_at(&self, position: usize) -> BTreeSet<String> {
        let mut patients = BTreeSet::new();
        for (patient, spans) in &self.spans {
            if spans.iter().any(|(start, end)| (*start..*end).contains(&position)) {
                patients.insert(patient.clone());
            }
        }
        patients
    }

    /// The versions that have a patient. Patients of the same versions have equal spans.
    pub(crate) fn spans_of(&self, patient: &str) -> &[Span] {
        self.spans.get(patient).map(Vec::as_slice).unwrap_or_default()
    }

    pub(crate) fn is_in_last(&self, patient: &str) -> bool {
        self.spans_of(patient).last().is_some_and(|(_, end)| *end == self.versions)
    }

    /// How many of `members` each version lacks.
    pub(crate) fn added_by(&self, members: &BTreeSet<String>) -> Vec<usize> {
        let mut added = vec![members.len(); self.versions];
        for (start, end) in members.iter().flat_map(|patient| self.spans_of(patient)) {
            for count in &mut added[*start..*end] {
                *count -= 1;
            }
        }
        added
    }

    /// How many patients of each version `members` lack, among those who are still in the last.
    pub(crate) fn removed_by(&self, members: &BTreeSet<String>) -> Vec<usize> {
        let mut removed = vec![0; self.versions];
        let missing = self.patients().filter(|id| self.is_in_last(id) && !members.contains(*id));
        for (start, end) in missing.flat_map(|patient| self.spans_of(patient)) {
            for count in &mut removed[*start..*end] {
                *count += 1;
            }
        }
        removed
    }
}

impl Store {
    /// The posted versions of a recipient's other releases of a dataset.
    pub(crate) fn received(
        &self,
        dataset: DatasetId,
        recipient: OrganisationId,
        except: ReleaseId,
    ) -> Result<Vec<Cohorts>, StoreError> {
        let mut releases = BTreeMap::<ReleaseId, Vec<u64>>::new();
        for (release, version) in self.given_versions(dataset.0, recipient, except)? {
            releases.entry(release).or_default().push(version);
        }
        releases.iter().map(|(id, versions)| Cohorts::read(&self.db, *id, versions)).collect()
    }

    /// Folds the lists of the versions before `kept` into spans.
    pub(crate) fn fold_members(&self, release: ReleaseId, kept: u64) -> Result<(), StoreError> {
        let sql = "SELECT DISTINCT version FROM member WHERE release = ?1 AND version < ?2 \
                   ORDER BY version";
        let mut statement = self.db.prepare_cached(sql)?;
        let rows = statement.query_map(params![release.0, integer(kept)], |row| row.get(0))?;
        for version in rows.collect::<Result<Vec<i64>, _>>()? {
            let write = self.db.unchecked_transaction()?;
            for sql in [EXTEND_SPANS, BEGIN_SPANS, DELETE_LIST] {
                write.execute(sql, params![release.0, version])?;
            }
            write.commit()?;
        }
        Ok(())
    }
}

/// The patients of a version.
pub(crate) fn members(
    db: &Connection,
    release: ReleaseId,
    version: u64,
) -> rusqlite::Result<BTreeSet<String>> {
    let mut statement = db.prepare(&selection(db, "")?)?;
    let rows = statement.query_map(params![release.0, integer(version)], |row| {
        Ok(identity(&row.get::<_, String>(0)?).into_owned())
    })?;
    rows.collect()
}

pub(crate) fn is_member(
    db: &Connection,
    (release, version): (ReleaseId, u64),
    patient: &str,
) -> rusqlite::Result<bool> {
    let mut statement = db.prepare_cached(&selection(db, "AND patient = ?3")?)?;
    statement.exists(params![release.0, integer(version), patient])
}

/// Removes all patients from a version, within the caller's transaction.
pub(crate) fn clear(db: &Connection, release: ReleaseId, version: u64) -> rusqlite::Result<()> {
    for sql in CUT_SPANS.into_iter().chain([DELETE_LIST]) {
        db.execute(sql, params![release.0, integer(version)])?;
    }
    Ok(())
}

/// The query for the patients of a version. A file that is only read may lack the spans.
fn selection(db: &Connection, condition: &str) -> rusqlite::Result<String> {
    let listed =
        format!("SELECT patient FROM member WHERE release = ?1 AND version = ?2 {condition}");
    if !db.table_exists(None::<&str>, "member_span")? {
        return Ok(listed);
    }
    Ok(format!(
        "{listed} UNION ALL SELECT patient FROM member_span \
         WHERE release = ?1 AND ?2 BETWEEN since AND until {condition}"
    ))
}

fn merge(spans: &mut Vec<Span>, span: Span) {
    spans.push(span);
    spans.sort_unstable();
    spans.dedup_by(|later, earlier| {
        let touches = later.0 <= earlier.1;
        if touches {
            earlier.1 = earlier.1.max(later.1);
        }
        touches
    });
}

// In these statements, `?1` is the release and `?2` the version.
const DELETE_LIST: &str = "DELETE FROM member WHERE release = ?1 AND version = ?2";
const EXTEND_SPANS: &str = "
    UPDATE member_span SET until = ?2 WHERE release = ?1 AND until = ?2 - 1 AND EXISTS (
        SELECT 1 FROM member WHERE release = ?1 AND version = ?2 AND patient = member_span.patient
    )";
const BEGIN_SPANS: &str = "
    INSERT INTO member_span SELECT release, patient, ?2, ?2 FROM member
    WHERE release = ?1 AND version = ?2 AND NOT EXISTS (
        SELECT 1 FROM member_span WHERE release = ?1 AND patient = member.patient AND until = ?2
    )";
const CUT_SPANS: [&str; 3] = [
    "INSERT INTO member_span SELECT release, patient, ?2 + 1, until FROM member_span \
     WHERE release = ?1 AND since <= ?2 AND until > ?2",
    "DELETE FROM member_span WHERE release = ?1 AND since = ?2",
    "UPDATE member_span SET until = ?2 - 1 WHERE release = ?1 AND since < ?2 AND until >= ?2",
];

#[cfg(test)]
mod tests {
    use medveil_ledger::ChainId;

    use super::*;
    use crate::store::Given;

    const RELEASE: ReleaseId = ReleaseId([1; 32]);

    /// The patients with this bit in their number. Five bits give every history of five versions.
    fn with_bit(bit: u64) -> BTreeSet<String> {
        (0..64_u64).filter(|id| (id >> bit) & 1 == 1).map(|id| id.to_string()).collect()
    }

    fn set(store: &mut Store, version: u64, patients: BTreeSet<String>) {
        let given = Given { release: RELEASE, version, patients };
        store.set_members(&given, [2; 32], OrganisationId::new("institute").unwrap()).unwrap();
    }

    /// Checks that versions 1 to 5 have the patients of these bits.
    fn check(store: &Store, bits: [u64; 5]) {
        let lists = bits.map(with_bit);
        for (version, list) in (1..).zip(&lists) {
            assert_eq!(store.members(RELEASE, version).unwrap(), *list);
            let found = is_member(&store.db, (RELEASE, version), "22").unwrap();
            assert_eq!(found, list.contains("22"));
        }

        let cohorts = Cohorts::read(&store.db, RELEASE, &[1, 3, 4]).unwrap();
        let (read, next) = ([&lists[0], &lists[2], &lists[3]], &lists[0] & &lists[1]);
        assert_eq!(cohorts.added_by(&next), read.map(|list| next.difference(list).count()));
        let missing = &lists[3] - &next;
        assert_eq!(cohorts.removed_by(&next), read.map(|list| (list & &missing).len()));
        assert_eq!(cohorts.spans_of("59"), [(0, 3)]);
    }

    #[test]
    fn folding_and_rewriting_keep_every_history() {
        let folder = tempfile::tempdir().unwrap();
        let owner = OrganisationId::new("hospital").unwrap();
        let mut store = Store::open(&folder.path().join("db"), ChainId([3; 32]), owner).unwrap();
        for version in 1..=5 {
            set(&mut store, version, with_bit(version));
        }
        for kept in [1, 2, 5] {
            store.fold_members(RELEASE, kept).unwrap();
            check(&store, [1, 2, 3, 4, 5]);
        }
        let sql = "SELECT count(*) FROM member_span WHERE patient = '63'";
        assert_eq!(store.db.query_row(sql, [], |row| number(row, 0)).unwrap(), 1);

        set(&mut store, 3, with_bit(0));
        check(&store, [1, 2, 0, 4, 5]);
        store.fold_members(RELEASE, 6).unwrap();
        check(&store, [1, 2, 0, 4, 5]);
    }
}
