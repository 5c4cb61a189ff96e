//! The committee with the organisations of its members.

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_ledger::OrganisationId;
use medveil_vault::{
    Member,
    committee::Committee,
    shards::{Scheme, SchemeError},
};

/// The outcome of a ceremony: the committee that holds the key, and the organisation of each
/// member. Everybody computes the same from the ledger.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Roster {
    /// The number of the ceremony.
    pub session: u64,
    /// The height at which it ended.
    pub height: u64,
    /// The committee.
    pub committee: Committee,
    /// The committee's members, by organisation.
    pub members: BTreeMap<OrganisationId, Member>,
    /// The organisations that had a seat when the ceremony began.
    pub seats: BTreeSet<OrganisationId>,
}

impl Roster {
    /// The organisation of a member.
    pub fn organisation(&self, member: &Member) -> Option<OrganisationId> {
        self.members
            .iter()
            .find(|(_, found)| *found == member)
            .map(|(organisation, _)| *organisation)
    }

    /// The scheme for new objects. There are as many shards as seats, and all but those of members
    /// that may fail restore the object. For seven seats, this is five.
    ///
    /// # Errors
    /// Fails if nobody has a seat, or if there are too many seats.
    pub fn scheme(&self) -> Result<Scheme, SchemeError> {
        let seats = u8::try_from(self.seats.len()).unwrap_or(u8::MAX);
        let total = seats.max(2);
        let may_fail = (total.saturating_sub(1) / 3).max(1);
        Scheme::new(total - may_fail, total)
    }
}
