//! `delivery.attest`: the recipient attests that it has deleted withdrawn patients.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, ObjectRef, ReleaseId};
use crate::refusal::fact;
use crate::role::{Authority, AuthorityRefusal, Capacity, KeyUse, Role};
use crate::state::Record as _;
use crate::state::destruction::HOLDER_RULES;
use crate::state::project::{Deliveries, ProjectRefusal};
use crate::state::release::Release;

/// Attests that the recipient has deleted, from all its copies, the patients who were withdrawn up
/// to a delivery. The organisation is liable for the statement.
///
/// # Rules
/// > PRJ-6: the team attests all deletions up to a delivery, also after the project has ended.
/// > The attestation says whether it was in time. From rules 5 on, a node cannot give it.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct DeliveryAttest {
    /// The release.
    pub release: ReleaseId,
    /// The number of the delivery.
    pub number: u64,
}

impl Execute for DeliveryAttest {
    const SPEC: ActionSpec = ActionSpec {
        number: 406,
        name: "delivery.attest",
        doc: Text {
            en: "attests that withdrawn patients were deleted",
            zh: "确认已删除撤回患者的数据",
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff, Capacity::Custodian],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["PRJ-6"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let capacity = call.caller.account.capacity;
        if capacity == Capacity::Custodian && call.parameters.rules >= HOLDER_RULES {
            let allowed = "administrator, staff".to_owned();
            return Err(AuthorityRefusal::Capacity { capacity, allowed }.into());
        }

        let Self { release: id, number } = *self;
        call.state.request_keys([Release::head_key(&id), Deliveries::head_key(&id)])?;
        let release = call.state.release(&id)?;
        let project = release.value.request;
        let request = call.state.request(&project)?.value;
        let is_holder = match call.hosting(&request.ask.contract)? {
            Some(hosting) => {
                hosting.runner == call.caller.id
                    || hosting.host == call.caller.account.organisation
                        && capacity == Capacity::Administrator
            }
            None => call.may_use(project, &request)?,
        };
        if !is_holder {
            return Err(ProjectRefusal::NotInTeam { account: call.caller.id }.into());
        }
        let nothing = || ProjectRefusal::NothingToAttest { number };
        let mut found = call.state.latest::<Deliveries>(&id)?.ok_or_else(nothing)?;
        // PRJ-7: a deletion may be ordered ahead of its delivery.
        if number > release.version && !found.value.deletions.contains_key(&number) {
            let (described, posted) = (found.value.number, release.version);
            return Err(ProjectRefusal::Number { number, described, posted }.into());
        }
        let attested = found.value.deletions.range(..=number).map(|(_, due_ms)| *due_ms);
        let in_time = call.now_ms() <= attested.min().ok_or_else(nothing)?;
        found.value.deletions.retain(|delivery, _| *delivery > number);
        call.state.append_version(&id, found.version, found.value);
        let facts =
            vec![fact("request", project), fact("version", number), fact("in_time", in_time)];
        call.emit("deletion.attested", ObjectRef::release(id), facts);
        Ok(())
    }
}
