//! Jobs while some hospitals still run Medveil 0.2, which has an earlier protocol.
//!
//! Tables and queries with `privacy` are answered in that protocol. For any other query, upgraded
//! hospitals wait as long as the contract allows, and it begins again once the rest have upgraded.
//!
//! The previews of 0.3 have protocol 2. Jobs use it until the ledger has rules that they lack.

use medveil_jobs::joint::{Combiner, Progress, is_current_call, suits_protocol_1};
use medveil_ledger::OrganisationId;
use medveil_ledger::state::parameters::Parameters;

use super::{Part, Stop};
use crate::custodian::Custodian;
use crate::error::CustodianError;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, at};
use crate::vault::Vault;

/// Every node that follows these ledger rules has protocol 3.
const PROTOCOL_3_RULES: u64 = 5;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// The call of the first round, in the protocol that the job's combiner expects.
    pub(super) fn first_call(
        &self,
        fresh: Combiner,
        combiner: OrganisationId,
    ) -> Result<Vec<u8>, Stop> {
        if !self.runs_version_0_2(combiner)? {
            return Ok(fresh.call());
        }
        fresh.in_protocol_1().map(|old| old.call()).map_err(|_| Stop::Needs(combiner))
    }

    /// Whether a call is one of 0.2 that this hospital must not answer. Its combiner has upgraded
    /// by now, and begins again as soon as every hospital has posted something.
    pub(super) fn is_obsolete(
        &self,
        part: &Part,
        call: &[u8],
        combiner: OrganisationId,
    ) -> Result<bool, Stop> {
        if is_current_call(call) || !self.admits_version_0_2()? || self.suits_protocol_1(part)? {
            return Ok(false);
        }
        match self.runs_version_0_2(combiner)? {
            true => Err(Stop::Needs(combiner)),
            false => Ok(true),
        }
    }

    /// Asks for all sums again, in a protocol that every hospital has.
    pub(super) fn begin_again(
        &self,
        part: &Part,
        combiner: &mut Combiner,
    ) -> Result<Progress, Stop> {
        let mut in_protocol_1 = false;
        for hospital in part.job.hospitals.keys() {
            if self.runs_version_0_2(*hospital)? {
                if !self.suits_protocol_1(part)? {
                    return Err(Stop::Needs(*hospital));
                }
                in_protocol_1 = true;
            }
        }
        combiner.begin_again(in_protocol_1).map_err(|error| part.leave(&error))?;
        Ok(Progress::Next)
    }

    /// Whether a preview of 0.3 could have joined this attempt. The rules at its beginning decide,
    /// so that all hospitals agree even if a vote falls into the first round.
    pub(super) fn admits_previews(&self, part: &Part) -> Result<bool, CustodianError> {
        let height = part.job.joined.values().map(|joined| joined.cohort_at).min().unwrap_or(0);
        let parameters = at::<Parameters>(&self.ledger, &(), height)?;
        Ok(parameters.is_none_or(|found| found.value.rules < PROTOCOL_3_RULES))
    }

    /// A node of 0.2 stops at the vote for the ledger rules that bring reviews.
    pub(super) fn admits_version_0_2(&self) -> Result<bool, Stop> {
        Ok(!self.can_hold()?)
    }

    fn runs_version_0_2(&self, hospital: OrganisationId) -> Result<bool, Stop> {
        Ok(hospital != self.ledger.organisation()
            && self.admits_version_0_2()?
            && self.vault.runs_version_0_2(hospital))
    }

    fn suits_protocol_1(&self, part: &Part) -> Result<bool, Stop> {
        let (terms, query) = self.terms_of(part)?;
        Ok(suits_protocol_1(&query, terms.rules))
    }
}
