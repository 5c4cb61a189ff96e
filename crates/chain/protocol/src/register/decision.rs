//! A recorded decision, and the rule that combines those of one patient.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_ledger::Digest;
use medveil_ledger::state::consent::Answer;
use medveil_ledger::vocabulary::provision::is_narrower;
use medveil_ledger::vocabulary::{Effect, Provision, StudyId, Use};
use serde::{Deserialize, Serialize};

use crate::message::messages;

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

    /// The uses that it concerns, at any time.
    fn scope(&self) -> Provision {
        Provision {
            effect: Effect::Permit,
            from_ms: 0,
            until_ms: u64::MAX,
            ..self.provision.clone()
        }
    }

    fn is_within(&self, other: &Self) -> bool {
        is_narrower(&[self.scope()], &[other.scope()])
    }

    fn overlaps(&self, other: &Self) -> bool {
        let (own, theirs) = (&self.provision, &other.provision);
        own.purposes.iter().any(|a| theirs.purposes.iter().any(|b| a.is_comparable(*b)))
            && !own.classes.is_disjoint(&theirs.classes)
    }

    fn permits(&self) -> bool {
        self.kind.effect() == Effect::Permit
    }

    /// Whether it has neither expired, nor been wholly overridden by one of `all`.
    pub fn is_in_force(&self, all: &[Self], now_ms: u64) -> bool {
        let mut current = all.iter().filter(|other| other.provision.until_ms > now_ms);
        self.provision.until_ms > now_ms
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
        let provision = Provision { effect: Effect::Deny, ..earlier.scope() };
        Self { kind: DecisionKind::Superseded, provision, ..self.clone() }
    }

    /// Whether this consent has no effect, because a refusal of the same day includes it.
    pub fn is_contradicted_by(&self, refusal: &Self) -> bool {
        let (own, other) = (&self.provision, &refusal.provision);
        (self.kind, other.effect) == (DecisionKind::Consent, Effect::Deny)
            && self.date_ms == refusal.date_ms
            && !self.lifts(refusal)
            && is_narrower(
                std::slice::from_ref(own),
                &[Provision { effect: Effect::Permit, ..other.clone() }],
            )
    }
}

/// Combines a patient's decisions for a use within `study` (REG-4). Their order has no effect.
pub fn answer(decisions: &[RecordedDecision], used: &Use<'_>, study: Option<StudyId>) -> Answer {
    // `None` would stand for an unknown study, which every refusal of a study denies.
    let used = &Use { study: Some(Digest(study.map_or([0; 32], |study| study.0))), ..used.clone() };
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
}
