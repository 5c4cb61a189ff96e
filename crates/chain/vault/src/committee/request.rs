//! Sealed partials for a requester, and the proof that one was bad.

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};
use rand_core::CryptoRng;

use super::group::Committee;
use super::identity::Identity;
use super::partial::{Partial, PartialError};
use super::sealed::{BadSealKey, OneTimeKeys, OneTimeSecret, SealKey, Sealed};
use crate::encoding::Canonical;
use crate::{Digest, Member};

/// The requester's one-time keys, one for each member. The request on the ledger contains them.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct RequestKeys(pub BTreeMap<Member, SealKey>);

/// The reason why a request's keys cannot be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RequestKeysError {
    /// They are not one for each member of the committee.
    #[error("{found} keys for {expected} members, or for others")]
    NotTheMembers {
        /// The number of keys.
        found: u32,
        /// The number of members of the committee.
        expected: u32,
    },
    /// Two members would seal to the same key. Disclosing it for one would open the partial of the
    /// other.
    #[error("two members have the same key")]
    Repeated,
    /// The key would keep nothing secret.
    #[error("the key for {member} is a low-order point")]
    BadKey {
        /// The member whose key is bad.
        member: Member,
    },
}

impl RequestKeys {
    /// Checks the keys. The ledger does so before it accepts a request.
    ///
    /// # Errors
    /// [`RequestKeysError`].
    pub fn check(&self, committee: &Committee) -> Result<(), RequestKeysError> {
        let members: BTreeSet<Member> = committee.members().into_iter().collect();
        if self.0.len() != members.len() || !self.0.keys().all(|member| members.contains(member)) {
            let (found, expected) = (self.0.len() as u32, members.len() as u32);
            return Err(RequestKeysError::NotTheMembers { found, expected });
        }
        if self.0.values().collect::<BTreeSet<_>>().len() != self.0.len() {
            return Err(RequestKeysError::Repeated);
        }
        for (member, key) in &self.0 {
            key.check().map_err(|BadSealKey| RequestKeysError::BadKey { member: *member })?;
        }
        Ok(())
    }
}

/// The requester's secret side of [`RequestKeys`]. Keep its seed until the key is recovered.
#[derive(Clone, Debug)]
pub struct RequestSecrets {
    keys: OneTimeKeys,
    identity: Identity,
}

impl RequestSecrets {
    /// One-time keys for a request for `identity`. Each request needs a new seed.
    pub fn new(keys: OneTimeKeys, identity: Identity) -> RequestSecrets {
        RequestSecrets { keys, identity }
    }

    /// The public keys of the request.
    pub fn public(&self, committee: &Committee) -> RequestKeys {
        let keys =
            committee.members().into_iter().map(|member| (member, self.secret(&member).key()));
        RequestKeys(keys.collect())
    }

    /// Opens a member's sealed partial and checks it.
    ///
    /// # Errors
    /// The proof of a bad partial, which everybody can check. It discloses the one-time key.
    pub fn open(
        &self,
        sealed: &SealedPartial,
        committee: &Committee,
        request: &Digest,
    ) -> Result<Partial, BadPartial> {
        let secret = self.secret(&sealed.member);
        sealed
            .open(&secret, committee, &self.identity, request)
            .map_err(|_| BadPartial { member: sealed.member, secret: secret.disclose() })
    }

    fn secret(&self, member: &Member) -> OneTimeSecret {
        self.keys.secret(&self.identity.0, member)
    }
}

/// A partial as a member posts it, readable only by the requester.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct SealedPartial {
    /// The member that gave it.
    pub member: Member,
    /// The partial, sealed to the requester's one-time key for the member.
    pub sealed: Sealed,
}

impl SealedPartial {
    /// Seals `partial` for `request`, which names the request on the ledger.
    ///
    /// # Errors
    /// Fails if `key` would keep nothing secret. The ledger accepts no request with such a key.
    pub fn seal(
        partial: &Partial,
        key: &SealKey,
        identity: &Identity,
        request: &Digest,
        rng: &mut impl CryptoRng,
    ) -> Result<SealedPartial, BadSealKey> {
        let associated = associated(&partial.member, identity, request);
        let sealed = Sealed::seal(key, PURPOSE, &associated, &partial.encode(), rng)?;
        Ok(SealedPartial { member: partial.member, sealed })
    }

    fn open(
        &self,
        secret: &OneTimeSecret,
        committee: &Committee,
        identity: &Identity,
        request: &Digest,
    ) -> Result<Partial, SealedPartialError> {
        let associated = associated(&self.member, identity, request);
        let bytes = self
            .sealed
            .open(secret, PURPOSE, &associated)
            .ok_or(SealedPartialError::DoesNotOpen)?;
        let partial = Partial::decode(&bytes).map_err(|_| SealedPartialError::Malformed)?;
        if partial.member != self.member {
            return Err(SealedPartialError::Malformed);
        }
        partial.verify(committee, identity).map_err(SealedPartialError::Partial)?;
        Ok(partial)
    }
}

/// A fault of a sealed partial.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SealedPartialError {
    /// It was not sealed to the requester's key.
    #[error("does not open with the requester's key")]
    DoesNotOpen,
    /// The sealed bytes are not a partial of the member.
    #[error("is not a valid partial key of the member")]
    Malformed,
    /// The partial is wrong.
    #[error("{0}")]
    Partial(PartialError),
}

/// The requester's proof that a member's partial was bad: the one-time key to which it was sealed.
/// It opens only the partial that this member sealed in this request.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct BadPartial {
    /// The accused.
    pub member: Member,
    /// The disclosed one-time key.
    pub secret: [u8; 32],
}

/// The result of a proof, which is the same for everybody.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The member posted a bad partial.
    Guilty(SealedPartialError),
    /// The partial is good. The accusation is false, and the partial is now public.
    Innocent,
    /// The disclosed key is not the one in the request, so it proves nothing.
    NotTheKey,
}

impl BadPartial {
    /// Judges the partial that the member `posted` for `request`, with the keys in the request.
    pub fn judge(
        &self,
        posted: &SealedPartial,
        keys: &RequestKeys,
        committee: &Committee,
        identity: &Identity,
        request: &Digest,
    ) -> Verdict {
        let secret = OneTimeSecret::from_bytes(&self.secret);
        if posted.member != self.member || keys.0.get(&self.member) != Some(&secret.key()) {
            return Verdict::NotTheKey;
        }
        match posted.open(&secret, committee, identity, request) {
            Ok(_) => Verdict::Innocent,
            Err(fault) => Verdict::Guilty(fault),
        }
    }
}

fn associated(member: &Member, identity: &Identity, request: &Digest) -> Vec<u8> {
    [member.0, identity.0.0, request.0].concat()
}

const PURPOSE: &str = "medveil/vault/partial/v1";
