//! The deliveries of a project: when one is due, what it reads, and what it tells the recipient.
//!
//! ```text
//!  ordered, or scheduled --> the latest data, and newcomers if they are many
//!                                  | too risky, or the plan fails
//!                                  v
//!  consents have changed --> the data and patients of the delivery before, without those who left
//!                                  | impossible
//!                                  v
//!                            the release is destroyed
//! ```
//!
//! So new data never delay a withdrawal, and a recipient is always told what to delete: `withdrawn`
//! has the list, and `stopped` orders it while no delivery can be posted.

mod abroad;
mod comparison;
pub(crate) mod continuation;
mod copy;
mod deletions;
mod delivered;
mod left_out;
mod note;
pub(crate) mod others;
pub(crate) mod precedent;
mod pseudonyms;
pub(crate) mod register;
pub(crate) mod removals;
pub(crate) mod stopped;
pub(crate) mod withdrawn;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

pub use crate::losses::LOSSES;
pub use copy::{Updated, delivery_in, update};
pub use deletions::{Deletion, DeletionScope, deletions};
pub use left_out::left_out;
pub(crate) use left_out::state_left_out;
use medveil_ledger::action::DeliveryDescribe;
use medveil_ledger::state::destruction::DestructionCause;
use medveil_ledger::state::parameters::Parameters;
use medveil_ledger::state::project::{Deliveries, PROJECT_RULES, PatientChanges, Project};
use medveil_ledger::state::release::{Figures, Release};
use medveil_ledger::state::request::Subject;
use medveil_ledger::{DatasetId, Digest, ObjectRef, Outcome, ReleaseId, RequestId, Versioned};
pub use note::{Note, WITHDRAWN};
pub use withdrawn::deletion_list;

pub(crate) use self::comparison::read_receipt;
use self::comparison::{Comparison, Contents, FormerLabels};
use self::pseudonyms::Pseudonyms;
use self::withdrawn::History;
use crate::confirmed_schema::UNCONFIRMED;
use crate::custodian::Custodian;
use crate::delivery::Obstacle;
use crate::error::{JobError, file_fault};
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, LedgerError, Tip, at, latest, version};
use crate::progress::Progress;
use crate::reason::Reason;
use crate::store::Job;
use crate::temporary_refusals::is_temporary;
use crate::vault::Vault;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Makes, posts and describes a version of a release, as far as possible now.
    pub(crate) fn deliver(&mut self, job: &mut Job) -> Result<(), JobError> {
        match self.release(job) {
            Err(JobError::Reason(reason)) if self.may_hold_back(job, &reason)? => {
                let (release, code) = (ReleaseId(job.id), reason.code());
                tracing::warn!(%release, code, %reason, "a delivery goes out without new data");
                let mut progress = Progress::of(job)?;
                self.restart(job, &mut progress)?;
                progress.held_back = Some(code.to_owned());
                job.data = progress.to_text();
                self.store.save(job)?;
                self.release(job)?;
            }
            other => other?,
        }
        self.describe(ReleaseId(job.id), job.version)
    }

    /// Whether a grant is a project (PRJ-1).
    pub(crate) fn is_project(&self, grant: &Grant) -> Result<bool, LedgerError> {
        Ok(grant.request.ask.subject == Subject::Cohort && self.has_project_rules()?)
    }

    /// The edition of the ledger's rules in force.
    pub(crate) fn rules(&self) -> Result<u64, LedgerError> {
        Ok(latest::<Parameters>(&self.ledger, &())?.map_or(1, |found| found.value.rules))
    }

    pub(crate) fn has_project_rules(&self) -> Result<bool, LedgerError> {
        self.had_project_rules(u64::MAX)
    }

    pub(crate) fn had_project_rules(&self, height: u64) -> Result<bool, LedgerError> {
        let parameters = at::<Parameters>(&self.ledger, &(), height)?;
        Ok(parameters.is_some_and(|found| found.value.rules >= PROJECT_RULES))
    }

    /// Whether an order or the schedule asks for new data after a posted delivery. The ledger
    /// decides this, so a crash or a restore neither skips nor repeats a delivery.
    pub(crate) fn is_ordered(
        &self,
        posted: &Versioned<Release>,
        tip: Tip,
    ) -> Result<bool, LedgerError> {
        let Release { request, dataset, .. } = posted.value;
        let since = posted.value.figures.cohort_at;
        let Some(found) = at::<Project>(&self.ledger, &request, tip.height)? else {
            return Ok(false);
        };
        // A node that was restored from a snapshot may lack old blocks.
        let since_ms = || self.ledger.time_ms(since).unwrap_or(0);
        let Project { ordered_at, schedule, .. } = found.value;
        // A withdrawal went ahead of an order that still waits for its source.
        let folder = self.release_folder(ReleaseId::derive(request, dataset), posted.version);
        let held_back = Note::read(&folder).and_then(|note| note.held_back);
        Ok(ordered_at > since
            || held_back.is_some_and(|code| Obstacle::may_pass(&code))
            || schedule.is_some_and(|schedule| schedule.next_after(since_ms()) <= tip.time_ms))
    }

    /// Whether a project was renewed after the cohort of height `since` (PRJ-4).
    pub(crate) fn is_renewed(&self, request: RequestId, since: u64) -> Result<bool, LedgerError> {
        let project = latest::<Project>(&self.ledger, &request)?;
        Ok(project.is_some_and(|project| project.value.renewed_at > since))
    }

    /// The figures of the delivery before, if delivery `number` only removes patients from it.
    pub(crate) fn repeated_delivery(
        &self,
        (id, number): (ReleaseId, u64),
        progress: &Progress,
        grant: &Grant,
        tip: Tip,
    ) -> Result<Option<Figures>, LedgerError> {
        if number == 1 || !self.is_project(grant)? {
            return Ok(None);
        }
        let Some(before) = version::<Release>(&self.ledger, &id, number - 1)? else {
            return Ok(None);
        };
        let takes_new_data = progress.held_back.is_none() && self.is_ordered(&before, tip)?;
        Ok((!takes_new_data).then_some(before.value.figures))
    }

    /// Whether a delivery that failed with new data should go out without them.
    fn may_hold_back(&self, job: &Job, reason: &Reason) -> Result<bool, JobError> {
        let (id, progress) = (ReleaseId(job.id), Progress::of(job)?);
        let is_unrelated = matches!(
            reason,
            Reason::NotGranted { .. }
                | Reason::Destroyed
                | Reason::Held { .. }
                | Reason::PlanUnknown { .. }
                | Reason::KnownList { .. }
                | Reason::DatasetUnknown { .. }
        );
        let is_unrelated = is_unrelated && reason.code() != UNCONFIRMED;
        if is_unrelated || job.version == 1 || progress.held_back.is_some() {
            return Ok(false);
        }
        let (grant, tip) = (self.grant(progress.request)?, self.ledger.tip()?);
        let Some(before) = latest::<Release>(&self.ledger, &id)? else { return Ok(false) };
        // An order waits for a source that may come back. A withdrawal does not.
        let is_urgent = self.last_change(&grant)? > before.value.figures.cohort_at;
        Ok(self.is_ordered(&before, tip)? && (is_urgent || !reason.may_pass()))
    }

    /// Adds the note to a delivery that was made, and refuses new data that would exceed a limit
    /// together with the earlier deliveries.
    pub(crate) fn check_with_earlier(
        &self,
        (id, number): (ReleaseId, u64),
        progress: &Progress,
        grant: &Grant,
        figures: &mut Figures,
    ) -> Result<(), JobError> {
        let Some(noted) = self.write_note((id, number), progress, grant, figures)? else {
            return Ok(());
        };
        // A short list would leave patients with the recipient.
        let staying = self.store.members(id, number)?;
        if !History::new(&self.store.db, id).names_all_but(&staying, number - 1)? {
            tracing::warn!(release = %id, "the pseudonyms of patients who withdrew are lost");
            self.order(ObjectRef::release(id), DestructionCause::Owner)?;
            return Err(Reason::Destroyed.into());
        }

        let has_new_source = noted.before.dataset_version != figures.dataset_version;
        // A repeated request has a budget of its own.
        if number > 1 {
            let is_redrawn = has_new_source && noted.has_lost_records;
            let again = noted.before.epsilon + if is_redrawn { figures.epsilon } else { 0 };
            figures.epsilon = figures.epsilon.max(again);
        }
        let (spent, granted) = (figures.epsilon, grant.obligations.epsilon);
        if spent > granted {
            return Err(Reason::Epsilon { spent, granted }.into());
        }
        let (risk_ppm, max_risk_ppm) = (noted.risk_ppm, grant.obligations.max_risk_ppm);
        let has_new_data = has_new_source || figures.added > 0;
        if has_new_data && risk_ppm > max_risk_ppm.max(noted.risk_before_ppm) {
            return Err(Reason::Risk { risk_ppm, max_risk_ppm }.into());
        }
        Ok(())
    }

    /// Compares a delivery with the one before, and writes the result into its folder. Returns
    /// `None` if it is no project's, or if the recipient has nothing to compare it with.
    fn write_note(
        &self,
        (id, number): (ReleaseId, u64),
        progress: &Progress,
        grant: &Grant,
        figures: &Figures,
    ) -> Result<Option<Noted>, JobError> {
        // Also a first delivery says what its source lacks.
        if grant.request.ask.subject == Subject::Cohort {
            let (label, folder) =
                (self.dataset(progress.dataset)?.0.label, self.release_folder(id, number));
            self.store.write_losses(label, figures.dataset_version, &folder)?;
        }
        if !self.is_project(grant)? {
            return Ok(None);
        }
        let Some((other, before)) = self.delivery_before((id, number), progress)? else {
            return Ok(None);
        };
        let (folder, earlier) =
            (self.release_folder(id, number), self.release_folder(other.0, other.1));
        let former = FormerLabels::read(&self.former_labels_path(other.0, other.1));
        let described = latest::<Deliveries>(&self.ledger, &other.0)?;
        let risk_before_ppm = described.map_or(before.risk_ppm, |found| found.value.risk_ppm);
        // A restore may have lost the labels, but not the risk that was measured with them.
        let known_ppm = if former.is_none() && other.1 > 1 { risk_before_ppm } else { 0 };
        let (settings, _) = self.dataset(progress.dataset)?;
        let schema = self.schema_of(progress.dataset, figures.dataset_version)?;
        let read = |folder: &Path| {
            Contents::read(folder, Pseudonyms::new(&schema, &settings.patient), figures.epsilon > 0)
        };
        let contents = read(&folder);
        let found = match (read(&earlier), &contents) {
            (Some(old), Some(new)) => Comparison::new(&old, new, former.unwrap_or_default()),
            _ => Comparison::unknown(),
        };
        found.former.write(&self.former_labels_path(id, number))?;

        // The lists of patients also count those whom a plan gives no pseudonym.
        let (old, new) = (self.store.members(other.0, other.1)?, self.store.members(id, number)?);
        let count = |named: &BTreeSet<String>, listed: usize| named.len().max(listed) as u64;
        let patients = PatientChanges::new(
            count(&found.added, new.difference(&old).count()),
            found.changed.len() as u64,
            count(&found.withdrawn, old.difference(&new).count()),
        );
        let risk_ppm = found.risk_ppm(figures.risk_ppm).max(known_ppm);
        let held_back = progress.held_back.clone();
        let deletion_scope = Some(DeletionScope::in_delivery(&folder));
        let note = Note { release: id, number, risk_ppm, held_back, deletion_scope, patients };

        // The recipient may have skipped deliveries, so the list covers all of them.
        self.record_deliveries(other.0)?;
        let history = History::new(&self.store.db, other.0);
        let present = match contents {
            Some(contents) => contents.pseudonyms().cloned().collect(),
            None => history.pseudonyms_of(&new)?,
        };
        let withdrawn = &history.pseudonyms()? - &present;
        note.write(&folder, &found, &withdrawn).map_err(file_fault(&folder))?;
        let has_lost_records = found.has_lost_records;
        Ok(Some(Noted { before, risk_ppm, risk_before_ppm, has_lost_records }))
    }

    /// The file of the labels that a delivery no longer shows.
    pub(crate) fn former_labels_path(&self, id: ReleaseId, number: u64) -> PathBuf {
        self.releases(id).join(format!("{number}.labels"))
    }

    /// The delivery that the recipient has before this one, with its figures.
    pub(crate) fn delivery_before(
        &self,
        (id, number): (ReleaseId, u64),
        progress: &Progress,
    ) -> Result<Option<(DeliveryId, Figures)>, LedgerError> {
        if number > 1 {
            let before = version::<Release>(&self.ledger, &id, number - 1)?;
            return Ok(before.map(|before| ((id, before.version), before.value.figures)));
        }
        let found = continuation::predecessor(&self.ledger, progress.request, progress.dataset)?;
        let found = found.map(|(id, before)| ((id, before.version), before.value.figures));
        Ok(found.filter(|((id, number), _)| self.release_folder(*id, *number).exists()))
    }

    /// Posts the note of a posted delivery, unless the ledger has it (PRJ-5).
    pub(crate) fn describe(&self, release: ReleaseId, number: u64) -> Result<(), JobError> {
        let Some(note) = Note::read(&self.release_folder(release, number)) else { return Ok(()) };
        // The recipient may ask for the list as soon as the deletion is ordered.
        self.record_deliveries(release)?;
        let described = latest::<Deliveries>(&self.ledger, &release)?;
        if described.is_some_and(|found| found.value.number >= number) {
            return Ok(());
        }
        let Note { patients, risk_ppm, .. } = note;
        match self.act(DeliveryDescribe { release, number, patients, risk_ppm })? {
            Outcome::Refused(refusal) if is_temporary(&refusal.name) => {
                Err(Reason::Held { name: refusal.name.into_owned() }.into())
            }
            // Any other refusal means that it was posted just before a crash.
            _ => Ok(()),
        }
    }
}

/// A release, and the number of one of its deliveries.
pub(crate) type DeliveryId = (ReleaseId, u64);

/// A delivery that has been made, whether it is posted or not.
#[derive(Clone, Copy)]
pub(crate) struct Delivery {
    pub(crate) request: RequestId,
    pub(crate) dataset: DatasetId,
    pub(crate) number: u64,
    pub(crate) dataset_version: u64,
    pub(crate) root: Digest,
}

impl Delivery {
    pub(crate) fn of_job(number: u64, progress: &Progress, figures: &Figures) -> Self {
        let Figures { dataset_version, root, .. } = *figures;
        Self { request: progress.request, dataset: progress.dataset, number, dataset_version, root }
    }

    pub(crate) fn posted(posted: &Versioned<Release>) -> Self {
        let Release { request, dataset, .. } = posted.value;
        let Figures { dataset_version, root, .. } = posted.value.figures;
        Self { request, dataset, number: posted.version, dataset_version, root }
    }

    pub(crate) fn id(self) -> DeliveryId {
        (ReleaseId::derive(self.request, self.dataset), self.number)
    }
}

/// What the comparison with the delivery before has found.
struct Noted {
    before: Figures,
    /// The risk of all deliveries together, with and without this one.
    risk_ppm: u32,
    risk_before_ppm: u32,
    has_lost_records: bool,
}
