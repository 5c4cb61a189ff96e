//! The resources of a run.

use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::csv::dialect::Hints;
use medveil_deid_core::job::Job;

/// A job that uses every processor, and runs to its end. No result depends on it.
pub(crate) fn job() -> Job<'static> {
    static NEVER_CANCELLED: AtomicBool = AtomicBool::new(false);
    Job {
        threads: std::thread::available_parallelism().unwrap_or(NonZeroUsize::MIN),
        memory: Job::DEFAULT_MEMORY,
        max_record: MAX_RECORD,
        hints: Hints::default(),
        cancelled: &NEVER_CANCELLED,
        progress: &|_| {},
    }
}

/// The longest record in bytes, as the command has it by default.
const MAX_RECORD: usize = 4_000_000;
