//! The rows of lists, and the filters that select them.

use medveil_ledger::{AccountId, Digest, Event, ObjectKind, ObjectRef, OrganisationId};

use super::Place;

/// A block in the index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BlockRow {
    /// The height; 0 is the genesis.
    pub height: u64,
    /// The header's time in milliseconds since 1970.
    pub time_ms: u64,
    /// The digest of the header.
    pub digest: Digest,
    /// The number of its transactions.
    pub transactions: u32,
    /// The number of its events.
    pub events: u32,
}

/// A transaction in the index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionRow {
    pub id: Digest,
    /// Its place in the chain.
    pub place: Place,
    /// The block's time in milliseconds since 1970.
    pub time_ms: u64,
    /// The account that signed it.
    pub account: AccountId,
    /// The organisation responsible for the account.
    pub organisation: Option<OrganisationId>,
    /// The name of the action.
    pub action: String,
    /// The name of the reason, if a rule refused it.
    pub refusal: Option<String>,
    /// The index of its first event in the block.
    pub first_event: u16,
    /// The number of events that it caused.
    pub events: u16,
}

/// An event with its place.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EventRow {
    /// Its place in the chain.
    pub place: Place,
    /// The block's time in milliseconds since 1970.
    pub time_ms: u64,
    /// The event as it is on the chain.
    pub event: Event,
}

/// An object that is or was in the state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObjectRow {
    /// Its number in the index. Newer objects have higher numbers.
    pub number: i64,
    /// Its kind and id.
    pub object: ObjectRef,
    /// The organisation that created it.
    pub organisation: Option<OrganisationId>,
    /// The height of the block in which it first appeared.
    pub height: u64,
    /// The time of that block, in milliseconds since 1970.
    pub time_ms: u64,
}

/// A period, in milliseconds since 1970.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Times {
    /// The first time in it.
    pub from: Option<u64>,
    /// The first time after it.
    pub to: Option<u64>,
}

/// A page of a list, newest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Page<T> {
    /// Only entries before this one.
    pub before: Option<T>,
    /// The maximum number of entries.
    pub limit: u32,
}

/// Selects transactions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TransactionFilter {
    /// Transactions of this account.
    pub account: Option<AccountId>,
    /// Transactions of this organisation.
    pub organisation: Option<OrganisationId>,
    /// Transactions with this action.
    pub action: Option<String>,
    /// Only refused transactions, or only others.
    pub refused: Option<bool>,
    /// Transactions in blocks of this period.
    pub times: Times,
}

/// Selects events.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EventFilter {
    /// Events of this kind.
    pub kind: Option<String>,
    /// Events of this organisation.
    pub organisation: Option<OrganisationId>,
    /// Events that belong to this object.
    pub object: Option<ObjectRef>,
    /// Events that belong to this object or mention it, such as a request under a contract or an
    /// access to a release. [`EventFilter::matches`] ignores this.
    pub about: Option<ObjectRef>,
    /// Events that this account caused.
    pub actor: Option<AccountId>,
    /// Events in blocks of this period.
    pub times: Times,
}

impl EventFilter {
    /// Whether the filter selects an event. `times` and `about` are ignored.
    pub fn matches(&self, event: &Event) -> bool {
        self.kind.as_deref().is_none_or(|kind| event.kind == kind)
            && self.organisation.is_none_or(|organisation| event.organisation == Some(organisation))
            && self.object.is_none_or(|object| event.object == object)
            && self.actor.is_none_or(|actor| event.actor == Some(actor))
    }
}

/// Selects objects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ObjectFilter {
    /// Objects of this kind.
    pub kind: ObjectKind,
    /// Objects that this organisation created.
    pub organisation: Option<OrganisationId>,
    /// Objects that first appeared in blocks of this period.
    pub times: Times,
}
