//! Joins what the steward states about a delivery with what the record has from earlier ones.

use std::collections::BTreeSet;
use std::io;

use medveil_deid_core::delivery::{DeliveryTerms, Sealed};
use medveil_persons::register::{Register, Withdrawals};

use super::file::RecordFile;
use super::history::StoredHistory;
use super::{StudyRecord, commit};
use crate::error::DatasetError;
use crate::request::Request;
use crate::succession::{is_named, lost_register};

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
        self.occasion = Some(input_bytes);
        Ok(DeliveryTerms {
            exports: given.exports.or(history.exports),
            // Runs without `--study` share one record, however unrelated their data are.
            is_kept: is_named(request),
            occasion: input_bytes,
            ..given.clone()
        })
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
    pub(crate) fn keep_withdrawals(&self, request: &Request<'_>) -> io::Result<()> {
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
        file.write(&stored, file.path())
    }
}

impl StoredHistory {
    /// `None` if the withdrawals are damaged.
    pub(super) fn register(&self, file: &RecordFile) -> Option<Register> {
        let numbers = self.numbers.as_ref().and_then(|id| file.read_register(id));
        let numbers = numbers.and_then(|sealed| sealed.open(file.study())).unwrap_or_default();
        Some(Register { numbers, withdrawals: self.withdrawals(file)? })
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
