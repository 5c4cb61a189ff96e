//! Applies the consent rule with only what an auditor has: the ledger, and the opened entries of
//! the register. The owner withholds rows by the same rule, so it makes no claim that it cannot
//! prove.

use medveil_ledger::state::challenge::Challenge;
use medveil_ledger::state::consent::{Answer, LASTING_RULES, without_lapsed_denials};
use medveil_ledger::state::parameters::Parameters;
use medveil_ledger::state::register::{Register, signatures_key};
use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::{Obligations, Subject};
use medveil_ledger::terms::ConsentMode;
use medveil_ledger::{AccountId, ChallengeId, OrganisationId, Versioned};
use medveil_protocol::register::RecordedDecision;

use crate::eligibility::{Arrival, Eligibility, Forms, prefetch};
use crate::exclusions::Witness;
use crate::grant::Grant;
use crate::ledger::{LedgerError, Prefetched, Reader, Tip, at, version};
use crate::persons::Issuer;
use crate::project::continuation::earlier_figures;
use crate::register::OpenedRegister;

/// The decisions of a challenged release's patients, at each height that matters for it.
pub(crate) struct ProvenConsents<'a> {
    ledger: Prefetched<'a>,
    grant: &'a Grant,
    owner: OrganisationId,
    entries: &'a OpenedRegister,
    /// The issuer that the source's registration names.
    issuer: Issuer,
    /// The selection of the challenged version.
    pub(crate) selection: Moment,
    /// Those of the versions before it.
    pub(crate) earlier: Vec<Moment>,
    challenge: Moment,
}

/// A state of the ledger in which decisions are read.
pub(crate) struct Moment {
    tip: Tip,
    obligations: Obligations,
    register: Option<Versioned<Register>>,
    /// Whether the rules in force let a refusal end at the time that it states.
    lets_refusals_lapse: bool,
}

/// What the owner says about a patient.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Claim {
    Included,
    Excluded,
}

impl<'a> ProvenConsents<'a> {
    /// `challenged_at` is from [`height_before`]. The records of `handles` are read at once.
    pub(crate) fn new(
        ledger: &'a dyn Reader,
        (posted, grant): (&Versioned<Release>, &'a Grant),
        challenged_at: u64,
        (entries, issuer): (&'a OpenedRegister, Issuer),
        handles: impl Iterator<Item = AccountId> + Clone,
    ) -> Result<Self, LedgerError> {
        let owner = posted.value.organisation;
        let selection = Moment::new(ledger, grant, owner, posted.value.figures.cohort_at)?;
        let mut earlier = Vec::new();
        for figures in earlier_figures(ledger, posted)? {
            earlier.push(Moment::new(ledger, grant, owner, figures.cohort_at)?);
        }

        // Only decisions count as a withdrawal, and not the time that has passed. An objection
        // counts even if it begins after the grant's end.
        let mut challenge = Moment::new(ledger, grant, owner, challenged_at)?;
        if grant.terms.consent == ConsentMode::OptOut {
            let until_ms = &mut challenge.obligations.until_ms;
            *until_ms = (*until_ms).max(challenge.tip.time_ms.saturating_add(1));
        }
        challenge.tip.time_ms = selection.tip.time_ms;

        let mut ledger = prefetch(ledger, handles)?;
        ledger.load([signatures_key(&grant.request.ask.contract)])?;
        Ok(Self { ledger, grant, owner, entries, issuer, selection, earlier, challenge })
    }

    /// Whether a patient was in the cohort.
    pub(crate) fn admits(
        &self,
        moment: &Moment,
        patient: &Witness,
        claim: Claim,
    ) -> Result<bool, LedgerError> {
        if let Subject::Patient { patient: asked, .. } = self.grant.request.ask.subject
            && patient.tie.is_none_or(|(handle, _)| handle != asked)
        {
            return Ok(false);
        }
        let rule = Eligibility {
            obligations: &moment.obligations,
            ..Eligibility::new(self.grant, self.owner, moment.tip)
        };
        // Before rules 6, an honest owner may have kept an expired refusal, or dropped it (CON-6).
        let may_lapse = claim == Claim::Included && moment.lets_refusals_lapse;
        let now_ms = moment.tip.time_ms;
        let forms = match (self.recorded(moment, patient), claim) {
            (Some(decisions), _) => {
                let mut decisions = decisions.to_vec();
                decisions.retain(|form| !(may_lapse && form.provision.has_lapsed(now_ms)));
                // The order within a day cannot be proven, so it is assumed to be right.
                let arrival =
                    if claim == Claim::Excluded { Arrival::After } else { Arrival::Before };
                let answer = rule.recorded(&self.ledger)?(&decisions);
                Forms { answer, decisions, arrival }
            }
            // Without a proof, the register counts against the owner.
            (None, Claim::Excluded) => Forms::only(Answer::Permitted),
            (None, Claim::Included) => return Ok(false),
        };
        rule.admits_reading(&self.ledger, patient.tie, &forms, |consents| match may_lapse {
            true => without_lapsed_denials(consents, now_ms),
            false => consents,
        })
    }

    /// Whether a patient may be missing from the release, since this version or an earlier one
    /// could not include them.
    pub(crate) fn is_excluded(&self, patient: &Witness) -> Result<bool, LedgerError> {
        for moment in [&self.selection].into_iter().chain(&self.earlier) {
            if !self.admits(moment, patient, Claim::Excluded)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether a patient was admitted to the release, and has withdrawn before the challenge.
    pub(crate) fn has_withdrawn(&self, patient: &Witness) -> Result<bool, LedgerError> {
        // The same forms cannot have come both before and after a signed consent.
        let has_new_forms =
            self.recorded(&self.challenge, patient) != self.recorded(&self.selection, patient);
        let claim = if has_new_forms { Claim::Excluded } else { Claim::Included };
        Ok(self.admits(&self.selection, patient, Claim::Included)?
            && !self.admits(&self.challenge, patient, claim)?)
    }

    /// The last batch of the register that counts for the release; 0 if there is none.
    pub(crate) fn last_batch(&self) -> u64 {
        self.selection.register.as_ref().map_or(0, |register| register.version)
    }

    /// A patient's recorded decisions; `None` without a valid proof. Only this function matches a
    /// patient to an entry of the register.
    fn recorded(&self, moment: &Moment, patient: &Witness) -> Option<&'a [RecordedDecision]> {
        let (Some(register), Some(number)) = (&moment.register, &patient.number) else {
            return Some(&[]);
        };
        // The entry of another batch is only opened if it differs from the release's.
        let number = (self.issuer, number.as_str());
        let own = self.entries.proven(number, register);
        own.or_else(|| self.entries.proven(number, self.selection.register.as_ref()?))
    }
}

impl Moment {
    fn new(
        ledger: &dyn Reader,
        grant: &Grant,
        owner: OrganisationId,
        height: u64,
    ) -> Result<Self, LedgerError> {
        let tip = Tip { height, time_ms: ledger.time_ms(height)? };
        let register = Eligibility::new(grant, owner, tip).register(ledger)?;
        let rules = at::<Parameters>(ledger, &(), height)?.map_or(1, |found| found.value.rules);
        let lets_refusals_lapse = rules < LASTING_RULES;
        Ok(Self { tip, obligations: grant.obligations.clone(), register, lets_refusals_lapse })
    }
}

/// The last height whose withdrawals count for a challenge. A later one is ignored, because the
/// owner could record it once it knows the draws.
pub(crate) fn height_before(ledger: &dyn Reader, id: ChallengeId) -> Result<u64, LedgerError> {
    let first = version::<Challenge>(ledger, &id, 1)?;
    let first = first.ok_or_else(|| LedgerError(format!("there is no challenge `{id}`")))?;
    Ok(first.height.saturating_sub(1))
}
