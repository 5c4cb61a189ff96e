//! Writes a study's next delivery into its stage, in turn with simultaneous runs.

use std::fs::File;
use std::path::Path;

use medveil_deid_core::job::Job;
use medveil_deid_core::receipt::Receipt;
use medveil_errors::message;
use medveil_intake::error::DatasetError;
use medveil_intake::place;
use medveil_intake::request::{Request, RunOutcome};
use medveil_intake::source::Sources;
use medveil_intake::stage::Stage;

use super::file::Busy;
use super::folder::hex;
use super::history::StoredDelivery;
use super::pipeline::Pipeline;
use super::register::StartingState;
use super::{StudyRecord, commit, last_release, renamed};
use crate::succession;

/// A release with frozen labels waits ten minutes for its turn.
const MOST_WAITS: u32 = 120;

impl StudyRecord {
    /// Writes the release into its stage. If a simultaneous run has meanwhile recorded a delivery,
    /// the release is made once more, and follows that.
    pub fn release(
        &mut self,
        pipeline: &dyn Pipeline,
        request: &Request<'_>,
        sources: Sources,
        stage: &Stage,
        job: &Job<'_>,
    ) -> Result<RunOutcome, DatasetError> {
        self.adopted =
            last_release::find(pipeline, &self.record, request, stage.destination(), job)?;

        let can_repeat = request.can_repeat(&sources.files);
        let mut outcome =
            self.deliver(pipeline, request, (sources, can_repeat), stage.path(), job)?;
        let has_labels = outcome.delivered.as_ref().is_some_and(|own| own.has_labels);
        self.turn = self.wait_for_turn(request, has_labels, job)?;
        let latest = StudyRecord::open(request).ok().flatten();
        let has_changed = |latest: &StudyRecord| {
            latest.record != self.record
                || latest.other_releases(request) != self.other_releases(request)
        };
        if let Some(latest) = latest.filter(has_changed) {
            if can_repeat {
                *self =
                    StudyRecord { turn: self.turn.take(), adopted: self.adopted.take(), ..latest };
                place::clear(stage.path())?;
                let sources = pipeline.sources(request, job)?;
                outcome = self.deliver(pipeline, request, (sources, true), stage.path(), job)?;
            } else if has_labels {
                return Err(succession::stop(request, commit::overtaken()));
            }
        }
        let choices = self.choices(request, &outcome.released.receipt);
        if let Some(reason) = renamed::removed_column(&self.record, &choices, request.plan) {
            return Err(succession::stop(request, reason));
        }
        if has_labels {
            self.check_recordable(request, stage, &outcome.released.receipt)?;
        }
        Ok(outcome)
    }

    /// Makes the next delivery. A second run on the same export takes the place of the last one, if
    /// that was a draft or is only repeated.
    fn deliver(
        &mut self,
        pipeline: &dyn Pipeline,
        request: &Request<'_>,
        (mut sources, can_repeat): (Sources, bool),
        folder: &Path,
        job: &Job<'_>,
    ) -> Result<RunOutcome, DatasetError> {
        let may_be_replaced = |last: &&StoredDelivery| {
            last.register.is_some()
                && last.input_bytes == input_bytes(&sources)
                && (last.delivery.draft || last.plan_sha256 == hex(&request.plan.digest()))
                && self.earlier.iter().all(|named| named.release != last.delivery.release)
        };
        let last = self.record.history.entries.last().filter(may_be_replaced).cloned();
        // With other withdrawals, a replacement would lose the deletions of that delivery.
        let is_known = can_repeat && last.is_some() && self.has_all_lines(request);
        if let Some(last) = last.filter(|_| is_known) {
            let outcome = self.attempt(pipeline, request, (sources, true), folder, job)?;
            let entry = self.entry(request, &outcome);
            let is_same_draft = last.delivery.draft && entry.input_root == last.input_root;
            if entry.excludes == last.excludes && (entry.repeats(&last) || is_same_draft) {
                return Ok(outcome);
            }
            place::clear(folder)?;
            sources = pipeline.sources(request, job)?;
        }
        self.attempt(pipeline, request, (sources, false), folder, job)
    }

    fn attempt(
        &mut self,
        pipeline: &dyn Pipeline,
        request: &Request<'_>,
        (sources, replaces): (Sources, bool),
        folder: &Path,
        job: &Job<'_>,
    ) -> Result<RunOutcome, DatasetError> {
        let terms = self.terms(request, input_bytes(&sources))?;
        let releases = [request.earlier, self.adopted.as_slice()].concat();
        self.check_withdrawals_known(request, &releases)?;
        self.start = StartingState::new(
            (&self.record, self.file.as_ref()),
            (&releases, terms.exports),
            replaces,
            request,
            job,
        )?;
        self.start.input_bytes = input_bytes(&sources);
        let study = request.study.clone().following(self.record.precedent(request, &sources.files));
        let study = study.with_register(Some(self.start.register.clone()));
        let request = &Request { study: &study.with_delivery_terms(terms), ..*request };
        match pipeline.release(request, sources, self, folder, job) {
            // A line may name a pseudonym whose patient only the written release has shown.
            Err(DatasetError::Returned) => {
                place::clear(folder)?;
                let sources = pipeline.sources(request, job)?;
                pipeline.release(request, sources, self, folder, job)
            }
            outcome => outcome,
        }
    }

    /// A release with frozen labels must not leave without its turn, so it waits longer.
    fn wait_for_turn(
        &self,
        request: &Request<'_>,
        has_labels: bool,
        job: &Job<'_>,
    ) -> Result<Option<File>, DatasetError> {
        let Some(file) = &self.file else { return Ok(None) };
        for _ in (0..MOST_WAITS).take_while(|waits| *waits == 0 || job.check().is_ok()) {
            match file.wait_for_turn() {
                Err(Busy) if has_labels => {}
                turn => return Ok(turn.ok().flatten()),
            }
        }
        let reason = message!(
            "study.busy",
            "another run with this key is still delivering its release; run again after it",
            "使用同一密钥的另一次运行仍在交付；请待其结束后重新运行"
        );
        Err(succession::stop(request, reason))
    }

    /// Refuses frozen labels that would contradict the record, now or in the next delivery.
    fn check_recordable(
        &self,
        request: &Request<'_>,
        stage: &Stage,
        receipt: &Receipt,
    ) -> Result<(), DatasetError> {
        let is_continued = self.start.id().has_labels && request.earlier.is_empty();
        if let Some(file) = self.file.as_ref().filter(|_| is_continued) {
            file.check_writable().map_err(|error| file.error(error))?;
        }
        let is_trial = request.study.record_place().is_some_and(|place| place.trial.is_some());
        if is_trial || !succession::is_named(request) {
            return Ok(());
        }
        self.start.check_neighbours(request, (stage.destination(), receipt))
    }
}

fn input_bytes(sources: &Sources) -> u64 {
    sources.files.iter().map(|source| source.size).sum()
}
