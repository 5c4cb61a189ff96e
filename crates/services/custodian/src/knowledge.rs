//! Compares a plan with the knowledge that its contract assumes of recipients (CTR-9).

use medveil_deid_core::plan::{Knows, Plan};
use medveil_ledger::state::assumptions::{Assumptions, Knowledge};

use crate::error::JobError;
use crate::grant::Grant;
use crate::ledger::{Reader, at};
use crate::reason::{ASSUMES_TOO_LITTLE, Reason};

/// The knowledge against which a plan measures its risk.
pub fn assumed_by(plan: &Plan) -> Knowledge {
    match plan.privacy.as_ref().and_then(|privacy| privacy.knows) {
        None | Some(Knows::Demographics) => Knowledge::Demographics,
        Some(Knows::OneVisit) => Knowledge::OneVisit,
        Some(Knows::EveryVisit) => Knowledge::EveryVisit,
    }
}

/// Refuses a plan whose risk would be measured against less knowledge than the contract states.
pub(crate) fn check(ledger: &dyn Reader, plan: &Plan, grant: &Grant) -> Result<(), JobError> {
    let (contract, decided_at) = (grant.request.ask.contract, grant.obligations.decided_at);
    let Some(stated) = at::<Assumptions>(ledger, &contract, decided_at)? else { return Ok(()) };
    let (assumed, stated) = (assumed_by(plan), stated.value.knows);
    if assumed >= stated {
        return Ok(());
    }
    let fault = format!("{ASSUMES_TOO_LITTLE}: `{assumed}` instead of `{stated}`");
    Err(Reason::PlanRefused { fault }.into())
}
