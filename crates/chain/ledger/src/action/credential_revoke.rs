//! `credential.revoke`: revokes the credentials of one patient.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, ObjectRef};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Versioned;
use crate::state::credential::{CredentialRefusal, PAGE, RevocationBytes};

/// Takes a serial out of the hospital's accumulator. The serial tells nobody whose it was.
///
/// # Rules
/// > PRF-2: a hospital revokes by publishing a serial and the accumulator without it, as the next
/// > version of its key.
///
/// See `docs/spec/jobs.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct CredentialRevoke {
    /// The next version of the hospital's record. The accumulator follows from the one before.
    pub version: u64,
    /// The serial and the new accumulator.
    pub revocation: RevocationBytes,
}

impl Execute for CredentialRevoke {
    const SPEC: ActionSpec = ActionSpec {
        number: 265,
        name: "credential.revoke",
        doc: Text { en: "revokes the credentials of a patient", zh: "吊销一名患者的凭证" },
        // An earlier accumulator would undo revocations. So this takes the key that could also
        // publish another key for credentials.
        authority: Authority {
            capacities: &[Capacity::Administrator],
            roles: &[Role::Hospital],
            key: KeyUse::Master,
            while_frozen: false,
        },
        rules: &["PRF-2"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        let is_sound = medveil_facts::is_revocation(self.revocation.as_ref());
        Ok(is_sound.then_some(()).ok_or(CredentialRefusal::Malformed {})?)
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let hospital = call.caller.account.organisation;
        let Versioned { version, value: mut key, .. } = call.state.credential_key(hospital)?;
        let (next, got) = (version + 1, self.version);
        if got != next {
            return Err(CredentialRefusal::Version { next, got }.into());
        }
        if key.revoked.len() == PAGE {
            key.revoked.clear();
        }
        key.revoked.push(self.revocation.clone());
        call.state.append_version(&hospital, version, key);
        let facts = vec![fact("version", next)];
        call.emit("credential.revoked", ObjectRef::organisation(hospital), facts);
        Ok(())
    }
}
