//! The condition of an object's shards.

use std::collections::{BTreeMap, BTreeSet};

use medveil_ledger::{CustodyId, OrganisationId};
use serde::{Deserialize, Serialize};

/// Each holder's result of a check, or the reason why it has none.
pub type CheckResults = BTreeMap<OrganisationId, Result<ShardCheck, String>>;

/// The reports of the members about an object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ObjectHealth {
    /// The object.
    pub object: CustodyId,
    /// Its version.
    pub version: u64,
    /// The number of plaintext bytes.
    pub length: u64,
    /// The number of shards that restore it.
    pub needed: u8,
    /// The condition: `whole`, `degraded`, `critical` or `lost`.
    pub status: String,
    /// The number of further shards that can be lost, whichever they are.
    pub spare: i16,
    /// The condition of each shard.
    pub shards: Vec<ShardHealth>,
}

/// A holder's report about a shard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ShardHealth {
    /// The shard.
    pub shard: u8,
    /// The member that holds it.
    pub holder: Option<OrganisationId>,
    /// The number of segments that the holder has.
    pub good: u64,
    /// The number of segments in the shard.
    pub segments: u64,
    /// The reason if there is no report.
    pub problem: Option<String>,
}

/// The result of the last check of an object here.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ShardCheck {
    /// The shard that this member should hold.
    pub shard: Option<u8>,
    /// The number of segments in the shard.
    pub segments: u64,
    /// The number of segments that are stored here and, if they were read, right.
    pub good: u64,
    /// The number of segments that were rebuilt from other members' shards.
    pub repaired: u64,
    /// The bytes that were read from other members for this.
    pub fetched: u64,
    /// The segments that are still lost or wrong.
    pub missing: BTreeSet<u64>,
    /// The time of the check, in milliseconds since 1970.
    pub time_ms: u64,
    /// The members whose pieces were wrong, with the faults.
    pub wrong: BTreeMap<OrganisationId, String>,
}
