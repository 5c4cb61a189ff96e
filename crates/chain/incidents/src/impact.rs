//! Everything that an incident affects: stored data, and records that were shown in referrals.

use std::collections::BTreeSet;

use medveil_ledger::{AccountId, ObjectRef, OrganisationId};
use medveil_words::Words;
use serde::Serialize;

use crate::affected::{Affected, class_names, patient_range};
use crate::records::Records;
use crate::referrals::OpenedReferrals;

/// The impact of an incident.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Impact {
    /// Releases, datasets and objects in custody.
    #[serde(flatten)]
    pub data: Affected,
    pub referrals: Vec<OpenedReferrals>,
}

impl Impact {
    /// Finds the data and patients affected by `focus`. `incomplete` says that records are missing.
    pub fn find(focus: ObjectRef, records: &Records, mut incomplete: bool) -> Self {
        let referrals = OpenedReferrals::find(focus, records, &mut incomplete);
        Self { data: Affected::of(focus, records, incomplete), referrals }
    }

    /// Whether no data are affected, for all that the ledger knows.
    pub fn is_nothing(&self) -> bool {
        self.data.is_nothing() && self.referrals.is_empty()
    }

    /// Whether an owner's custodian can name affected patients.
    pub fn has_patient_list(&self) -> bool {
        !self.data.releases.is_empty() || !self.referrals.is_empty()
    }

    /// The organisations whose data are affected.
    pub fn owners(&self) -> BTreeSet<OrganisationId> {
        let referring = self.referrals.iter().map(|opened| opened.owner);
        referring.chain(self.data.owners()).collect()
    }

    /// The part that belongs to one organisation.
    pub fn of_owner(&self, owner: OrganisationId) -> Self {
        let referrals = self.referrals.iter().filter(|opened| opened.owner == owner);
        Self { data: self.data.of_owner(owner), referrals: referrals.cloned().collect() }
    }

    /// The handles of the patients whose referrals were opened.
    pub fn referred_patients(&self) -> BTreeSet<AccountId> {
        self.referrals.iter().flat_map(|opened| &opened.patients).copied().collect()
    }

    /// The least number of patients. A referred patient may also be in a release.
    pub fn at_least(&self) -> u64 {
        self.data.at_least().max(self.referred_patients().len() as u64)
    }

    /// The maximum number of patients; `None` if the ledger does not know one.
    pub fn at_most(&self) -> Option<u64> {
        Some(self.data.at_most()?.saturating_add(self.referred_patients().len() as u64))
    }

    /// The number of patients in words.
    pub fn patients(&self) -> Words {
        patient_range(self.at_least(), self.at_most())
    }

    /// The classes of data that referrals showed, in words.
    pub(crate) fn referred_classes(&self) -> Words {
        class_names(self.referrals.iter().flat_map(|opened| &opened.classes))
    }

    /// The highest risk of re-identification; `None` if data may name people, as referrals do.
    pub(crate) fn risk_ppm(&self) -> Option<u32> {
        self.data.risk_ppm().filter(|_| self.referrals.is_empty())
    }
}

impl From<Affected> for Impact {
    fn from(data: Affected) -> Self {
        Self { data, referrals: Vec::new() }
    }
}

impl From<Impact> for Affected {
    /// Referrals have no place in the result, so they leave it incomplete.
    fn from(Impact { data, referrals }: Impact) -> Self {
        Self { incomplete: data.incomplete || !referrals.is_empty(), ..data }
    }
}
