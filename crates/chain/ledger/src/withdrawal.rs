//! The consequences of a change of consents, in the block of the change.

use std::collections::BTreeSet;

use crate::call::{Call, Halt};
use crate::decision::{decide, refund};
use crate::id::{AccountId, ObjectRef, ReleaseId, RequestId};
use crate::policy::Step;
use crate::refusal::{Refusal, fact};
use crate::state::contract::Contract;
use crate::state::destruction::{Destruction, DestructionCause};
use crate::state::patient::Patient;
use crate::state::request::{Request, RequestStatus};
use crate::state::{Record, Versioned};
use crate::terms::OnWithdrawal;

impl Call<'_, '_> {
    /// Decides every open request about one patient again, and writes the patient. Requests without
    /// coverage are refused or ended, and their releases are destroyed if the contract says so.
    /// There are at most [`MAX_REQUESTS`](crate::state::patient::MAX_REQUESTS), so the work is
    /// limited. Releases of cohorts are handled by [`coverage`](crate::state::coverage).
    pub(crate) fn redecide(
        &mut self,
        id: &AccountId,
        patient: Versioned<Patient>,
    ) -> Result<(), Halt> {
        let mut patient_after = patient.value;
        // The decisions must read the changed patient.
        self.state.append_version(id, patient.version, patient_after.clone());
        self.state.request_keys(patient_after.requests.iter().map(Request::head_key))?;
        let mut open = BTreeSet::new();
        for request in &patient_after.requests {
            if self.redecide_one(*request)? {
                open.insert(*request);
            }
        }
        if open != patient_after.requests {
            patient_after.requests = open;
            self.state.append_version(id, patient.version + 1, patient_after);
        }
        Ok(())
    }

    /// Decides an open request again. Returns whether it is still open.
    fn redecide_one(&mut self, id: RequestId) -> Result<bool, Halt> {
        let request = self.state.request(&id)?;
        if !request.value.is_open(self.now_ms()) {
            return Ok(false);
        }
        let until_ms = match &request.value.status {
            RequestStatus::Granted(obligations) => Some(obligations.until_ms),
            _ => None,
        };
        match decide(self.state, &request.value.ask, request.value.by(), Step::Request, until_ms) {
            Ok(_) => Ok(true),
            Err(Halt::Refused(reason)) => {
                self.end_request(id, request, reason)?;
                Ok(false)
            }
            Err(missing) => Err(missing),
        }
    }

    /// Ends an open request for a reason. A pending request is refused, and a granted one ends. Its
    /// releases are destroyed if the contract says so. If there was no release, its cost returns to
    /// the budgets.
    pub(crate) fn end_request(
        &mut self,
        id: RequestId,
        request: Versioned<Request>,
        refusal: Refusal,
    ) -> Result<(), Halt> {
        let at = self.height();
        let version = request.version;
        let mut request = request.value;
        let reason = refusal.name.clone().into_owned();
        let mut facts = vec![fact("reason", reason.clone())];
        // The event names the policies, since nothing else records them.
        let told = ["policies", "because"];
        facts.extend(refusal.facts.into_iter().filter(|fact| told.contains(&fact.name.as_ref())));
        match std::mem::replace(&mut request.status, RequestStatus::Cancelled { at }) {
            RequestStatus::Granted(obligations) => {
                request.status = RequestStatus::Ended { reason, at };
                if request.released.is_empty() {
                    let contract: Versioned<Contract> =
                        self.state.contract(&request.ask.contract)?;
                    refund(self.state, &request.ask, request.by(), &contract.value.terms)?;
                }
                self.emit("request.ended", ObjectRef::request(id), facts);
                if obligations.on_withdrawal == OnWithdrawal::Destroy {
                    for dataset in &request.released {
                        let release = ObjectRef::release(ReleaseId::derive(id, *dataset));
                        self.order_destruction(
                            release,
                            DestructionCause::Withdrawal,
                            obligations.destroy_ms,
                        )?;
                    }
                }
            }
            _ => {
                request.status = RequestStatus::Refused { reason, at };
                self.emit("request.refused", ObjectRef::request(id), facts);
            }
        }
        self.state.append_version(&id, version, request);
        Ok(())
    }

    /// Orders the destruction of an object, unless it is already ordered.
    pub(crate) fn order_destruction(
        &mut self,
        object: ObjectRef,
        cause: DestructionCause,
        within_ms: u64,
    ) -> Result<(), Halt> {
        if self.state.destruction_since(&object)?.is_some() {
            return Ok(());
        }
        let (ordered_at, due_ms) = (self.height(), self.now_ms().saturating_add(within_ms));
        let order = Destruction { cause, ordered_at, due_ms, attested: Default::default() };
        self.state.create(&object, order);
        self.emit(
            "destruction.ordered",
            object,
            vec![fact("cause", cause), fact("due_ms", due_ms)],
        );
        Ok(())
    }
}
