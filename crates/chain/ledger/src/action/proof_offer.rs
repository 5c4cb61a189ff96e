//! `proof.offer`: requests a zero-knowledge proof about one patient.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, ObjectRef};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record;
use crate::state::credential::CredentialKey;
use crate::state::key::Key;
use crate::state::offer::{MAX_TERM_MS, Offer, OfferTerms, ProofRefusal};
use crate::transaction::Body;

/// Records a question about a patient whom the ledger cannot tell.
///
/// # Rules
/// > PRF-3: an offer names a hospital with a key, a purpose, 1 to 4 conditions, a commitment to the
/// > patient, and an end within 30 days.
///
/// See `docs/spec/jobs.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ProofOffer {
    /// The terms.
    pub terms: OfferTerms,
}

impl Execute for ProofOffer {
    const SPEC: ActionSpec = ActionSpec {
        number: 266,
        name: "proof.offer",
        doc: Text {
            en: "asks for the proof of a fact about a patient",
            zh: "请求证明有关一名患者的事实",
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["PRF-3"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        let has_subject = medveil_facts::is_point(self.terms.subject.as_ref());
        self.terms.read_question().filter(|_| has_subject).ok_or(ProofRefusal::Malformed {})?;
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let OfferTerms { hospital, purpose, until_ms, .. } = self.terms;
        let now_ms = call.now_ms();
        if until_ms <= now_ms || until_ms - now_ms > MAX_TERM_MS {
            return Err(ProofRefusal::Term { until_ms, now_ms }.into());
        }
        call.state.credential_key(hospital)?;
        let (id, asker) = (call.transaction, call.caller.account.organisation);
        call.state.create(&id, Offer { asker, terms: self.terms.clone(), proven: None });
        let facts =
            vec![fact("hospital", hospital), fact("purpose", purpose), fact("until_ms", until_ms)];
        call.emit("proof.offered", ObjectRef::transaction(id), facts);
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.push(CredentialKey::head_key(&self.terms.hospital));
    }
}
