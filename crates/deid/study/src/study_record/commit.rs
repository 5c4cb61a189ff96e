//! Adds a release to its study's record, in the [commit](medveil_intake::commit) that publishes it.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;

use medveil_deid_core::delivery::{Exports, Sealed};
use medveil_deid_core::study::MasterKey;
use medveil_errors::{Message, io_error, message};
use medveil_intake::error::DatasetError;
use medveil_intake::side_file::SideFile;
use medveil_intake::stage::Stage;
use serde::{Deserialize, Serialize};

use super::choices::ReleaseChoices;
use super::file::{RecordFile, read_key};
use super::history::{Delivery, StoredDelivery};
use super::record::StoredRecord;
use super::{held, killed_delivery};
use crate::recipients::{Accounts, Disclosure};

/// All that a release adds to its record.
#[derive(Serialize, Deserialize)]
pub(super) struct RecordUpdate {
    pub(super) study: String,
    /// The choices of the releases that `--earlier` names, and its own.
    pub(super) earlier: Vec<ReleaseChoices>,
    pub(super) choices: ReleaseChoices,
    pub(super) recipient: Option<String>,
    pub(super) purpose: Option<String>,
    pub(super) exports: Option<Exports>,
    /// The withdrawals that the run has found in the record, and those that it leaves.
    pub(super) withdrawals: [Sealed; 2],
    /// The id of the register with the patients' numbers.
    pub(super) numbers: Option<String>,
    pub(super) entry: StoredDelivery,
    pub(super) registers: Vec<Sealed>,
    /// The record's last release when the run began.
    pub(super) after: Option<String>,
    pub(super) replaces: bool,
    /// The latest deliveries of the recipient's other studies when the run began.
    #[serde(default)]
    pub(super) beside: Vec<String>,
    #[serde(default)]
    pub(super) covers_other_studies: bool,
    /// The releases that `--earlier` names and that have left, for accounts that have lost them.
    #[serde(default)]
    pub(super) recovered: Vec<Disclosure>,
}

impl RecordUpdate {
    /// The addition that a trial has left in a file.
    pub(super) fn read(path: &Path) -> io::Result<RecordUpdate> {
        Ok(serde_json::from_slice(&fs::read(path)?)?)
    }

    /// Records the release, and publishes it unless it is a trial's. The files `beside` appear in
    /// the same step. Returns the record before.
    pub(super) fn commit(
        &self,
        (file, key): (&RecordFile, &MasterKey),
        stage: Option<Stage>,
        mut beside: Vec<SideFile>,
    ) -> Result<StoredRecord, DatasetError> {
        let _lock = file.lock().map_err(|error| file.error(error))?;
        let mut before = settle(file)
            .and_then(|()| file.read_to_replace())
            .map_err(|error| file.error(error))?;
        if stage.is_none() && before.releases.contains(&self.choices.release) {
            SideFile::publish(&beside)?;
            return Ok(before);
        }
        let is_next = before.history.last_release() == self.after.as_deref();
        let has_labels =
            before.history.entries.iter().chain([&self.entry]).any(StoredDelivery::has_labels);
        let must_be_next = has_labels || self.changes_withdrawals() || stage.is_none();
        if before.history.withdrawals != self.withdrawals[0] || !is_next && must_be_next {
            return Err(file.error(io_error(overtaken())));
        }
        before.add_earlier(&self.earlier);
        let after = self.added_to(before.clone(), is_next);
        let mut accounts = None;
        if !self.entry.delivery.draft {
            let stored = accounts.insert(Accounts::read(file.home().clone(), key.clone())?);
            self.enter(stored, &before).map_err(|reason| file.error(io_error(reason)))?;
            let last = after.history.entries.last().unwrap_or(&self.entry);
            let entry = held::disclosure(
                &self.study,
                self.recipient.clone(),
                &last.delivery,
                (self.covers_other_studies, !self.earlier.is_empty()),
            );
            match self.after.as_ref().filter(|_| is_next && self.replaces) {
                Some(replaced) => stored.replace(replaced, entry),
                None => stored.add(entry),
            }
            beside.push(stored.side_file()?);
        }
        let written = self.write(file, &after, stage, beside);
        accounts.iter().filter(|_| written.is_ok()).for_each(Accounts::witness);
        let current = if written.is_ok() { &after } else { &before };
        file.keep_registers(&current.history.registers());
        written.inspect_err(|_| file.remove_empty_folders()).map(|()| before)
    }

    /// Adds the recovered releases to the accounts, and refuses a delivery that was not judged with
    /// all that its recipient has. `record` is the study's before it.
    pub(super) fn enter(
        &self,
        accounts: &mut Accounts,
        record: &StoredRecord,
    ) -> Result<(), Message> {
        held::check_record(accounts, &self.study, record)?;
        // A release that a repetition has replaced is not missing.
        let is_complete =
            accounts.missing() == 0 && accounts.deliveries(&self.study).next().is_some();
        self.recovered
            .iter()
            .filter(|_| !is_complete)
            .for_each(|entry| accounts.add(entry.clone()));
        accounts.check_complete()?;

        let recipient = self.recipient.as_deref();
        recipient.map(|name| accounts.check_study(&self.study, name)).transpose()?;
        let others = accounts.latest_releases(recipient, &self.study);
        if others.iter().map(|entry| &entry.id).eq(&self.beside) {
            Ok(())
        } else {
            Err(overtaken())
        }
    }

    fn write(
        &self,
        file: &RecordFile,
        record: &StoredRecord,
        stage: Option<Stage>,
        mut beside: Vec<SideFile>,
    ) -> Result<(), DatasetError> {
        // A register has no effect until a record names it.
        for register in &self.registers {
            file.write_register(register).map_err(|error| file.error(error))?;
        }
        beside.push(SideFile::shared(file.path(), true)?.with_bytes(file.text(record))?);
        let Some(mut stage) = stage else { return Ok(SideFile::publish(&beside)?) };
        stage.sync()?;
        beside.into_iter().try_for_each(|side_file| stage.add(side_file))?;
        Ok(stage.publish()?)
    }

    pub(super) fn changes_withdrawals(&self) -> bool {
        self.withdrawals[0] != self.withdrawals[1]
    }

    fn added_to(&self, mut record: StoredRecord, is_next: bool) -> StoredRecord {
        record.add(&self.choices);
        let (history, mut entry) = (&mut record.history, self.entry.clone());
        history.recipient = self.recipient.clone().or(history.recipient.take());
        history.purpose = self.purpose.clone().or(history.purpose.take());
        history.exports = self.exports.or(history.exports);
        history.set_withdrawals(self.withdrawals[1].clone());
        history.numbers = self.numbers.clone().or(history.numbers.take());
        if !is_next {
            // Its counts compare it with another delivery than the one before.
            let last = history.entries.last().map_or(0, |last| last.delivery.number);
            (entry.delivery.number, entry.delivery.counts) = (last + 1, None);
        } else if self.replaces {
            history.entries.pop();
        }
        history.entries.push(entry);
        record
    }
}

/// Adds a trial to the record beside its key, before its release is
/// handed over. The caller's `papers` appear in the same step, or not at all.
///
/// # Errors
/// The study has had another delivery since the trial, or its record cannot be written.
pub fn deliver_trial(
    key_file: &Path,
    trial: &Path,
    papers: Vec<SideFile>,
) -> Result<(), DatasetError> {
    let (addition, file, key) = open_trial(key_file, trial)?;
    // The trial has warned that the record is read-only, and has no labels to lose.
    if !addition.entry.follows.has_labels && !addition.changes_withdrawals() && file.lock().is_err()
    {
        return Ok(SideFile::publish(&papers)?);
    }
    addition.commit((&file, &key), None, papers).map(drop)
}

/// The delivery that [`deliver_trial`] would record.
pub fn trial_delivery(key_file: &Path, trial: &Path) -> Option<Delivery> {
    open_trial(key_file, trial).ok().map(|(addition, file, _)| addition.entry.open(file.study()))
}

/// Finishes or undoes the step of a run that was killed.
pub(super) fn recover(file: &RecordFile) -> io::Result<()> {
    if !killed_delivery::exists(file) {
        return file.home().recover();
    }
    let _lock = file.lock()?;
    settle(file)
}

pub(super) fn overtaken() -> Message {
    message!(
        "study.busy",
        "another run has made a delivery to this recipient meanwhile; run again, so that this one \
         follows it",
        "其间另一次运行已向该接收方交付；请重新运行，以便本次交付与其衔接"
    )
}

fn open_trial(
    key_file: &Path,
    trial: &Path,
) -> Result<(RecordUpdate, RecordFile, MasterKey), DatasetError> {
    let failed =
        |path: &Path, error| DatasetError::File { file: path.display().to_string(), error };
    let addition = RecordUpdate::read(trial).map_err(|error| failed(trial, error))?;
    let key = read_key(key_file)?;
    let file = RecordFile::new(key_file, &key, &addition.study);
    Ok((addition, file.ok_or_else(|| failed(key_file, ErrorKind::NotFound.into()))?, key))
}

/// The caller holds the lock, so no commit that it finds is still running.
pub(super) fn settle(file: &RecordFile) -> io::Result<()> {
    if killed_delivery::exists(file) {
        killed_delivery::settle(file)?;
    }
    file.home().settle()
}
