//! Ends the grants whose releases have all failed, so that their privacy budget returns.

use medveil_ledger::action::RequestCancel;
use medveil_ledger::state::parameters::Parameters;
use medveil_ledger::state::request::{Request, RequestStatus};
use medveil_ledger::{Outcome, RequestId};

use crate::custodian::Custodian;
use crate::error::CustodianError;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, latest};
use crate::progress::Progress;
use crate::store::{Job, JobKind};
use crate::vault::Vault;

/// How long the operator is warned after such a grant has ended.
const WARNING_MS: u64 = 7 * 24 * 60 * 60 * 1000;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Ends the grant of a failed release, unless another release of it exists or may follow.
    pub(crate) fn end_failed_grant(&self, failed: &Job) -> Result<(), CustodianError> {
        let id = Progress::of(failed)?.request;
        let Some(request) = latest::<Request>(&self.ledger, &id)? else { return Ok(()) };
        let Request { status, released, ask, .. } = request.value;
        let rules = latest::<Parameters>(&self.ledger, &())?.map_or(1, |found| found.value.rules);
        let is_sibling = |job: &Job| {
            job.kind == JobKind::Release
                && job.id != failed.id
                && Progress::of(job).is_ok_and(|progress| progress.request == id)
        };
        if rules >= RequestCancel::OWNER_RULES
            && matches!(status, RequestStatus::Granted(_))
            && released.is_empty()
            && ask.datasets.iter().all(|dataset| self.datasets.contains_key(dataset))
            && !self.store.open_jobs()?.iter().any(is_sibling)
            && let Outcome::Refused(refusal) = self.act(RequestCancel { request: id })?
        {
            tracing::warn!(request = %id, name = %refusal.name, "cannot end a failed grant");
        }
        Ok(())
    }

    pub(crate) fn grant_failed_recently(&self, id: RequestId) -> Result<bool, CustodianError> {
        let now_ms = self.ledger.tip()?.time_ms;
        let at = latest::<Request>(&self.ledger, &id)?.and_then(|r| r.value.status.failed_at());
        // A node that was restored from a snapshot may lack old blocks.
        let then_ms = at.and_then(|at| self.ledger.time_ms(at).ok());
        Ok(then_ms.is_some_and(|then_ms| now_ms.saturating_sub(then_ms) < WARNING_MS))
    }
}
