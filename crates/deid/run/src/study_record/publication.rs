//! Decides what a staged release adds to the study's record, and publishes both.

use medveil_deid_core::delivery::{Labels, Sealed};
use medveil_deid_core::study::Handover;
use medveil_errors::{Message, phrase};
use medveil_report::Warning;
use serde_json::json;

use super::commit::RecordUpdate;
use super::file::RecordFile;
use super::register::exclusion;
use super::{StudyRecord, differences, notices};
use crate::error::DatasetError;
use crate::request::{Request, RunOutcome};
use crate::stage::Stage;
use crate::succession::is_named;

impl StudyRecord {
    /// Puts a release in place and records it. Then adds the warnings for the steward.
    pub(crate) fn publish(
        &self,
        request: &Request<'_>,
        stage: Stage,
        outcome: &mut RunOutcome,
    ) -> Result<(), DatasetError> {
        let addition = self.addition(request, outcome);
        let RecordUpdate { choices, entry, .. } = &addition;
        let is_frozen = outcome.delivery_counts().is_some_and(|own| own.labels == Labels::Frozen);
        let mut notices = Vec::from_iter(self.warning.clone());
        notices.extend(notices::warnings(&addition, outcome, &self.record.history, request));
        notices.extend(differences::of_plan_version(&self.record, choices, is_frozen));
        let mut notes = std::mem::take(&mut self.followed().notes);
        notices.extend(differences::of_missing_record(&self.record, choices));
        notes.extend(notices::inherited(choices.precedent));
        notes.extend(notices::summary(entry, request));
        let mut found = differences::find(&self.record, choices);
        match self.file_to_add_to(request, &addition) {
            Ok(Some(file)) => {
                let mut more = differences::find(&addition.commit(file, Some(&stage))?, choices);
                more.retain(|difference| !found.contains(difference));
                found.append(&mut more);
            }
            Ok(None) => stage.publish()?,
            // A withdrawal that is not recorded would never reach the recipient.
            Err(reason) if addition.changes_withdrawals() => {
                return Err(crate::succession::stop(request, reason));
            }
            Err(reason) => {
                stage.publish()?;
                notices.push(phrase!(
                    "the study's choices were not recorded ({reason}); name all its releases with \
                     --earlier in the next run, so that they join and keep their labels",
                    "未能保存研究记录（{reason}）；下次运行时请用 --earlier 指定历次发布包，\
                     以便相互关联并沿用标签"
                ));
            }
        }
        found.extend(differences::of_zeros(&self.followed().misspelt));
        found.extend(differences::of_earlier_releases(&outcome.released.receipt));
        let all = [
            (Warning::STUDY_DIFFERS, found),
            (Warning::STUDY_RECORD, notices),
            (Warning::STUDY_FOLLOWED, notes),
        ];
        let Some(first) = outcome.released.report.files.first_mut() else { return Ok(()) };
        for (code, messages) in all {
            let warn = |text: Message| Warning { code, words: text.into() };
            first.warnings.extend(messages.into_iter().map(warn));
        }
        Ok(())
    }

    /// `None` if there is nothing to record. A trial leaves its addition in its own file.
    fn file_to_add_to(
        &self,
        request: &Request<'_>,
        addition: &RecordUpdate,
    ) -> Result<Option<&RecordFile>, Message> {
        let Some(place) = request.study.record_place() else { return Ok(None) };
        let Some(file) = &self.file else {
            return Err(phrase!("the key is not in a regular file", "密钥不在普通文件中"));
        };
        let is_writable = file.lock().map(drop);
        let is_known = || {
            let mut after = self.record.clone();
            after.add(&addition.choices);
            self.earlier.is_empty() && after.has_choices_of(&self.record)
        };
        let found = match &place.trial {
            Some(trial) if trial.exists() && RecordUpdate::read(trial).is_err() => {
                Err(std::io::ErrorKind::AlreadyExists.into())
            }
            Some(trial) => {
                std::fs::write(trial, json!(addition).to_string()).and(is_writable).map(|()| None)
            }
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
