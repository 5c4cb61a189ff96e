//! Recovers what the ledger knows and the private folder lacks, as after a restore from a backup.
//!
//! The custodian need not know that it was restored. It notes its organisation's handles and
//! releases from the ledger's events, and compares them with its database in every turn.
//!
//! | module | job |
//! |---|---|
//! | `links` | the patients of handles |
//! | `releases` | which posted versions are missing, and what waits for them |
//! | `private_part`, `records` | what goes into custody with a version, for its owner alone |
//! | `fetch` | taking a version out of custody, and checking it |
//! | `members`, `lost_batches` | the patients of a version that custody does not name |

mod fetch;
mod links;
mod lost_batches;
mod members;
mod private_part;
mod records;
mod releases;

use std::collections::{BTreeMap, BTreeSet};

pub(crate) use links::has_denial;
use medveil_ledger::{AccountId, DatasetId, Digest, Event, FactValue, ReleaseId};
use rusqlite::params;

use crate::custodian::Custodian;
use crate::error::CustodianError;
use crate::interrupt::Interrupt;
use crate::ledger::Ledger;
use crate::reason::Reason;
use crate::register::LostChange;
use crate::store::{Store, StoreError, integer, number};
use crate::vault::Vault;

/// The salt of a handle that was linked without its code. Its denials apply to every study.
pub(crate) const UNKNOWN_SALT: Digest = Digest([0; 32]);

/// The code under which a job waits for a release that a restore has lost.
pub(crate) const LOST: &str = "custodian.release_lost";

/// Patients, each with the handle and salt of a denial.
pub(crate) type Objectors = BTreeMap<String, (AccountId, Digest)>;

/// These tables are added to older files, whose readers ignore them.
pub(crate) const TABLES: &str = "
    -- The last event up to which `unlinked` and `posting` were filled without a gap.
    CREATE TABLE IF NOT EXISTS scanned (one INTEGER PRIMARY KEY, cursor INTEGER NOT NULL);
    -- Handles on the ledger without a known patient.
    CREATE TABLE IF NOT EXISTS unlinked (handle BLOB PRIMARY KEY) WITHOUT ROWID;
    -- Further handles of patients in `tie`. Only their denials count.
    CREATE TABLE IF NOT EXISTS extra_tie (
        handle BLOB PRIMARY KEY, patient TEXT NOT NULL, salt BLOB NOT NULL
    ) WITHOUT ROWID;
    -- Versions of releases on the ledger that are not known to be in the folder.
    CREATE TABLE IF NOT EXISTS posting (
        event INTEGER PRIMARY KEY, release BLOB NOT NULL, version INTEGER NOT NULL
    );
";

/// What a custodian could not recover by itself.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Unrecovered {
    /// Handles that have a denial in force and are linked to no record.
    pub denials: Vec<AccountId>,
    /// Posted releases that cannot be restored.
    pub releases: Vec<ReleaseId>,
    /// Whether the consent register lacks decisions that the ledger commits to.
    pub lacks_decisions: bool,
    /// The number of refusals that hold releases until a steward resolves them.
    pub unresolved_refusals: usize,
    /// The holds and steward's decisions that the ledger has anchors for, and the folder lacks.
    pub lost_changes: Vec<LostChange>,
}

/// The results of earlier attempts, which are too costly for every turn.
#[derive(Default)]
pub(crate) struct Attempts {
    /// The handles of the last search for links, and the versions that were searched.
    searched: (Vec<AccountId>, Vec<(DatasetId, u64)>),
    pub(crate) denials: Vec<AccountId>,
    lost: BTreeMap<(ReleaseId, u64), releases::Lost>,
    /// The versions that custody has supplied. What they lacked, another fetch would lack too.
    fetched: BTreeSet<(ReleaseId, u64)>,
    pub(crate) lacks_decisions: bool,
    /// The register's last batch and the ledger's, when no lost undo was found between them.
    pub(crate) undos_searched: Option<(u64, u64)>,
    /// The last turn's connection. While none is open, each new one writes SQLite's index of its
    /// log to disk again.
    pub(crate) register: Option<crate::register::Database>,
    /// The height from which a refused batch of decisions is posted again.
    pub(crate) repost_at: u64,
    pub(crate) lost_changes: Vec<LostChange>,
    /// The height from which a refused anchor is posted again.
    pub(crate) anchor_at: u64,
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// What the last turn could not recover.
    pub fn unrecovered(&self) -> Unrecovered {
        let mut releases: Vec<_> = self.recovery.lost.keys().map(|(id, _)| *id).collect();
        releases.dedup();
        Unrecovered {
            denials: self.recovery.denials.clone(),
            releases,
            lacks_decisions: self.recovery.lacks_decisions,
            unresolved_refusals: self.review.unresolved(),
            lost_changes: self.recovery.lost_changes.clone(),
        }
    }

    /// Goes back to events that an earlier version, or a node without all blocks, has passed.
    pub(crate) fn rewind_events(&mut self) -> Result<(), CustodianError> {
        let scanned = self.store.scanned()?;
        if scanned < self.store.cursor()? && self.ledger.has_all_events() {
            self.store.note(&[], &[], scanned)?;
        }
        Ok(())
    }

    /// Notes the organisation's handles and releases in a batch of events.
    pub(crate) fn scan_events(&mut self, events: &[(u64, Event)]) -> Result<(), StoreError> {
        let own = Some(self.ledger.organisation());
        let write = self.store.db.transaction()?;
        for (at, event) in events.iter().filter(|(_, event)| event.organisation == own) {
            let id = event.object.id;
            match (event.kind.as_ref(), event.fact("version")) {
                ("patient.invited", _) => {
                    write.execute("INSERT OR IGNORE INTO unlinked VALUES (?1)", [id])?;
                }
                ("release.posted", Some(FactValue::Number(version))) => {
                    let sql = "INSERT OR IGNORE INTO posting VALUES (?1, ?2, ?3)";
                    write.execute(sql, params![integer(*at), id, integer(*version)])?;
                }
                _ => {}
            }
        }
        if let Some((last, _)) = events.last().filter(|_| self.ledger.has_all_events()) {
            write.execute("INSERT OR REPLACE INTO scanned VALUES (1, ?1)", [integer(*last)])?;
        }
        Ok(write.commit()?)
    }
}

impl Store {
    fn scanned(&self) -> Result<u64, StoreError> {
        let sql = "SELECT coalesce(max(cursor), 0) FROM scanned";
        Ok(self.db.query_row(sql, [], |row| number(row, 0))?)
    }
}

/// The reason of a job that waits for a recovery.
pub(crate) fn held(name: &str) -> Reason {
    Reason::Held { name: name.to_owned() }
}
