//! Adds batches to a register.

use std::collections::BTreeSet;
use std::fs::File;
use std::path::Path;

use medveil_errors::message;
use medveil_ledger::action::ConsentRecord;
use medveil_ledger::state::register::{Permits, Register};
use medveil_ledger::vocabulary::{Effect, Purpose};
use medveil_ledger::{Canonical as _, Digest, OrganisationId};
use medveil_protocol::register::{RecordedDecision, tree};
use rusqlite::{Transaction, params};
use serde::Serialize;

use super::RegisterError;
use super::database::Database;
use crate::error::{CustodianError, file_fault};
use crate::files::make_private;
use crate::ledger::{LedgerError, Reader, latest, version};
use crate::patients::CodeKey;
use crate::settings::Settings;
use crate::store::integer;

/// The only writer of a register. Keep it until its batch is posted.
pub struct Recorder<'a> {
    pub(super) database: Database,
    ledger: &'a dyn Reader,
    hospital: OrganisationId,
    _lock: File,
}

/// A batch in the making. If it is dropped, nothing is stored.
pub struct Batch<'a> {
    pub(super) recorder: &'a Recorder<'a>,
    pub(super) transaction: Transaction<'a>,
    index_key: Digest,
    pub(super) action: ConsentRecord,
    buckets: BTreeSet<u16>,
    summary: Summary,
}

/// What a batch has changed.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Summary {
    /// The register's last batch.
    pub batch: u64,
    /// The number of new decisions.
    pub recorded: u64,
    /// The number of decisions that were known already.
    pub duplicates: u64,
    /// The number of patients with a consent that a refusal of the same day cancels.
    pub contradictory: u64,
    /// The number of posted batches that the register still lacks.
    pub missing_batches: u64,
}

impl<'a> Recorder<'a> {
    /// Opens or creates the register. Waits for any other recorder.
    ///
    /// # Errors
    /// [`RegisterError`], also if there is no dataset from whose key the secret can be derived.
    pub fn open(
        settings: &Settings,
        ledger: &'a dyn Reader,
        hospital: OrganisationId,
    ) -> Result<Self, RegisterError> {
        let folder = &settings.folder;
        make_private(folder)?;
        let lock = lock_file(folder)?;
        lock.lock().map_err(file_fault(folder))?;
        let database = match Database::open(folder)? {
            Some(database) => database,
            None => {
                let Some(key) = CodeKey::read(settings, ledger.chain(), hospital)? else {
                    let error =
                        message!("consent.no_dataset", "add a dataset first", "请先添加数据集");
                    return Err(RegisterError::Invalid(error));
                };
                Database::create(folder, &key.register_secret())?
            }
        };
        // A restored copy has lost its journal mode.
        database.sql.pragma_update(None, "journal_mode", "WAL")?;
        database.sql.pragma_update(None, "synchronous", "FULL")?;
        database.sql.pragma_update(None, "cache_size", -64 * 1024)?;
        Ok(Self { database, ledger, hospital, _lock: lock })
    }

    /// The stored batch that the ledger lacks. It must be posted before another begins.
    ///
    /// # Errors
    /// [`RegisterError`].
    pub fn pending(&self) -> Result<Option<ConsentRecord>, RegisterError> {
        let posted =
            latest::<Register>(self.ledger, &self.hospital)?.map_or(0, |last| last.version);
        Ok(self.database.last_batch(u64::MAX)?.filter(|last| last.batch > posted))
    }

    /// Removes the pending batch, after the ledger has refused its signer.
    ///
    /// # Errors
    /// [`RegisterError`].
    pub fn discard(&self) -> Result<(), RegisterError> {
        let Some(pending) = self.pending()? else { return Ok(()) };
        let kept = self.database.last_batch(pending.batch - 1)?.map_or(0, |last| last.batch);
        let write = self.database.sql.unchecked_transaction()?;
        for sql in [
            "DELETE FROM copied
             WHERE (patient, body) IN (SELECT patient, body FROM decision WHERE batch > ?1)",
            "DELETE FROM decision WHERE batch > ?1",
            "DELETE FROM entered WHERE batch > ?1",
            "DELETE FROM retracted WHERE batch > ?1",
            "REPLACE INTO decision SELECT key, body, patient, batch FROM retracted
             WHERE until > ?1",
            "REPLACE INTO copied
             SELECT patient, body, source FROM retracted WHERE until > ?1 AND source NOT NULL",
            "DELETE FROM retracted WHERE until > ?1",
        ] {
            write.execute(sql, [integer(kept)])?;
        }
        write.execute("DELETE FROM batch WHERE number > ?1", [integer(kept)])?;
        let changed: Vec<u16> = write
            .prepare("SELECT number FROM bucket WHERE batch > ?1")?
            .query_map([integer(kept)], |row| row.get(0))?
            .collect::<Result<_, _>>()?;
        for bucket in changed {
            self.database.rehash(bucket, kept)?;
        }
        Ok(write.commit()?)
    }

    /// Begins a batch.
    ///
    /// # Errors
    /// [`RegisterError`], also if a batch is pending.
    pub fn begin(&self) -> Result<Batch<'_>, RegisterError> {
        if let Some(ConsentRecord { batch, .. }) = self.pending()? {
            return Err(LedgerError(format!("the node does not have batch {batch} yet")).into());
        }
        self.adopt_suspensions()?;
        let last = self.database.last_batch(u64::MAX)?;
        let (batch, root, permits) = last
            .map_or((0, Digest([0; 32]), Default::default()), |last| {
                (last.batch, last.root, last.permits)
            });
        Ok(Batch {
            recorder: self,
            transaction: self.database.sql.unchecked_transaction()?,
            index_key: self.database.index_key(),
            action: ConsentRecord {
                batch: batch + 1,
                root,
                permits,
                denied: BTreeSet::new(),
                after_loss: false,
            },
            buckets: BTreeSet::new(),
            summary: Summary { batch, ..Summary::default() },
        })
    }

    /// Adds the next posted batches, as long as they have no decision. They only suspended
    /// releases, so after a restore no import can repeat them. Nor can it repeat a slip and its
    /// undo, which are skipped if the latest batch has the register's root again.
    pub(super) fn adopt_suspensions(&self) -> Result<(), RegisterError> {
        let last = self.database.last_batch(u64::MAX)?;
        let mut batch = last.as_ref().map_or(0, |last| last.batch);
        let (root, permits) = match last {
            Some(last) => (last.root, last.permits),
            None => (self.database.root(0)?, Permits::new()),
        };
        let is_complete = self.is_latest(root)?;
        while let Some(next) = version::<Register>(self.ledger, &self.hospital, batch + 1)?
            && (is_complete || next.value.root == root)
        {
            batch += 1;
            if next.value.root != root {
                continue;
            }
            let (permits, denied) = (permits.clone(), BTreeSet::new());
            let action = ConsentRecord { batch, root, permits, denied, after_loss: false };
            let sql = "INSERT INTO batch VALUES (?1, ?2)";
            self.database.sql.execute(sql, params![integer(batch), action.encode()])?;
        }
        Ok(())
    }

    /// Whether the latest batch on the ledger has this root.
    pub(super) fn is_latest(&self, root: Digest) -> Result<bool, LedgerError> {
        let posted = latest::<Register>(self.ledger, &self.hospital)?;
        Ok(posted.is_some_and(|posted| posted.value.root == root))
    }

    /// The first batch on the ledger, from `from` on, that has this root.
    pub(super) fn find_posted(
        &self,
        root: Digest,
        mut from: u64,
    ) -> Result<Option<u64>, LedgerError> {
        while let Some(posted) = version::<Register>(self.ledger, &self.hospital, from)? {
            if posted.value.root == root {
                return Ok(Some(from));
            }
            from += 1;
        }
        Ok(None)
    }
}

impl Batch<'_> {
    /// Adds a decision, unless the register has it. `patient` must come from a [`super::Row`].
    ///
    /// # Errors
    /// [`RegisterError`] if the database cannot be written.
    pub fn add(&mut self, patient: &str, decision: &RecordedDecision) -> Result<(), RegisterError> {
        self.insert(patient, decision).map(drop)
    }

    /// Like [`Self::add`]. Returns whether the decision is new.
    pub(crate) fn insert(
        &mut self,
        patient: &str,
        decision: &RecordedDecision,
    ) -> Result<bool, RegisterError> {
        let is_new = self.insert_row(patient, decision)?;
        if !is_new {
            // The patient has signed what was only a copy, so no split takes it back.
            self.forget_source(patient, decision)?;
            self.confirm_entry(patient, decision)?;
        }
        Ok(is_new)
    }

    /// Adds a decision that follows from a form under the id `source`, unless the register has it.
    pub(super) fn add_copy(
        &mut self,
        patient: &str,
        decision: &RecordedDecision,
        source: &str,
    ) -> Result<(), RegisterError> {
        // The form may have been taken back since the copy was planned.
        if self.recorder.database.is_undone(source, decision)? {
            return Ok(());
        }
        if self.insert_row(patient, decision)? {
            let mut note =
                self.transaction.prepare_cached("REPLACE INTO copied VALUES (?1, ?2, ?3)")?;
            note.execute(params![patient, decision.encode(), source])?;
        }
        Ok(())
    }

    /// Takes back a copy, unless the patient has signed the same meanwhile.
    pub(super) fn retract_copy(
        &mut self,
        patient: &str,
        decision: &RecordedDecision,
    ) -> Result<(), RegisterError> {
        if self.recorder.database.copies(patient)?.iter().any(|copy| copy.decision == *decision) {
            self.retract(patient, decision)?;
        }
        Ok(())
    }

    /// Takes back the consents that were recorded under the wrong id, with their copies. Returns
    /// their number. Refusals are never taken back.
    ///
    /// # Errors
    /// [`RegisterError`] if the database cannot be written.
    pub fn retract_consents(&mut self, patient: &str) -> Result<usize, RegisterError> {
        let database = &self.recorder.database;
        let mut consents = database.forms(patient, u64::MAX)?;
        consents.retain(|form| form.kind.effect() == Effect::Permit);
        for copy in database.copies_from(patient)? {
            if consents.contains(&copy.decision) {
                self.retract(&copy.patient, &copy.decision)?;
            }
        }
        consents.iter().try_for_each(|consent| self.retract(patient, consent))?;
        Ok(consents.len())
    }

    pub(super) fn retract(
        &mut self,
        patient: &str,
        decision: &RecordedDecision,
    ) -> Result<(), RegisterError> {
        let (key, body) = (tree::key(self.index_key, patient), decision.encode());
        let sql = "REPLACE INTO retracted
                   SELECT key, body, patient, batch, ?3, source
                   FROM decision LEFT JOIN copied USING (patient, body)
                   WHERE key = ?1 AND body = ?2";
        self.transaction.execute(sql, params![key.0, body, integer(self.action.batch)])?;
        let sql = "DELETE FROM decision WHERE key = ?1 AND body = ?2";
        self.transaction.execute(sql, params![key.0, body])?;
        self.forget_source(patient, decision)?;
        self.buckets.insert(tree::bucket_number(key));
        if decision.provision.effect == Effect::Permit {
            for purpose in decision.provision.purposes.iter().copied() {
                self.action
                    .permits
                    .entry(purpose)
                    .and_modify(|count| *count = count.saturating_sub(1));
                // Releases may rest on it.
                self.suspend(purpose);
            }
        }
        Ok(())
    }

    fn forget_source(&self, patient: &str, decision: &RecordedDecision) -> rusqlite::Result<()> {
        let sql = "DELETE FROM copied WHERE patient = ?1 AND body = ?2";
        self.transaction.prepare_cached(sql)?.execute(params![patient, decision.encode()])?;
        Ok(())
    }

    fn insert_row(
        &mut self,
        patient: &str,
        decision: &RecordedDecision,
    ) -> Result<bool, RegisterError> {
        let key = tree::key(self.index_key, patient);
        let added = self
            .transaction
            .prepare_cached("INSERT OR IGNORE INTO decision VALUES (?1, ?2, ?3, ?4)")?
            .execute(params![key.0, decision.encode(), patient, integer(self.action.batch)])?;
        if added == 0 {
            self.summary.duplicates += 1;
            return Ok(false);
        }
        self.summary.recorded += 1;
        self.buckets.insert(tree::bucket_number(key));
        for purpose in decision.provision.purposes.iter().copied() {
            if decision.provision.effect == Effect::Permit {
                let count = self.action.permits.entry(purpose).or_default();
                *count = count.saturating_add(1);
            } else {
                self.action.denied.insert(purpose);
            }
        }
        Ok(true)
    }

    /// Makes the ledger refuse access to the releases for a purpose, as a refusal would.
    pub(crate) fn suspend(&mut self, purpose: Purpose) {
        self.action.denied.insert(purpose);
    }

    /// The root that the batch would have. Nothing is stored.
    pub(super) fn into_trial_root(self) -> Result<Digest, RegisterError> {
        let database = &self.recorder.database;
        for bucket in &self.buckets {
            database.rehash(*bucket, self.action.batch)?;
        }
        Ok(database.root(self.action.batch)?)
    }

    /// Stores the batch, which is then [pending](Recorder::pending).
    ///
    /// A register that lacks posted batches accepts only decisions that restore one of their
    /// roots. With `accept_loss` it accepts any, and declares the loss.
    ///
    /// # Errors
    /// [`RegisterError::Incomplete`] if the decisions restore no root.
    pub fn store(self, accept_loss: bool) -> Result<Summary, RegisterError> {
        let Batch { recorder, transaction, mut action, mut buckets, mut summary, .. } = self;
        let database = &recorder.database;
        let posted = latest::<Register>(recorder.ledger, &recorder.hospital)?;
        let ahead = posted
            .filter(|posted| (posted.version, posted.value.root) != (summary.batch, action.root));
        // A new root must not hide damage to earlier decisions.
        let suspects = if accept_loss { database.bucket_numbers()? } else { buckets.clone() };
        action.after_loss = summary.batch > 0 && database.root(summary.batch)? != action.root;
        for bucket in suspects {
            if !database.is_intact(bucket, summary.batch)? {
                action.after_loss = true;
                buckets.insert(bucket);
            }
        }
        if action.after_loss && !accept_loss {
            return Err(RegisterError::Incomplete { batch: summary.batch });
        }
        if buckets.is_empty() && action.denied.is_empty() && !action.after_loss && ahead.is_none() {
            transaction.commit()?;
            return Ok(summary);
        }
        for bucket in buckets {
            for person in database.rehash(bucket, action.batch)? {
                let all = || person.decisions.iter().zip(&person.batches);
                let has_new_conflict = all().any(|(consent, first)| {
                    all().any(|(refusal, second)| {
                        *first.max(second) == action.batch && consent.is_contradicted_by(refusal)
                    })
                });
                summary.contradictory += u64::from(has_new_conflict);
            }
        }
        action.root = database.root(action.batch)?;
        if let Some(posted) = ahead {
            let last = posted.version;
            let from = if accept_loss { last.max(action.batch) } else { action.batch };
            match recorder.find_posted(action.root, from)? {
                // The remaining batches only suspended releases.
                Some(batch) if posted.value.root == action.root => action.batch = batch,
                Some(batch) => {
                    (action.batch, summary.missing_batches) = (batch, last.saturating_sub(batch))
                }
                None if accept_loss => (action.batch, action.after_loss) = (last + 1, true),
                None => return Err(RegisterError::Incomplete { batch: last }),
            }
        }
        transaction.execute(
            "INSERT INTO batch VALUES (?1, ?2)",
            params![integer(action.batch), action.encode()],
        )?;
        transaction.commit()?;
        Ok(Summary { batch: action.batch, ..summary })
    }
}

/// The file that is locked while a batch is stored and posted.
pub(super) fn lock_file(folder: &Path) -> Result<File, CustodianError> {
    let path = folder.join("register.lock");
    File::options().append(true).create(true).open(&path).map_err(file_fault(&path))
}
