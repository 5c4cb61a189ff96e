//! Coverage: the number of consents for each hospital and purpose, and the height at which one last
//! ended.
//!
//! The ledger does not store which patients are in a release, since that would reveal who has the
//! studied disease. So a withdrawal cannot look up the affected releases. Instead it raises a
//! height. A later use of a release is refused if its patients were selected before that height. So
//! a withdrawal changes only a few keys, whatever the number of consents, contracts and releases.
//! `docs/spec/consents.md` has the reasons.

use std::collections::BTreeSet;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::Serialize;

use super::key::{self, Key};
use super::register::{Permits, Register, permits_key, signatures_key};
use super::{Missing, Record as _, State};
use crate::encoding::Canonical;
use crate::id::{ContractId, OrganisationId};
use crate::vocabulary::{Effect, Provision, Purpose};

/// The numbers of consents of a hospital's patients for a purpose. A height is 0 if the event never
/// happened.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize,
)]
pub struct Coverage {
    /// Consents in force with a provision that permits exactly this purpose. Each counts until it
    /// is withdrawn, even if it has expired.
    pub permits: u64,
    /// The last withdrawal or narrowing of a consent that permitted this purpose. Cohorts selected
    /// before it must be selected again.
    pub withdrawn_at: u64,
    /// The last such change that may have removed a patient from a posted cohort for uses within
    /// this purpose.
    pub lost_at: u64,
    /// The last new denial of this purpose. It affects uses within the purpose.
    pub denied_at: u64,
    /// The last new denial of a narrower purpose. It affects uses of exactly this purpose.
    pub denied_below_at: u64,
    /// The last cohort that was selected for a use within this purpose.
    pub cohort_at: u64,
}

/// The withdrawals that affect a cohort.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Withdrawals {
    /// None, since patients were not asked. Denials count all the same.
    None,
    /// Those that may have removed a patient from a posted cohort.
    OfPosted,
    /// All. The ledger did not know the cohort before it was posted.
    All,
}

/// The keys that a use for these purposes reads.
pub(crate) fn keys<'p>(
    organisation: OrganisationId,
    purposes: impl IntoIterator<Item = &'p Purpose>,
) -> impl Iterator<Item = Key> {
    let purposes = purposes.into_iter().flat_map(|purpose| purpose.with_broader());
    purposes.map(move |purpose| key::coverage(&organisation, purpose))
}

/// The purposes in provisions with this effect, each once.
fn named(provisions: &[Provision], effect: Effect) -> BTreeSet<Purpose> {
    let of_effect = provisions.iter().filter(|provision| provision.effect == effect);
    of_effect.flat_map(|provision| provision.purposes.iter().copied()).collect()
}

impl State<'_> {
    /// The coverage of a hospital and a purpose.
    pub(crate) fn coverage(
        &self,
        organisation: OrganisationId,
        purpose: Purpose,
    ) -> Result<Coverage, Missing> {
        Ok(self.read(&key::coverage(&organisation, purpose))?.unwrap_or_default())
    }

    pub(crate) fn change_coverage(
        &mut self,
        organisation: OrganisationId,
        purpose: Purpose,
        change: impl FnOnce(&mut Coverage),
    ) -> Result<(), Missing> {
        let mut coverage = self.coverage(organisation, purpose)?;
        change(&mut coverage);
        self.write(key::coverage(&organisation, purpose), coverage.encode());
        Ok(())
    }

    /// Counts provisions that take effect.
    pub(crate) fn count_in(
        &mut self,
        organisation: OrganisationId,
        provisions: &[Provision],
    ) -> Result<(), Missing> {
        let permitted = named(provisions, Effect::Permit);
        self.request_keys(permitted.iter().map(|purpose| key::coverage(&organisation, *purpose)))?;
        for purpose in permitted {
            self.change_coverage(organisation, purpose, |coverage| coverage.permits += 1)?;
        }
        self.note_denials(organisation, named(provisions, Effect::Deny))
    }

    /// Makes the cohorts stale that a denial of these purposes can affect.
    pub(crate) fn note_denials(
        &mut self,
        organisation: OrganisationId,
        purposes: impl IntoIterator<Item = Purpose>,
    ) -> Result<(), Missing> {
        let height = self.block().height;
        for purpose in purposes {
            self.request_keys(keys(organisation, [&purpose]))?;
            self.change_coverage(organisation, purpose, |coverage| coverage.denied_at = height)?;
            for broader in purpose.broader() {
                self.change_coverage(organisation, broader, |coverage| {
                    coverage.denied_below_at = height
                })?;
            }
        }
        Ok(())
    }

    /// Counts provisions that end, of a consent given at `since`. Cohorts that were selected before
    /// that height do not depend on the consent.
    pub(crate) fn count_out(
        &mut self,
        organisation: OrganisationId,
        provisions: &[Provision],
        since: u64,
    ) -> Result<(), Missing> {
        let height = self.block().height;
        let permitted = named(provisions, Effect::Permit);
        self.request_keys(permitted.iter().map(|purpose| key::coverage(&organisation, *purpose)))?;
        // REG-5: this may also end a recorded consent, or revive a recorded objection.
        if self.has(&Register::head_key(&organisation))? {
            self.note_denials(organisation, permitted.iter().copied())?;
        }
        for purpose in permitted {
            self.change_coverage(organisation, purpose, |coverage| {
                coverage.permits -= 1;
                coverage.withdrawn_at = height;
                if coverage.cohort_at >= since {
                    coverage.lost_at = height;
                }
            })?;
        }
        Ok(())
    }

    /// Notes that a cohort for a use was selected at a height.
    pub(crate) fn note_cohort<'p>(
        &mut self,
        organisation: OrganisationId,
        purposes: impl IntoIterator<Item = &'p Purpose>,
        height: u64,
    ) -> Result<(), Missing> {
        for purpose in purposes {
            for above in purpose.with_broader() {
                self.change_coverage(organisation, above, |coverage| {
                    coverage.cohort_at = coverage.cohort_at.max(height);
                })?;
            }
        }
        Ok(())
    }

    /// The most consents of a hospital that can permit a use. For each purpose this is the number
    /// that name it or a broader one, and the smallest number counts.
    pub(crate) fn permits_at_most<'p>(
        &self,
        contract: &ContractId,
        organisation: OrganisationId,
        purposes: impl IntoIterator<Item = &'p Purpose>,
    ) -> Result<u64, Missing> {
        let mut excluded = Permits::new();
        if self.has(&signatures_key(contract))? {
            excluded = self.read(&permits_key(&organisation))?.unwrap_or_default();
        }
        let mut least = u64::MAX;
        for purpose in purposes {
            let mut sum = 0;
            for above in purpose.with_broader() {
                let recorded = excluded.get(&above).copied().unwrap_or(0);
                sum += self.coverage(organisation, above)?.permits.saturating_sub(recorded.into());
            }
            least = least.min(sum);
        }
        Ok(least)
    }

    /// The last height at which a patient in a cohort for a use may have lost coverage.
    pub(crate) fn last_change<'p>(
        &self,
        organisation: OrganisationId,
        purposes: impl IntoIterator<Item = &'p Purpose>,
        counted: Withdrawals,
    ) -> Result<u64, Missing> {
        last_change(purposes, counted, |purpose| self.coverage(organisation, purpose))
    }
}

/// The last height at which a patient in a cohort for a use may have lost coverage (REL-4). `read`
/// returns the coverage of a purpose.
///
/// # Errors
/// Those of `read`.
pub fn last_change<'p, E>(
    purposes: impl IntoIterator<Item = &'p Purpose>,
    counted: Withdrawals,
    mut read: impl FnMut(Purpose) -> Result<Coverage, E>,
) -> Result<u64, E> {
    let mut last = 0;
    for purpose in purposes {
        last = last.max(read(*purpose)?.denied_below_at);
        for above in purpose.with_broader() {
            let coverage = read(above)?;
            last = last.max(coverage.denied_at);
            last = last.max(match counted {
                Withdrawals::None => 0,
                Withdrawals::OfPosted => coverage.lost_at,
                Withdrawals::All => coverage.withdrawn_at,
            });
        }
    }
    Ok(last)
}
