//! A round's participants and context, to which all masks and signatures are bound.

use borsh::{BorshDeserialize, BorshSerialize};

use crate::key::{digest, is_public_key};

/// The most parties of a round.
pub const MOST_PARTIES: usize = 64;

/// The largest magnitude of a party's number.
pub const LARGEST: i128 = 1 << 75;

/// One round of adding.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Round {
    pub(crate) number: u32,
    pub(crate) parties: Vec<[u8; 32]>,
    pub(crate) digest: [u8; 32],
}

/// The reason why a party sends nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MaskError {
    /// The list is empty or too long, or has a key twice or something that is no key.
    #[error("a round needs 1 to {MOST_PARTIES} different public keys")]
    Parties,
    /// The party's key is not in the list.
    #[error("this party is not in the round")]
    Stranger,
    /// A number is beyond [`LARGEST`], or an amount is not finite.
    #[error("a number is too large to be added")]
    Overflow,
    /// Two messages under one mask would show their difference.
    #[error("the round has been answered otherwise, or is over")]
    Used,
    /// The inquiry is malformed, a second one, or without proof of a dispute.
    #[error("the inquiry is unfounded")]
    Groundless,
}

impl Round {
    /// The round with this number among these parties. All must give the same `context`, which
    /// says what is added, and the parties in the same order. Numbers rise from 1.
    ///
    /// # Errors
    /// [`MaskError::Parties`].
    pub fn new(context: &[u8], number: u32, parties: &[[u8; 32]]) -> Result<Round, MaskError> {
        let is_new = |(at, key): (usize, &[u8; 32])| !parties[..at].contains(key);
        if !(1..=MOST_PARTIES).contains(&parties.len())
            || !parties.iter().all(is_public_key)
            || !parties.iter().enumerate().all(is_new)
        {
            return Err(MaskError::Parties);
        }
        let digest = digest("round", &[context, &number.to_be_bytes(), parties.as_flattened()]);
        Ok(Round { number, parties: parties.to_vec(), digest })
    }
}
