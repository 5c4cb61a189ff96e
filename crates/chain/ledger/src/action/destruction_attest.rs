//! `destruction.attest`: an organisation attests that it has destroyed its data of an object.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, ObjectKind, ObjectRef, ReleaseId};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::destruction::{
    Destruction, DestructionRefusal, HOLDER_RULES, RecipientAttestations,
};
use crate::state::key::Key;
use crate::state::{Record, Versioned};
use crate::transaction::Body;

/// Attests that the caller's organisation has destroyed its data, shards and key shares of an
/// object. The organisation is liable for the statement: a copy found later is an incident of its
/// own.
///
/// # Rules
/// > DES-3: each organisation attests once what was ordered; the attestation says whether it was in
/// > time.
/// >
/// > DES-4: from rules 5 on, the node of a release's recipient attests only its own copy. A person
/// > attests for the organisation, once, also where an attestation of earlier rules exists.
///
/// See `docs/spec/accountability.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct DestructionAttest {
    /// The destroyed object.
    pub object: ObjectRef,
}

impl Execute for DestructionAttest {
    const SPEC: ActionSpec = ActionSpec {
        number: 121,
        name: "destruction.attest",
        doc: Text { en: "attests that something was destroyed", zh: "证明已销毁" },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff, Capacity::Custodian],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["DES-3", "DES-4"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let object = self.object;
        let before = call.state.latest::<Destruction>(&object)?;
        let before = before.ok_or(DestructionRefusal::NotOrdered { object })?;
        if let Some(release) = self.received_release(call)? {
            return attest_as_recipient(call, release, before);
        }

        let organisation = call.caller.account.organisation;
        if let Some(&since) = before.value.attested.get(&organisation) {
            return Err(DestructionRefusal::Attested { organisation, since }.into());
        }
        attest_for_organisation(call, object, before);
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.push(Destruction::head_key(&self.object));
    }
}

impl DestructionAttest {
    /// The object, if DES-4 applies: it is a release, and the caller acts for its recipient.
    fn received_release(&self, call: &Call<'_, '_>) -> Result<Option<ReleaseId>, Halt> {
        if call.parameters.rules < HOLDER_RULES || self.object.kind != ObjectKind::Release {
            return Ok(None);
        }
        let id = ReleaseId(self.object.id);
        let request = call.state.release(&id)?.value.request;
        let recipient = call.holder(&call.state.request(&request)?.value)?;
        Ok((recipient == call.caller.account.organisation).then_some(id))
    }
}

/// DES-4: a node cannot know what people have downloaded, so its word ends no duty.
fn attest_as_recipient(
    call: &mut Call<'_, '_>,
    release: ReleaseId,
    order: Versioned<Destruction>,
) -> Result<(), Halt> {
    let before = call.state.latest::<RecipientAttestations>(&release)?;
    let (version, mut attestations) =
        before.map_or_else(Default::default, |found| (found.version, found.value));
    let is_node = call.caller.account.capacity == Capacity::Custodian;
    let own = if is_node { &mut attestations.node } else { &mut attestations.person };
    if let Some(since) = own.replace(call.height()) {
        let organisation = call.caller.account.organisation;
        return Err(DestructionRefusal::Attested { organisation, since }.into());
    }
    call.state.append_version(&release, version, attestations);

    let object = ObjectRef::release(release);
    if is_node {
        let in_time = call.now_ms() <= order.value.due_ms;
        call.emit("destruction.node-attested", object, vec![fact("in_time", in_time)]);
    } else {
        attest_for_organisation(call, object, order);
    }
    Ok(())
}

fn attest_for_organisation(
    call: &mut Call<'_, '_>,
    object: ObjectRef,
    before: Versioned<Destruction>,
) {
    let mut order = before.value;
    order.attested.insert(call.caller.account.organisation, call.height());
    let (in_time, attested) = (call.now_ms() <= order.due_ms, order.attested.len());
    call.state.append_version(&object, before.version, order);
    call.emit(
        "destruction.attested",
        object,
        vec![fact("in_time", in_time), fact("attested", attested)],
    );
}
