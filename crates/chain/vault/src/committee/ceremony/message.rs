//! The messages of distributed key generation.

use super::*;
use crate::committee::sealed::Sealed;

/// A member's declaration that it takes part.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Join {
    /// The one-time keys to which dealers seal their values, one for each possible dealer. Empty if
    /// the member only deals.
    pub keys: BTreeMap<Member, SealKey>,
    /// Whether the member deals. In a reshare, it must have its share for that.
    pub deals: bool,
}

/// A dealer's polynomial: a public commitment, and one sealed value for each player.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Deal {
    /// The commitment, as `commonware-cryptography` encodes it.
    pub commitment: Vec<u8>,
    /// The values, each sealed to its player.
    pub values: BTreeMap<Member, Sealed>,
}

impl Deal {
    pub(super) fn polynomial(&self) -> Option<Poly<G1>> {
        let coefficients = NonZeroU32::MIN..=most();
        Poly::decode_cfg(Copying(&self.commitment), &(RangeCfg::from(coefficients), ())).ok()
    }

    pub(super) fn public_message(&self) -> Option<DealerPubMsg<MinPk>> {
        DealerPubMsg::decode_cfg(Copying(&self.commitment), &most()).ok()
    }
}

/// A player's answer to one deal.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Answer {
    /// The value is right. This is the player's signature of the commitment.
    Accept([u8; 64]),
    /// The value is wrong. This is the one-time key to which it was sealed, so that everybody can
    /// check it.
    Complain([u8; 32]),
}

/// A player's answers to all deals.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Answers(
    /// The answers by dealer.
    pub BTreeMap<Member, Answer>,
);

/// A dealer's signed log, as `commonware-cryptography` encodes it. It lists the players who
/// accepted, and the values of those who did not.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Closing(
    /// The encoded log.
    pub Vec<u8>,
);

impl Closing {
    /// The dealer and its log, if the log is signed for this ceremony.
    pub(super) fn log(
        &self,
        info: &Info<MinPk, ed25519::PublicKey>,
    ) -> Option<(ed25519::PublicKey, DealerLog<MinPk, ed25519::PublicKey>)> {
        SignedDealerLog::decode_cfg(Copying(&self.0), &most()).ok()?.check(info)
    }
}
