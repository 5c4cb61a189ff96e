//! Finds the labels that a recipient has from its other projects on the same dataset.
//!
//! Exact results join two projects although their pseudonyms differ, so a new one must keep those
//! labels, or is refused.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::delivery::OtherStudy;
use medveil_deid_core::study::Suite;
use medveil_ledger::state::destruction::Destruction;
use medveil_ledger::state::release::Release;
use medveil_ledger::{ObjectRef, ReleaseId};

use super::continuation::continued_release;
use crate::custodian::Custodian;
use crate::error::JobError;
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, latest};
use crate::progress::Progress;
use crate::run::Held;
use crate::vault::Vault;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// What the recipient of a delivery holds beside the project's own register.
    pub(crate) fn other_projects(
        &self,
        (id, version): (ReleaseId, u64),
        progress: &Progress,
        grant: &Grant,
    ) -> Result<Held, JobError> {
        let (dataset, recipient) = (progress.dataset, grant.request.organisation);
        let continued =
            continued_release(&self.ledger, &grant.request, &grant.obligations, dataset)?;
        let mut projects = BTreeSet::from([id]);
        if let Some((release, posted)) = &continued {
            projects
                .insert(self.release_keys(posted.value.request, dataset)?.first_release(*release));
        }

        let mut posted = Vec::new();
        let last = BTreeMap::from_iter(self.store.given_versions(dataset.0, recipient, id)?);
        for (release, version) in last {
            posted.extend(
                latest::<Release>(&self.ledger, &release)?.map(|own| (release, version, own)),
            );
        }
        posted.sort_by_key(|(.., own)| Reverse(own.height));

        let mut others = Vec::new();
        for (release, version, own) in posted {
            // A repeated request's releases are one project, and the latest has all its labels.
            let keys = self.release_keys(own.value.request, dataset)?;
            if !projects.insert(keys.first_release(release)) {
                continue;
            }
            let order = latest::<Destruction>(&self.ledger, &ObjectRef::release(release))?;
            let is_destroyed =
                order.is_some_and(|order| order.value.attested.contains_key(&recipient));
            let frozen = self.store.frozen_labels((release, version))?.filter(|_| !is_destroyed);
            // No suite changes the key that seals a register.
            let study = keys.study(release, Suite::International);
            others.extend(frozen.map(|(.., register)| OtherStudy {
                study,
                register,
                recodes: true,
            }));
        }
        Ok(Held { register: None, others, is_first: version == 1 && continued.is_none() })
    }
}
