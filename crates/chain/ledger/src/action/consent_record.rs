//! `consent.record`: a hospital commits to the decisions that it has recorded.

use std::collections::BTreeSet;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::encoding::Canonical as _;
use crate::id::{ChainId, Digest, ObjectRef};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record as _;
use crate::state::key;
use crate::state::register::{Permits, Register, RegisterRefusal, permits_key};
use crate::vocabulary::Purpose;

/// Posts the root of a hospital's consent register after a batch of decisions.
///
/// # Rules
/// > REG-1: a hospital's batches are numbered from 1 without gaps.
/// >
/// > REG-2: recorded consents count towards coverage. Objections and withdrawals take effect like
/// > denials, in the block of their batch. A declared loss affects every purpose.
///
/// See `docs/spec/consents.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ConsentRecord {
    /// The number of the batch.
    pub batch: u64,
    /// The commitment to the whole register.
    pub root: Digest,
    /// The consents in the whole register.
    pub permits: Permits,
    /// The purposes of this batch's objections and withdrawals.
    pub denied: BTreeSet<Purpose>,
    /// Whether earlier decisions are lost.
    pub after_loss: bool,
}

impl Execute for ConsentRecord {
    const SPEC: ActionSpec = ActionSpec {
        number: 300,
        name: "consent.record",
        doc: Text {
            en: "commits to decisions that a hospital recorded",
            zh: "登记医院代录的患者决定",
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff, Capacity::Custodian],
            roles: &[Role::Hospital],
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["REG-1", "REG-2"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let Self { batch, root, after_loss, .. } = *self;
        let hospital = call.caller.account.organisation;
        let coverage = Purpose::ALL.iter().map(|purpose| key::coverage(&hospital, *purpose));
        call.state.request_keys(
            coverage.chain([Register::head_key(&hospital), permits_key(&hospital)]),
        )?;
        let last = call.state.latest::<Register>(&hospital)?.map_or(0, |last| last.version);
        if batch != last + 1 {
            return Err(RegisterRefusal::Batch { expected: last + 1, got: batch }.into());
        }
        let before: Permits = call.state.read(&permits_key(&hospital))?.unwrap_or_default();
        for purpose in Purpose::ALL {
            let count = |permits: &Permits| u64::from(permits.get(purpose).copied().unwrap_or(0));
            let (old, new) = (count(&before), count(&self.permits));
            if old != new {
                call.state.change_coverage(hospital, *purpose, |coverage| {
                    coverage.permits = coverage.permits - old + new;
                })?;
            }
        }
        let everything = after_loss.then_some(Purpose::NoRestriction);
        call.state.note_denials(hospital, self.denied.iter().copied().chain(everything))?;
        call.state.write(permits_key(&hospital), self.permits.encode());
        let register = Register { root, recorded_by: call.caller.id, after_loss };
        call.state.append_version(&hospital, last, register);
        let facts = vec![fact("batch", batch), fact("root", root), fact("after_loss", after_loss)];
        call.emit("consent.recorded", ObjectRef::organisation(hospital), facts);
        Ok(())
    }
}
