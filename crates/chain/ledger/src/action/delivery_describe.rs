//! `delivery.describe`: says what a delivery has changed.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, ObjectRef, ReleaseId, RequestId};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record as _;
use crate::state::project::{Deliveries, PatientChanges, ProjectRefusal};
use crate::state::release::{Release, ReleaseRefusal};

/// Describes a posted delivery. If patients have left, this orders the recipient to delete them.
/// Only the delivery itself names their pseudonyms.
///
/// # Rules
/// > PRJ-5: the owner describes each delivery at most once, in order. Withdrawn patients must be
/// > deleted within the contract's time for a destruction.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct DeliveryDescribe {
    /// The release.
    pub release: ReleaseId,
    /// The number of the delivery.
    pub number: u64,
    /// How it differs from the delivery before.
    pub patients: PatientChanges,
    /// The risk of all deliveries together, in parts per million.
    pub risk_ppm: u32,
}

impl Execute for DeliveryDescribe {
    const SPEC: ActionSpec = ActionSpec {
        number: 405,
        name: "delivery.describe",
        doc: Text {
            en: "says what a delivery has added, changed and withdrawn",
            zh: "登记一次交付的新增、变更与撤回",
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Custodian],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["PRJ-5"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let Self { release: id, number, patients, risk_ppm } = *self;
        call.state.request_keys([Release::head_key(&id), Deliveries::head_key(&id)])?;
        let release = call.state.release(&id)?;
        let Release { dataset, organisation, request: project, .. } = release.value;
        if organisation != call.caller.account.organisation {
            return Err(ReleaseRefusal::NotOwner { dataset, organisation }.into());
        }
        let before = call.state.latest::<Deliveries>(&id)?;
        let (version, described, mut deletions) = before.map_or_else(Default::default, |found| {
            (found.version, found.value.number, found.value.deletions)
        });
        if number <= described || number > release.version {
            let posted = release.version;
            return Err(ProjectRefusal::Number { number, described, posted }.into());
        }
        let object = ObjectRef::release(id);
        let facts = vec![
            fact("request", project),
            fact("version", number),
            fact("added", patients.added),
            fact("changed", patients.changed),
            fact("withdrawn", patients.withdrawn),
            fact("risk_ppm", risk_ppm),
        ];
        call.emit("delivery.described", object, facts);
        if patients.withdrawn > 0 {
            call.order_deletion((id, number), project, patients.withdrawn, &mut deletions)?;
        }
        call.state.append_version(
            &id,
            version,
            Deliveries { number, patients, risk_ppm, deletions },
        );
        Ok(())
    }
}

impl Call<'_, '_> {
    /// PRJ-5, PRJ-7: adds the deletion of a delivery to the open ones of its release.
    pub(super) fn order_deletion(
        &mut self,
        (release, number): (ReleaseId, u64),
        project: RequestId,
        patients: u64,
        deletions: &mut BTreeMap<u64, u64>,
    ) -> Result<(), Halt> {
        let request = self.state.request(&project)?.value;
        let terms = self.state.contract(&request.ask.contract)?.value.terms;
        let mut due_ms = self.now_ms().saturating_add(terms.term.destroy_ms);
        if let Some(earlier_ms) = deletions.get(&number) {
            due_ms = *earlier_ms;
        } else if deletions.len() >= MAX_DELETIONS {
            due_ms = deletions.pop_last().map_or(due_ms, |(_, earlier_ms)| earlier_ms);
        }
        deletions.insert(number, due_ms);

        let facts = vec![
            fact("request", project),
            fact("version", number),
            fact("member", self.holder(&request)?),
            fact("patients", patients),
            fact("due_ms", due_ms),
        ];
        self.emit("deletion.ordered", ObjectRef::release(release), facts);
        Ok(())
    }
}

/// The most open deletions of a release. A further one is merged with the last, under its deadline.
const MAX_DELETIONS: usize = 32;
