//! Alerts: the findings of rules.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_ledger::{Digest, ObjectRef, Slug};

/// The place of an event in the chain.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, BorshSerialize, BorshDeserialize,
)]
pub struct Place {
    /// The block's height.
    pub height: u64,
    /// The index in the block's list of events, from 0.
    pub index: u16,
}

/// The id of the alert that a rule raised about something at an event. Every node that has the same
/// rules gives it the same one.
pub(crate) fn id(rule: &Slug, about: &ObjectRef, at: Place) -> Digest {
    let parts: [&[u8]; 5] = [
        rule.padded(),
        &[about.kind as u8],
        &about.id,
        &at.height.to_be_bytes(),
        &at.index.to_be_bytes(),
    ];
    Digest::of("medveil/alert/1", &parts)
}

/// A warning about an account, an organisation or what happens to a patient.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Alert {
    pub id: Digest,
    /// The name of the rule.
    pub rule: Slug,
    /// Its subject: an account, an organisation, or the handle of a patient whom many look up.
    pub about: ObjectRef,
    /// The time of the block in which it was raised, in milliseconds since 1970.
    pub raised_ms: u64,
    /// The time of its last event.
    pub last_ms: u64,
    /// The rule's count when the alert was raised.
    pub found: u32,
    /// From how many on it warns. For an account with habits, that is a multiple of them.
    pub limit: u32,
    /// The events in the order of the chain: the newest that made it, and those that followed. At
    /// most [`Alert::MAX_EVENTS`].
    pub events: Vec<Place>,
    /// How many events there are, with those that have no room in `events`.
    pub total: u32,
}

impl Alert {
    /// The alert that a single event raises.
    pub(crate) fn of_event(rule: Slug, about: ObjectRef, at: Place, time_ms: u64) -> Self {
        Alert {
            id: id(&rule, &about, at),
            rule,
            about,
            raised_ms: time_ms,
            last_ms: time_ms,
            found: 1,
            limit: 1,
            events: vec![at],
            total: 1,
        }
    }

    /// The maximum number of events that an alert names.
    pub const MAX_EVENTS: usize = 64;

    /// Adds an event that followed.
    pub(crate) fn add(&mut self, at: Place, time_ms: u64) {
        if self.events.len() < Self::MAX_EVENTS {
            self.events.push(at);
        }
        self.total = self.total.saturating_add(1);
        self.last_ms = time_ms;
    }
}
