//! Destroys the deliveries that a later one has replaced. They hold patients who have withdrawn.
//!
//! Only the latest version can be fetched or challenged (ACS-1, CHA-1). An earlier one stays until
//! the challenges of it are answered. Lists of patients and pseudonyms outlast the files, since
//! deletion lists and traces need them.

use medveil_ledger::action::{Action, CustodyRetire};
use medveil_ledger::state::challenge::Challenge;
use medveil_ledger::state::custody::{Custody, Retirement};
use medveil_ledger::state::destruction::HOLDER_RULES;
use medveil_ledger::state::release::Release;
use medveil_ledger::{ChallengeId, CustodyId, Outcome, ReleaseId, Versioned};

use crate::custodian::Custodian;
use crate::error::{CustodianError, file_fault};
use crate::files::remove;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, LedgerError, at, latest, version};
use crate::store::JobKind;
use crate::turn::BATCH;
use crate::vault::Vault;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Removes the owner's files of replaced deliveries, and has all members destroy their shards.
    pub(crate) fn destroy_replaced(&self) -> Result<(), CustodianError> {
        for (id, number) in self.store.posted()? {
            if number == 1 {
                continue;
            }
            if self.rules()? >= HOLDER_RULES {
                self.store.fold_members(id, number)?;
            }
            let Some(oldest) = self.oldest_needed(id, number)? else { continue };
            let Some((object, kept)) = self.stored_as(&oldest)? else { continue };
            let retire = CustodyRetire { object, version: kept - 1 };
            if self.rules()? < Action::from(retire.clone()).spec().edition() || !self.may_act()? {
                return Ok(());
            }

            // The files go first, so that the retirement on the ledger also speaks for them.
            self.remove_deliveries_before(id, oldest.version)?;
            if self.last_retired(object)? < retire.version
                && let Outcome::Refused(refusal) = self.act(retire)?
            {
                tracing::warn!(release = %id, name = %refusal.name, "a replaced delivery stays");
            }
        }
        Ok(())
    }

    /// Whether others may have the data key of a delivery (CUS-6).
    pub(crate) fn is_retired(&self, posted: &Versioned<Release>) -> Result<bool, LedgerError> {
        let Some((object, kept)) = self.stored_as(posted)? else { return Ok(false) };
        Ok(self.last_retired(object)? >= kept)
    }

    /// The object and the version that hold a delivery. An attempt that was never posted has used
    /// up a version, so its number may be higher than the delivery's.
    pub(crate) fn stored_as(
        &self,
        posted: &Versioned<Release>,
    ) -> Result<Option<(CustodyId, u64)>, LedgerError> {
        let Some(object) = posted.value.figures.custody else { return Ok(None) };
        let kept = at::<Custody>(&self.ledger, &object, posted.height)?;
        Ok(kept.map(|kept| (object, kept.version)))
    }

    fn last_retired(&self, object: CustodyId) -> Result<u64, LedgerError> {
        Ok(latest::<Retirement>(&self.ledger, &object)?.map_or(0, |found| found.value.version))
    }

    /// The oldest delivery that must stay, given the `last` one that this custodian knows. `None`
    /// while that is uncertain, and for a release that is destroyed as a whole.
    fn oldest_needed(
        &self,
        id: ReleaseId,
        last: u64,
    ) -> Result<Option<Versioned<Release>>, CustodianError> {
        let Some(release) = self.undestroyed(id)? else { return Ok(None) };
        // While a restore lacks the last delivery, the one before is all that the owner has.
        if release.version != last
            || !self.datasets.contains_key(&release.value.dataset)
            || !self.release_folder(id, last).exists()
        {
            return Ok(None);
        }

        // A challenge may have come while the last delivery was being made, and be no job yet.
        let unread = self.ledger.events(self.store.cursor()?, BATCH)?;
        if unread.len() == BATCH || unread.iter().any(|(_, it)| it.kind == "audit.challenged") {
            return Ok(None);
        }
        let mut oldest = last;
        for job in self.store.open_jobs()?.iter().filter(|job| job.kind == JobKind::Answer) {
            if let Some(challenge) = latest::<Challenge>(&self.ledger, &ChallengeId(job.id))?
                && challenge.value.release == id
            {
                oldest = oldest.min(challenge.value.version);
            }
        }
        Ok(version(&self.ledger, &id, oldest)?)
    }

    /// The name of each file and folder of a delivery begins with its number.
    fn remove_deliveries_before(&self, id: ReleaseId, oldest: u64) -> Result<(), CustodianError> {
        let (folder, mut replaced) = (self.releases(id), Vec::new());
        for entry in std::fs::read_dir(&folder).map_err(file_fault(&folder))? {
            let name = entry.map_err(file_fault(&folder))?.file_name();
            let number = name.to_str().and_then(|name| name.split('.').next()?.parse::<u64>().ok());
            if number.is_some_and(|number| number < oldest) {
                replaced.push(folder.join(name));
            }
        }
        if !replaced.is_empty() {
            self.record_deliveries(id)?;
        }
        replaced.iter().try_for_each(|path| remove(path))
    }
}
