//! The keys with which hospitals sign credentials, and their revocations.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_facts::{IssuerKey, KEY_BYTES, POINT_BYTES, REVOCATION_BYTES, Revocation};
use serde::{Deserialize, Serialize};

use super::key::Domain;
use super::{Record, State, Versioned};
use crate::bounded::OpaqueBytes;
use crate::call::Halt;
use crate::id::{ChainId, Digest, OrganisationId};
use crate::refusal::refusals;

/// The most revocations in one version of a [`CredentialKey`].
pub const PAGE: usize = 64;

/// A hospital's public key.
pub type KeyBytes = OpaqueBytes<KEY_BYTES, KEY_BYTES>;

/// A revoked serial, and the accumulator without it.
pub type RevocationBytes = OpaqueBytes<REVOCATION_BYTES, REVOCATION_BYTES>;

/// A hospital's key for credentials. Each revocation is a version.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct CredentialKey {
    /// The key.
    pub key: KeyBytes,
    /// The version that published it.
    pub published: u64,
    /// The last revocations under it, the oldest first: at most [`PAGE`]. The version that is as
    /// many before this one has the page before. So a record stays small, and a wallet needs one
    /// version in 64.
    pub revoked: Vec<RevocationBytes>,
}

impl Record for CredentialKey {
    const DOMAIN: Domain = Domain::CredentialKey;
    type Id = OrganisationId;
}

/// The context of the credentials under the key that a version published.
pub fn key_context(chain: ChainId, hospital: OrganisationId, published: u64) -> [u8; 32] {
    let parts: [&[u8]; 3] = [&chain.0, hospital.padded(), &published.to_be_bytes()];
    Digest::of("medveil/credential-key/1", &parts).0
}

impl CredentialKey {
    /// The key, and the accumulator after [`CredentialKey::revoked`]. `None` if it is no key.
    pub fn open(
        &self,
        chain: ChainId,
        hospital: OrganisationId,
    ) -> Option<(IssuerKey, [u8; POINT_BYTES])> {
        let key =
            IssuerKey::decode(self.key.as_ref(), key_context(chain, hospital, self.published))?;
        let accumulator = medveil_facts::accumulator(&key, self.revocations().last());
        Some((key, accumulator))
    }

    /// The bytes of [`CredentialKey::revoked`].
    pub fn revocations(&self) -> Vec<Revocation> {
        self.revoked.iter().filter_map(|it| it.as_ref().try_into().ok()).collect()
    }
}

impl State<'_> {
    /// A hospital's key.
    pub(crate) fn credential_key(
        &self,
        hospital: OrganisationId,
    ) -> Result<Versioned<CredentialKey>, Halt> {
        Ok(self.latest(&hospital)?.ok_or(CredentialRefusal::NoKey { hospital })?)
    }
}

refusals! {
    /// The reasons to refuse a key of credentials, or a revocation.
    pub enum CredentialRefusal in "credential" {
        /// PRF-1: the bytes are not points of the curve's subgroups.
        Malformed {} = "malformed",
            "invalid key or revocation", "密钥或吊销数据的格式不正确";
        /// PRF-1: the version is not the next one.
        Version { next: u64, got: u64 } = "version",
            "expected key version {next}, got {got}", "凭证密钥的版本号不连续";
        /// PRF-2: the hospital has published no key.
        NoKey { hospital: OrganisationId } = "no_key",
            "`{hospital}` has published no key for credentials", "该医院尚未发布凭证密钥";
    }
}
