//! A recorded decision, and the rule that combines those of one patient.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_ledger::Digest;
use medveil_ledger::state::consent::{Answer, Consent};
use medveil_ledger::vocabulary::provision::is_narrower;
use medveil_ledger::vocabulary::{Effect, Provision, StudyId, Use};
use serde::{Deserialize, Serialize};

use crate::message::messages;

const HOUR_MS: u64 = 3_600_000;

/// The kind of a recorded decision.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize,
)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum DecisionKind {
    /// Permits uses.
    Consent,
    /// Forbids uses, also against a later and broader consent.
    Objection,
    /// Forbids uses until the patient consents again.
    Withdrawal,
    /// A consent that is an exception to an objection on the same form.
    Exception,
    /// Withdraws a consent in favour of a narrower one, which may be of the same day.
    Superseded,
}

impl DecisionKind {
    /// Whether it permits or denies.
    pub const fn effect(self) -> Effect {
        match self {
            Self::Consent | Self::Exception => Effect::Permit,
            Self::Objection | Self::Withdrawal | Self::Superseded => Effect::Deny,
        }
    }
}

messages! {
    /// A patient's decision on a form, as the hospital recorded it.
    #[derive(PartialEq, Eq, BorshSerialize, BorshDeserialize)]
    pub struct RecordedDecision {
        pub kind: DecisionKind,
        /// The form's date, as midnight UTC in milliseconds since 1970.
        pub date_ms: u64,
        /// The form's version.
        pub form: String,
        /// The form's SHA-256.
        pub digest: Digest,
        /// The uses concerned. Its `study` is an id, without a salt.
        pub provision: Provision,
    }
}

impl RecordedDecision {
    /// Whether this consent takes precedence over an objection or withdrawal.
    fn lifts(&self, refusal: &Self) -> bool {
        if refusal.kind == DecisionKind::Superseded {
            return self.date_ms > refusal.date_ms
                || self.date_ms == refusal.date_ms && !refusal.is_within(self);
        }
        let is_exception = (self.kind, refusal.kind)
            == (DecisionKind::Exception, DecisionKind::Objection)
            && (self.digest, self.date_ms) == (refusal.digest, refusal.date_ms);
        (self.date_ms > refusal.date_ms || is_exception)
            && (refusal.kind == DecisionKind::Withdrawal || self.is_within(refusal))
    }

    /// Whether this consent replaces another of the same scope: it is later, or ends sooner.
    fn replaces(&self, other: &Self) -> bool {
        let (own, theirs) = (&self.provision, &other.provision);
        (self.date_ms, theirs.until_ms) > (other.date_ms, own.until_ms)
            && *theirs
                == Provision { from_ms: theirs.from_ms, until_ms: theirs.until_ms, ..own.clone() }
    }

    fn is_within(&self, other: &Self) -> bool {
        is_within(&self.provision, &other.provision)
    }

    fn overlaps(&self, other: &Self) -> bool {
        overlap(&self.provision, &other.provision)
    }

    /// Whether a consent that was signed online at `signed_ms` came after this form.
    ///
    /// A form has only a local date, which lasts from 14 hours before its midnight UTC until 36
    /// hours after it. Within that span, the consent is later only if the form `was_recorded`
    /// already, so that the patient could see it.
    pub fn precedes(&self, signed_ms: u64, was_recorded: bool) -> bool {
        signed_ms >= self.date_ms + 36 * HOUR_MS
            || was_recorded && signed_ms + 14 * HOUR_MS >= self.date_ms
    }

    /// Whether this form ends some uses of a signed permission, which it may or may not precede.
    /// [`signed_consent_stands`] decides the same for one use.
    pub fn overrules(&self, permit: &Provision, is_earlier: bool) -> bool {
        match (permit.effect, self.kind) {
            (Effect::Deny, _) => false,
            _ if self.permits() => !is_earlier && self.restricts(permit),
            (_, kind) => {
                let is_lifted =
                    kind != DecisionKind::Objection || is_within(permit, &self.provision);
                overlap(&self.provision, permit) && !(is_earlier && is_lifted)
            }
        }
    }

    /// Whether this is a consent that takes the place of an earlier permission, and leaves out
    /// some of its uses. Consents for other studies or other recipients add up instead.
    fn restricts(&self, earlier: &Provision) -> bool {
        let (own, theirs) = (&self.provision.recipients, &earlier.recipients);
        let shares_recipients = own.are_within(theirs)
            || theirs.are_within(own)
            || !own.roles().is_disjoint(theirs.roles())
            || !own.organisations().is_disjoint(theirs.organisations());
        self.permits()
            && earlier.effect == Effect::Permit
            && earlier.until_ms > self.date_ms
            && shares_recipients
            && (earlier.study.is_none() || earlier.study == self.provision.study)
            && overlap(&self.provision, earlier)
            && !is_within(earlier, &self.provision)
    }

    fn permits(&self) -> bool {
        self.kind.effect() == Effect::Permit
    }

    /// Whether it has neither expired, which only a consent can, nor been wholly overridden by one
    /// of `all`.
    pub fn is_in_force(&self, all: &[Self], now_ms: u64) -> bool {
        let mut current = all.iter().filter(|other| other.provision.end_ms() > now_ms);
        self.provision.end_ms() > now_ms
            && !(self.permits() && all.iter().any(|other| other.replaces(self)))
            && !current.any(|other| {
                other.permits() != self.permits() && self.is_within(other) && self.yields_to(other)
            })
    }

    /// Whether `other` decides against this one for some uses.
    pub fn yields_to(&self, other: &Self) -> bool {
        self.overlaps(other)
            && match (self.permits(), other.permits()) {
                (true, false) => !self.lifts(other),
                (false, true) => other.lifts(self),
                (true, true) => other.date_ms > self.date_ms && !other.is_within(self),
                (false, false) => false,
            }
    }

    /// Whether this consent overlaps an earlier one, but leaves out some of its uses.
    pub fn narrows(&self, earlier: &Self) -> bool {
        self.permits()
            && earlier.permits()
            && earlier.date_ms <= self.date_ms
            && self.overlaps(earlier)
            && !earlier.is_within(self)
    }

    /// The decision that withdraws a consent which this one [narrows](Self::narrows).
    #[must_use]
    pub fn supersede(&self, earlier: &Self) -> Self {
        let provision = Provision { effect: Effect::Deny, ..scope(&earlier.provision) };
        Self { kind: DecisionKind::Superseded, provision, ..self.clone() }
    }

    /// Whether this consent has no effect, because a refusal of the same day includes it.
    pub fn is_contradicted_by(&self, refusal: &Self) -> bool {
        (self.kind, refusal.provision.effect) == (DecisionKind::Consent, Effect::Deny)
            && self.date_ms == refusal.date_ms
            && !self.lifts(refusal)
            && self.is_within(refusal)
    }
}

/// Combines a patient's decisions for a use within `study` (REG-4). Their order has no effect.
pub fn answer(decisions: &[RecordedDecision], used: &Use<'_>, study: Option<StudyId>) -> Answer {
    let used = &by_study_id(used, study);
    let refusals = || decisions.iter().filter(|decision| decision.provision.denies(used));
    let mut consents = decisions
        .iter()
        .filter(|decision| decision.provision.covers(used))
        .filter(|consent| !decisions.iter().any(|other| other.replaces(consent)));
    if consents.any(|consent| refusals().all(|refusal| consent.lifts(refusal))) {
        Answer::Permitted
    } else if refusals().next().is_some() {
        Answer::Denied
    } else {
        Answer::Silent
    }
}

/// Whether a signed consent permits a use in spite of the patient's forms (REG-5). It must be later
/// than every refusal of the use, and than every narrower consent that leaves the use out.
/// `is_earlier` says whether the decision at an index [precedes](RecordedDecision::precedes) it.
pub fn signed_consent_stands(
    consent: &Consent,
    decisions: &[RecordedDecision],
    used: &Use<'_>,
    study: Option<StudyId>,
    is_earlier: impl Fn(usize) -> bool,
) -> bool {
    let on_forms = by_study_id(used, study);
    let forms_permit = answer(decisions, used, study) == Answer::Permitted;
    consent.provisions.iter().filter(|permit| permit.covers(used)).any(|permit| {
        // The permission covers the use, so a tag in it is that of this study.
        let permit = Provision { study: permit.study.and(on_forms.study), ..permit.clone() };
        decisions.iter().enumerate().all(|(index, form)| {
            if form.provision.denies(&on_forms) {
                is_earlier(index)
                    && (form.kind != DecisionKind::Objection || is_within(&permit, &form.provision))
            } else {
                forms_permit || !form.restricts(&permit) || is_earlier(index)
            }
        })
    })
}

/// The pairs of a later and an earlier consent of one patient in which the later one replaces the
/// earlier, as indexes. `batches` has the batch of each decision.
///
/// The rows of one form add up. Of two forms of the same day, the narrower counts as the later.
pub fn narrowings(decisions: &[RecordedDecision], batches: &[u64]) -> Vec<(usize, usize)> {
    let form = |index: usize| {
        let RecordedDecision { date_ms, form, digest, .. } = &decisions[index];
        (date_ms, form, digest, batches[index])
    };
    let mut pairs = Vec::new();
    for (new, later) in decisions.iter().enumerate() {
        for (old, earlier) in decisions.iter().enumerate() {
            let is_later = later.date_ms > earlier.date_ms
                || later.date_ms == earlier.date_ms
                    && form(new) != form(old)
                    && later.is_within(earlier);
            let is_renewed = || {
                decisions.iter().any(|other| {
                    other.permits()
                        && other.date_ms >= later.date_ms
                        && other.date_ms > earlier.date_ms
                        && earlier.is_within(other)
                })
            };
            if is_later && later.restricts(&earlier.provision) && !is_renewed() {
                pairs.push((new, old));
            }
        }
    }
    pairs
}

/// A use as forms name it: by the study's id instead of a patient's tag.
fn by_study_id<'a>(used: &Use<'a>, study: Option<StudyId>) -> Use<'a> {
    // `None` would stand for an unknown study, which every refusal of a study denies.
    Use { study: Some(Digest(study.map_or([0; 32], |study| study.0))), ..used.clone() }
}

/// The uses that a provision concerns, at any time.
fn scope(provision: &Provision) -> Provision {
    Provision { effect: Effect::Permit, from_ms: 0, until_ms: u64::MAX, ..provision.clone() }
}

fn is_within(inner: &Provision, outer: &Provision) -> bool {
    is_narrower(&[scope(inner)], &[scope(outer)])
}

fn overlap(one: &Provision, other: &Provision) -> bool {
    one.purposes.iter().any(|a| other.purposes.iter().any(|b| a.is_comparable(*b)))
        && !one.classes.is_disjoint(&other.classes)
}

#[cfg(test)]
mod tests {
    use medveil_ledger::role::Role;
    use medveil_ledger::vocabulary::Purpose::{
        self, DiseaseResearch, GeneralResearch, GeneticResearch, HealthResearch, PublicHealth,
    };
    use medveil_ledger::vocabulary::{Commerce, DataClass, DataClasses, Purposes, Recipients};

    use super::*;

    fn consent(purpose: Purpose, date_ms: u64) -> RecordedDecision {
        let provision = Provision {
            effect: Effect::Permit,
            purposes: Purposes::new([purpose]).unwrap(),
            recipients: Recipients::anyone(),
            classes: DataClasses::new([DataClass::Conditions]).unwrap(),
            commerce: Commerce::Excluded,
            study: None,
            from_ms: 0,
            until_ms: 100,
        };
        let (kind, digest) = (DecisionKind::Consent, Digest([1; 32]));
        RecordedDecision { kind, date_ms, form: "v1".into(), digest, provision }
    }

    fn decide(all: &[RecordedDecision], purpose: Purpose) -> Answer {
        let used = Use {
            purposes: &[purpose],
            recipient: "institute-1".parse().unwrap(),
            role: Role::Research,
            classes: &all[0].provision.classes,
            commercial: false,
            study: None,
            from_ms: 50,
            until_ms: 60,
        };
        answer(all, &used, None)
    }

    #[test]
    fn a_narrower_consent_supersedes_a_broader_one_even_on_the_same_day() {
        for date_ms in [1, 2] {
            let (broad, narrow) = (consent(HealthResearch, 1), consent(DiseaseResearch, date_ms));
            assert!(narrow.narrows(&broad) && !broad.narrows(&narrow));
            assert!(!consent(PublicHealth, date_ms).narrows(&broad));
            let mut all = vec![broad.clone(), narrow.clone()];
            assert_eq!(decide(&all, GeneticResearch), Answer::Permitted);

            all.push(narrow.supersede(&broad));
            assert_eq!(decide(&all, GeneticResearch), Answer::Denied);
            assert_eq!(decide(&all, DiseaseResearch), Answer::Permitted);
            assert!(narrow.is_in_force(&all, 50) && !broad.is_in_force(&all, 50));

            all.push(consent(GeneralResearch, 3));
            assert_eq!(decide(&all, GeneticResearch), Answer::Permitted);
        }
    }

    #[test]
    fn a_stored_objection_outlasts_its_end_and_the_consent_that_lifted_it() {
        let mut objection = consent(HealthResearch, 1);
        objection.kind = DecisionKind::Objection;
        (objection.provision.effect, objection.provision.until_ms) = (Effect::Deny, 10);
        let mut all = vec![consent(HealthResearch, 0), objection.clone()];
        assert_eq!(decide(&all, HealthResearch), Answer::Denied);
        assert!(objection.is_in_force(&all, 50) && !all[0].is_in_force(&all, 50));

        all.push(consent(HealthResearch, 2));
        assert_eq!(decide(&all, HealthResearch), Answer::Permitted);
        assert!(!objection.is_in_force(&all, 50));

        all[2].provision.until_ms = 40;
        assert_eq!(decide(&all, HealthResearch), Answer::Denied);
        assert!(objection.is_in_force(&all, 50));
    }

    #[test]
    fn only_a_later_form_that_leaves_uses_out_narrows_a_consent() {
        let for_study = |number, date_ms| {
            let mut consent = consent(HealthResearch, date_ms);
            consent.provision.study = Some(Digest([number; 32]));
            consent
        };
        let (broad, narrow) = (consent(HealthResearch, 1), consent(DiseaseResearch, 2));
        let same_day = consent(DiseaseResearch, 1);
        for (all, batches, narrows) in [
            (vec![broad.clone(), narrow.clone()], [1, 1, 1], true),
            (vec![broad.clone(), narrow.clone()], [2, 1, 1], true),
            (vec![broad.clone(), for_study(1, 2)], [1, 1, 1], true),
            (vec![broad.clone(), same_day.clone()], [1, 2, 2], true),
            (vec![broad.clone(), same_day], [1, 1, 1], false),
            (vec![broad.clone(), narrow, consent(HealthResearch, 2)], [1, 2, 2], false),
            (vec![broad.clone(), consent(PublicHealth, 2)], [1, 2, 2], false),
            (vec![broad, consent(GeneralResearch, 2)], [1, 2, 2], false),
            (vec![for_study(1, 1), for_study(2, 2)], [1, 2, 2], false),
        ] {
            let expected = Vec::from_iter(narrows.then_some((1, 0)));
            assert_eq!(narrowings(&all, &batches), expected, "{all:?}");
        }
    }
}
