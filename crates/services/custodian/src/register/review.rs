//! The custodian's review of refusals: each must exclude its patient, or hold the releases.
//!
//! Auditors and proofs match ids exactly, and know only the decisions of the register. So the
//! review writes its conclusions there, in a batch of its own: a copy of each refusal under every
//! id of its person, a copy of each consent where a declared column has its id, and the end of each
//! consent that a narrower form has replaced.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use medveil_deid_core::cell::identity;
use medveil_ledger::state::coverage::Coverage;
use medveil_ledger::state::key;
use medveil_ledger::state::request::Subject;
use medveil_ledger::terms::ConsentMode;
use medveil_ledger::vocabulary::{Effect, Provision, Purpose};
use medveil_ledger::{AccountId, Canonical as _, DatasetId, ReleaseId};
use medveil_protocol::register::narrowings;

use super::copies::{Amendments, Splits};
use super::database::{Database, Person};
use super::number_holds::Unsearchable;
use super::reach::Reach;
use super::refusers::{Refuser, Refusers};
use super::{Batch, Hold, HoldCause, Recorder, RegisterError, Spellings};
use crate::custodian::Custodian;
use crate::eligibility::{Eligibility, prefetch, revoked};
use crate::error::{CustodianError, JobError};
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, LedgerError, Prefetched, Reader as _, Tip};
use crate::persons::{Comparison, Declaration, DeclaredLinks, Gap};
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
    /// The handles that were issued since.
    pub(crate) invited: Vec<AccountId>,
    /// Whether a dataset could not be searched then.
    has_gaps: bool,
    /// The numbers whose person may have another.
    duplicates: HashSet<String>,
    /// The links of declared columns for which consents were copied; `None` before the first time.
    links: Option<DeclaredLinks>,
    /// The checksum of the links in all further columns, when the forms were read.
    columns: Option<u64>,
    /// The comparison of the datasets, with the state for which it was made.
    comparison: Option<(IndexState, Comparison)>,
    amendments: Amendments,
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
    /// Grows whenever the holds or the persons of refusals may have changed.
    pub(crate) revision: u64,
}

/// Everything, apart from the register, whose change requires matching the ids again.
#[derive(PartialEq, Eq)]
struct Inputs {
    /// The height of the hospital's last denial or withdrawal.
    refused_at: u64,
    index: IndexState,
    unlinked_denials: usize,
}

/// Everything on which the comparison of the datasets depends.
#[derive(Clone, PartialEq, Eq)]
struct IndexState {
    /// The latest version and the declaration of each dataset.
    datasets: Vec<(Option<u64>, Option<Declaration>)>,
    hold_revision: u64,
}

/// The refusals that a steward must look at. An empty list may deny any use.
#[derive(Default)]
struct Unresolved {
    /// By the id that fits nobody.
    unknown: BTreeMap<String, Vec<Provision>>,
    /// By the number that may be a refuser's, and the refuser's id.
    duplicates: BTreeMap<[String; 2], Vec<Provision>>,
    unsearchable: Unsearchable,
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

impl Unresolved {
    fn add_gap(&mut self, gap: &Gap<'_>, refuser: &str, refusals: &[Provision]) {
        let refuser = gap.lies_with_refuser.then(|| refuser.to_owned());
        add_refusals(self.unsearchable.entry((gap.label.to_owned(), refuser)), refusals);
    }

    fn add_duplicate(&mut self, number: &str, refuser: &str, refusals: &[Provision]) {
        add_refusals(self.duplicates.entry([number.to_owned(), refuser.to_owned()]), refusals);
    }
}

/// Adds refusals to a list. An empty one may deny any use, and so absorbs the other.
fn add_refusals<K: Ord>(list: Entry<'_, K, Vec<Provision>>, refusals: &[Provision]) {
    list.and_modify(|known| {
        if known.is_empty() || refusals.is_empty() {
            known.clear();
        } else if !refusals.iter().all(|refusal| known.contains(refusal)) {
            known.extend_from_slice(refusals);
        }
    })
    .or_insert_with(|| refusals.to_vec());
}

impl Review {
    /// Has the next review match all ids again.
    pub(crate) fn invalidate(&mut self) {
        (self.matched, self.comparison) = (None, None);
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
        self.review.revision += u64::from(self.review.has_failed != reviewed.is_err());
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
        dataset: DatasetId,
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
        let issuer = self.store.issuer(dataset)?;
        let mut pending = self.review.amendments.patients().filter_map(|id| issuer.number(id));
        let awaits_batch = pending.any(|number| members.contains(number));
        if awaits_batch || self.is_stopped((dataset, members), grant, tip, true)? {
            return held("custodian.unresolved_refusals");
        }
        Ok(())
    }

    /// Keeps the `members` whom no unresolved refusal concerns. It fails only for a hold that may
    /// be about anybody: otherwise the failure would tell whether a held patient is among them.
    pub(crate) fn unheld(
        &self,
        dataset: DatasetId,
        grant: &Grant,
        tip: Tip,
        mut members: BTreeSet<String>,
    ) -> Result<BTreeSet<String>, JobError> {
        self.check_holds(dataset, grant, tip, &BTreeSet::new())?;
        if !matches!(grant.terms.consent, ConsentMode::Waiver { .. }) {
            let rule = Eligibility::new(grant, self.ledger.organisation(), tip);
            let holds = self.review.holds.iter().filter(|hold| hold.may_deny(dataset, &rule));
            let held =
                holds.flat_map(|hold| &hold.patients).chain(self.review.amendments.patients());
            let issuer = self.store.issuer(dataset)?;
            for number in held.filter_map(|id| issuer.number(id)) {
                members.remove(number);
            }
        }
        Ok(members)
    }

    /// All ids of the patients who have refused any use, or whom a hold on the dataset concerns.
    /// It fails while a refusal may be about anybody.
    pub(crate) fn refusing_ids(&self, dataset: DatasetId) -> Result<BTreeSet<String>, JobError> {
        let held = |name: &str| Err(Reason::Held { name: name.to_owned() }.into());
        if self.review.has_failed {
            return held("custodian.register_incomplete");
        }
        if self.has_unlinked_refusal()? {
            return held("custodian.unlinked_denials");
        }
        let holds =
            Vec::from_iter(self.review.holds.iter().filter(|hold| hold.may_refuse(dataset)));
        let is_about_anybody = holds.iter().any(|hold| hold.patients.is_empty());
        if is_about_anybody || !self.store.lost_changes()?.is_empty() {
            return held("custodian.unresolved_refusals");
        }

        let mut ids = self.ids_with_refusals().map_err(super::duties::hold)?;
        ids.extend(holds.iter().flat_map(|hold| &hold.patients).cloned());
        Ok(ids)
    }

    /// The ids on the forms and handles that refuse something now, and their persons' other ids.
    fn ids_with_refusals(&self) -> Result<BTreeSet<String>, RegisterError> {
        let mut ties = self.store.ties()?;
        ties.extend(self.store.extra_ties()?);
        let signed = self.signed_refusals(&ties)?;
        let mut ids = BTreeSet::from_iter(signed.into_iter().map(|refusal| refusal.id));

        if let Some(database) = Database::open(&self.settings.folder)? {
            let now_ms = self.ledger.tip()?.time_ms;
            for id in &self.review.refusers {
                let all = database.decisions(id, self.review.batch)?;
                let mut refusals =
                    all.iter().filter(|decision| decision.kind.effect() == Effect::Deny);
                if refusals.any(|refusal| refusal.is_in_force(&all, now_ms)) {
                    ids.insert(id.clone());
                }
            }
        }

        let typed: BTreeSet<&str> = ids.iter().map(String::as_str).collect();
        let (refusers, _) = self.find_refusers(&typed, std::iter::empty())?;
        ids.extend(refusers.into_values().flat_map(|refuser| refuser.person.numbers));
        Ok(ids)
    }

    /// Whether a hold concerns a posted version of a release. That about a single patient cannot be
    /// suspended, only ended, so a hold must name them.
    pub(crate) fn holds_posted(
        &mut self,
        dataset: DatasetId,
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
        let is_held = self.is_stopped((dataset, &members), grant, tip, is_cohort)?;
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
        (dataset, members): (DatasetId, &BTreeSet<String>),
        grant: &Grant,
        tip: Tip,
        by_anybody: bool,
    ) -> Result<bool, CustodianError> {
        // Treatment that a patient has signed for does not wait for the form of an unknown person.
        let ask = &grant.request.ask;
        let is_own_care = grant.terms.consent == ConsentMode::Required
            && ask.subject != Subject::Cohort
            && ask.purposes.iter().all(|purpose| purpose.is_within(Purpose::ClinicalCare));
        let rule = Eligibility::new(grant, self.ledger.organisation(), tip);
        let issuer = self.store.issuer(dataset)?;
        Ok(self.review.holds.iter().any(|hold| {
            let mut numbers = hold.patients.iter().filter_map(|id| issuer.number(id));
            let is_about_anybody = hold.patients.is_empty() && by_anybody && !is_own_care;
            (is_about_anybody || numbers.any(|number| members.contains(number)))
                && hold.may_deny(dataset, &rule)
        }))
    }

    fn try_review(&mut self) -> Result<(), RegisterError> {
        // Matching reads every dataset, which few new handles need.
        if self.store.has_other_spellings(&self.review.invited)? {
            self.review.matched = None;
        }
        self.review.invited.clear();

        // Read first, so that a change during the review causes another one.
        let inputs = self.review_inputs()?;
        let database = Database::open(&self.settings.folder)?;
        let is_indexed = self.review.matched.as_ref() == Some(&inputs)
            || self.update_index(database.as_ref())?;
        if let Some(database) = &database {
            self.read_new_forms(database)?;
        }
        if self.review.matched.as_ref() != Some(&inputs) {
            let comparison = match self.review.comparison.take() {
                Some((state, comparison)) if state == inputs.index => comparison,
                _ => self.compare_datasets()?,
            };
            self.match_ids(database.as_ref(), &comparison)?;
            // A dataset that could not be indexed is compared when it has been.
            self.review.comparison = is_indexed.then(|| (inputs.index.clone(), comparison));
            self.review.has_gaps |= !is_indexed;
            self.review.matched = Some(inputs);
            self.review.revision += 1;
        }
        database.map_or(Ok(()), |database| self.record_amendments(&database))
    }

    /// Brings the patient index up to date. Returns whether it is complete.
    fn update_index(&mut self, database: Option<&Database>) -> Result<bool, RegisterError> {
        let is_complete = self.review.is_read_only || self.index_persons()?;
        let (duplicates, links) = (self.store.duplicate_records()?, self.store.declared_links()?);
        let columns = self.store.column_checksum()?;
        if duplicates != self.review.duplicates
            || columns != self.review.columns
            || self.review.links.as_ref() != Some(&links)
        {
            if let Some(database) = database {
                self.review.amendments.retract_unlinked(database, &links)?;
            }
            // Forms that were read as two people's may narrow each other, or count for both.
            (self.review.duplicates, self.review.batch) = (duplicates, 0);
            (self.review.links, self.review.columns) = (Some(links), columns);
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
        let mut datasets = Vec::new();
        for (settings, _) in self.datasets.values() {
            let version = self.store.versions(settings.label)?.last().map(|last| last.0);
            datasets.push((version, Declaration::read(&self.settings.plans, settings.label).ok()));
        }
        Ok(Inputs {
            refused_at,
            index: IndexState { datasets, hold_revision: self.store.hold_revision()? },
            unlinked_denials: self.recovery.denials.len(),
        })
    }

    /// Reads the patients of the posted batches that are new to the review.
    fn read_new_forms(&mut self, database: &Database) -> Result<(), RegisterError> {
        let posted = self.posted_register()?.map_or(0, |posted| posted.version);
        let batch = database.last_batch(posted)?.map_or(0, |last| last.batch);
        if batch < self.review.batch {
            // The register was restored from a backup.
            let Review { is_read_only, revision, .. } = self.review;
            self.review = Review { is_read_only, revision, ..Review::default() };
            self.update_index(Some(database))?;
        }
        if batch == self.review.batch {
            return Ok(());
        }
        let tied = self.store.tied_patients()?;
        let (review, mut narrowed) = (&mut self.review, Vec::new());
        let (mut duplicates, mut changed) = (Vec::new(), Vec::new());
        database.changed(review.batch, batch, |Person { id, decisions, batches, .. }| {
            for (later, earlier) in narrowings(&decisions, &batches) {
                narrowed.push((id.clone(), decisions[later].clone(), decisions[earlier].clone()));
            }
            if review.duplicates.contains(&id) {
                duplicates.push(id.clone());
            }
            if review.columns.is_some() {
                changed.push(id.clone());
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
                self.review.amendments.add(&id, later.supersede(&earlier), &id);
            }
        }
        for id in changed {
            let Review { links, amendments, is_read_only, .. } = &mut self.review;
            if let Some(patients) = links.as_ref().and_then(|links| links.get(&id)) {
                amendments.copy_consents(
                    (&self.store, database),
                    (&id, batch),
                    patients,
                    *is_read_only,
                )?;
            }
            // Decisions under a dataset's own number, which are rare, meet those under its others.
            for owner in self.store.column_owners(&id)? {
                if tied.contains(&owner) || !database.forms(&owner, batch)?.is_empty() {
                    duplicates.push(id);
                    break;
                }
            }
        }
        for id in duplicates {
            for (patient, ending, source) in self.narrow_across_numbers(id, database, batch)? {
                self.review.amendments.add(&patient, ending, &source);
            }
        }
        self.review.batch = batch;
        self.review.revision += 1;
        Ok(())
    }

    /// Finds the person of every refusal, and updates the holds.
    fn match_ids(
        &mut self,
        database: Option<&Database>,
        comparison: &Comparison,
    ) -> Result<(), RegisterError> {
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
        let (former, mut respelt) = (self.store.former_spellings(&spellings)?, Vec::new());
        for (tie, typed) in ties.iter().zip(&tied) {
            let present = self.patient_ids(typed, &spellings)?;
            let earlier = present.iter().filter_map(|id| former.get(id)).flatten();
            let others = present.iter().chain(earlier).filter(|id| *id != typed).cloned();
            respelt.extend(others.map(|id| (tie.patient.as_str(), id)));
        }
        if !self.review.is_read_only {
            self.store.add_spellings(&respelt)?;
        }
        let mut unresolved = Unresolved::default();
        if let Some(database) = database {
            self.match_forms(database, (&refusers, comparison), &mut unresolved)?;
        }
        self.match_handles(&signed, (&refusers, comparison), &mut unresolved)?;
        // A row that is not recorded yet may be a refusal, and must be looked up like one.
        let rows = stored.iter().filter(|hold| !hold.is_from_review());
        for typed in rows.filter_map(|hold| hold.patient.as_ref()) {
            let ids = refusers[typed].person.numbers.iter().chain([typed]).map(String::as_str);
            for gap in comparison.unsearchable(&self.store, ids)? {
                unresolved.add_gap(&gap, typed, &[]);
            }
        }
        self.review.has_gaps = !spellings.is_complete();
        let raised = self.raise_holds(unresolved, (&refusers, comparison), &spellings)?;
        Ok(self.update_holds(stored, raised, &refusers)?)
    }

    fn signed_refusals<'a>(&self, ties: &'a [Tie]) -> Result<Vec<SignedRefusal<'a>>, LedgerError> {
        let height = self.ledger.tip()?.height;
        let ledger = prefetch(&self.ledger, ties.iter().map(|tie| tie.handle))?;
        let mut found = Vec::new();
        for tie in ties {
            let denies = has_denial(&ledger, tie.handle, height)?;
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
        (refusers, comparison): (&Refusers, &Comparison),
        unresolved: &mut Unresolved,
    ) -> Result<(), RegisterError> {
        let (now_ms, batch) = (self.ledger.tip()?.time_ms, self.review.batch);
        let splits = Splits::read(&self.store, refusers)?;
        self.review.amendments.retract_split((database, batch), &splits)?;
        for typed in &self.review.refusers {
            let Refuser { person, is_found, .. } = &refusers[typed];
            let others = || person.numbers.iter().filter(|id| *id != typed);
            let ids = others().chain([typed]).map(String::as_str);
            let unsearchable = comparison.unsearchable(&self.store, ids)?;
            if *is_found
                && others().chain(&person.possible).next().is_none()
                && unsearchable.is_empty()
            {
                continue;
            }
            let (mut all, copies) = (database.decisions(typed, batch)?, database.copies(typed)?);
            all.retain(|decision| !self.review.amendments.retracts(typed, decision));
            // INVARIANT: wherever the consents under an id count, so do its refusals.
            let declared = self.store.declared_patients(typed)?;
            let refusals = all.iter().filter(|decision| decision.kind.effect() == Effect::Deny);
            for refusal in refusals.filter(|refusal| refusal.is_in_force(&all, now_ms)) {
                let provision = &refusal.provision;
                // One from another hospital has its exact id, though the patient may have left.
                if !is_found && refusal.form != super::linked::FORM {
                    unresolved.unknown.entry(typed.clone()).or_default().push(provision.clone());
                }
                let copy = copies.iter().find(|copy| copy.decision == *refusal);
                let source = copy.map_or(typed, |copy| &copy.source);
                for id in others() {
                    if !splits.separate(source, id)? {
                        self.review.amendments.add(id, refusal.clone(), source);
                    } else if declared.contains(id) {
                        self.review.amendments.add(id, refusal.clone(), typed);
                    }
                }
                for gap in &unsearchable {
                    unresolved.add_gap(gap, typed, std::slice::from_ref(provision));
                }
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
        (refusers, comparison): (&Refusers, &Comparison),
        unresolved: &mut Unresolved,
    ) -> Result<(), CustodianError> {
        let (has_register, mut aliases) = (self.posted_register()?.is_some(), Vec::new());
        for SignedRefusal { tie, id, refusals } in signed {
            let Refuser { person, is_found, .. } = &refusers[id];
            if !is_found && (has_register || refusals.is_empty()) {
                unresolved.unknown.insert(id.clone(), Vec::new());
            }
            let others = person.numbers.iter().filter(|other| *other != id);
            aliases.extend(others.map(|other| (tie.patient.as_str(), other.clone())));
            for number in &person.possible {
                unresolved.add_duplicate(number, id, refusals);
            }
            let ids = person.numbers.iter().chain([id]).map(String::as_str);
            for gap in comparison.unsearchable(&self.store, ids)? {
                unresolved.add_gap(&gap, id, refusals);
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
        (refusers, comparison): (&Refusers, &Comparison),
        spellings: &Spellings,
    ) -> Result<Vec<(Hold, Reach)>, CustodianError> {
        let (dismissed, strangers) = (self.store.dismissed_holds()?, self.store.strangers()?);
        let mut raised = self.hold_shared_numbers(comparison, &dismissed)?;
        raised.extend(self.hold_unsearchable(unresolved.unsearchable, &dismissed)?);
        for (typed, refusals) in unresolved.unknown {
            let hold = Hold::new(HoldCause::UnknownPatient, Some(&typed), "");
            if !dismissed.contains(&hold.id) {
                raised.push((hold, Reach::new(BTreeSet::new(), refusals)));
            }
        }
        for ([number, typed], refusals) in unresolved.duplicates {
            let mut own = refusers[&typed].person.numbers.iter().chain(std::iter::once(&typed));
            if own.any(|own| strangers.contains(&[number.clone(), own.clone()])) {
                continue;
            }
            let hold = Hold::new(HoldCause::PossibleDuplicate, Some(&number), &typed);
            let patients = self.record_numbers(self.store.person([number])?.numbers, spellings)?;
            raised.push((Hold { refuser: Some(typed), ..hold }, Reach::new(patients, refusals)));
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
        // A hold that names other ids than before is stored again.
        let unchanged: HashMap<&str, &Hold> =
            earlier.iter().map(|it| (it.id.as_str(), it)).collect();
        added.retain(|hold| {
            unchanged.get(hold.id.as_str()) != Some(&hold) || !ended.remove(hold.id.as_str())
        });
        for hold in &of_rows {
            let patients = match hold.patient.as_ref().map(|typed| &refusers[typed]) {
                Some(Refuser { person, is_found: true, .. }) => &person.numbers | &person.possible,
                _ => BTreeSet::new(),
            };
            reaches.push(Reach::new(patients, Vec::new()));
        }
        if !self.review.is_read_only {
            self.store.replace_holds(&Vec::from_iter(ended), &added)?;
        }
        self.review.holds = reaches;
        self.review.held.clear();
        Ok(())
    }

    /// Stores and posts the changes that the register lacks.
    fn record_amendments(&mut self, database: &Database) -> Result<(), RegisterError> {
        self.review.amendments.drop_done(database, self.review.batch)?;
        if self.review.amendments.is_empty() || self.review.is_read_only {
            return Ok(());
        }
        if self.post_batch(|batch| self.review.amendments.write(batch))? {
            self.review.amendments = Amendments::default();
        }
        Ok(())
    }

    /// Stores and posts a batch of the custodian's own. Returns whether the ledger has it.
    pub(super) fn post_batch(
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
