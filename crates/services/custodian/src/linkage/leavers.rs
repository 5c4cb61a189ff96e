//! Finds the patients who have left a linked study by a decision at this hospital.
//!
//! | the patient refuses a release of the study, and | the other hospitals |
//! |---|---|
//! | was in one of its versions | are told, since half a person falsifies the study |
//! | has a decision that names the study | are told |
//! | neither | learn nothing: the patient only takes no part here |
//!
//! What other hospitals have reported does not count, or two of them would keep each other's
//! patient out for ever.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use medveil_deid_core::cell::identity;
use medveil_ledger::state::consent::{Answer, Consent};
use medveil_ledger::state::coverage::Withdrawals;
use medveil_ledger::state::patient::Patient;
use medveil_ledger::vocabulary::provision::study_tag;
use medveil_ledger::vocabulary::{Effect, StudyId};
use medveil_ledger::{AccountId, ConsentId, Digest};

use super::evaluations::Evaluations;
use super::identities;
use super::releases::Participation;
use super::tokens::LinkedRelease;
use crate::custodian::Custodian;
use crate::eligibility::{Eligibility, Forms, prefetch};
use crate::error::{CustodianError, JobError};
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, LedgerError, Reader, latest};
use crate::progress::Progress;
use crate::record_patients::RecordPatients;
use crate::recovery::held;
use crate::vault::Vault;

const DAY_MS: u64 = 86_400_000;

/// The pause after a failed search, which may have read a whole dataset.
const RETRY_INTERVAL: Duration = Duration::from_secs(30);

/// A patient's handle, with its salt.
type Handle = (AccountId, Digest);

/// The last search for the leavers of a release.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Search {
    /// It has seen the refusals up to this height, and this version of the release.
    Done {
        changed_at: u64,
        version: u64,
    },
    Failed {
        retry_at: Instant,
    },
}

/// What a patient's own decisions say about a release.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Standing {
    Admitted,
    /// A consent is missing, or has expired.
    Silent,
    Refuses,
}

/// The record numbers of the patients whose standing has changed.
#[derive(Default)]
struct Changes {
    /// With the day of each refusal.
    left: BTreeMap<String, u64>,
    /// Those of `left` who have a decision that names the study.
    by_name: BTreeSet<String>,
    returned: BTreeMap<String, u64>,
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Brings the lists up to date that the other hospitals of linked studies ask for.
    pub(crate) fn note_study_leavers(&mut self) -> Result<(), CustodianError> {
        for part in self.participations()? {
            let (id, own) = (part.release.id, self.ledger.organisation());
            let changed_at = self.changed_at(&part.grant, own, Withdrawals::All)?;
            let done = Search::Done { changed_at, version: part.version };
            let may_have_refusals = match self.linkage.searches.get(&id) {
                Some(Search::Failed { retry_at }) if Instant::now() < *retry_at => continue,
                last => last != Some(&done),
            };
            if !may_have_refusals && !self.linkage.has_new_decisions {
                continue;
            }

            let fault = match self.search_leavers(&part, may_have_refusals) {
                Ok(()) => {
                    self.linkage.searches.insert(id, done);
                    continue;
                }
                Err(JobError::Reason(reason)) => reason.to_string(),
                Err(JobError::Error(error @ CustodianError::File { .. })) => error.to_string(),
                Err(JobError::Error(error)) => return Err(error),
            };
            let retry_at = Instant::now() + RETRY_INTERVAL;
            let last = self.linkage.searches.insert(id, Search::Failed { retry_at });
            if !matches!(last, Some(Search::Failed { .. })) {
                tracing::warn!(release = %id, fault, "cannot pass on all withdrawals yet");
            }
        }
        self.linkage.has_new_decisions = false;
        Ok(())
    }

    /// Without new refusals, only those who have left are examined.
    fn search_leavers(
        &self,
        part: &Participation,
        may_have_refusals: bool,
    ) -> Result<(), JobError> {
        let (id, leavers) = (part.release.id, self.store.study_leavers(part.release)?);
        if leavers.is_empty() && !may_have_refusals {
            return Ok(());
        }
        if part.version > 0 && !self.store.has_tokens(id)? {
            self.recover_tokens(part)?;
        }
        let Changes { left, by_name, returned } =
            self.changes_of_standing(part, &leavers, may_have_refusals)?;
        self.store.set_left(id, true, &left)?;

        let mut undelivered = BTreeSet::new();
        for number in by_name {
            if !self.store.has_token(id, &number)? {
                undelivered.insert(number);
            }
        }
        if !returned.is_empty() {
            // A restore may have lost whose denial a handle holds.
            self.check_denials_linked(&part.grant, self.ledger.tip()?.height)?;
            self.store.set_left(id, false, &returned)?;
        }
        if !undelivered.is_empty() {
            self.evaluate_tokens(part.release, &undelivered)?;
            self.store.set_left(id, true, &left)?;
        }
        Ok(())
    }

    fn changes_of_standing(
        &self,
        Participation { release, grant, .. }: &Participation,
        leavers: &BTreeSet<String>,
        with_refusers: bool,
    ) -> Result<Changes, JobError> {
        let (tip, issuer) = (self.ledger.tip()?, self.store.issuer(release.dataset)?);
        let rule = Eligibility::new(grant, self.ledger.organisation(), tip);
        let mut ids = BTreeSet::from_iter(leavers.iter().map(|it| issuer.id(it).into_owned()));
        let forms = self.own_forms(&rule, &ids, with_refusers)?;
        let objectors = self.other_objectors(grant, tip.height)?;
        let mut handles = BTreeMap::<String, Vec<Handle>>::new();
        for tie in self.store.admitting_ties()? {
            let id = identity(&tie.patient).into_owned();
            if with_refusers || ids.contains(&id) {
                handles.entry(id).or_default().push((tie.handle, tie.salt));
            }
        }
        for (id, handle) in &objectors {
            handles.entry(id.clone()).or_default().push(*handle);
        }
        ids.extend(forms.keys().chain(handles.keys()).cloned());

        let ledger = prefetch(&self.ledger, handles.values().flatten().map(|(handle, _)| *handle))?;
        let (today_ms, no_forms) = (day_of(tip.time_ms), Forms::only(Answer::Silent));
        let mut changes = Changes::default();
        for id in &ids {
            let Some(number) = issuer.number(id) else { continue };
            let forms = forms.get(id).unwrap_or(&no_forms);
            let handles = handles.get(id).map_or(&[][..], Vec::as_slice);
            let standing = match objectors.contains_key(id) {
                true => Standing::Refuses,
                false => standing(&rule, &ledger, handles, forms)?,
            };
            match (standing, leavers.contains(number)) {
                (Standing::Admitted, true) => {
                    changes.returned.insert(number.to_owned(), today_ms);
                }
                (Standing::Refuses, false) => {
                    changes.left.insert(number.to_owned(), day_of_refusal(forms, tip.time_ms));
                    if names_study(&ledger, handles, forms, release.study)? {
                        changes.by_name.insert(number.to_owned());
                    }
                }
                _ => {}
            }
        }
        Ok(changes)
    }

    /// Finds the tokens of a posted version that was made before an upgrade.
    fn recover_tokens(&self, part: &Participation) -> Result<(), JobError> {
        let LinkedRelease { id, dataset, study } = part.release;
        let progress = Progress::new(part.request, dataset);
        let inputs = self.inputs_before((id, part.version + 1), &progress)?;
        let (_, key) = self.dataset(dataset)?;
        let evaluations = Evaluations::open(&self.settings.folder, dataset, &key, study)?;
        let members = self.store.members(id, part.version)?;
        let tokens = members.iter().map(|number| {
            (number, inputs.get(number).and_then(|input| evaluations.token(input.as_ref()?)))
        });
        Ok(self.store.set_tokens(part.release, tokens)?)
    }

    /// Has the members evaluate patients who were never delivered. They do not see identities.
    fn evaluate_tokens(
        &self,
        release: LinkedRelease,
        numbers: &BTreeSet<String>,
    ) -> Result<(), JobError> {
        let LinkedRelease { dataset, study, .. } = release;
        if !self.may_act()? {
            return Err(held("authority.organisation_frozen").into());
        }
        let ((settings, key), (_, source)) = (self.dataset(dataset)?, self.current(dataset)?);
        let patients = RecordPatients::read(&source, &settings.patient)?;
        let files = source.files.iter().zip(&source.schema);
        let identities = identities::of_source(files, &patients, numbers)?;
        let mut evaluations = Evaluations::open(&self.settings.folder, dataset, &key, study)?;
        let new = evaluations.missing(&identities);
        if !new.is_empty() {
            self.evaluate(study, &new, &key, &mut evaluations)?;
        }
        Ok(self.store.set_tokens(release, evaluations.tokens(&identities))?)
    }
}

/// The day of a date, but tomorrow at the latest: a local date may be a day ahead of the ledger's.
pub(crate) fn credible_day(date_ms: u64, now_ms: u64) -> u64 {
    day_of(date_ms.min(now_ms + DAY_MS))
}

/// The day on which the others take a refusal as given. It reveals no earlier date.
fn day_of_refusal(forms: &Forms, now_ms: u64) -> u64 {
    let refusals = forms.decisions.iter().filter(|form| form.kind.effect() == Effect::Deny);
    credible_day(refusals.map(|form| form.date_ms).fold(now_ms, u64::max), now_ms)
}

const fn day_of(time_ms: u64) -> u64 {
    time_ms - time_ms % DAY_MS
}

fn standing(
    rule: &Eligibility<'_>,
    ledger: &dyn Reader,
    handles: &[Handle],
    forms: &Forms,
) -> Result<Standing, LedgerError> {
    let mut standing = Standing::Admitted;
    let ties = handles.iter().copied().map(Some).chain(handles.is_empty().then_some(None));
    for tie in ties {
        if rule.admits(ledger, tie, forms)? {
            continue;
        }
        // A handle refuses if it would beat a consent on paper.
        if forms.answer == Answer::Denied
            || !rule.admits(ledger, tie, &Forms::only(Answer::Permitted))?
        {
            return Ok(Standing::Refuses);
        }
        standing = Standing::Silent;
    }
    Ok(standing)
}

/// Whether a form or a signed decision of the patient is about this very study.
fn names_study(
    ledger: &dyn Reader,
    handles: &[Handle],
    forms: &Forms,
    study: Digest,
) -> Result<bool, LedgerError> {
    if forms.decisions.iter().any(|form| form.provision.study == Some(study)) {
        return Ok(true);
    }
    for (handle, salt) in handles {
        let tag = Some(study_tag(&StudyId(study.0), salt));
        let given = latest::<Patient>(ledger, handle)?.map_or(0, |found| found.value.consents);
        for id in (1..=given).map(|number| ConsentId::derive(ledger.chain(), *handle, number)) {
            let Some(consent) = latest::<Consent>(ledger, &id)? else { continue };
            if consent.value.provisions.iter().any(|provision| provision.study == tag) {
                return Ok(true);
            }
        }
    }
    Ok(false)
}
