//! Removes files that are no longer needed: the rest of releases that were never posted, and copies
//! of old versions of sources. A copy is kept as long as a release from it can be challenged.

use std::collections::BTreeSet;

use medveil_ledger::state::challenge::Challenge;
use medveil_ledger::state::custody::Custody;
use medveil_ledger::state::dataset::Dataset as Registered;
use medveil_ledger::state::destruction::{Destruction, DestructionCause};
use medveil_ledger::state::release::Release;
use medveil_ledger::{ChallengeId, CustodyId, DatasetId, ObjectRef, ReleaseId};

use crate::custodian::Custodian;
use crate::error::{CustodianError, file_fault};
use crate::files::remove;
use crate::interrupt::{Interrupt, Point};
use crate::ledger::{Ledger, latest, version};
use crate::progress::Progress;
use crate::store::JobKind;
use crate::vault::{Vault, custody_label};

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Removes all files that are no longer needed.
    pub(crate) fn prune(&self) -> Result<(), CustodianError> {
        self.prune_releases()?;
        self.prune_copies()?;
        self.destroy_replaced()
    }

    /// Removes the files of release versions whose jobs ended before the post. The job has ended
    /// before, so an interrupted removal is found again.
    fn prune_releases(&self) -> Result<(), CustodianError> {
        for (id, number) in self.store.never_posted()? {
            let left = self.leftovers(id, number);
            if !left.iter().any(|path| path.exists()) {
                continue;
            }
            self.interrupt.at(Point::Ended)?;
            // A version that is on the ledger after all can be challenged.
            if latest::<Release>(&self.ledger, &id)?.is_some_and(|posted| posted.version >= number)
            {
                continue;
            }
            if number == 1 && !self.destroy_unposted(id)? {
                continue;
            }
            left.iter().try_for_each(|path| remove(path))?;
            // The folder can only be removed when it is empty, after the last version.
            let _ = std::fs::remove_dir(self.releases(id));
            tracing::info!(release = %id, version = number, "removed an unposted release");
        }
        Ok(())
    }

    /// Orders the destruction of the object in custody, if no version of the release was posted.
    /// Returns `false` while the ledger refuses the organisation's orders.
    fn destroy_unposted(&self, id: ReleaseId) -> Result<bool, CustodianError> {
        let owner = self.ledger.organisation();
        let kept = CustodyId::derive(self.ledger.chain(), owner, custody_label(id));
        let object = ObjectRef::custody(kept);
        if latest::<Custody>(&self.ledger, &kept)?.is_none()
            || latest::<Destruction>(&self.ledger, &object)?.is_some()
        {
            return Ok(true);
        }
        if !self.may_act()? {
            return Ok(false);
        }
        self.order(object, DestructionCause::Owner)?;
        Ok(true)
    }

    /// Removes copies of old versions of sources.
    fn prune_copies(&self) -> Result<(), CustodianError> {
        let mut old = Vec::new();
        for (id, (settings, _)) in &self.datasets {
            let copies = self.copies(settings.label)?;
            if copies.len() < 2 {
                continue;
            }
            let Some(registered) = latest::<Registered>(&self.ledger, id)? else { continue };
            let copies = copies.into_iter().filter(|copy| *copy < registered.version);
            old.extend(copies.map(|copy| (*id, copy)));
        }
        if old.is_empty() {
            return Ok(());
        }
        let needed = self.needed()?;
        // INVARIANT: every event in the blocks that were read above has become a job. This includes
        // a challenge of a version that was replaced afterwards.
        if !self.ledger.events(self.store.cursor()?, 1)?.is_empty() {
            return Ok(());
        }
        for (id, copy) in old.into_iter().filter(|old| !needed.contains(old)) {
            let (settings, _) = &self.datasets[&id];
            self.store.remove_version(settings.label, copy)?;
            self.interrupt.at(Point::Pruned)?;
            remove(&self.copy(settings, copy))?;
            tracing::info!(label = %settings.label, version = copy, "the copy of an old version is \
                removed");
        }
        Ok(())
    }

    /// The versions with a copy on disk.
    pub(crate) fn copies(&self, label: medveil_ledger::Slug) -> Result<Vec<u64>, CustodianError> {
        let folder = self.settings.folder.join("sources").join(label.as_str());
        let entries = match std::fs::read_dir(&folder) {
            Ok(entries) => entries,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Vec::new()),
            Err(error) => return Err(file_fault(&folder)(error)),
        };
        let mut copies = Vec::new();
        for entry in entries {
            let name = entry.map_err(file_fault(&folder))?.file_name();
            copies.extend(name.to_str().and_then(|name| name.parse::<u64>().ok()));
        }
        Ok(copies)
    }

    /// The versions of datasets that are still needed: for releases that are not destroyed, for
    /// releases in progress, and for answers to auditors.
    fn needed(&self) -> Result<BTreeSet<(DatasetId, u64)>, CustodianError> {
        let mut needed: BTreeSet<_> = self.sources_of_lost().collect();
        let mut read_from = |release: ReleaseId, number: u64| -> Result<(), CustodianError> {
            if let Some(release) = version::<Release>(&self.ledger, &release, number)? {
                needed.insert((release.value.dataset, release.value.figures.dataset_version));
            }
            Ok(())
        };
        for (id, noted) in self.store.posted()? {
            let object = ObjectRef::release(id);
            if latest::<Destruction>(&self.ledger, &object)?.is_some()
                && !self.releases(id).exists()
            {
                continue;
            }
            // The latest version of the release can be challenged. It is the noted one, or one that
            // was posted later.
            let last =
                latest::<Release>(&self.ledger, &id)?.map_or(noted, |release| release.version);
            (noted..=last).try_for_each(|number| read_from(id, number))?;
        }
        let jobs = self.store.open_jobs()?;
        for job in jobs.iter().filter(|job| job.kind == JobKind::Answer) {
            if let Some(challenge) = latest::<Challenge>(&self.ledger, &ChallengeId(job.id))? {
                read_from(challenge.value.release, challenge.value.version)?;
            }
        }
        for job in jobs.iter().filter(|job| job.kind == JobKind::Release) {
            needed.extend(Progress::of(job)?.reads());
        }
        Ok(needed)
    }
}
