//! Declares the patients that a delivery abroad would export for the first time this year (EXP-7).

use std::collections::BTreeSet;

use medveil_ledger::action::ExportDeclare;
use medveil_ledger::encoding::Canonical as _;
use medveil_ledger::state::destruction::HOLDER_RULES;
use medveil_ledger::state::export::{Departure, Outflow};
use medveil_ledger::{Digest, Outcome, ReleaseId};

use crate::custodian::Custodian;
use crate::error::CustodianError;
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::ledger::{self, Ledger, LedgerError, latest};
use crate::vault::Vault;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Declares a version that is about to be posted. A cohort that a restore has lost counts as
    /// empty, so the numbers are never too low.
    pub(crate) fn declare_export(
        &self,
        (release, version): (ReleaseId, u64),
        root: Digest,
        grant: &Grant,
    ) -> Result<(), CustodianError> {
        if version == 1 || grant.request.ask.abroad.is_none() || self.rules()? < HOLDER_RULES {
            return Ok(());
        }
        let year = Outflow::default().at(self.ledger.tip()?.time_ms).year;
        let mut new = self.store.members(release, version)?;
        for exported in self.exported_versions(release, year)? {
            new = &new - &self.store.members(release, exported)?;
        }
        let persons = new.len() as u64;
        let present = self.store.members(release, version - 1)?;
        let persons_after_present = new.difference(&present).count() as u64;

        // What refuses this refuses the post too, which then explains it.
        let action = ExportDeclare { release, version, root, year, persons, persons_after_present };
        if let Outcome::Refused(refusal) = self.act(action)? {
            tracing::info!(%release, name = %refusal.name, "the export was not declared");
        }
        Ok(())
    }

    /// The versions of a release that have left in a year, if that is the present one.
    fn exported_versions(&self, id: ReleaseId, year: u64) -> Result<BTreeSet<u64>, LedgerError> {
        let last = self.ledger.get(&Departure::last_key(&id))?;
        let last = last.map(|bytes| Departure::decode(&bytes)).transpose();
        let last = last.map_err(|error| LedgerError(format!("invalid departure: {error}")))?;
        let mut departures = Vec::from_iter(last.filter(|last| last.year == year));
        let mut earlier = latest::<Departure>(&self.ledger, &id)?;
        while let Some(found) = earlier.filter(|found| found.value.year == year) {
            departures.push(found.value);
            earlier = ledger::version::<Departure>(&self.ledger, &id, found.version - 1)?;
        }

        let mut versions = BTreeSet::new();
        for Departure { version, unbroken, .. } in departures {
            versions.extend(if unbroken { 1 } else { version }..=version);
        }
        Ok(versions)
    }
}
