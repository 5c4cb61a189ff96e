//! Signing in.

use std::fmt;

use medveil_ledger::{
    AccountId, Canonical as _, ChainId, Digest, OrganisationId, PublicKey, Signature,
};
use serde::{Deserialize, Serialize};

use crate::message::messages;

messages! {
    /// A one-time challenge.
    pub struct SessionChallenge {
        pub challenge: Digest,
        /// The digest to sign. Clients should compute it themselves from chain and challenge.
        pub digest: Digest,
        pub chain: ChainId,
        pub until_ms: u64,
    }

    /// A signed challenge. It needs `key` or `account`, and either `signature` or `passkey`.
    #[serde(deny_unknown_fields)]
    pub struct SignIn {
        pub challenge: Digest,
        /// Required if the key is not the account's first.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub account: Option<AccountId>,
        /// A device does not reveal the public key of its passkey, so without this member all keys
        /// of the account are tried.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub key: Option<PublicKey>,
        /// The canonical bytes of a signature, in hexadecimal.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub signature: Option<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub passkey: Option<Passkey>,
    }

    /// A WebAuthn assertion, with its parts in base64url.
    #[serde(deny_unknown_fields)]
    pub struct Passkey {
        pub authenticator_data: String,
        pub client_data: String,
        /// In DER, as authenticators write it.
        pub signature: String,
    }

    /// The caller's identity and roles.
    #[derive(Default)]
    pub struct Visitor {
        pub account: Option<AccountId>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub organisation: Option<OrganisationId>,
        /// Any of `patient`, `steward`, `committee`, `researcher`, `regulator` and `operator`.
        pub roles: Vec<String>,
        /// Whether the caller may read everything without signing in.
        pub trusted: bool,
        /// Whether a caller without a session can sign in at `/sign-in/oidc`.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub single_sign_on: bool,
    }

    /// A new session.
    pub struct Session {
        #[serde(flatten)]
        pub visitor: Visitor,
        /// The secret for `Authorization: Bearer`.
        pub token: SessionToken,
        pub until_ms: u64,
    }
}

/// A bearer token. Its `Debug` output hides it.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(transparent)]
pub struct SessionToken(String);

impl SessionToken {
    /// The value for `Authorization: Bearer`.
    pub fn expose_secret(&self) -> &str {
        &self.0
    }
}

impl From<String> for SessionToken {
    fn from(token: String) -> Self {
        Self(token)
    }
}

impl fmt::Debug for SessionToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SessionToken(..)")
    }
}

impl SignIn {
    /// Answers a challenge with a signature over its [`session_digest`].
    pub fn new(
        challenge: Digest,
        account: AccountId,
        key: PublicKey,
        signature: &Signature,
    ) -> Self {
        let signature = Some(hex::encode(signature.encode()));
        Self { challenge, account: Some(account), key: Some(key), signature, passkey: None }
    }
}

/// The digest that an account signs to begin a session.
pub fn session_digest(chain: ChainId, challenge: Digest) -> Digest {
    Digest::of("medveil/session/1", &[&chain.0, &challenge.0])
}
