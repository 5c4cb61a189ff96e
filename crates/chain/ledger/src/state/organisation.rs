//! Organisations: the members of the consortium.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::Record;
use super::key::Domain;
use crate::id::{BoundedText, OrganisationId};
use crate::role::{Role, vocabulary};

/// The display name of an organisation.
pub type OrganisationName = BoundedText<120>;

/// A member of the consortium.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Organisation {
    /// Its name.
    pub name: OrganisationName,
    /// Its role in the consortium.
    pub role: Role,
    /// Whether it takes part.
    pub status: Status,
    /// The height at which the status was set.
    pub since: u64,
    /// The height since which it is frozen.
    pub frozen: Option<u64>,
}

impl Organisation {
    /// A new member.
    pub fn new(name: OrganisationName, role: Role, since: u64) -> Self {
        Organisation { name, role, status: Status::Active, since, frozen: None }
    }
}

impl Record for Organisation {
    const DOMAIN: Domain = Domain::Organisation;
    type Id = OrganisationId;
}

vocabulary! {
    /// Whether an organisation takes part.
    #[cfg_attr(feature = "schema", schemars(rename = "OrganisationStatus"))]
    Status {
        /// It does.
        Active = 0, "active", "正常";
        /// Not now; it can be reinstated.
        Suspended = 1, "suspended", "已暂停";
        /// Never again.
        Removed = 2, "removed", "已移除";
    }
}
