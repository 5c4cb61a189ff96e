//! `credential.publish-key`: publishes the key with which a hospital signs credentials.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_facts::IssuerKey;
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, ObjectRef};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::credential::{CredentialKey, CredentialRefusal, KeyBytes};

/// Publishes a hospital's key. All credentials under an earlier publication become void.
///
/// # Rules
/// > PRF-1: a hospital has one key for credentials, of two valid points; its versions follow each
/// > other.
///
/// See `docs/spec/jobs.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct CredentialPublishKey {
    /// The next version of the hospital's record.
    pub version: u64,
    /// The key.
    pub key: KeyBytes,
}

impl Execute for CredentialPublishKey {
    const SPEC: ActionSpec = ActionSpec {
        number: 264,
        name: "credential.publish-key",
        doc: Text {
            en: "publishes a hospital's key for credentials", zh: "发布医院的凭证密钥"
        },
        authority: Authority {
            capacities: &[Capacity::Administrator],
            roles: &[Role::Hospital],
            key: KeyUse::Master,
            while_frozen: false,
        },
        rules: &["PRF-1"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        IssuerKey::decode(self.key.as_ref(), [0; 32]).ok_or(CredentialRefusal::Malformed {})?;
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let hospital = call.caller.account.organisation;
        let before = call.state.latest::<CredentialKey>(&hospital)?.map_or(0, |it| it.version);
        let (next, got) = (before + 1, self.version);
        if got != next {
            return Err(CredentialRefusal::Version { next, got }.into());
        }
        let key = CredentialKey { key: self.key.clone(), published: next, revoked: Vec::new() };
        call.state.append_version(&hospital, before, key);
        let facts = vec![fact("version", next)];
        call.emit("credential.key-published", ObjectRef::organisation(hospital), facts);
        Ok(())
    }
}
