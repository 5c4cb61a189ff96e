//! `proof.verify`: has every node check the proof for an offer.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_facts::MAX_PROOF_BYTES;
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::bounded::OpaqueBytes;
use crate::call::{Call, Halt};
use crate::encoding::Canonical as _;
use crate::id::{ChainId, Digest, ObjectRef, OrganisationId};
use crate::refusal::fact;
use crate::role::AuthorityRefusal;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::key::{self, Domain, Key};
use crate::state::offer::{Offer, ProofRefusal, Proven};
use crate::state::organisation::Status;
use crate::state::{Record, State, Versioned};
use crate::transaction::Body;

/// The most proofs that one block checks.
pub const PER_BLOCK: usize = 8;

/// The most of them from one organisation, so that it cannot keep the others out.
pub const PER_ORGANISATION: usize = 2;

/// Hands in a proof. The asker signs this, so no account of the patient appears.
///
/// # Rules
/// > PRF-4: the asker hands in a proof before the offer's end, against the latest version of the
/// > key of a hospital in good standing, until one is accepted.
///
/// > PRF-5: a proof that holds is recorded in the offer; any other is recorded as rejected.
///
/// > PRF-6: a block checks at most 8 proofs, and 2 of one organisation.
///
/// See `docs/spec/jobs.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ProofVerify {
    /// The offer.
    pub offer: Digest,
    /// The version of the hospital's key that the proof was made for.
    pub key_version: u64,
    /// The proof.
    pub proof: OpaqueBytes<1, MAX_PROOF_BYTES>,
}

impl Execute for ProofVerify {
    const SPEC: ActionSpec = ActionSpec {
        number: 267,
        name: "proof.verify",
        doc: Text { en: "has the proof for an offer checked", zh: "提交证明以供核验" },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["PRF-4", "PRF-5", "PRF-6"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let found = call.state.latest::<Offer>(&self.offer)?;
        let Versioned { version, height, value: mut offer } =
            found.ok_or(ProofRefusal::Unknown { offer: self.offer })?;
        let (asker, hospital) = (offer.asker, offer.terms.hospital);
        if call.caller.account.organisation != asker {
            return Err(ProofRefusal::NotYours { asker }.into());
        }
        if offer.proven.is_some() {
            return Err(ProofRefusal::Answered { since: height }.into());
        }
        let (until_ms, now_ms) = (offer.terms.until_ms, call.now_ms());
        if until_ms <= now_ms {
            return Err(ProofRefusal::Expired { until_ms, now_ms }.into());
        }
        // A breached hospital's key may sign anything.
        if let Some(since) = call.state.organisation_in(hospital, &[Status::Active])?.value.frozen {
            return Err(AuthorityRefusal::OrganisationFrozen { since }.into());
        }
        let key = call.state.credential_key(hospital)?;
        if key.version != self.key_version {
            return Err(
                ProofRefusal::Outdated { latest: key.version, got: self.key_version }.into()
            );
        }
        count_check(call.state, asker)?;

        // From here on nothing refuses: a refusal would take the count back, and false proofs
        // could then keep the nodes busy without limit.
        let chain = call.state.block().chain;
        let read = offer.terms.read_question().zip(key.value.open(chain, hospital));
        let holds = read.is_some_and(|(question, issuer)| {
            offer.claim(chain, self.offer, &question, &issuer).verify(self.proof.as_ref())
        });
        let object = ObjectRef::transaction(self.offer);
        let facts = vec![fact("hospital", hospital), fact("purpose", offer.terms.purpose)];
        if holds {
            let (transaction, key_version) = (call.transaction, key.version);
            offer.proven = Some(Proven { transaction, time_ms: now_ms, key_version });
            call.state.append_version(&self.offer, version, offer);
            call.emit("proof.accepted", object, facts);
        } else {
            call.emit("proof.rejected", object, facts);
        }
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.extend([Offer::head_key(&self.offer), key::plain(Domain::ProofChecks, &())]);
    }
}

/// Counts a check in this block, or refuses it. The state has the height of the last block with
/// checks, and the organisations that asked for them.
fn count_check(state: &mut State<'_>, asker: OrganisationId) -> Result<(), Halt> {
    let (key, height) = (key::plain(Domain::ProofChecks, &()), state.block().height);
    let last: Option<(u64, Vec<OrganisationId>)> = state.read(&key)?;
    let mut askers = last.filter(|(at, _)| *at == height).map_or(Vec::new(), |(_, askers)| askers);
    let own = askers.iter().filter(|it| **it == asker).count();
    if askers.len() >= PER_BLOCK || own >= PER_ORGANISATION {
        return Err(ProofRefusal::Busy {}.into());
    }
    askers.push(asker);
    state.write(key, (height, askers).encode());
    Ok(())
}
