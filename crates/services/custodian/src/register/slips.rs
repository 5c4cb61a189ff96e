//! Takes back a form that the front desk has recorded by mistake.
//!
//! The next batch simply lacks the form, so an undo adds no consent and lifts no other refusal.
//! Earlier batches keep it, and their proofs stay valid.

use medveil_ledger::Canonical as _;
use medveil_ledger::vocabulary::Effect;
use medveil_protocol::register::{DecisionKind, RecordedDecision, tree};
use rusqlite::{OptionalExtension as _, params};

use super::database::{Database, decode};
use super::{Batch, Hold, Recorder, RegisterError};
use crate::store::{Store, StoreError, integer, number};

/// How long a form can be taken back. It spans a weekend. Later, others have relied on the form:
/// a patient may have signed nothing, because a refusal was on file already.
const UNDO_MS: u64 = 72 * 3_600_000;

/// A decision that only the front desk has entered.
pub(super) struct DeskEntry {
    pub(super) until_ms: u64,
    holds: Vec<Hold>,
}

impl Database {
    pub(super) fn desk_entry(
        &self,
        patient: &str,
        decision: &RecordedDecision,
    ) -> rusqlite::Result<Option<DeskEntry>> {
        let sql = "SELECT until_ms, holds FROM entered JOIN decision USING (patient, body, batch)
                   WHERE key = ?1 AND patient = ?2 AND body = ?3";
        let values = params![tree::key(self.index_key(), patient).0, patient, decision.encode()];
        let entry = self.sql.prepare_cached(sql)?.query_row(values, |row| {
            // The parser's message could quote a record number.
            let holds = serde_json::from_str(row.get_ref(1)?.as_str()?).map_err(|_| {
                rusqlite::Error::InvalidColumnType(1, "holds".into(), rusqlite::types::Type::Text)
            })?;
            Ok(DeskEntry { until_ms: number(row, 0)?, holds })
        });
        entry.optional()
    }

    /// The forms that the desk could still take back when it entered its latest.
    fn recent_entries(&self) -> rusqlite::Result<Vec<(String, RecordedDecision)>> {
        let sql = "SELECT patient, body FROM entered JOIN decision USING (patient, body, batch)
                   WHERE until_ms + ?1 >= (SELECT max(until_ms) FROM entered)";
        let mut statement = self.sql.prepare(sql)?;
        let rows =
            statement.query_map([integer(UNDO_MS)], |row| Ok((row.get(0)?, decode(row, 1)?)))?;
        rows.collect()
    }

    /// Whether a patient's form was taken back, and not recorded again.
    pub(super) fn is_undone(
        &self,
        patient: &str,
        decision: &RecordedDecision,
    ) -> rusqlite::Result<bool> {
        Ok(self.retracted(patient)?.iter().any(|(form, ..)| form == decision)
            && !self.decisions(patient, u64::MAX)?.contains(decision))
    }
}

impl Recorder<'_> {
    /// Repeats an undo that a restore has lost, which no import can do. Only a root on the ledger
    /// counts as its proof. Returns whether there was one.
    pub(super) fn repeat_lost_undo(&self, store: &Store) -> Result<bool, RegisterError> {
        for (patient, slip) in self.database.recent_entries()? {
            let mut trial = self.begin()?;
            let next = trial.action.batch;
            trial.take_back(&patient, &slip)?;
            let root = trial.into_trial_root()?;

            // A refusal may have been recorded again in a later batch that is lost too.
            let is_safe = slip.kind.effect() == Effect::Permit || self.is_latest(root)?;
            if is_safe && self.find_posted(root, next)?.is_some() {
                // It was in time, so the term of the entry no longer matters.
                let mut batch = self.begin()?;
                batch.undo(store, (&patient, &slip), 0)?;
                batch.store(false)?;
                store.note_undo()?;
                return Ok(true);
            }
        }
        Ok(false)
    }
}

impl Batch<'_> {
    /// Adds a form from the front desk, which may take it back. Returns whether it is new.
    pub(crate) fn enter(
        &mut self,
        store: &Store,
        (patient, decision): (&str, &RecordedDecision),
        now_ms: u64,
    ) -> Result<bool, RegisterError> {
        // A slip that is submitted twice is still a slip.
        let is_repeated = self.recorder.database.desk_entry(patient, decision)?.is_some();
        if is_repeated || !self.insert(patient, decision)? {
            return Ok(false);
        }

        // A refusal ends the holds on its patient's unreadable rows, which may be true refusals.
        let mut holds = store.holds()?;
        let is_refusal = decision.kind.effect() == Effect::Deny;
        holds.retain(|hold| is_refusal && !hold.is_from_review() && hold.may_name(patient));
        let holds = serde_json::to_string(&holds).expect("a hold has only text and numbers");
        let (batch, until_ms) = (integer(self.action.batch), integer(now_ms + UNDO_MS));
        let values = params![patient, decision.encode(), batch, until_ms, holds];
        self.transaction.execute("REPLACE INTO entered VALUES (?1, ?2, ?3, ?4, ?5)", values)?;
        Ok(true)
    }

    /// Notes that a decision has also come from elsewhere, and so was no slip.
    pub(super) fn confirm_entry(
        &self,
        patient: &str,
        decision: &RecordedDecision,
    ) -> rusqlite::Result<()> {
        let sql = "DELETE FROM entered WHERE patient = ?1 AND body = ?2";
        self.transaction.prepare_cached(sql)?.execute(params![patient, decision.encode()])?;
        Ok(())
    }

    /// Takes back a form with all that follows from it. Returns `false`, and changes nothing, if
    /// the front desk has not entered it, or too long ago.
    pub(crate) fn undo(
        &mut self,
        store: &Store,
        (patient, slip): (&str, &RecordedDecision),
        now_ms: u64,
    ) -> Result<bool, RegisterError> {
        let entry = self.recorder.database.desk_entry(patient, slip)?;
        let Some(entry) = entry.filter(|entry| now_ms < entry.until_ms) else { return Ok(false) };
        store.replace_holds(&[], &entry.holds)?;
        self.take_back(patient, slip)?;
        Ok(true)
    }

    fn take_back(&mut self, patient: &str, slip: &RecordedDecision) -> Result<(), RegisterError> {
        let database = &self.recorder.database;

        // The end of a broader consent has the date, version and scan of the form that replaced it.
        let is_same_paper = |other: &RecordedDecision| {
            (other.date_ms, &other.form, other.digest) == (slip.date_ms, &slip.form, slip.digest)
        };
        let forms = database.forms(patient, u64::MAX)?;
        let is_only_consent = |form: &RecordedDecision| {
            (form.kind.effect() == Effect::Permit && is_same_paper(form)) == (form == slip)
        };
        let has_replaced = forms.iter().all(is_only_consent);
        let follows = |other: &RecordedDecision| {
            other == slip
                || has_replaced && other.kind == DecisionKind::Superseded && is_same_paper(other)
        };

        for copy in database.copies_from(patient)? {
            if follows(&copy.decision) {
                self.retract(&copy.patient, &copy.decision)?;
            }
        }
        for form in forms.iter().filter(|form| follows(form)) {
            self.retract(patient, form)?;
        }
        Ok(())
    }
}

impl Store {
    /// Has the custodian match all refusals again, and end the holds of one that was taken back.
    pub(crate) fn note_undo(&self) -> Result<(), StoreError> {
        self.count_hold_change()
    }
}
