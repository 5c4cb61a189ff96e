//! The joint jobs that a custodian remembers between turns.

use std::collections::BTreeMap;

use medveil_jobs::joint::Hospital;
use medveil_ledger::RequestId;

use crate::joint::Pauses;

/// The state of jobs that a custodian keeps between turns. It can do without all of it.
#[derive(Default)]
pub(crate) struct Memory {
    pub(crate) jobs: BTreeMap<RequestId, Running>,
    /// The time of the next removal of old answers.
    pub(crate) sweep_ms: u64,
}

/// The state of one job.
#[derive(Default)]
pub(crate) struct Running {
    /// The time since which this custodian has seen the job free to go on. After a freeze or a
    /// restart, the others get their whole time again.
    pub(crate) free_since_ms: Option<u64>,
    /// The time since which the combiner has waited for a hospital to confirm its patients.
    pub(crate) awaiting_since_ms: Option<u64>,
    /// Nothing is tried before this time.
    pub(crate) not_before_ms: u64,
    pub(crate) pauses: Pauses,
    /// The revision of the review of refusals at which the patients were last found in order.
    pub(crate) reviewed: Option<u64>,
    /// The selected records, with their attempt.
    pub(crate) hospital: Option<(u32, Hospital)>,
}
