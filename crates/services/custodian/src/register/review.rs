//! The custodian's review of refusals: each must exclude its patient, or hold the releases.
//!
//! Auditors and proofs match ids exactly, and know only the decisions of the register. So the
//! review writes its conclusions there, in a batch of its own: a copy of each refusal under every
//! id of its person, and the end of each consent that a narrower form has replaced.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use medveil_deid_core::cell::identity;
use medveil_ledger::state::coverage::Coverage;
use medveil_ledger::state::key;
use medveil_ledger::state::request::Subject;
use medveil_ledger::terms::ConsentMode;
use medveil_ledger::vocabulary::{Effect, Provision, Purpose};
use medveil_ledger::{Canonical as _, ReleaseId};
use medveil_protocol::register::{RecordedDecision, narrowings};

use super::database::{Database, Person};
use super::refusers::{Refuser, Refusers};
use super::{Batch, Hold, HoldCause, Recorder, RegisterError, Spellings};
use crate::custodian::Custodian;
use crate::eligibility::{Eligibility, prefetch, revoked};
use crate::error::{CustodianError, JobError};
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, LedgerError, Prefetched, Reader as _, Tip};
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
    /// The numbers whose person may have another.
    duplicates: HashSet<String>,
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
    /// Whether it serves a preview, and so stores and posts nothing.
    is_read_only: bool,
}

/// Everything, apart from the register, whose change requires matching the ids again.
#[derive(PartialEq, Eq)]
struct Inputs {
    /// The height of the hospital's last denial or withdrawal.
    refused_at: u64,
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

/// The refusals that a steward must look at. An empty list may deny any use.
#[derive(Default)]
struct Unresolved {
    /// By the id that fits nobody.
    unknown: BTreeMap<String, Vec<Provision>>,
    /// By the number that may be a refuser's, and the refuser's id.
    duplicates: BTreeMap<[String; 2], Vec<Provision>>,
}

/// A handle that has denied or withdrawn something.
struct SignedRefusal<'a> {
    tie: &'a Tie,
    /// The patient's id in normal form.
    id: String,
    /// What it has withdrawn. Empty if it has a denial, which names a study only by a tag, and so
    /// is taken to deny every use.
    refusals: Vec<Provision>,
}

impl Reach {
    fn may_deny(&self, rule: &Eligibility<'_>) -> bool {
        self.refusals.is_empty() || self.refusals.iter().any(|refusal| rule.is_denied_by(refusal))
    }
}

impl Unresolved {
    fn add_duplicate(&mut self, number: &str, refuser: &str, refusals: &[Provision]) {
        (self.duplicates.entry([number.to_owned(), refuser.to_owned()]))
            .and_modify(|known| match known.is_empty() || refusals.is_empty() {
                true => known.clear(),
                false => known.extend_from_slice(refusals),
            })
            .or_insert_with(|| refusals.to_vec());
    }
}

impl Review {
    /// Has the next review match all ids again.
    pub(crate) fn invalidate(&mut self) {
        self.matched = None;
    }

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
        self.store.compare_anchors(&self.ledger, self.ledger.organisation())?;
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

    /// Works out the holds beside the running custodian, and relies on its patient index.
    pub(crate) fn review_for_preview(&mut self) -> Result<(), CustodianError> {
        self.review = Review { is_read_only: true, ..Review::default() };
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
        // A lost hold may have named the patient, so not even their own care goes on.
        if !self.store.lost_changes()?.is_empty() {
            return held("custodian.unresolved_refusals");
        }
        let awaits_batch = self.review.additions.iter().any(|(id, _)| members.contains(id));
        if awaits_batch || self.is_stopped(grant, tip, members, true) {
            return held("custodian.unresolved_refusals");
        }
        Ok(())
    }

    /// Keeps the `members` whom no unresolved refusal concerns. It fails only for a hold that may
    /// be about anybody: otherwise the failure would tell whether a held patient is among them.
    pub(crate) fn unheld(
        &self,
        grant: &Grant,
        tip: Tip,
        mut members: BTreeSet<String>,
    ) -> Result<BTreeSet<String>, JobError> {
        self.check_holds(grant, tip, &BTreeSet::new())?;
        if !matches!(grant.terms.consent, ConsentMode::Waiver { .. }) {
            let rule = Eligibility::new(grant, self.ledger.organisation(), tip);
            let holds = self.review.holds.iter().filter(|hold| hold.may_deny(&rule));
            let pending = self.review.additions.iter().map(|(id, _)| id);
            for id in holds.flat_map(|hold| &hold.patients).chain(pending) {
                members.remove(id);
            }
        }
        Ok(members)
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
        self.review.holds.iter().any(|hold @ Reach { patients, .. }| {
            (patients.is_empty() && by_anybody && !is_own_care || !patients.is_disjoint(members))
                && hold.may_deny(&rule)
        })
    }

    fn try_review(&mut self) -> Result<(), RegisterError> {
        // Read first, so that a change during the review causes another one.
        let inputs = self.review_inputs()?;
        let database = Database::open(&self.settings.folder)?;
        let is_indexed = self.review.matched.as_ref() == Some(&inputs) || self.update_index()?;
        if let Some(database) = &database {
            self.read_new_forms(database)?;
        }
        if self.review.matched.as_ref() != Some(&inputs) {
            self.match_ids(database.as_ref())?;
            self.review.has_gaps |= !is_indexed;
            self.review.matched = Some(inputs);
        }
        database.map_or(Ok(()), |database| self.record_additions(&database))
    }

    /// Brings the patient index up to date. Returns whether it is complete.
    fn update_index(&mut self) -> Result<bool, CustodianError> {
        let is_complete = self.review.is_read_only || self.index_persons()?;
        let duplicates = self.store.duplicate_records()?;
        if duplicates != self.review.duplicates {
            // Forms that were read as two people's may narrow each other.
            (self.review.duplicates, self.review.batch) = (duplicates, 0);
            self.review.doubtful.clear();
            self.review.checked.clear();
        }
        Ok(is_complete)
    }

    fn review_inputs(&self) -> Result<Inputs, CustodianError> {
        let owner = self.ledger.organisation();
        let keys = Purpose::ALL.iter().map(|purpose| key::coverage(&owner, *purpose));
        let (mut ledger, mut refused_at) = (Prefetched::new(&self.ledger), 0);
        ledger.load(keys.clone())?;
        for key in keys {
            let Some(bytes) = ledger.get(&key)? else { continue };
            let coverage = Coverage::decode(&bytes)
                .map_err(|error| LedgerError(format!("no coverage: {error}")))?;
            refused_at = refused_at.max(coverage.denied_at).max(coverage.withdrawn_at);
        }
        let mut dataset_versions = Vec::new();
        for (settings, _) in self.datasets.values() {
            dataset_versions.push(self.store.versions(settings.label)?.last().map(|last| last.0));
        }
        Ok(Inputs {
            refused_at,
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
            let duplicates = std::mem::take(&mut self.review.duplicates);
            self.review = Review { duplicates, ..Review::default() };
        }
        if batch == self.review.batch {
            return Ok(());
        }
        let tied = self.tied_patients()?;
        let (review, mut narrowed) = (&mut self.review, Vec::new());
        let mut duplicates = Vec::new();
        database.changed(review.batch, batch, |Person { id, decisions, batches, .. }| {
            for (later, earlier) in narrowings(&decisions, &batches) {
                narrowed.push((id.clone(), decisions[later].clone(), decisions[earlier].clone()));
            }
            if review.duplicates.contains(&id) {
                duplicates.push(id.clone());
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
        for id in duplicates {
            let endings = self.narrow_across_numbers(id, database, batch)?;
            self.review.additions.extend(endings);
        }
        self.review.batch = batch;
        Ok(())
    }

    /// Finds the person of every refusal, and updates the holds.
    fn match_ids(&mut self, database: Option<&Database>) -> Result<(), RegisterError> {
        let stored = self.store.holds()?;
        let mut ties = self.store.ties()?;
        ties.extend(self.store.extra_ties()?);
        let tied: Vec<_> = ties.iter().map(|tie| identity(&tie.patient)).collect();
        let signed = self.signed_refusals(&ties)?;
        let ids = (self.review.refusers.iter().chain(signed.iter().map(|refusal| &refusal.id)))
            .chain(stored.iter().filter_map(|hold| hold.patient.as_ref()));
        let (refusers, spellings) =
            self.find_refusers(&ids.map(String::as_str).collect(), tied.iter().map(AsRef::as_ref))?;

        // A handle's other spellings are noted beforehand, so that its refusals count at once.
        let mut respelt = Vec::new();
        for (tie, typed) in ties.iter().zip(&tied) {
            let others = self.patient_ids(typed, &spellings)?.into_iter().filter(|id| id != typed);
            respelt.extend(others.map(|id| (tie.patient.as_str(), id)));
        }
        if !self.review.is_read_only {
            self.store.add_spellings(&respelt)?;
        }
        let mut unresolved = Unresolved::default();
        if let Some(database) = database {
            self.match_forms(database, &refusers, &mut unresolved)?;
        }
        self.match_handles(&signed, &refusers, &mut unresolved)?;
        self.review.has_gaps = !spellings.is_complete();
        let raised = self.raise_holds(unresolved, &refusers, &spellings)?;
        Ok(self.update_holds(stored, raised, &refusers)?)
    }

    fn signed_refusals<'a>(&self, ties: &'a [Tie]) -> Result<Vec<SignedRefusal<'a>>, LedgerError> {
        let Tip { height, time_ms } = self.ledger.tip()?;
        let ledger = prefetch(&self.ledger, ties.iter().map(|tie| tie.handle))?;
        let mut found = Vec::new();
        for tie in ties {
            let denies = has_denial(&ledger, tie.handle, height, time_ms)?;
            let mut refusals =
                if denies { Vec::new() } else { revoked(&ledger, tie.handle, height)? };
            refusals.iter_mut().for_each(|refusal| refusal.study = None);
            if denies || !refusals.is_empty() {
                found.push(SignedRefusal { tie, id: identity(&tie.patient).into(), refusals });
            }
        }
        Ok(found)
    }

    /// Copies recorded refusals to the other ids of their persons, and collects the rest.
    fn match_forms(
        &mut self,
        database: &Database,
        refusers: &Refusers,
        unresolved: &mut Unresolved,
    ) -> Result<(), RegisterError> {
        let (now_ms, batch) = (self.ledger.tip()?.time_ms, self.review.batch);
        for typed in &self.review.refusers {
            let Refuser { person, is_found } = &refusers[typed];
            let others = || person.numbers.iter().filter(|id| *id != typed);
            if *is_found && others().next().is_none() && person.possible.is_empty() {
                continue;
            }
            let all = database.decisions(typed, batch)?;
            let refusals = all.iter().filter(|decision| decision.kind.effect() == Effect::Deny);
            for refusal in refusals.filter(|refusal| refusal.is_in_force(&all, now_ms)) {
                let provision = &refusal.provision;
                if !is_found {
                    unresolved.unknown.entry(typed.clone()).or_default().push(provision.clone());
                }
                self.review.additions.extend(others().map(|id| (id.clone(), refusal.clone())));
                for number in &person.possible {
                    if !database.decisions(number, batch)?.contains(refusal) {
                        unresolved.add_duplicate(number, typed, std::slice::from_ref(provision));
                    }
                }
            }
        }
        Ok(())
    }

    /// Lets signed refusals count for the other ids of their persons, and collects the rest.
    fn match_handles(
        &mut self,
        signed: &[SignedRefusal<'_>],
        refusers: &Refusers,
        unresolved: &mut Unresolved,
    ) -> Result<(), CustodianError> {
        let (has_register, mut aliases) = (self.posted_register()?.is_some(), Vec::new());
        for SignedRefusal { tie, id, refusals } in signed {
            let Refuser { person, is_found } = &refusers[id];
            if !is_found && (has_register || refusals.is_empty()) {
                unresolved.unknown.insert(id.clone(), Vec::new());
            }
            let others = person.numbers.iter().filter(|other| *other != id);
            aliases.extend(others.map(|other| (tie.patient.as_str(), other.clone())));
            for number in &person.possible {
                unresolved.add_duplicate(number, id, refusals);
            }
        }
        if !self.review.is_read_only {
            self.store.add_spellings(&aliases)?;
        }
        self.review.doubtful.extend(aliases.into_iter().map(|(_, id)| id));
        Ok(())
    }

    /// The holds for unresolved refusals, except those that a steward has dismissed.
    fn raise_holds(
        &self,
        unresolved: Unresolved,
        refusers: &Refusers,
        spellings: &Spellings,
    ) -> Result<Vec<(Hold, Reach)>, CustodianError> {
        let (dismissed, strangers) = (self.store.dismissed_holds()?, self.store.strangers()?);
        let mut raised = Vec::new();
        for (typed, refusals) in unresolved.unknown {
            let hold = Hold::new(HoldCause::UnknownPatient, Some(&typed), "");
            if !dismissed.contains(&hold.id) {
                raised.push((hold, Reach { patients: BTreeSet::new(), refusals }));
            }
        }
        for ([number, typed], refusals) in unresolved.duplicates {
            let mut own = refusers[&typed].person.numbers.iter().chain(std::iter::once(&typed));
            if own.any(|own| strangers.contains(&[number.clone(), own.clone()])) {
                continue;
            }
            let hold = Hold::new(HoldCause::PossibleDuplicate, Some(&number), &typed);
            let patients = self.record_numbers(self.store.person([number])?.numbers, spellings)?;
            raised.push((Hold { refuser: Some(typed), ..hold }, Reach { patients, refusals }));
        }
        Ok(raised)
    }

    /// Stores the holds that the review has raised, and works out what each open hold stops.
    fn update_holds(
        &mut self,
        stored: Vec<Hold>,
        raised: Vec<(Hold, Reach)>,
        refusers: &Refusers,
    ) -> Result<(), CustodianError> {
        let (earlier, of_rows): (Vec<_>, Vec<_>) =
            stored.into_iter().partition(Hold::is_from_review);
        let mut ended: BTreeSet<&str> = earlier.iter().map(|hold| hold.id.as_str()).collect();
        let (mut added, mut reaches): (Vec<_>, Vec<_>) = raised.into_iter().unzip();
        added.retain(|hold| !ended.remove(hold.id.as_str()));
        for hold in &of_rows {
            let patients = match hold.patient.as_ref().map(|typed| &refusers[typed]) {
                Some(Refuser { person, is_found: true }) => &person.numbers | &person.possible,
                _ => BTreeSet::new(),
            };
            reaches.push(Reach { patients, refusals: Vec::new() });
        }
        if !self.review.is_read_only {
            self.store.replace_holds(&Vec::from_iter(ended), &added)?;
        }
        self.review.holds = reaches;
        self.review.held.clear();
        Ok(())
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
        if self.review.additions.is_empty() || self.review.is_read_only {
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
