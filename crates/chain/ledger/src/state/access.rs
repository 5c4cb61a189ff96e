//! Accesses to releases.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::Record;
use super::key::Domain;
use crate::id::{AccessId, AccountId, OrganisationId, ReleaseId};
use crate::refusal::refusals;

/// A granted access.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Access {
    /// The release.
    pub release: ReleaseId,
    /// The version of the release.
    pub version: u64,
    /// The account that uses it.
    pub account: AccountId,
    /// The organisation that is responsible for the account.
    pub organisation: OrganisationId,
    /// The end of the access, in milliseconds since 1970.
    pub until_ms: u64,
}

impl Record for Access {
    const DOMAIN: Domain = Domain::Access;
    type Id = AccessId;
}

refusals! {
    /// The reasons to refuse an access, in addition to those of decisions and releases.
    pub enum AccessRefusal in "access" {
        /// ACS-1: the request is another account's.
        NotYours { account: AccountId } = "not_yours",
            "the release was made for the account `{account}`", "该发布不属于本账户";
        /// ACS-1: there is a later version.
        Superseded { version: u64, latest: u64 } = "superseded",
            "version {version}, the latest is {latest}", "已有更新的发布版本";
    }
}
