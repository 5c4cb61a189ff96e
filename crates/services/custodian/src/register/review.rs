//! The custodian's review of refusals: each must exclude its patient, or hold the releases.
//!
//! Auditors and proofs match ids exactly, and know only the decisions of the register. So the
//! review writes its conclusions there, in a batch of its own: a copy of each refusal under the
//! patient's real id, and the end of each consent that a narrower form has replaced.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use medveil_deid_core::cell::identity;
use medveil_ledger::state::coverage::Coverage;
use medveil_ledger::state::key;
use medveil_ledger::state::request::Subject;
use medveil_ledger::terms::ConsentMode;
use medveil_ledger::vocabulary::{Effect, Provision, Purpose};
use medveil_ledger::{Canonical as _, ReleaseId};
use medveil_protocol::register::{RecordedDecision, narrowings};

use super::database::{Database, Person};
use super::{Batch, Hold, HoldCause, Recorder, RegisterError, Spellings};
use crate::custodian::Custodian;
use crate::eligibility::{Eligibility, prefetch, revoked};
use crate::error::{CustodianError, JobError};
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, LedgerError, Tip};
use crate::reason::Reason;
use crate::recovery::has_denial;
use crate::store::Tie;
use crate::vault::Vault;

/// The state of the review. It is rebuilt from the register after a restart.
#[derive(Default)]
pub(crate) struct Review {
    /// The last batch that was read.
    batch: u64,
    /// The ids that have a refusal in the register.
    refusers: BTreeSet<String>,
    /// The state for which ids were last matched.
    matched: Option<Inputs>,
    /// Whether a dataset could not be searched then.
    has_gaps: bool,
    /// The patients with a handle under another spelling.
    respelt: BTreeSet<String>,
    /// The decisions that the register still lacks.
    additions: Vec<(String, RecordedDecision)>,
    holds: Vec<Reach>,
    /// Whether one of `holds` concerns each posted version of a release.
    held: HashMap<(ReleaseId, u64), bool>,
    /// For suspended versions, the last change of consents that has left all their patients in.
    pub(crate) intact_at: HashMap<(ReleaseId, u64), u64>,
    /// The patients whose forms may overrule a signed consent, in the order of their discovery.
    doubtful: Vec<String>,
    /// How many of `doubtful` were checked, for each version of a release.
    checked: HashMap<(ReleaseId, u64), usize>,
    /// Whether the register could not be read.
    has_failed: bool,
}

/// Everything, apart from the register, whose change requires matching the ids again.
#[derive(PartialEq, Eq)]
struct Inputs {
    /// The height of the hospital's last denial.
    denied_at: u64,
    dataset_versions: Vec<Option<u64>>,
    hold_revision: u64,
    unlinked_denials: usize,
}

/// The releases that a hold stops.
struct Reach {
    /// Those with one of these patients. Empty if it may be about anybody.
    patients: BTreeSet<String>,
    /// Those for a use that one of these denies. Empty if it may deny any.
    refusals: Vec<Provision>,
}

impl Review {
    /// The number of holds.
    pub(crate) fn unresolved(&self) -> usize {
        self.holds.len()
    }

    /// The patients whose place in a version of a release must be checked again.
    pub(crate) fn unchecked(&self, release: ReleaseId, version: u64) -> &[String] {
        &self.doubtful[self.checked.get(&(release, version)).copied().unwrap_or(0)..]
    }

    pub(crate) fn note_checked(&mut self, release: ReleaseId, version: u64) {
        self.checked.insert((release, version), self.doubtful.len());
    }
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Brings the review up to date. This is cheap if no decision or dataset has changed.
    pub(crate) fn review_refusals(&mut self) -> Result<(), CustodianError> {
        let reviewed = self.try_review();
        self.review.has_failed = reviewed.is_err();
        match reviewed {
            Err(RegisterError::Custodian(error)) => return Err(error),
            Err(RegisterError::Ledger(error)) => return Err(error.into()),
            // Other work goes on, and `reconcile_register` reports a register that lacks batches.
            Err(error) => tracing::debug!(%error, "cannot review the consent register"),
            Ok(()) => {}
        }
        Ok(())
    }

    /// Reviews refusals before patients are selected. Unlike a turn, it searches the datasets again
    /// if one was unreadable, since it may be the one to be released.
    pub(crate) fn review_for_selection(&mut self) -> Result<(), CustodianError> {
        if self.review.has_gaps {
            self.review.matched = None;
        }
        self.review_refusals()
    }

    /// Fails if an unresolved refusal may forbid the use of one of these patients' data.
    pub(crate) fn check_holds(
        &self,
        grant: &Grant,
        tip: Tip,
        members: &BTreeSet<String>,
    ) -> Result<(), JobError> {
        let held = |name: &str| Err(Reason::Held { name: name.to_owned() }.into());
        if matches!(grant.terms.consent, ConsentMode::Waiver { .. }) {
            return Ok(());
        }
        if self.review.has_failed {
            return held("custodian.register_incomplete");
        }
        let awaits_batch = self.review.additions.iter().any(|(id, _)| members.contains(id));
        if awaits_batch || self.is_stopped(grant, tip, members, true) {
            return held("custodian.unresolved_refusals");
        }
        Ok(())
    }

    /// Whether a hold concerns a posted version of a release. That about a single patient cannot be
    /// suspended, only ended, so a hold must name them.
    pub(crate) fn holds_posted(
        &mut self,
        (release, version): (ReleaseId, u64),
        grant: &Grant,
    ) -> Result<bool, CustodianError> {
        let is_waived = matches!(grant.terms.consent, ConsentMode::Waiver { .. });
        if is_waived || self.review.holds.is_empty() {
            return Ok(false);
        }
        if let Some(known) = self.review.held.get(&(release, version)) {
            return Ok(*known);
        }
        let (members, tip) = (self.store.members(release, version)?, self.ledger.tip()?);
        let is_cohort = grant.request.ask.subject == Subject::Cohort;
        let is_held = self.is_stopped(grant, tip, &members, is_cohort);
        self.review.held.insert((release, version), is_held);
        Ok(is_held)
    }

    /// Makes the ledger refuse access to the posted releases for a grant's purposes. The batch has
    /// no decision, and tells nothing about a patient.
    pub(crate) fn suspend(&self, grant: &Grant) -> Result<(), CustodianError> {
        self.store.note_suspension(self.ledger.tip()?.height)?;
        let purposes = grant.request.ask.purposes.iter();
        let posted = self.post_batch(|batch| {
            purposes.for_each(|purpose| batch.suspend(*purpose));
            Ok(())
        });
        match posted {
            Err(RegisterError::Custodian(error)) => return Err(error),
            Err(RegisterError::Ledger(error)) => return Err(error.into()),
            Err(error) => tracing::warn!(%error, "cannot suspend a release that a refusal holds"),
            Ok(_) => {}
        }
        Ok(())
    }

    /// `by_anybody` tells whether holds count whose patient is unknown.
    fn is_stopped(
        &self,
        grant: &Grant,
        tip: Tip,
        members: &BTreeSet<String>,
        by_anybody: bool,
    ) -> bool {
        // Treatment that a patient has signed for does not wait for the form of an unknown person.
        let ask = &grant.request.ask;
        let is_own_care = grant.terms.consent == ConsentMode::Required
            && ask.subject != Subject::Cohort
            && ask.purposes.iter().all(|purpose| purpose.is_within(Purpose::ClinicalCare));
        let rule = Eligibility::new(grant, self.ledger.organisation(), tip);
        self.review.holds.iter().any(|Reach { patients, refusals }| {
            (patients.is_empty() && by_anybody && !is_own_care || !patients.is_disjoint(members))
                && (refusals.is_empty() || refusals.iter().any(|one| rule.is_denied_by(one)))
        })
    }

    fn try_review(&mut self) -> Result<(), RegisterError> {
        // Read first, so that a change during the review causes another one.
        let inputs = self.review_inputs()?;
        let database = Database::open(&self.settings.folder)?;
        if let Some(database) = &database {
            self.read_new_forms(database)?;
        }
        if self.review.matched.as_ref() != Some(&inputs) {
            self.match_ids(database.as_ref())?;
            self.review.matched = Some(inputs);
        }
        database.map_or(Ok(()), |database| self.record_additions(&database))
    }

    fn review_inputs(&self) -> Result<Inputs, CustodianError> {
        let all = key::coverage(&self.ledger.organisation(), Purpose::NoRestriction);
        let coverage = self.ledger.get(&all)?.map(|bytes| Coverage::decode(&bytes)).transpose();
        let coverage = coverage.map_err(|error| LedgerError(format!("no coverage: {error}")))?;
        let mut dataset_versions = Vec::new();
        for (settings, _) in self.datasets.values() {
            dataset_versions.push(self.store.versions(settings.label)?.last().map(|last| last.0));
        }
        Ok(Inputs {
            denied_at: coverage.map_or(0, |found| found.denied_at.max(found.denied_below_at)),
            dataset_versions,
            hold_revision: self.store.hold_revision()?,
            unlinked_denials: self.recovery.denials.len(),
        })
    }

    /// Reads the patients of the posted batches that are new to the review.
    fn read_new_forms(&mut self, database: &Database) -> Result<(), RegisterError> {
        let posted = self.posted_register()?.map_or(0, |posted| posted.version);
        let batch = database.last_batch(posted)?.map_or(0, |last| last.batch);
        if batch < self.review.batch {
            // The register was restored from a backup.
            self.review = Review::default();
        }
        if batch == self.review.batch {
            return Ok(());
        }
        let tied = self.tied_patients()?;
        let (review, mut narrowed) = (&mut self.review, Vec::new());
        database.changed(review.batch, batch, |Person { id, decisions, batches, .. }| {
            for (later, earlier) in narrowings(&decisions, &batches) {
                narrowed.push((id.clone(), decisions[later].clone(), decisions[earlier].clone()));
            }
            if tied.contains(&id) {
                review.doubtful.push(id.clone());
            }
            if decisions.iter().any(|decision| decision.kind.effect() == Effect::Deny) {
                review.matched = None;
                review.refusers.insert(id);
            }
        })?;
        for (id, later, earlier) in narrowed {
            if !self.store.keeps_broader(&id, &later)? {
                self.review.additions.push((id, later.supersede(&earlier)));
            }
        }
        self.review.batch = batch;
        Ok(())
    }

    /// Finds the patient of every refusal, and updates the holds.
    fn match_ids(&mut self, database: Option<&Database>) -> Result<(), RegisterError> {
        let stored = self.store.holds()?;
        let mut ties = self.store.ties()?;
        ties.extend(self.store.extra_ties()?);
        let tied: Vec<_> = ties.iter().map(|tie| identity(&tie.patient)).collect();
        let ids = self.review.refusers.iter().map(String::as_str);
        let ids = ids.chain(tied.iter().map(AsRef::as_ref));
        let spellings =
            self.spellings(ids.chain(stored.iter().filter_map(|hold| hold.patient.as_deref())))?;

        let mut unknown = BTreeMap::new();
        if let Some(database) = database {
            self.match_forms(database, &spellings, &mut unknown)?;
        }
        self.match_handles(&ties, &spellings, &mut unknown)?;
        self.review.has_gaps = !spellings.is_complete();
        Ok(self.update_holds(stored, &spellings, unknown)?)
    }

    /// Copies recorded refusals to the other ids of their patients, and collects the rest.
    fn match_forms(
        &mut self,
        database: &Database,
        spellings: &Spellings,
        unknown: &mut BTreeMap<String, Vec<Provision>>,
    ) -> Result<(), RegisterError> {
        let now_ms = self.ledger.tip()?.time_ms;
        let mut copies = Vec::new();
        for typed in &self.review.refusers {
            let patient = self.patient_ids(typed, spellings)?;
            if patient.len() == 1 && patient.contains(typed) {
                continue;
            }
            let all = database.decisions(typed, self.review.batch)?;
            let refusals = all.iter().filter(|decision| decision.kind.effect() == Effect::Deny);
            for refusal in refusals.filter(|refusal| refusal.is_in_force(&all, now_ms)) {
                if patient.is_empty() {
                    unknown.entry(typed.clone()).or_default().push(refusal.provision.clone());
                }
                let others = patient.iter().filter(|id| *id != typed);
                copies.extend(others.map(|id| (id.clone(), refusal.clone())));
            }
        }
        self.review.additions.extend(copies);
        Ok(())
    }

    /// Lets the denials of handles count for the other ids of their patients, and collects the
    /// handles that deny something and fit nobody.
    fn match_handles(
        &mut self,
        ties: &[Tie],
        spellings: &Spellings,
        unknown: &mut BTreeMap<String, Vec<Provision>>,
    ) -> Result<(), CustodianError> {
        let (mut strays, mut aliases) = (Vec::new(), Vec::new());
        for tie in ties {
            let typed = identity(&tie.patient);
            let patient = self.patient_ids(&typed, spellings)?;
            if patient.is_empty() {
                strays.push(tie);
            }
            let others = patient.into_iter().filter(|id| *id != typed);
            aliases.extend(others.map(|id| (tie.patient.as_str(), id)));
        }
        self.store.add_spellings(&aliases)?;
        for (_, id) in aliases {
            if self.review.respelt.insert(id.clone()) {
                self.review.doubtful.push(id);
            }
        }
        let Tip { height, time_ms } = self.ledger.tip()?;
        let ledger = prefetch(&self.ledger, strays.iter().map(|tie| tie.handle))?;
        let has_register = self.posted_register()?.is_some();
        for Tie { patient, handle, .. } in strays {
            if has_denial(&ledger, *handle, height, time_ms)?
                || has_register && !revoked(&ledger, *handle, height)?.is_empty()
            {
                // A signed denial names a study by a tag, so it is taken to deny every use.
                unknown.insert(identity(patient).into_owned(), Vec::new());
            }
        }
        Ok(())
    }

    /// Stores a hold for each unknown id, and works out what each open hold stops.
    fn update_holds(
        &mut self,
        stored: Vec<Hold>,
        spellings: &Spellings,
        unknown: BTreeMap<String, Vec<Provision>>,
    ) -> Result<(), CustodianError> {
        let (earlier, of_rows): (Vec<_>, Vec<_>) =
            stored.into_iter().partition(|hold| hold.cause == HoldCause::UnknownPatient);
        let mut ended: BTreeSet<&str> = earlier.iter().map(|hold| hold.id.as_str()).collect();
        let (dismissed, mut added, mut reaches) = (self.store.dismissed_holds()?, vec![], vec![]);
        for (typed, refusals) in unknown {
            let hold = Hold::new(HoldCause::UnknownPatient, Some(&typed), "");
            if !dismissed.contains(&hold.id) {
                reaches.push(Reach { patients: BTreeSet::new(), refusals });
                added.extend((!ended.remove(hold.id.as_str())).then_some(hold));
            }
        }
        for hold in &of_rows {
            let patient = hold.patient.as_deref().map(|typed| self.patient_ids(typed, spellings));
            let patients = patient.transpose()?.unwrap_or_default();
            reaches.push(Reach { patients, refusals: Vec::new() });
        }
        self.store.replace_holds(&Vec::from_iter(ended), &added)?;
        self.review.holds = reaches;
        self.review.held.clear();
        Ok(())
    }

    /// The ids of the patient whom an id names by its spelling, or by a steward's decision.
    fn patient_ids(
        &self,
        typed: &str,
        spellings: &Spellings,
    ) -> Result<BTreeSet<String>, CustodianError> {
        let mut ids = self.store.assigned(typed)?;
        ids.extend(spellings.patient(typed).into_iter().map(str::to_owned));
        Ok(ids)
    }

    /// Stores and posts the decisions that the register lacks.
    fn record_additions(&mut self, database: &Database) -> Result<(), RegisterError> {
        let mut lacking = Vec::new();
        for (id, decision) in &self.review.additions {
            if !database.decisions(id, self.review.batch)?.contains(decision) {
                lacking.push((id.clone(), decision.clone()));
            }
        }
        self.review.additions = lacking;
        if self.review.additions.is_empty() {
            return Ok(());
        }
        let additions = &self.review.additions;
        let add = |batch: &mut Batch<'_>| {
            additions.iter().try_for_each(|(id, decision)| batch.add(id, decision))
        };
        if self.post_batch(add)? {
            self.review.additions.clear();
        }
        Ok(())
    }

    /// Stores and posts a batch of the custodian's own. Returns whether the ledger has it.
    fn post_batch(
        &self,
        fill: impl FnOnce(&mut Batch<'_>) -> Result<(), RegisterError>,
    ) -> Result<bool, RegisterError> {
        let recorder = Recorder::open(&self.settings, &self.ledger, self.ledger.organisation())?;
        // `reconcile_register` posts a batch that is pending, this one too if it is refused now.
        if recorder.pending()?.is_some() {
            return Ok(false);
        }
        let mut batch = recorder.begin()?;
        fill(&mut batch)?;
        batch.store(false)?;
        if let Some(action) = recorder.pending()? {
            self.act(action)?;
        }
        Ok(recorder.pending()?.is_none())
    }
}
