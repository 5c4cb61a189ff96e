//! Joins what the steward states about a delivery with what the record has from earlier ones.

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;

use medveil_deid_core::delivery::{DeliveryTerms, Sealed};
use medveil_errors::{message, phrase};
use medveil_intake::error::DatasetError;
use medveil_intake::request::Request;
use medveil_persons::register::{Register, Withdrawals};

use super::file::RecordFile;
use super::history::StoredHistory;
use super::register::excludes;
use super::{StudyRecord, commit, held, receipts};
use crate::succession::{is_named, is_trial, lost_register, stop};

impl StudyRecord {
    /// The terms of a run on an export of this size. Their register is reset to the stored one.
    pub(super) fn terms(
        &mut self,
        request: &Request<'_>,
        input_bytes: u64,
    ) -> Result<DeliveryTerms, DatasetError> {
        let (given, history) = (request.study.delivery_terms(), &self.record.history);
        if let Some(file) = &self.file {
            *given.register() = history.register(file).ok_or_else(|| lost_register(request))?;
        }
        let occasion = if given.occasion == 0 { input_bytes } else { given.occasion };
        self.occasion = Some(occasion);
        let (study, recipient) = (request.study.id(), request.study.handover().recipient);
        let (mut other_studies, mut is_first) = (Vec::new(), false);
        if let Some(accounts) = &self.accounts {
            let latest = accounts.latest_releases(recipient.as_deref(), study);
            other_studies = held::studies(accounts, request.key, latest)
                .map_err(|reason| stop(request, reason))?;
            is_first = self.earlier.is_empty() && accounts.deliveries(study).next().is_none();
        }
        Ok(DeliveryTerms {
            other_studies: other_studies.into(),
            is_first,
            exports: given.exports.or(history.exports),
            // Runs without `--study` share one record, however unrelated their data are.
            is_kept: is_named(request),
            occasion,
            ..given.clone()
        })
    }

    /// Refuses to rebuild a record without the withdrawals that its `releases` have followed.
    pub(super) fn check_withdrawals_known(
        &self,
        request: &Request<'_>,
        releases: &[PathBuf],
    ) -> Result<(), DatasetError> {
        let terms = request.study.delivery_terms();
        let has_none = terms.list.is_empty() && terms.register().withdrawals.is_empty();
        let is_rebuilt = self.record.history.entries.is_empty();
        if !has_none || !is_rebuilt || !receipts(releases, request.study.id()).any(excludes) {
            return Ok(());
        }
        let advice = match is_trial(request) {
            true => phrase!("give all withdrawals again", "请重新给出全部撤回清单"),
            false => phrase!(
                "give all withdrawals again with --withdrawn",
                "请用 --withdrawn 重新给出全部撤回清单"
            ),
        };
        let reason = message!(
            "study.withdrawn",
            "an earlier release has left out patients who had withdrawn, and the study's record \
             lacks them; {advice}",
            "此前的发布包排除了已撤回同意的患者，而研究记录中没有这些撤回；{advice}"
        );
        Err(stop(request, reason))
    }

    /// Whether the last delivery has followed every line of the run's list already.
    pub(super) fn has_all_lines(&self, request: &Request<'_>) -> bool {
        let stored = self.file.as_ref().and_then(|file| self.record.history.register(file));
        let mut register = stored.unwrap_or_default();
        register.enter(&request.study.delivery_terms().list, 0);
        !register.withdrawals.findings().iter().any(|finding| finding.is_new)
    }

    /// Records the withdrawals of a run that has failed, so that a run without its list can neither
    /// release those patients nor pass a line that holds the release.
    pub fn keep_withdrawals(&self, request: &Request<'_>) -> io::Result<()> {
        let (terms, place) = (request.study.delivery_terms(), request.study.record_place());
        let is_real = place.is_some_and(|place| place.trial.is_none());
        // A record that the run has not followed must stop the next run too.
        let is_wanted = is_real && !terms.list.is_empty() && self.warning.is_none();
        let Some(file) = self.file.as_ref().filter(|_| is_wanted) else { return Ok(()) };

        let _lock = file.lock()?;
        let mut stored = commit::settle(file).and_then(|()| file.read_to_replace())?;
        let mut register = terms.register();
        // The run may have ended before it has loaded the register, or another has changed it.
        if self.occasion.is_none() || stored.history.withdrawals != self.record.history.withdrawals
        {
            *register = stored.history.register(file).ok_or(io::ErrorKind::InvalidData)?;
        }
        if !register.withdrawals.has_current_list() {
            register.enter(&terms.list, self.occasion.unwrap_or_default());
        }
        stored.history.set_withdrawals(Sealed::new(file.study(), &register.withdrawals));
        file.write(&stored)
    }
}

impl StoredHistory {
    /// `None` if the withdrawals are damaged.
    pub(super) fn register(&self, file: &RecordFile) -> Option<Register> {
        let numbers = self.numbers.as_ref().and_then(|id| file.read_register(id));
        let numbers = numbers.and_then(|sealed| sealed.open(file.study())).unwrap_or_default();
        Some(Register { numbers, withdrawals: self.withdrawals(file)?, roster: None })
    }

    pub(super) fn withdrawals(&self, file: &RecordFile) -> Option<Withdrawals> {
        let mut withdrawals: Withdrawals = self.withdrawals.open(file.study())?;
        let unchecked: BTreeSet<String> = self.unchecked_withdrawals.open(file.study())?;
        unchecked.iter().for_each(|number| withdrawals.add_unchecked(number));
        Some(withdrawals)
    }

    pub(super) fn set_withdrawals(&mut self, withdrawals: Sealed) {
        (self.withdrawals, self.unchecked_withdrawals) = (withdrawals, Sealed::default());
    }
}
