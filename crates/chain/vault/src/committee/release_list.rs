//! The list of identities whose keys a member helps to open.

use std::collections::BTreeSet;

use borsh::{BorshDeserialize, BorshSerialize};

use super::identity::Identity;

/// The identities whose keys a member helps to open. All others are refused, so a member that loses
/// its list releases nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct ReleaseList {
    admitted: BTreeSet<Identity>,
    /// Destroyed identities, kept forever, so that no later order admits one of them by mistake.
    destroyed: BTreeSet<Identity>,
}

/// The reason why a member does not release a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReleaseListError {
    /// The identity was never admitted.
    #[error("no key was admitted for identity {identity}")]
    Unknown { identity: Identity },
    /// The identity was destroyed.
    #[error("the object of identity {identity} has been destroyed")]
    Destroyed { identity: Identity },
}

impl ReleaseList {
    /// Admits an identity whose wrapped key is on the ledger.
    ///
    /// # Errors
    /// Fails if the identity was destroyed before.
    pub fn admit(&mut self, identity: Identity) -> Result<(), ReleaseListError> {
        if self.destroyed.contains(&identity) {
            return Err(ReleaseListError::Destroyed { identity });
        }
        self.admitted.insert(identity);
        Ok(())
    }

    /// Removes an identity forever.
    pub fn destroy(&mut self, identity: Identity) {
        self.admitted.remove(&identity);
        self.destroyed.insert(identity);
    }

    /// Checks that the member releases the key of an identity.
    ///
    /// # Errors
    /// Fails if the identity was never admitted, or was destroyed.
    pub fn check(&self, identity: &Identity) -> Result<(), ReleaseListError> {
        let identity = *identity;
        if self.destroyed.contains(&identity) {
            return Err(ReleaseListError::Destroyed { identity });
        }
        if !self.admitted.contains(&identity) {
            return Err(ReleaseListError::Unknown { identity });
        }
        Ok(())
    }
}
