//! Destructions: the orders, and the organisations that have attested them.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::key::Domain;
use super::{Missing, Record, State};
use crate::id::{ObjectRef, OrganisationId, ReleaseId};
use crate::refusal::refusals;
use crate::role::vocabulary;

/// An order to destroy a release or an object in custody.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Destruction {
    /// The cause.
    pub cause: DestructionCause,
    /// The height of the order.
    pub ordered_at: u64,
    /// The time limit for the destruction, in milliseconds since 1970.
    pub due_ms: u64,
    /// The organisations that have attested the destruction, with the heights.
    pub attested: BTreeMap<OrganisationId, u64>,
}

/// The first edition of the rules in which only a person attests for a release's recipient.
pub const HOLDER_RULES: u64 = 5;

/// The attestations of a release's recipient since [`HOLDER_RULES`], with their heights.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct RecipientAttestations {
    /// That of its node, which covers only the node's own copy.
    pub node: Option<u64>,
    /// That of a person, which covers all copies.
    pub person: Option<u64>,
}

vocabulary! {
    /// The causes of a destruction.
    DestructionCause {
        /// The term of its use has ended.
        TermEnded = 0, "term-ended", "使用期满";
        /// A consent that it may depend on was withdrawn.
        Withdrawal = 1, "withdrawal", "授权撤回";
        /// Its owner orders it.
        Owner = 2, "owner", "数据方要求";
        /// An authority orders it.
        Authority = 3, "authority", "监管要求";
        /// It failed a challenge.
        FailedChallenge = 4, "failed-challenge", "质询未通过";
    }
}

impl Record for Destruction {
    const DOMAIN: Domain = Domain::Destruction;
    type Id = ObjectRef;
}

impl Record for RecipientAttestations {
    const DOMAIN: Domain = Domain::Destruction;
    const TABLE: u8 = 1;
    type Id = ReleaseId;
}

refusals! {
    /// The reasons to refuse an order or an attestation.
    pub enum DestructionRefusal in "destruction" {
        /// DES-1: things of this kind are not destroyed.
        Kind { object: ObjectRef } = "kind",
            "objects like `{object}` cannot be destroyed", "此类对象不可销毁";
        /// DES-1: who may order it.
        NotYours { object: ObjectRef } = "not_yours",
            "only the owner of `{object}` or a regulator may order its destruction", "无权下令销毁";
        /// DES-1: the cause does not hold.
        Cause { cause: DestructionCause } = "cause",
            "`{cause}` does not hold", "销毁事由不成立";
        /// DES-1: it is ordered already.
        Ordered { object: ObjectRef, since: u64 } = "ordered",
            "the destruction of `{object}` was ordered at height {since}", "此前已下令销毁";
        /// DES-3: it is not ordered.
        NotOrdered { object: ObjectRef } = "not_ordered",
            "the destruction of `{object}` is not ordered", "尚未下令销毁";
        /// DES-3: it has been attested.
        Attested { organisation: OrganisationId, since: u64 } = "attested",
            "`{organisation}` attested it at height {since}", "该机构已证明销毁";
    }
}

impl State<'_> {
    /// The height of the order to destroy an object.
    pub(crate) fn destruction_since(&self, object: &ObjectRef) -> Result<Option<u64>, Missing> {
        Ok(self.latest::<Destruction>(object)?.map(|order| order.value.ordered_at))
    }
}
