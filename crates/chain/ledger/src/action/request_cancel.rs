//! `request.cancel`: the requester cancels a request, or the owner ends a failed grant.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::request_submit::close;
use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::decision::refund;
use crate::id::{ChainId, ObjectRef, RequestId};
use crate::refusal::{Refusal, fact};
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record;
use crate::state::dataset::Dataset;
use crate::state::job::Job;
use crate::state::key::Key;
use crate::state::parameters::Parameters;
use crate::state::request::{RELEASE_FAILED, Request, RequestRefusal, RequestStatus};
use crate::transaction::Body;

/// Cancels a request.
///
/// # Rules
/// > REQ-4: the requester takes back what is pending or granted. What a grant took of the budgets
/// > is given back only if nothing was released. From rules 3 on, the owner of all its datasets
/// > may end a grant under which nothing was released.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct RequestCancel {
    /// The request.
    pub request: RequestId,
}

impl RequestCancel {
    /// The first edition of the rules in which the datasets' owner may end a failed grant.
    pub const OWNER_RULES: u64 = 3;

    fn owner_may_end(&self, call: &mut Call<'_, '_>, request: &Request) -> Result<bool, Halt> {
        if Parameters::edition(call.state)? < Self::OWNER_RULES
            || call.caller.account.capacity == Capacity::Staff
            || !matches!(request.status, RequestStatus::Granted(_))
            || !request.released.is_empty()
            || call.state.has(&Job::head_key(&self.request))?
        {
            return Ok(false);
        }
        call.state.request_keys(request.ask.datasets.iter().map(Dataset::head_key))?;
        for dataset in request.ask.datasets.iter() {
            let owner =
                call.state.latest::<Dataset>(dataset)?.map(|found| found.value.organisation);
            if owner != Some(call.caller.account.organisation) {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

impl Execute for RequestCancel {
    const SPEC: ActionSpec = ActionSpec {
        number: 82,
        name: "request.cancel",
        doc: Text { en: "takes a request back", zh: "撤销申请" },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff, Capacity::Custodian],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["REQ-4"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let before = call.state.request(&self.request)?;
        if !call.may_use(self.request, &before.value)? {
            if !self.owner_may_end(call, &before.value)? {
                return Err(RequestRefusal::NotYours { request: self.request }.into());
            }
            close(call, self.request, &before.value)?;
            let reason = Refusal { name: RELEASE_FAILED.into(), facts: Vec::new() };
            return call.end_request(self.request, before, reason);
        }
        let unreleased = before.value.released.is_empty();
        match &before.value.status {
            RequestStatus::Pending => {}
            RequestStatus::Granted(_) => {
                // JOB-9: a job releases no records, but its combiner may have had a sum.
                let job = call.state.latest::<Job>(&self.request)?;
                if unreleased && job.is_none_or(|job| job.value.have_combined.is_empty()) {
                    let contract = call.state.contract(&before.value.ask.contract)?.value;
                    refund(call.state, &before.value.ask, before.value.by(), &contract.terms)?;
                }
            }
            other => {
                let (status, needed) = (other.name().to_owned(), "pending or granted".to_owned());
                return Err(RequestRefusal::Status { status, needed }.into());
            }
        }
        close(call, self.request, &before.value)?;
        let status = RequestStatus::Cancelled { at: call.height() };
        call.state.append_version(
            &self.request,
            before.version,
            Request { status, ..before.value },
        );
        call.emit(
            "request.cancelled",
            ObjectRef::request(self.request),
            vec![fact("released", !unreleased)],
        );
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.extend([Request::head_key(&self.request), Job::head_key(&self.request)]);
    }
}
