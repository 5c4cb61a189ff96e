//! The custody committee: threshold decryption of data keys.
//!
//! ```text
//!  ceremony   members make a key together by transactions on the ledger;
//!     |       each holds a share, nobody ever holds the whole key
//!     |
//!  Committee  public: the key, the holders of the shares, the size of a quorum
//!     |
//!  wrap       data key --> WrappedKey on the ledger,
//!     |       for one identity = H(chain, object, data, policy, version)
//!     |
//!  release    after a final decision, each member makes its partial for the identity,
//!     |       sealed to a one-time key of the requester
//!     |
//!  recover    the requester checks the partials, and a quorum of good ones gives the data key
//! ```
//!
//! The key is a threshold key of BLS12-381 (`commonware-cryptography`). The ceremony is
//! Joint-Feldman (GJKR99), and changes of membership use Desmedt's resharing. Wrapping is
//! identity-based encryption [BF01](https://crypto.stanford.edu/~dabo/papers/bfibe.pdf), made
//! secure against chosen ciphertexts by Fujisaki and Okamoto's transform. A partial is a partial
//! BLS signature of the identity. So the partials of a quorum open the keys of this identity and no
//! other.
//!
//! # Assumptions
//! - No party has a quorum of the members' shares (`n - (n-1)/3`, 5 of 7), including those that the
//!   ceremony made public ([`Committee::revealed`]).
//! - Honest members destroy their old shares and one-time seeds after each ceremony.
//! - Identities are unambiguous: the ledger accepts at most one wrapped data key for an identity.
//!
//! A partial cannot be taken back: a requester that has one can always use it for its identity. A
//! new version has a new identity.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `ceremony`, `group`, `share` | making the key; its public side; a member's share |
//! | `identity`, `wrap` | the use to which a key is bound; wrapped data keys |
//! | `partial`, `request`, `sealed` | partials; their way to a requester; messages for one reader |
//! | `release_list`, `attestation` | the keys that a member releases; statements of destruction |
//! | `member_key` | a member's custody key |

mod attestation;
pub mod ceremony;
mod group;
mod identity;
mod member_key;
mod partial;
mod release_list;
mod request;
mod sealed;
mod share;
mod wrap;

pub use attestation::Attestation;
pub use group::{Committee, MAX_MEMBERS};
pub use identity::Identity;
pub use member_key::MemberKey;
pub use partial::{Partial, PartialError, RecoverError, Recovered, recover};
pub use release_list::{ReleaseList, ReleaseListError};
pub use request::{
    BadPartial, RequestKeys, RequestKeysError, RequestSecrets, SealedPartial, SealedPartialError,
    Verdict,
};
pub use sealed::{BadSealKey, OneTimeKeys, OneTimeSecret, SealKey, Sealed};
pub use share::{KeyShare, ShareError};
pub use wrap::{WrapError, WrappedKey};

#[cfg(test)]
mod tests;
