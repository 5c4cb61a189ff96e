//! Makes and posts the versions of a release, after its request was granted.
//!
//! ```text
//!  granted --> select the cohort --> run the plan --> put into custody --> post --> posted
//!     ^                                                                      |
//!     +---------- consents or source have changed meanwhile: again ----------+
//! ```
//!
//! Each step is noted in the private database after it is done. Before a step that acts on the
//! ledger, the custodian checks whether it has already happened. What only the owner knows of a
//! version goes into custody with it, so a [restore](crate::recovery) runs no plan.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;
use std::time::Instant;

use medveil_deid_core::delivery::Sealed;
use medveil_deid_core::known_list::KnownList;
use medveil_deid_core::plan::{Case, Plan};
use medveil_deid_core::study::day_of_run;
use medveil_ledger::action::ReleasePost;
use medveil_ledger::encoding::Canonical as _;
use medveil_ledger::state::custody::Custody;
use medveil_ledger::state::dataset::Dataset as Registered;
use medveil_ledger::state::destruction::Destruction;
use medveil_ledger::state::hosting::Hosting;
use medveil_ledger::state::release::{DECISION_RULES, Figures, Release};
use medveil_ledger::state::request::Subject;
use medveil_ledger::{CustodyId, DatasetId, Digest, ObjectRef, Outcome, ReleaseId};
use medveil_recoding::LocalRecoding;

use crate::amendments::Checked;
use crate::bundle::Contents;
use crate::case::{began_as_agreed, plan_for};
use crate::classes::scope::Scope;
use crate::custodian::Custodian;
use crate::eligibility::includes_everyone;
use crate::error::{CustodianError, JobError, file_fault};
use crate::files::{make_private, remove};
use crate::grant::Grant;
use crate::interrupt::{Interrupt, Point};
use crate::keys::ReleaseKeys;
use crate::ledger::{Ledger, latest};
use crate::models::Models;
use crate::plans;
use crate::progress::{Cohort, LedgerRefusal, Progress};
use crate::project::continuation::mark_patient_index;
use crate::project::removals::Removals;
use crate::project::{Delivery, state_left_out};
use crate::reason::Reason;
use crate::record_patients::RecordPatients;
use crate::run::{Held, Patients, Purpose, RunResult, engine, run};
use crate::selection::Selection;
use crate::selection::needs::with_needs;
use crate::store::Job;
use crate::temporary_refusals::is_temporary;
use crate::vault::{Vault, custody_label};

/// The patients and the output folder of a version of a release.
pub(crate) struct Target<'a> {
    pub(crate) id: ReleaseId,
    pub(crate) version: u64,
    pub(crate) members: BTreeSet<String>,
    pub(crate) folder: PathBuf,
    pub(crate) selection: Option<&'a Selection>,
    /// A preview keeps no private notes, and asks no other member for linked pseudonyms.
    pub(crate) is_preview: bool,
}

/// A run of a plan, of which nothing is stored yet but its folder.
struct Trial {
    result: RunResult,
    keys: ReleaseKeys,
    removals: Removals,
    /// Whether it rests on the patient index.
    spans_numbers: bool,
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Makes and posts a version of a release, as far as possible now.
    pub(crate) fn release(&mut self, job: &mut Job) -> Result<(), JobError> {
        let id = ReleaseId(job.id);
        self.restart_without_decisions(job)?;
        loop {
            let mut progress = Progress::of(job)?;
            let posted = latest::<Release>(&self.ledger, &id)?;
            let delivered = posted.as_ref().map(|posted| posted.value.figures.dataset_version);
            if let Some(posted) = posted.filter(|posted| posted.version >= job.version) {
                // After a restore, the posted version may be another attempt. It is then fetched.
                if progress.has_made(&posted.value.figures) {
                    self.store.set_posted(id, job.version)?;
                }
                return Ok(());
            }
            let grant = self.grant(progress.request)?;
            if latest::<Destruction>(&self.ledger, &ObjectRef::release(id))?.is_some() {
                return Err(Reason::Destroyed.into());
            }
            let selection = self.selection(progress.request, &grant.request.ask)?;
            if selection.as_ref().is_some_and(Selection::is_count) {
                return Ok(());
            }
            // If the post may already have been submitted, the custodian first looks for it.
            if !progress.handed_in {
                self.check_postable(&grant, &progress)?;
            }
            let Some(cohort) = progress.cohort else {
                self.select_cohort(id, job.version, &mut progress, &grant, selection.as_ref())?;
                self.save_progress(job, &progress, Point::Picked)?;
                continue;
            };

            // A release that was begun before an upgrade may rest on an unconfirmed version.
            let source = (progress.dataset, cohort.dataset_version);
            let is_new = delivered != Some(cohort.dataset_version);
            if is_new && !progress.handed_in && self.makes_draft(&grant, source)? {
                self.restart(job, &mut progress)?;
                continue;
            }
            let Some(mut figures) = progress.figures.clone() else {
                let since = Instant::now();
                remove(&self.release_folder(id, job.version))?;
                remove(&self.private_part_path(id, job.version))?;
                let made = self.make((id, job.version), &progress, cohort, &grant);
                // The ledger has refused to evaluate patients for linkage.
                if let Err(JobError::Reason(Reason::Held { name })) = &made {
                    let at = self.ledger.tip()?.height;
                    progress.refusal = Some(LedgerRefusal { name: name.clone(), at });
                    job.data = progress.to_text();
                    self.store.save(job)?;
                }
                // The steward corrects a disputed dictionary in a new version of the dataset.
                if matches!(
                    made,
                    Err(JobError::Reason(Reason::Source { .. } | Reason::Disputed { .. }))
                ) && latest::<Registered>(&self.ledger, &progress.dataset)?
                    .is_some_and(|newest| newest.version > cohort.dataset_version)
                {
                    self.restart(job, &mut progress)?;
                }
                let mut made = made?;
                self.check_with_earlier((id, job.version), &progress, &grant, &mut made)?;
                progress.figures = Some(made);
                self.save_progress(job, &progress, Point::Measured)?;
                self.record_step("run the plan", since);
                continue;
            };
            let Some(custody) = progress.custody else {
                let since = Instant::now();
                let delivery = Delivery::of_job(job.version, &progress, &figures);
                progress.custody = Some(self.put_in_custody(delivery, &grant)?);
                self.save_progress(job, &progress, Point::Kept)?;
                self.record_step("keep in custody", since);
                continue;
            };
            // The recipient may have received more releases since the selection of the cohort.
            if !progress.handed_in
                && !self.differences_hold(id, job.version, &progress, cohort, &grant)?
            {
                self.restart(job, &mut progress)?;
                continue;
            }
            self.follow_withdrawals_from(id, &grant)?;
            // A hold may have been raised, or found lost, since the selection.
            self.review_refusals()?;
            let members = self.store.members(id, job.version)?;
            self.check_holds(progress.dataset, &grant, self.ledger.tip()?, &members)?;
            figures.custody = Some(custody);
            let since = Instant::now();
            if !progress.handed_in {
                progress.handed_in = true;
                job.data = progress.to_text();
                self.store.save(job)?;
            }
            self.declare_export((id, job.version), figures.root, &grant)?;
            let post = ReleasePost {
                request: progress.request,
                dataset: progress.dataset,
                version: job.version,
                figures,
            };
            let outcome = self.act(post)?;
            let at = self.ledger.tip()?.height;
            self.record_step("post", since);
            let Outcome::Refused(refusal) = outcome else {
                return Ok(self.store.set_posted(id, job.version)?);
            };
            if latest::<Release>(&self.ledger, &id)?
                .is_some_and(|posted| posted.version >= job.version)
            {
                // It was posted before the custodian was stopped.
                continue;
            }
            match refusal.name.as_ref() {
                "release.stale" => self.select_again(job, progress, &grant, selection.as_ref())?,
                // The consents or the source have changed, so the release begins again.
                "release.cohort_height" | "release.dataset_version" | "release.cohort_large" => {
                    self.restart(job, &mut progress)?;
                }
                name if is_temporary(name) => {
                    let name = name.to_owned();
                    (progress.handed_in, progress.refusal) =
                        (false, Some(LedgerRefusal { name: name.clone(), at }));
                    job.data = progress.to_text();
                    self.store.save(job)?;
                    return Err(Reason::Held { name }.into());
                }
                other => return Err(Reason::Ledger { name: other.to_owned() }.into()),
            }
        }
    }

    /// Makes a version again that an earlier program has begun. It could answer no challenge.
    fn restart_without_decisions(&self, job: &mut Job) -> Result<(), JobError> {
        let (id, mut progress) = (ReleaseId(job.id), Progress::of(job)?);
        if progress.figures.is_none() || self.decisions_path(id, job.version).exists() {
            return Ok(());
        }
        // Its post may be on the way. Once decisions are demanded, it must not be sent again.
        if progress.handed_in && self.rules()? < DECISION_RULES {
            return Ok(());
        }
        let posted = latest::<Release>(&self.ledger, &id)?;
        if posted.is_none_or(|posted| posted.version < job.version) {
            self.restart(job, &mut progress)?;
        }
        Ok(())
    }

    /// Selects the patients again after a change of consents. If they are the same, the change was
    /// somebody else's, and the files in custody stay valid.
    fn select_again(
        &mut self,
        job: &mut Job,
        made: Progress,
        grant: &Grant,
        selection: Option<&Selection>,
    ) -> Result<(), JobError> {
        let (id, version) = (ReleaseId(job.id), job.version);
        let members = self.store.members(id, version)?;
        // INVARIANT: a crash from here on begins again, with a new version in custody.
        let [_, custody, ..] = self.leftovers(id, version);
        remove(&custody)?;
        let mut progress = Progress::new(made.request, made.dataset);
        progress.held_back = made.held_back;
        job.data = progress.to_text();
        self.store.save(job)?;
        self.select_cohort(id, version, &mut progress, grant, selection)?;
        // Ages refer to the day of the selection.
        let day = |height| self.ledger.time_ms(height).map(|ms| day_of_run(ms / 1_000));
        if let Some((before, now)) = made.cohort.zip(progress.cohort)
            && before == (Cohort { at: before.at, ..now })
            && day(before.at)? == day(now.at)?
            && members == self.store.members(id, version)?
        {
            progress.figures = made.figures.map(|figures| Figures { cohort_at: now.at, ..figures });
            progress.custody = made.custody;
        }
        Ok(self.save_progress(job, &progress, Point::Picked)?)
    }

    /// Removes the files of a version that was not posted, and begins again with the first step.
    pub(crate) fn restart(&self, job: &mut Job, progress: &mut Progress) -> Result<(), JobError> {
        let id = ReleaseId(job.id);
        let [folder, custody, ..] = self.leftovers(id, job.version);
        remove(&folder)?;
        remove(&custody)?;
        *progress = Progress::new(progress.request, progress.dataset);
        job.data = progress.to_text();
        Ok(self.store.save(job)?)
    }

    fn save_progress(
        &self,
        job: &mut Job,
        progress: &Progress,
        point: Point,
    ) -> Result<(), CustodianError> {
        job.data = progress.to_text();
        self.store.save(job)?;
        Ok(self.interrupt.at(point)?)
    }

    /// Applies the plan. The output stays in the custodian's folder.
    fn make(
        &self,
        (id, version): (ReleaseId, u64),
        progress: &Progress,
        cohort: Cohort,
        grant: &Grant,
    ) -> Result<Figures, JobError> {
        let (members, folder) =
            (self.store.members(id, version)?, self.release_folder(id, version));
        let selection = self.selection(progress.request, &grant.request.ask)?;
        let target = Target {
            id,
            version,
            members,
            folder,
            selection: selection.as_ref(),
            is_preview: false,
        };
        self.apply_plan(target, progress, cohort, grant)
    }

    pub(crate) fn agreed_plan(&self, grant: &Grant) -> Result<Plan, Reason> {
        plans::find(&self.settings, &self.vault, grant.obligations.plan)
    }

    /// The contract's plan for the case of a release, and for the needs of its study.
    pub(crate) fn due_plan(
        &self,
        grant: &Grant,
        release: ReleaseId,
        source: (DatasetId, u64),
        selection: Option<&Selection>,
    ) -> Result<Plan, JobError> {
        let plan = self.agreed_plan(grant)?;
        crate::knowledge::check(&self.ledger, &plan, grant)?;
        if plan.case().is_some() {
            let fault = "it is the plan of one release: leave `case` out".into();
            return Err(Reason::PlanFailed { fault }.into());
        }
        if plan.stated_needs().is_some() {
            let fault = "it is the plan of one study: move `needs` into the application".into();
            return Err(Reason::PlanFailed { fault }.into());
        }
        let plan =
            plan_for(&self.ledger, plan, (&grant.request, &grant.obligations), release, source)?;
        Ok(with_needs(plan, selection)?)
    }

    /// Runs a plan on a version of the dataset, and writes the target's folder.
    fn run_plan(
        &self,
        target: &Target<'_>,
        progress: &Progress,
        cohort: Cohort,
        (grant, plan): (&Grant, &Plan),
    ) -> Result<Trial, JobError> {
        let Target { id, version, ref members, ref folder, selection, is_preview, .. } = *target;
        let held = self.held_labels(target, progress, (grant, plan))?;
        if is_preview {
            self.check_exact_answers((id, version), progress.dataset, grant, members)?;
        }
        let source = (progress.dataset, cohort.dataset_version);
        let (settings, _) = self.dataset(progress.dataset)?;
        let mut dataset = self.open_version(progress.dataset, cohort.dataset_version)?;
        let Checked { amendments, open_questions, identifiers, emptied_durations } =
            self.amend((progress.request, version), source, &mut dataset, plan)?;
        let patients = RecordPatients::read(&dataset, &settings.patient)?;
        patients.check_table_names(&dataset.schema)?;
        let list = self.known_list(id, version)?;
        let known = list.as_ref().map(|list| list.text().to_owned());
        let keys = self.release_keys(progress.request, progress.dataset)?.knowing(list);
        let removals = Removals::of(&dataset.schema, &amendments, &emptied_durations, plan);
        folder.parent().map(make_private).transpose()?;
        let time_ms = self.ledger.time_ms(cohort.at)?;
        let models = &Models::new(&dataset.schema, plan, &settings.patient).asking(open_questions);
        let handover = crate::statement::handover(&self.ledger, &grant.request)?;
        let purpose = Purpose {
            release: id,
            version,
            plan,
            models,
            scope: Scope {
                granted: &grant.request.ask.classes,
                schema: &dataset.schema,
                patient: &settings.patient,
                selection,
            },
            keys: &keys,
            codes: None,
            time_ms,
            handover: Some(&handover),
        };
        let everyone = includes_everyone(&grant.request, &grant.terms);
        let patients = Patients { of: &patients, members, everyone };
        let source = (progress.dataset, &dataset);
        let find_pins = || self.pins((id, version), progress, &dataset, &patients);
        let pins = (plan.links() && !is_preview).then(find_pins).transpose()?.unwrap_or_default();
        let spans_numbers = !pins.is_empty() || !self.store.respelt_ties()?.is_empty();

        let link = || {
            if is_preview {
                return self.trial_codes(&dataset, &patients, &purpose, &grant.terms);
            }
            self.linked_codes(source, &patients, &purpose, &grant.terms, &pins)
        };
        let codes = plan.links().then(link).transpose()?;
        let purpose = Purpose { codes: codes.as_ref(), ..purpose };
        let made = run(&dataset, &patients, &purpose, identifiers, held, folder, &self.settings);
        let mut made = made.map_err(|stop| match is_preview {
            true => stop.into(),
            false => self.advise(progress.request, (id, version), stop),
        })?;
        (made.private.known, made.private.amendments) = (known, amendments);
        made.private.pins = pins;
        make_private(folder)?;
        crate::common_model::state_in_release(&dataset.schema, folder)?;
        if latest::<Hosting>(&self.ledger, &grant.request.ask.contract)?.is_some() {
            state_left_out(folder, patients.of.count().saturating_sub(members.len()))?;
        }
        Ok(Trial { result: made, keys, removals, spans_numbers })
    }

    /// The labels that a run must keep. A trial has only those of other projects.
    fn held_labels(
        &self,
        target: &Target<'_>,
        progress: &Progress,
        (grant, plan): (&Grant, &Plan),
    ) -> Result<Held, JobError> {
        let mut held = self.other_projects(target, progress, (grant, plan))?;
        let Some(k) = LocalRecoding::frozen_class_size(plan) else { return Ok(held) };
        if !target.is_preview {
            held.register = Some(self.register_before(target.version, progress, (plan, k))?);
        } else if held.is_first && !held.others.is_empty() {
            held.register = Some(Sealed::default());
        }
        Ok(held)
    }

    /// Applies the plan, and checks the result against the grant.
    pub(crate) fn apply_plan(
        &self,
        target: Target<'_>,
        progress: &Progress,
        cohort: Cohort,
        grant: &Grant,
    ) -> Result<Figures, JobError> {
        let Target { id, version, selection, is_preview, .. } = target;
        let plan =
            self.due_plan(grant, id, (progress.dataset, cohort.dataset_version), selection)?;
        let Trial { result: made, keys, removals, spans_numbers } =
            self.run_plan(&target, progress, cohort, (grant, &plan))?;
        self.take_decisions(&target)?;

        let engine = if spans_numbers { mark_patient_index(engine()) } else { engine() };
        let k = LocalRecoding::frozen_class_size(&plan).filter(|_| !is_preview);
        if !is_preview {
            let study = (keys.first_release(id), cohort.dataset_version);
            let label = self.dataset(progress.dataset)?.0.label;
            self.store.set_removals(label, (id, version), study, &removals)?;
            self.write_private(progress.dataset, (id, version), &made.private)?;
            self.store.set_covers_other_projects((id, version), made.covers_other_projects)?;
        }
        if let Some((k, register)) = k.zip(made.register.as_ref()) {
            self.store.set_frozen_labels((id, version), k, register)?;
        }
        self.interrupt.at(Point::Made)?;
        if made.records == 0 {
            return Err(Reason::Empty.into());
        }
        // Patients whom the plan has removed completely do not protect the others.
        let least = u64::from(grant.obligations.min_cohort);
        if made.patients < least && grant.request.ask.subject == Subject::Cohort {
            return Err(Reason::CohortSmall { patients: made.patients, least }.into());
        }
        let for_case = plan.case().map_or(u32::MAX, Case::risk_ppm);
        // Earlier grants were decided on the risk of classes, and would fail by the measure.
        let is_measured = self.had_project_rules(grant.obligations.decided_at)?;
        let found_ppm = match began_as_agreed(&self.ledger, id, &plan)? {
            true => made.found_as_stated_ppm,
            false => made.found_ppm,
        };
        let risk_ppm = made.risk_ppm.max(if is_measured { found_ppm } else { 0 });
        let risk_ppm = risk_ppm.min(progress.risk_before_ppm.unwrap_or(u32::MAX));
        let max_risk_ppm = grant.obligations.max_risk_ppm.min(for_case);
        if risk_ppm > max_risk_ppm {
            return Err(Reason::Risk { risk_ppm, max_risk_ppm }.into());
        }
        let (spent, granted) = (made.epsilon, grant.obligations.epsilon);
        if spent > granted {
            return Err(Reason::Epsilon { spent, granted }.into());
        }
        Ok(Figures {
            dataset_version: cohort.dataset_version,
            cohort_at: cohort.at,
            root: made.root,
            patients: cohort.patients,
            records: made.records,
            suppressed: made.suppressed,
            seed: keys.commitment(id, plan.head.suite, made.decisions_root.as_ref()),
            plan: grant.obligations.plan,
            engine: keys.engine(engine),
            risk_ppm,
            utility_ppm: made.utility_ppm,
            epsilon: spent,
            added: cohort.added,
            removed: cohort.removed,
            custody: None,
        })
    }

    /// The list of known people as its file has it now. A change since the previous version of the
    /// release is logged, since the two may differ in more than their patients.
    pub(crate) fn known_list(
        &self,
        id: ReleaseId,
        version: u64,
    ) -> Result<Option<KnownList>, Reason> {
        let Some(path) = &self.settings.known else { return Ok(None) };
        let file = path.display().to_string();
        let unusable = |fault: String| Reason::KnownList { file: file.clone(), fault };
        let list =
            medveil_run::open_known_list(path).map_err(|error| unusable(error.to_string()))?;
        for note in list.report().notes() {
            tracing::info!(%note, "read the staff list");
        }
        // A failed export leaves an empty file, and nobody watches a custodian's run.
        if list.known().is_empty() {
            return Err(unusable("it is empty".into()));
        }
        let before = self.read_private(id, version.saturating_sub(1));
        if before.is_ok_and(|before| before.known.as_deref() != Some(list.text())) {
            tracing::warn!(file, %id, version, "the list of known people has changed");
        }
        Ok(Some(list))
    }

    /// The files of a version of a release: its folder, the number of its version in custody, and
    /// those that are not released.
    pub(crate) fn leftovers(&self, id: ReleaseId, version: u64) -> [PathBuf; 8] {
        [
            self.release_folder(id, version),
            self.releases(id).join(format!("{version}.custody")),
            self.private_path(id, version),
            self.decisions_path(id, version),
            self.private_part_path(id, version),
            self.aliases_path(id, version),
            self.former_labels_path(id, version),
            self.schema_path(id, version),
        ]
    }

    /// Puts a version into custody with its private part, unless it is already there. It replaces a
    /// version that was never posted.
    fn put_in_custody(&self, delivery: Delivery, grant: &Grant) -> Result<CustodyId, JobError> {
        let (id, version) = delivery.id();
        // It stays until custody has it, since a large one is too costly for every attempt.
        let private = self.private_part_path(id, version);
        if !private.exists() {
            self.write_private_part(delivery, grant)?;
        }

        let label = custody_label(id);
        let object = CustodyId::derive(self.ledger.chain(), self.ledger.organisation(), label);
        let kept = latest::<Custody>(&self.ledger, &object)?.map_or(0, |kept| kept.version);
        let [_, path, ..] = self.leftovers(id, version);
        // The number of the object's next version is noted before that version is made.
        let next = match fs::read_to_string(&path).ok().and_then(|text| text.parse::<u64>().ok()) {
            Some(noted) if noted >= kept => noted.max(1),
            _ => kept + 1,
        };
        let partial = path.with_extension("partial");
        fs::write(&partial, next.to_string()).map_err(file_fault(&partial))?;
        fs::rename(&partial, &path).map_err(file_fault(&path))?;
        let policy = Digest::of("medveil/release-policy/1", &[&grant.terms.encode()]);
        let contents =
            Contents { folder: &self.release_folder(id, version), private: Some(&private) };
        self.vault.keep(contents, label, next, policy)?;
        remove(&private)?;
        Ok(object)
    }
}
