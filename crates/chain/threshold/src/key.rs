//! A Shamir-shared key: its public part and a member's share.

use std::collections::BTreeMap;
use std::fmt;

use borsh::{BorshDeserialize, BorshSerialize};
use curve25519_dalek::Scalar;
use zeroize::Zeroizing;

use crate::group::{self, Element};

/// A member, by a name of 32 bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub struct Member(pub [u8; 32]);

/// The public side of a key.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Key {
    /// The public key. It stays the same when the key is shared again.
    pub public: Element,
    /// The number of holders that are needed.
    pub threshold: u32,
    /// The members that hold a share, with its public key.
    pub holders: BTreeMap<Member, Element>,
}

/// A member's share of a key.
#[derive(Clone)]
pub struct Share(pub(crate) Zeroizing<Scalar>);

/// The quorum among so many members: more than two thirds, as in consensus. 5 of 7, 3 of 4.
pub fn threshold(members: usize) -> u32 {
    (members - members.saturating_sub(1) / 3) as u32
}

impl Member {
    /// The place at which polynomials are evaluated for this member. It depends on the name alone,
    /// so it stays when others come and go.
    pub(crate) fn place(&self) -> Scalar {
        group::derive("place", &[&self.0])
    }
}

/// The weights by which the values of these different members add up to the value at 0.
pub(crate) fn lagrange(members: &[Member]) -> Vec<Scalar> {
    let places: Vec<Scalar> = members.iter().map(Member::place).collect();
    let weight = |own: &Scalar| {
        let others = || places.iter().filter(|place| *place != own);
        others().product::<Scalar>() * others().map(|it| it - own).product::<Scalar>().invert()
    };
    places.iter().map(weight).collect()
}

impl fmt::Debug for Share {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Share(..)")
    }
}
