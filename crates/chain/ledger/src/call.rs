//! The execution of a transaction: its caller, and the state that it may read and write.

use std::borrow::Cow;

use crate::event::Event;
use crate::id::{AccountId, Digest, ObjectRef};
use crate::refusal::{Fact, Named, Refusal};
use crate::role::Role;
use crate::state::account::Account;
use crate::state::parameters::Parameters;
use crate::state::{Missing, State};

/// The reasons why execution stops.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Halt {
    /// A key must be loaded first.
    Missing(Missing),
    /// A rule refuses.
    Refused(Refusal),
}

impl From<Missing> for Halt {
    fn from(missing: Missing) -> Self {
        Halt::Missing(missing)
    }
}

impl<R: Named> From<R> for Halt {
    fn from(reason: R) -> Self {
        Halt::Refused(Refusal::of(&reason))
    }
}

/// The account that calls, as it was before its transaction.
pub(crate) struct Caller {
    pub(crate) id: AccountId,
    pub(crate) account: Account,
    /// The role of its organisation.
    pub(crate) role: Role,
}

/// An admissible transaction whose caller has the authority for its action.
pub(crate) struct Call<'c, 'a> {
    pub(crate) state: &'c mut State<'a>,
    pub(crate) caller: &'c Caller,
    pub(crate) transaction: Digest,
    /// The parameters at the beginning of the block.
    pub(crate) parameters: &'c Parameters,
    pub(crate) events: &'c mut Vec<Event>,
}

impl Call<'_, '_> {
    /// The height of the current block.
    pub(crate) fn height(&self) -> u64 {
        self.state.block().height
    }

    /// The time of the current block, in milliseconds since 1970. Terms are compared with it
    /// (TX-11).
    pub(crate) fn now_ms(&self) -> u64 {
        self.state.block().time_ms
    }

    /// Records an event about the caller's action.
    pub(crate) fn emit(&mut self, kind: &'static str, object: ObjectRef, facts: Vec<Fact>) {
        self.events.push(Event {
            kind: Cow::Borrowed(kind),
            height: self.height(),
            transaction: Some(self.transaction),
            actor: Some(self.caller.id),
            organisation: Some(self.caller.account.organisation),
            object,
            facts,
        });
    }
}
