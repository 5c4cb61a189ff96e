//! Decides what a staged release adds to the study's record, and publishes both.

use medveil_deid_core::delivery::{Labels, Sealed};
use medveil_deid_core::study::{Handover, MasterKey};
use medveil_errors::{Message, message, phrase};
use medveil_intake::error::DatasetError;
use medveil_intake::request::{Request, RunOutcome};
use medveil_intake::side_file::SideFile;
use medveil_intake::stage::Stage;
use medveil_recoding::LocalRecoding;
use medveil_recoding::register::Register;
use medveil_report::Warning;
use serde_json::json;

use super::commit::RecordUpdate;
use super::file::{RecordFile, RecordState};
use super::history::StoredDelivery;
use super::register::exclusion;
use super::{StudyRecord, differences, held, notices};
use crate::recipients::Accounts;
use crate::succession::is_named;

/// A delivery that enters its study's record when it is published.
pub struct Recording<'a> {
    file: &'a RecordFile,
    key: MasterKey,
    addition: RecordUpdate,
    /// The differences from earlier releases that have been reported to the steward.
    reported: Vec<Message>,
}

impl Recording<'_> {
    /// Puts the release in place and records it.
    pub fn publish(self, stage: Stage, outcome: &mut RunOutcome) -> Result<(), DatasetError> {
        let before = self.addition.commit((self.file, &self.key), Some(stage), Vec::new())?;

        // A run that could not wait for its turn may have been overtaken.
        let mut more = differences::find(&before, &self.addition.choices);
        more.retain(|difference| !self.reported.contains(difference));
        warn(outcome, Warning::STUDY_DIFFERS, more);
        Ok(())
    }
}

impl StudyRecord {
    /// Adds the warnings for the steward. Returns `None` if there is nothing to record.
    pub fn prepare(
        &self,
        request: &Request<'_>,
        stage: &mut Stage,
        outcome: &mut RunOutcome,
    ) -> Result<Option<Recording<'_>>, DatasetError> {
        let addition = self.addition(request, outcome);
        let RecordUpdate { choices, entry, .. } = &addition;
        // A draft does not leave.
        if let Some(mut accounts) = self.accounts.clone().filter(|_| !entry.delivery.draft) {
            let entered = addition.enter(&mut accounts, &self.record);
            let entered = entered.and_then(|()| self.check_labels(&accounts, entry, request));
            let entered = entered.and_then(|()| check_cohort(&accounts, outcome, request));
            entered.map_err(|reason| crate::succession::stop(request, reason))?;
        }
        let is_frozen = outcome.delivery_counts().is_some_and(|own| own.labels == Labels::Frozen);
        let mut notices = Vec::from_iter(self.warning.clone());
        notices.extend(notices::warnings(&addition, outcome, &self.record.history, request));
        notices.extend(differences::of_plan_version(&self.record, choices, is_frozen));
        let mut notes = std::mem::take(&mut self.followed().notes);
        notices.extend(differences::of_missing_record(&self.record, choices));
        notes.extend(notices::inherited(choices.precedent));
        notes.extend(notices::summary(entry, request));
        let mut found = differences::find(&self.record, choices);
        self.stage_trial(request, &addition, stage)?;
        let file = match self.file_to_add_to(request, &addition) {
            Ok(file) => file,
            // A withdrawal that is not recorded would never reach the recipient.
            Err(reason) if addition.changes_withdrawals() => {
                return Err(crate::succession::stop(request, reason));
            }
            Err(reason) => {
                notices.push(phrase!(
                    "the study's choices were not recorded ({reason}); name all its releases with \
                     --earlier in the next run, so that they join and keep their labels",
                    "未能保存研究记录（{reason}）；下次运行时请用 --earlier 指定历次发布包，\
                     以便相互关联并沿用标签"
                ));
                None
            }
        };

        // Another run may have added to the record since this one has read it.
        if let Some(RecordState::Record(mut latest)) = file.map(RecordFile::read) {
            latest.add_earlier(&self.earlier);
            let mut more = differences::find(&latest, choices);
            more.retain(|difference| !found.contains(difference));
            found.append(&mut more);
        }
        let reported = found.clone();
        found.extend(differences::of_zeros(&self.followed().misspelt));
        found.extend(differences::of_earlier_releases(&outcome.released.receipt));
        warn(outcome, Warning::STUDY_DIFFERS, found);
        warn(outcome, Warning::STUDY_RECORD, notices);
        warn(outcome, Warning::STUDY_FOLLOWED, notes);
        Ok(file.map(|file| Recording { file, key: request.key.clone(), addition, reported }))
    }

    /// Refuses to recode patients afresh whom the recipient still holds, unless `--earlier` has
    /// measured all that it holds.
    fn check_labels(
        &self,
        accounts: &Accounts,
        entry: &StoredDelivery,
        request: &Request<'_>,
    ) -> Result<(), Message> {
        let held = accounts.deliveries(request.study.id()).filter(|own| !own.is_destroyed).count();
        let has_returning = entry.delivery.counts.is_some_and(|own| own.patients > own.added);
        if !is_named(request)
            || !has_returning
            || held <= request.earlier.len()
            || LocalRecoding::frozen_class_size(request.plan).is_some()
            || !notices::has_unmeasured_labels(entry, &self.record.history, request)
        {
            return Ok(());
        }
        Err(message!(
            "study.recipient",
            "its plan cannot keep the labels of earlier deliveries, so together they could break \
             k; measure them together with --earlier, or have them destroyed and record that with \
             `medveil recipients --destroyed`",
            "该方案无法沿用此前交付的标签，历次交付合在一起可能不再满足 k；请用 --earlier \
             一并度量，或要求销毁此前的交付，并用 `medveil recipients --destroyed` 登记"
        ))
    }

    /// A trial leaves its addition in its own file, which replaces only that of another trial.
    fn stage_trial(
        &self,
        request: &Request<'_>,
        addition: &RecordUpdate,
        stage: &mut Stage,
    ) -> Result<(), DatasetError> {
        let place = request.study.record_place().filter(|_| self.file.is_some());
        let Some(path) = place.and_then(|place| place.trial.as_ref()) else { return Ok(()) };
        let file = SideFile::private(path, RecordUpdate::read(path).is_ok())?;
        Ok(stage.add(file.with_bytes(json!(addition).to_string())?)?)
    }

    /// `None` if there is nothing to record.
    fn file_to_add_to(
        &self,
        request: &Request<'_>,
        addition: &RecordUpdate,
    ) -> Result<Option<&RecordFile>, Message> {
        let Some(place) = request.study.record_place() else { return Ok(None) };
        let Some(file) = &self.file else {
            return Err(phrase!("the key is not in a regular file", "密钥不在普通文件中"));
        };
        let is_writable = file.check_writable();
        let is_known = || {
            let mut after = self.record.clone();
            after.add(&addition.choices);
            self.earlier.is_empty() && after.has_choices_of(&self.record)
        };
        let found = match &place.trial {
            Some(_) => is_writable.map(|()| None),
            // A record that has all choices already may lie in a read-only folder.
            None if is_writable.is_err() && addition.entry.register.is_none() && is_known() => {
                Ok(None)
            }
            None => is_writable.map(|()| Some(file)),
        };
        found.map_err(|error| phrase!("{}: {error}", "{}：{error}", file.path().display()))
    }

    fn addition(&self, request: &Request<'_>, outcome: &RunOutcome) -> RecordUpdate {
        let Handover { recipient, purpose } = request.study.handover();
        let left = outcome.delivered.as_ref().map(|own| own.register.clone());
        let excluded = exclusion(request);
        let register = request.study.delivery_terms().register();
        let file = self.file.as_ref().map(RecordFile::study);
        let withdrawals = file.filter(|_| !register.withdrawals.is_empty());
        let withdrawals = withdrawals.map(|it| Sealed::new(it, &register.withdrawals.delivered()));
        let numbers = file.filter(|_| is_named(request));
        let numbers = numbers.map(|study| Sealed::new(study, &register.numbers));
        drop(register);
        let history = &self.record.history;
        let registers = [self.start.register.clone(), excluded].into_iter();
        RecordUpdate {
            study: request.study.id().to_owned(),
            earlier: self.earlier.clone(),
            choices: self.choices(request, &outcome.released.receipt),
            beside: self.other_releases(request),
            covers_other_studies: outcome
                .delivered
                .as_ref()
                .is_some_and(|own| own.covers_other_studies),
            recovered: held::recovered(request, recipient.as_ref()),
            recipient,
            purpose,
            exports: self.start.exports.filter(|stated| Some(*stated) != history.exports),
            withdrawals: [history.withdrawals.clone(), withdrawals.unwrap_or_default()],
            numbers: numbers.as_ref().map(Sealed::id),
            entry: self.entry(request, outcome),
            registers: registers.chain(left).chain(numbers).collect(),
            after: self.record.history.last_release().map(str::to_owned),
            replaces: self.start.replaces,
        }
    }
}

fn check_cohort(
    accounts: &Accounts,
    outcome: &RunOutcome,
    request: &Request<'_>,
) -> Result<(), Message> {
    let Some(recipient) = request.study.handover().recipient else { return Ok(()) };
    accounts.check_cohort((request.study.id(), &recipient), || {
        let sealed = outcome.delivered.as_ref().map(|own| &own.register);
        let register = sealed.and_then(|sealed| sealed.open::<Register>(request.study));
        register.map(|register| register.roll.patients().collect()).unwrap_or_default()
    })
}

fn warn(outcome: &mut RunOutcome, code: &'static str, messages: Vec<Message>) {
    let Some(first) = outcome.released.report.files.first_mut() else { return };
    first.warnings.extend(messages.into_iter().map(|text| Warning { code, words: text.into() }));
}
