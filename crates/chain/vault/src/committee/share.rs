//! A member's share of the committee's key.

use std::fmt;

use commonware_codec::{Copying, DecodeExt, Encode};
use commonware_cryptography::bls12381::primitives::group::Share;
use commonware_cryptography::bls12381::primitives::ops::threshold;
use commonware_cryptography::bls12381::primitives::variant::MinPk;
use zeroize::Zeroizing;

use super::group::Committee;
use super::identity::{Identity, NAMESPACE};
use super::partial::Partial;
use super::release_list::{ReleaseList, ReleaseListError};
use crate::{Digest, Member};

/// A member's secret share. It is erased when dropped and hidden from `Debug`.
///
/// After a resharing the old share must be erased, since a quorum of old shares still opens every
/// key.
#[derive(Clone)]
pub struct KeyShare {
    member: Member,
    committee: Digest,
    share: Share,
}

/// The reason why bytes are not a member's share of a committee's key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ShareError {
    /// They do not encode a share.
    #[error("not a share of a committee's key")]
    Malformed,
    /// The committee has no such member.
    #[error("{member} is not a member of the committee")]
    NotAMember { member: Member },
    /// They are damaged, or the share of another committee or member.
    #[error("not the share of {member} in this committee")]
    NotThisShare { member: Member },
}

impl KeyShare {
    pub(super) fn new(
        share: Share,
        member: Member,
        committee: &Committee,
    ) -> Result<KeyShare, ShareError> {
        let index = committee.index(&member).ok_or(ShareError::NotAMember { member })?;
        let expected = committee.share_key(&member).ok_or(ShareError::NotAMember { member })?;
        if share.index != index || share.public::<MinPk>() != expected {
            return Err(ShareError::NotThisShare { member });
        }
        Ok(KeyShare { member, committee: committee.digest(), share })
    }

    /// Reads the share of `member` in `committee`.
    ///
    /// # Errors
    /// [`ShareError`].
    pub fn from_secret_bytes(
        bytes: &[u8],
        member: Member,
        committee: &Committee,
    ) -> Result<KeyShare, ShareError> {
        let share = Share::decode(Copying(bytes)).map_err(|_| ShareError::Malformed)?;
        KeyShare::new(share, member, committee)
    }

    /// The secret bytes, to be stored where secrets are kept.
    pub fn to_secret_bytes(&self) -> Zeroizing<Vec<u8>> {
        Zeroizing::new(self.share.encode().to_vec())
    }

    /// The member that holds it.
    pub fn member(&self) -> Member {
        self.member
    }

    /// The digest of the committee to which it belongs.
    pub fn committee(&self) -> Digest {
        self.committee
    }

    /// The member's partial for `identity`, if the release list admits it. The caller must make
    /// sure that the release was decided and is final.
    ///
    /// # Errors
    /// Fails if the identity was never admitted or has been destroyed.
    pub fn release(
        &self,
        identity: &Identity,
        release_list: &ReleaseList,
    ) -> Result<Partial, ReleaseListError> {
        release_list.check(identity)?;
        let partial = threshold::sign_message::<MinPk>(&self.share, NAMESPACE, identity.0.as_ref());
        let signature =
            partial.value.encode().as_ref().try_into().expect("a point of G2 has 96 bytes");
        Ok(Partial { member: self.member, signature })
    }

    pub(super) fn share(&self) -> &Share {
        &self.share
    }
}

impl fmt::Debug for KeyShare {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "KeyShare(of {} in {}, ..)", self.member, self.committee)
    }
}
