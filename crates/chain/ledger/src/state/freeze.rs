//! Freezes of objects. A freeze of an account or organisation is in its own record.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::Serialize;

use super::key::Domain;
use super::{Missing, Record, State};
use crate::id::ObjectRef;
use crate::refusal::refusals;

/// Whether an object is frozen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize)]
pub struct Freeze {
    /// The height of the freeze; `None` if it has ended.
    pub since: Option<u64>,
}

impl Record for Freeze {
    const DOMAIN: Domain = Domain::Freeze;
    type Id = ObjectRef;
}

refusals! {
    /// The reasons why an action on an object is refused.
    pub enum FreezeRefusal in "freeze" {
        /// GOV-9: the object is frozen.
        Frozen { object: ObjectRef, since: u64 } = "frozen",
            "`{object}` has been frozen since height {since}", "对象已冻结";
        /// GOV-10: it is frozen already.
        Already { object: ObjectRef, since: u64 } = "already",
            "`{object}` has been frozen since height {since} already", "对象此前已冻结";
        /// GOV-10: it is not frozen.
        NotFrozen { object: ObjectRef } = "not_frozen",
            "`{object}` is not frozen", "对象未冻结";
        /// GOV-10: there is no such thing.
        Unknown { object: ObjectRef } = "unknown_object",
            "there is no `{object}`", "对象不存在";
        /// GOV-10: a thing of this kind is not frozen.
        Kind { object: ObjectRef } = "kind",
            "objects like `{object}` cannot be frozen", "此类对象不可冻结";
    }
}

impl State<'_> {
    /// The height at which an object was frozen.
    pub(crate) fn frozen_since(&self, object: &ObjectRef) -> Result<Option<u64>, Missing> {
        Ok(self.latest::<Freeze>(object)?.and_then(|freeze| freeze.value.since))
    }
}
