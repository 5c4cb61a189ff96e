//! Partials, and the recovery of a key from a quorum of them.

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};
use commonware_codec::{Copying, DecodeExt};
use commonware_cryptography::bls12381::primitives::group::G2;
use commonware_cryptography::bls12381::primitives::ops::{self, threshold};
use commonware_cryptography::bls12381::primitives::variant::{MinPk, PartialSignature};
use commonware_parallel::Sequential;

use super::group::Committee;
use super::identity::{Identity, NAMESPACE};
use super::wrap::WrappedKey;
use crate::{DataKey, Member};

/// One member's contribution to opening an identity's key.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Partial {
    /// The member that gave it.
    pub member: Member,
    /// The identity signed with the member's share, a point of G2.
    pub signature: [u8; 96],
}

/// A fault of a partial.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum PartialError {
    /// It is not from a member of the committee.
    #[error("not from a committee member")]
    NotAMember,
    /// It is not a point of the group.
    #[error("not a point of the group")]
    Malformed,
    /// It does not match the member's public share and the identity.
    #[error("does not match the member's share and the identity")]
    Wrong,
}

impl Partial {
    /// Checks the partial against the public half of its member's share.
    ///
    /// # Errors
    /// [`PartialError`].
    pub fn verify(&self, committee: &Committee, identity: &Identity) -> Result<(), PartialError> {
        let key = committee.share_key(&self.member).ok_or(PartialError::NotAMember)?;
        ops::verify_message::<MinPk>(&key, NAMESPACE, identity.0.as_ref(), &self.point()?)
            .map_err(|_| PartialError::Wrong)
    }

    fn point(&self) -> Result<G2, PartialError> {
        G2::decode(Copying(&self.signature)).map_err(|_| PartialError::Malformed)
    }

    fn parse(&self, committee: &Committee) -> Result<PartialSignature<MinPk>, PartialError> {
        let index = committee.index(&self.member).ok_or(PartialError::NotAMember)?;
        Ok(PartialSignature { index, value: self.point()? })
    }
}

/// A recovered data key, and the members whose partials were wrong.
#[derive(Debug)]
pub struct Recovered {
    pub key: DataKey,
    /// The partials that were found to be wrong. If enough are good, the others are not checked.
    pub faults: BTreeMap<Member, PartialError>,
}

/// The reason why a key could not be recovered.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecoverError {
    /// There are fewer good partials than a quorum.
    #[error("{good} good partials, {needed} are needed ({} wrong)", faults.len())]
    TooFew {
        /// The number of good partials from different members.
        good: u32,
        /// The quorum.
        needed: u32,
        /// The faults of the other partials.
        faults: BTreeMap<Member, PartialError>,
    },
    /// The partials open the identity, but the wrapped key belongs to another identity or
    /// committee.
    #[error("the wrapped key is for another identity or committee")]
    NotThisKey,
}

/// Opens a wrapped key with the partials of any quorum.
///
/// # Errors
/// [`RecoverError`].
pub fn recover(
    committee: &Committee,
    identity: &Identity,
    wrapped: &WrappedKey,
    partials: &[Partial],
) -> Result<Recovered, RecoverError> {
    let needed = committee.quorum();
    let mut faults = BTreeMap::new();
    // The first partial of a member counts, unless it proves wrong.
    let mut seen = BTreeSet::new();
    let mut parsed = Vec::new();
    for partial in partials {
        match partial.parse(committee) {
            Ok(point) if seen.insert(partial.member) => parsed.push((partial, point)),
            Ok(_) => {}
            Err(fault) => {
                faults.insert(partial.member, fault);
            }
        }
    }

    // Usually all partials are good, and then one check of their combination is enough.
    let release = match combine(committee, identity, parsed.iter().map(|(_, point)| point)) {
        Some(release) => release,
        None => {
            parsed.retain(|(partial, _)| match partial.verify(committee, identity) {
                Ok(()) => true,
                Err(fault) => {
                    faults.insert(partial.member, fault);
                    false
                }
            });
            let good = parsed.len() as u32;
            combine(committee, identity, parsed.iter().map(|(_, point)| point))
                .ok_or(RecoverError::TooFew { good, needed, faults: faults.clone() })?
        }
    };
    let key = wrapped.open(&release).ok_or(RecoverError::NotThisKey)?;
    Ok(Recovered { key, faults })
}

/// Combines partials into the committee's signature of the identity, if they are all good.
fn combine<'p>(
    committee: &Committee,
    identity: &Identity,
    partials: impl IntoIterator<Item = &'p PartialSignature<MinPk>>,
) -> Option<G2> {
    let sharing = committee.output().public();
    let release = threshold::recover::<MinPk, _>(sharing, partials, &Sequential).ok()?;
    ops::verify_message::<MinPk>(committee.key(), NAMESPACE, identity.0.as_ref(), &release)
        .is_ok()
        .then_some(release)
}
