//! Decides whether a patient may be in a release. The patient's consents must permit it in the
//! state after a height, by the ledger's own rule.

use medveil_ledger::decision::is_in_cohort;
use medveil_ledger::state::Record as _;
use medveil_ledger::state::consent::{Answer, Consent};
use medveil_ledger::state::patient::Patient;
use medveil_ledger::state::register::{Register, signatures_key};
use medveil_ledger::state::request::{Obligations, Request, Subject};
use medveil_ledger::terms::{ConsentMode, Terms};
use medveil_ledger::vocabulary::provision::study_tag;
use medveil_ledger::vocabulary::{Provision, Purpose, Use};
use medveil_ledger::{AccountId, ConsentId, Digest, OrganisationId, Versioned};
use medveil_protocol::choices::{Case, History, Ruling, revocations};
use medveil_protocol::register::{self, RecordedDecision};

use crate::grant::Grant;
use crate::ledger::{LedgerError, Prefetched, Reader, Tip, at, latest, version};

/// The conditions for patients of a release: a granted request, and the height at which consents
/// are read.
pub(crate) struct Eligibility<'a> {
    pub(crate) request: &'a Request,
    pub(crate) terms: &'a Terms,
    pub(crate) obligations: &'a Obligations,
    /// The owner of the dataset.
    pub(crate) owner: OrganisationId,
    /// Consents are read from the state after this height.
    pub(crate) height: u64,
    /// The time of the block at that height.
    pub(crate) time_ms: u64,
}

/// What a patient's recorded forms say about a use.
pub(crate) struct Forms {
    pub(crate) answer: Answer,
    /// The decisions. They may be left out for a patient without a handle.
    pub(crate) decisions: Vec<RecordedDecision>,
    pub(crate) arrival: Arrival,
}

/// When forms were recorded. This orders a form and a signed consent of the same day.
pub(crate) enum Arrival {
    /// The batch of each decision.
    Batches(Vec<u64>),
    /// An auditor sees no batches, and assumes that they came before every signed consent.
    Before,
    /// The same, assuming that they came after.
    After,
}

impl Forms {
    /// An answer without the decisions behind it.
    pub(crate) const fn only(answer: Answer) -> Self {
        Self { answer, decisions: Vec::new(), arrival: Arrival::After }
    }
}

/// Whether the release also has the records without a patient, for which nobody can consent.
pub(crate) fn includes_everyone(request: &Request, terms: &Terms) -> bool {
    request.ask.subject == Subject::Cohort && matches!(terms.consent, ConsentMode::Waiver { .. })
}

impl<'a> Eligibility<'a> {
    /// The conditions of a grant in the state after a block.
    pub(crate) fn new(grant: &'a Grant, owner: OrganisationId, tip: Tip) -> Self {
        let Grant { request, terms, obligations, .. } = grant;
        Self { request, terms, obligations, owner, height: tip.height, time_ms: tip.time_ms }
    }

    /// Whether a patient may be in the release. A patient has no consents without a handle, or if
    /// the handle was not on the ledger at that height. Their forms count where no signed consent
    /// decides, and they overrule an earlier signed permission (REG-5).
    pub(crate) fn admits(
        &self,
        ledger: &dyn Reader,
        tie: Option<(AccountId, Digest)>,
        forms: &Forms,
    ) -> Result<bool, LedgerError> {
        self.admits_reading(ledger, tie, forms, |consents| consents)
    }

    /// Like [`Self::admits`], with the open consents as `read` makes them out.
    pub(crate) fn admits_reading(
        &self,
        ledger: &dyn Reader,
        tie: Option<(AccountId, Digest)>,
        forms: &Forms,
        read: impl FnOnce(Vec<Consent>) -> Vec<Consent>,
    ) -> Result<bool, LedgerError> {
        let (mut consents, mut tag) = (Vec::new(), None);
        if let Some((handle, salt)) = tie {
            tag = self.tag(salt);
            let patient = at::<Patient>(ledger, &handle, self.height)?;
            if let Some(patient) =
                patient.filter(|patient| patient.value.organisation == self.owner)
            {
                for number in &patient.value.open {
                    let id = ConsentId::derive(ledger.chain(), handle, *number);
                    consents.extend(
                        at::<Consent>(ledger, &id, self.height)?.map(|consent| consent.value),
                    );
                }
            }
        }
        let consents = read(consents);
        let history = OnLedger { rule: self, ledger, handle: tie.map(|tie| tie.0), forms };
        let ruling = self.with_use(tag, |used| {
            let case = Case {
                used,
                study: self.terms.study,
                needs_consent: self.terms.consent == ConsentMode::Required,
                consents: &consents,
                forms: &forms.decisions,
                recorded: forms.answer,
            };
            case.decide(&history)
        })?;
        let signed = match ruling {
            Ruling::Recorded => return Ok(true),
            Ruling::Refused | Ruling::Revoked => return Ok(false),
            Ruling::Signed(_) | Ruling::Objected(_) => consents.as_slice(),
            Ruling::Silent => &[],
        };
        Ok(is_in_cohort(self.request, self.terms, self.obligations, signed, self.time_ms, tag))
    }

    /// Whether a refusal on a form, or a signed denial without its study, would deny the use.
    pub(crate) fn is_denied_by(&self, refusal: &Provision) -> bool {
        let study = self.terms.study.map_or([0; 32], |study| study.0);
        self.with_use(Some(Digest(study)), |used| refusal.denies(used))
    }

    /// The owner's register at the height of the selection, unless consent is waived.
    pub(crate) fn register(
        &self,
        ledger: &dyn Reader,
    ) -> Result<Option<Versioned<Register>>, LedgerError> {
        match self.terms.consent {
            ConsentMode::Waiver { .. } => Ok(None),
            _ => at(ledger, &self.owner, self.height),
        }
    }

    /// The function that gives the answer of a patient's recorded decisions.
    pub(crate) fn recorded(
        &self,
        ledger: &dyn Reader,
    ) -> Result<impl Fn(&[RecordedDecision]) -> Answer, LedgerError> {
        let needs_signature = self.request.ask.subject != Subject::Cohort
            || ledger.get(&signatures_key(&self.request.ask.contract))?.is_some();
        Ok(move |decisions: &[RecordedDecision]| {
            match self.with_use(None, |used| register::answer(decisions, used, self.terms.study)) {
                Answer::Permitted if needs_signature => Answer::Silent,
                answer => answer,
            }
        })
    }

    fn tag(&self, salt: Digest) -> Option<Digest> {
        let study = self.terms.study.filter(|_| salt != crate::recovery::UNKNOWN_SALT);
        study.map(|study| study_tag(&study, &salt))
    }

    fn with_use<T>(&self, study: Option<Digest>, check: impl FnOnce(&Use<'_>) -> T) -> T {
        let Request { ask, organisation, role, .. } = self.request;
        let purposes: Vec<Purpose> = ask.purposes.iter().copied().collect();
        check(&Use {
            purposes: &purposes,
            recipient: *organisation,
            role: *role,
            classes: &ask.classes,
            commercial: ask.commercial,
            study,
            from_ms: self.time_ms,
            until_ms: self.obligations.until_ms,
        })
    }
}

/// The history of one patient, which is read only where it decides.
struct OnLedger<'a> {
    rule: &'a Eligibility<'a>,
    ledger: &'a dyn Reader,
    handle: Option<AccountId>,
    forms: &'a Forms,
}

impl History for OnLedger<'_> {
    type Error = LedgerError;

    fn earlier_forms(&self, consent: &Consent) -> Result<Vec<bool>, LedgerError> {
        let signed_ms = self.ledger.time_ms(consent.since)?;
        let before = consent.since.saturating_sub(1);
        let register = at::<Register>(self.ledger, &self.rule.owner, before)?;
        let last_batch = register.map_or(0, |register| register.version);
        let was_recorded = |index: usize| match &self.forms.arrival {
            Arrival::Batches(batches) => batches[index] <= last_batch,
            Arrival::Before => true,
            Arrival::After => false,
        };
        let forms = self.forms.decisions.iter().enumerate();
        Ok(forms.map(|(index, form)| form.precedes(signed_ms, was_recorded(index))).collect())
    }

    fn revoked(&self) -> Result<Vec<Provision>, LedgerError> {
        self.handle.map_or(Ok(Vec::new()), |handle| revoked(self.ledger, handle, self.rule.height))
    }
}

/// The original permissions of the consents that a patient has withdrawn or narrowed up to a
/// height, as denials without an end.
pub(crate) fn revoked(
    ledger: &dyn Reader,
    handle: AccountId,
    height: u64,
) -> Result<Vec<Provision>, LedgerError> {
    let given = at::<Patient>(ledger, &handle, height)?.map_or(0, |found| found.value.consents);
    let mut denials = Vec::new();
    for id in (1..=given).map(|number| ConsentId::derive(ledger.chain(), handle, number)) {
        if at::<Consent>(ledger, &id, height)?.is_some_and(|consent| consent.version > 1)
            && let Some(first) = version::<Consent>(ledger, &id, 1)?
        {
            denials.extend(revocations(&first.value));
        }
    }
    Ok(denials)
}

/// Reads everything that [`Eligibility::admits`] needs for these handles at once.
pub(crate) fn prefetch<'a>(
    ledger: &'a dyn Reader,
    handles: impl Iterator<Item = AccountId> + Clone,
) -> Result<Prefetched<'a>, LedgerError> {
    let mut all = Prefetched::new(ledger);
    all.load(handles.clone().map(|handle| Patient::head_key(&handle)))?;
    let mut consents = Vec::new();
    for handle in handles {
        let Some(patient) = latest::<Patient>(&all, &handle)? else { continue };
        let ids = patient.value.open.iter();
        consents.extend(
            ids.map(|number| {
                Consent::head_key(&ConsentId::derive(ledger.chain(), handle, *number))
            }),
        );
    }
    all.load(consents)?;
    Ok(all)
}
