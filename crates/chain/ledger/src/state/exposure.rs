//! Exposure: the releases of a dataset that an organisation has received, under all contracts.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::Serialize;

use super::key::Domain;
use super::{Missing, Record, State};
use crate::id::{DatasetId, Digest, OrganisationId, ReleaseId, RequestId};

/// The releases of one dataset that one organisation has received.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize)]
pub struct Exposure {
    /// The active request. Only one is allowed at a time, so that each release is compared with all
    /// earlier ones.
    pub open: Option<RequestId>,
    /// The number of releases so far. All versions of a release count as one.
    pub releases: u64,
    /// The last of them.
    pub last: Option<ReleaseId>,
}

impl Record for Exposure {
    const DOMAIN: Domain = Domain::Exposure;
    type Id = Digest;
}

/// The id of the exposure of an organisation to a dataset.
pub fn id(organisation: OrganisationId, dataset: DatasetId) -> Digest {
    Digest::of("medveil/exposure/1", &[organisation.padded(), &dataset.0])
}

impl State<'_> {
    /// The exposure of an organisation to a dataset.
    pub(crate) fn exposure(
        &self,
        organisation: OrganisationId,
        dataset: DatasetId,
    ) -> Result<Exposure, Missing> {
        Ok(self
            .latest(&id(organisation, dataset))?
            .map(|exposure| exposure.value)
            .unwrap_or_default())
    }

    /// Writes the exposure of an organisation to a dataset.
    pub(crate) fn set_exposure(
        &mut self,
        organisation: OrganisationId,
        dataset: DatasetId,
        exposure: Exposure,
    ) -> Result<(), Missing> {
        let id = id(organisation, dataset);
        let before = self.latest::<Exposure>(&id)?.map_or(0, |exposure| exposure.version);
        self.append_version(&id, before, exposure);
        Ok(())
    }
}
