//! Granted requests, with the terms of their contracts.

use medveil_ledger::RequestId;
use medveil_ledger::state::contract::{Contract, Standing};
use medveil_ledger::state::request::{Obligations, Request, RequestStatus};
use medveil_ledger::terms::Terms;

use crate::custodian::Custodian;
use crate::error::JobError;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, latest};
use crate::reason::Reason;
use crate::vault::Vault;

/// A granted request, with its terms.
pub(crate) struct Grant {
    pub(crate) request: Request,
    pub(crate) terms: Terms,
    pub(crate) obligations: Obligations,
    /// The present standing of the contract.
    pub(crate) standing: Standing,
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// The grant, if it is still in force.
    pub(crate) fn grant(&self, id: RequestId) -> Result<Grant, JobError> {
        let request = latest::<Request>(&self.ledger, &id)?
            .ok_or(Reason::NotGranted { status: "unknown" })?
            .value;
        let now_ms = self.ledger.tip()?.time_ms;
        let obligations = match &request.status {
            RequestStatus::Granted(obligations) if now_ms < obligations.until_ms => {
                obligations.clone()
            }
            RequestStatus::Granted(_) => return Err(Reason::NotGranted { status: "over" }.into()),
            other => return Err(Reason::NotGranted { status: other.name() }.into()),
        };
        let contract = latest::<Contract>(&self.ledger, &request.ask.contract)?;
        let contract = contract.ok_or(Reason::NotGranted { status: "without a contract" })?.value;
        Ok(Grant { request, terms: contract.terms, obligations, standing: contract.standing })
    }
}
