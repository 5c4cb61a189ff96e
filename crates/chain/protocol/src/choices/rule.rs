//! The rule that combines a handle's signed consents with a record's forms (REG-5).

use medveil_ledger::state::consent::{Answer, Consent, answer};
use medveil_ledger::vocabulary::{Provision, StudyId, Use};

use crate::register::{RecordedDecision, signed_consent_stands};

/// A use, and what a patient has decided.
pub struct Case<'a> {
    /// The use.
    pub used: &'a Use<'a>,
    /// Its study, as forms name it.
    pub study: Option<StudyId>,
    /// Whether its contract needs a consent, and not only the absence of a refusal.
    pub needs_consent: bool,
    /// The handle's consents that are not withdrawn.
    pub consents: &'a [Consent],
    /// The record's forms. They may be left out if there are no `consents`.
    pub forms: &'a [RecordedDecision],
    /// What the forms say on their own.
    pub recorded: Answer,
}

/// The facts that few cases need, and that may have to be read from old blocks.
pub trait History {
    /// Why they cannot be read.
    type Error;

    /// For each form, whether it [precedes](RecordedDecision::precedes) a signed consent.
    ///
    /// # Errors
    /// The time of the signature cannot be read.
    fn earlier_forms(&self, consent: &Consent) -> Result<Vec<bool>, Self::Error>;

    /// The [revocations](super::revocations) of the handle's consents.
    ///
    /// # Errors
    /// Their first versions cannot be read.
    fn revoked(&self) -> Result<Vec<Provision>, Self::Error>;
}

/// What decides a case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ruling {
    /// The signed consent with this number permits the use.
    Signed(u32),
    /// A form permits it.
    Recorded,
    /// Nothing permits or forbids it.
    Silent,
    /// A form permits it, but the patient has taken back a signed consent to it.
    Revoked,
    /// A form forbids it.
    Refused,
    /// The signed consent with this number forbids it.
    Objected(u32),
}

impl Case<'_> {
    /// Applies the rule.
    ///
    /// # Errors
    /// Those of `history`.
    pub fn decide<H: History>(&self, history: &H) -> Result<Ruling, H::Error> {
        let denies = |consent: &&Consent| answer([*consent], self.used) == Answer::Denied;
        if let Some(objection) = self.consents.iter().find(denies) {
            return Ok(Ruling::Objected(objection.number));
        }
        if let Some(consent) = self.standing_consent(history)? {
            return Ok(Ruling::Signed(consent.number));
        }

        Ok(match self.recorded {
            Answer::Silent => Ruling::Silent,
            Answer::Denied => Ruling::Refused,
            Answer::Permitted if self.needs_consent && self.is_revoked(history)? => Ruling::Revoked,
            Answer::Permitted => Ruling::Recorded,
        })
    }

    /// A signed consent that permits the use, and that no form overrules.
    fn standing_consent<H: History>(&self, history: &H) -> Result<Option<&Consent>, H::Error> {
        // Nearly always the order does not matter, and no old block has to be read.
        if let Some(found) = self.consents.iter().find(|consent| self.stands(consent, |_| false)) {
            return Ok(Some(found));
        }
        for consent in self.consents.iter().filter(|consent| self.stands(consent, |_| true)) {
            let earlier = history.earlier_forms(consent)?;
            if self.stands(consent, |index| earlier[index]) {
                return Ok(Some(consent));
            }
        }
        Ok(None)
    }

    fn stands(&self, consent: &Consent, is_earlier: impl Fn(usize) -> bool) -> bool {
        // This spares reading the forms for a consent to something else.
        consent.provisions.iter().any(|permit| permit.covers(self.used))
            && signed_consent_stands(consent, self.forms, self.used, self.study, is_earlier)
    }

    fn is_revoked<H: History>(&self, history: &H) -> Result<bool, H::Error> {
        Ok(history.revoked()?.iter().any(|denial| denial.denies(self.used)))
    }
}

impl Ruling {
    /// Whether a consent permits the use.
    pub const fn permits(self) -> bool {
        matches!(self, Self::Signed(_) | Self::Recorded)
    }

    /// Whether the patient has refused the use, or taken back a consent to it.
    pub const fn forbids(self) -> bool {
        matches!(self, Self::Revoked | Self::Refused | Self::Objected(_))
    }
}
